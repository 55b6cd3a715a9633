/** Compares what somebody wishes with what runs. The plan shows the result, and the apply stores it. */

import type { Adoption } from '../../api/applications/adoption.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationSpec, inDependencyOrder } from '../../model/application.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import type { Defined } from '../../model/definition.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { isExact } from '../../model/image-name.ts';
import { routeName } from '../../model/route.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { applicationKey, secretKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, currentState, type HandlerInput } from '../context.ts';
import { pinImage } from '../images/images.ts';
import { pushedId } from '../images/pushed.ts';
import { asPinnedByUp } from '../images/sidecars.ts';
import { admissionOf, admitRoute } from '../routes/handlers.ts';
import { refuseForeignLogins } from '../routes/logins.ts';
import { refuseSameServerName } from '../routes/save.ts';
import { applyPasswordWarnings } from '../secrets/database-password.ts';
import { admitService } from '../services/admit-service.ts';
import { mountNotes } from '../volumes/notes.ts';
import { catchUp, readBeforeWrite } from '../write.ts';
import { withAdopted } from './adopt.ts';
import { basisOf, guidsOf, plannedBasis } from './basis.ts';
import { checkedRoute, compareRoutes, goneRoutes, type RouteChange } from './compare-routes.ts';
import { refusalOf, type ServiceChange } from './compare-services.ts';
import { idleWarnings, rerunWarnings, sparingCompleted } from './completed.ts';
import { handoverWarnings } from './handover.ts';
import { compareOnOneCell } from './host-data.ts';
import { hostPathWarnings } from './host-paths.ts';
import { compareKeepingData } from './image-volumes.ts';
import { type Kept, keptWarnings, withKept, withoutKeptVolumes } from './kept.ts';
import { type KeptImages, keptImages } from './kept-images.ts';
import { admitVolumesOf, adoptionsFor } from './known-data.ts';
import { play } from './play.ts';
import { existingApplication, ownLrp, readRevision } from './records.ts';
import {
  refuseForm,
  refuseOwned,
  refuseOwnedSecrets,
  refuseUnknownNetworks,
  rivalsOf,
  withParts,
} from './refusals.ts';
import { asHostsKnowIt, rightsWarnings } from './rights.ts';
import { compareSchedules, type ScheduleChange, scheduleDifference } from './schedules.ts';
import { type ComparedSecret, compareSecrets, secretsAfter, withVersions } from './secrets.ts';
import { sidecarWarnings, withWholeSidecars } from './sidecars.ts';
import { compareVolumes, outdatedWarnings, type VolumeChange, volumesAfter } from './volumes.ts';
import { watchedUntil, withoutWatch } from './watched.ts';

type Wish = HandlerInput<'planApplication'>['body'];

export interface Prepared {
  /** With the volumes that the apply creates. */
  readonly state: ClusterState;
  readonly application: Application | undefined;
  /** The revision that should run now. */
  readonly current: Revision | undefined;
  /** The revision that the apply would store. */
  readonly target: Revision;
  readonly kept: Kept;
  readonly services: readonly ServiceChange[];
  readonly routes: readonly RouteChange[];
  readonly schedules: readonly ScheduleChange[];
  readonly secrets: readonly ComparedSecret[];
  readonly volumes: readonly VolumeChange[];
  readonly adoptions: readonly Adoption[];
  /** The volumes that start empty beside data of their name. */
  readonly emptied: readonly VolumeId[];
  readonly differences: Difference[];
  readonly warnings: readonly string[];
  readonly hasChanges: boolean;
  readonly basis: string;
}

/** Throws what speaks against the request. It changes nothing. */
export async function prepare(
  context: ApiContext,
  name: string,
  request: Wish,
  signal: AbortSignal,
): Promise<Prepared> {
  const { state, application, current } = await standing(context, name, request, signal);
  const { spec: file, earlier, updated } = await requested(context, name, request, signal);
  refuseForm(state, name, file);
  const { only, keep, noSnapshot } = request;
  const narrowing = { state, application, current, only, keep };
  const { spec, kept } = withKept(file, narrowing);
  const guids = guidsOf(application, spec);
  refuseOwned(state, spec, guids);
  refuseUnknownNetworks(state, spec);
  refuseForeignLogins(state, spec);
  const seen = basisOf(state, application, spec);
  const running = new Map(
    [...guids].flatMap((guid) => ownLrp(state, name, guid) ?? []).map((lrp) => [lrp.guid, lrp]),
  );
  const secrets = await compareSecrets(context, spec, [...running.values()], earlier, signal);
  refuseOwnedSecrets(state, name, secrets);
  const images = { last: lastImages(current, running, updated), kept, pull: request.pull };
  const digests = earlier?.digests ?? (await digestsOf(context, spec, images, signal));
  const known = asHostsKnowIt(state, await withWholeSidecars(context, spec, images, signal), running);
  const asked = revisionOf(known.spec, (current?.number ?? 0) + 1, { running, secrets, digests, kept });
  const adoptions = await adoptionsFor(context, withoutKeptVolumes(asked, kept), request, signal);
  const withVolumes = withParts(state, {
    volumes: withAdopted(volumesAfter(state, asked), name, adoptions),
  });
  const after = stateAfter(withVolumes, application, asked, secrets);
  const now = context.clock.now();
  const comparing = { state, after, application, current, target: asked, kept, noSnapshot, now };
  const { target, services, dataWarnings, hostWarnings } = await compareOnOneCell(comparing, {
    compare: (target) => compareSparing(context, { ...comparing, target }, adoptions, signal),
    play: (changes) => play(context, withVolumes, changes, { signal }),
  });
  const emptied = await admitVolumesOf(context, target, request, adoptions, signal);
  const routes = compareRoutes(state, application, target).filter((one) => !kept.routes.has(one.name));
  const compared = { current, services, refill: request.refill, adoptions, now };
  const volumes = compareVolumes(state, application, target, compared).filter(
    (one) => !kept.volumes.has(one.name),
  );
  const schedules = compareSchedules(state, target, kept, now);
  const differences = [
    ...schedules.map(scheduleDifference),
    ...ownDifferences(state, application, current, target, now),
  ];
  const warnings = [
    ...emptied.map(emptyWarning),
    ...(updated?.warnings ?? []),
    ...applyPasswordWarnings(state, current, services),
    ...dataWarnings,
    ...hostWarnings,
    ...rerunWarnings(state, services),
    ...outdatedWarnings(application, withoutKeptVolumes(target, kept), volumes),
    ...keptWarnings(file, kept, narrowing, secrets),
    ...known.warnings,
    ...rightsWarnings(state, services),
    ...hostPathWarnings(state, services),
    ...sidecarWarnings(context, services),
    ...handoverWarnings(state, target, services),
    ...(await admitPorts(context, after, target, services, signal)),
  ];
  const hasChanges =
    application === undefined ||
    services.some((one) => one.action !== 'keep' || one.differences.length > 0) ||
    secrets.some(({ change }) => change !== undefined) ||
    routes.length + volumes.length + differences.length + emptied.length > 0;
  if (!hasChanges) warnings.push(...idleWarnings(state, services, request.only));
  const basis = `${seen}-${plannedBasis(services, adoptions, schedules)}`;
  const changes = { services, routes, schedules, secrets, volumes, adoptions, emptied, differences };
  return { state: withVolumes, application, current, target, kept, ...changes, warnings, hasChanges, basis };
}

const compareSparing: typeof compareKeepingData = async (context, comparing, adoptions, signal) => {
  const first = await compareKeepingData(context, comparing, adoptions, signal);
  const target = sparingCompleted(comparing.state, comparing.target, first.services);
  return target ? await compareKeepingData(context, { ...comparing, target }, adoptions, signal) : first;
};

async function standing(context: ApiContext, name: string, { to }: Wish, signal: AbortSignal) {
  const state = await currentState(context, signal);
  // Another server may have stored an apply a moment ago.
  const stored = await readBeforeWrite(context, applicationKey(name), signal);
  await catchUp(context, stored?.revision ?? 0, signal);
  const application = state.applications.get(name)?.value;
  const current =
    application && (await readRevision(context, application, application.history[0].number, signal));
  // Whoever rolls back does not think that it has worked.
  if (!application || !current || to !== undefined) return { state, application, current };
  const now = context.clock.now();
  return { state, application: withoutWatch({ state, application, revision: current, now }), current };
}

const emptyWarning = (id: VolumeId): string =>
  `volume ${volumeText(id)} starts empty. Its data from the earlier cluster stays on the disk`;

async function requested(
  context: ApiContext,
  name: string,
  { spec, to }: Wish,
  signal: AbortSignal,
): Promise<{ spec: ApplicationSpec; earlier?: Revision; updated?: KeptImages }> {
  const updated = spec && to === undefined && keptImages(context.replica.state, spec);
  if (updated) return { spec: updated.spec, updated };
  if (spec !== undefined || to === undefined)
    throw new SkepError('InvalidRequest', 'send either `spec` or `to`', { field: 'spec' });
  const earlier = await readRevision(context, existingApplication(context.replica.state, name), to, signal);
  const back = specOf(earlier);
  // Only the client has the directories.
  return { spec: { ...back, volumes: back.volumes.map(({ fill: _fill, ...volume }) => volume) }, earlier };
}

/** A revision as a client would send it. Its secrets and files keep what is stored. */
export function specOf({
  v: _v,
  number: _number,
  digests: _digests,
  secrets,
  ...rest
}: Revision): ApplicationSpec {
  return { ...rest, secrets: secrets.map(({ version: _version, ...secret }) => secret) };
}

/** By LRP: what runs. After `skep down` it is what ran, so that a database does not meet its data in a newer version. */
function lastImages(
  current: Revision | undefined,
  running: ReadonlyMap<string, Defined>,
  updated: KeptImages | undefined,
): Map<string, Defined> {
  const ran = (current?.services ?? []).map(
    ({ lrp }) =>
      [
        lrp.guid,
        { ...lrp, imageDigest: current?.digests[lrp.guid], ...updated?.images.get(lrp.guid) },
      ] as const,
  );
  return new Map<string, Defined>([...ran, ...running]);
}

/** A service keeps its exact image until the file names another one, somebody pushes one, or `pull` says so. */
async function digestsOf(
  context: ApiContext,
  { services }: ApplicationSpec,
  { last, kept, pull }: { last: ReadonlyMap<string, Defined>; kept: Kept; pull: boolean },
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const digestOf = async (lrp: DesiredLrpSpec): Promise<string | undefined> => {
    const before = last.get(lrp.guid);
    if (kept.lrps.has(lrp.guid)) return before?.imageDigest;
    if (pull || lrp.pull === 'always' || before?.image !== lrp.image || before.pull !== lrp.pull)
      return await pinImage(context, context.replica.state, before, asPinnedByUp(lrp), signal);
    return (
      (isExact(lrp.image) ? undefined : await pushedId(context, lrp.image, signal, lrp.domain)) ??
      before.imageDigest
    );
  };
  const found = await Promise.all(services.map(async ({ lrp }) => [lrp.guid, await digestOf(lrp)] as const));
  return Object.fromEntries(
    found.flatMap(([guid, digest]) => (digest === undefined ? [] : [[guid, digest]])),
  );
}

interface Pins {
  readonly running: ReadonlyMap<string, DesiredLrp>;
  readonly secrets: readonly ComparedSecret[];
  readonly digests: Revision['digests'];
  readonly kept: Kept;
}

function revisionOf(spec: ApplicationSpec, number: number, pins: Pins): Revision {
  const { running, secrets, digests, kept } = pins;
  const byKey = new Map(secrets.map((one) => [secretKey(one), one]));
  return {
    ...spec,
    v: 1,
    number,
    services: inDependencyOrder(spec.services).map((service) => ({
      ...service,
      lrp: kept.lrps.has(service.lrp.guid)
        ? service.lrp
        : withVersions(service.lrp, running.get(service.lrp.guid), byKey),
    })),
    routes: spec.routes.map((route) => checkedRoute(route)),
    secrets: secrets.map(({ kind, name, version, external }) => ({
      kind,
      name,
      version,
      ...(external && { external }),
    })),
    digests,
  };
}

/** For the checks: the secrets and routes as they would be, and only those LRPs of others that may clash. */
function stateAfter(
  state: ClusterState,
  application: Application | undefined,
  target: Revision,
  secrets: readonly ComparedSecret[],
): ClusterState {
  const routes = new Map(state.edge.routes);
  for (const route of goneRoutes(state, application, target.routes)) routes.delete(routeName(route));
  for (const route of target.routes)
    routes.set(routeName(route), { key: '', revision: 0, value: { ...route, v: 1, at: 0, by: '' } });
  return withParts(state, {
    desired: rivalsOf(state, target.name, guidsOf(application, target)),
    secrets: secretsAfter(state, secrets),
    edge: { ...state.edge, routes },
  });
}

/** Asks the hosts whether other programs have new ports. Returns what somebody should know. */
async function admitPorts(
  context: ApiContext,
  after: ClusterState,
  target: Revision,
  services: readonly ServiceChange[],
  signal: AbortSignal,
): Promise<string[]> {
  const seeing = (state: ClusterState): ApiContext => ({
    ...context,
    replica: withParts(context.replica, { state }),
  });
  const ofServices = services.map(async ({ name, action, before, next }) => {
    if (next === undefined || action === 'keep') return [];
    const admitted = await admitService(seeing(after), next, before, signal).catch((error: unknown) => {
      throw refusalOf(name, error);
    });
    return [...(admitted.notes ?? []), ...mountNotes(after, before, next)];
  });
  const { edge } = context.replica.state;
  for (const route of target.routes) refuseSameServerName(after.edge.routes, route);
  const fresh = target.routes.filter((route) => !edge.routes.has(routeName(route)));
  const asked = new Map(fresh.map((route) => [admissionOf(route), route]));
  const ofRoutes = [...asked.values()].map((route) =>
    admitRoute(seeing(withParts(after, { edge })), route, signal),
  );
  return [...new Set((await Promise.all([...ofServices, ...ofRoutes])).flat())];
}

function ownDifferences(
  state: ClusterState,
  application: Application | undefined,
  current: Revision | undefined,
  target: Revision,
  now: number,
): Difference[] {
  if (application === undefined || current === undefined)
    return Object.keys(target.middlewares).map((name) => ({ field: `middleware ${name}`, after: 'new' }));
  const { outcome } = application.history[0];
  const isOpen = application.apply.kind === 'down' || outcome !== 'done';
  const isWatched = watchedUntil({ state, application, revision: current, now }) !== undefined;
  const going = isWatched ? 'being watched' : 'still being applied';
  const before = application.apply.kind === 'down' ? 'down' : (outcome ?? going);
  const names = new Set([...Object.keys(current.middlewares), ...Object.keys(target.middlewares)]);
  const textOf = ({ middlewares }: Revision, name: string): string | undefined =>
    Object.hasOwn(middlewares, name)
      ? JSON.stringify(Object.entries(middlewares[name] ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)))
      : undefined;
  const middlewares = [...names].flatMap((name) => {
    const [old, fresh] = [textOf(current, name), textOf(target, name)];
    return old === fresh
      ? []
      : [
          {
            field: `middleware ${name}`,
            before: old && 'as stored',
            after: fresh && (old ? 'changed' : 'new'),
          },
        ];
  });
  // Somebody has removed its LRP, so no step is left to take it out of the application.
  const forgotten = application.services.filter(
    ({ guid }) => !ownLrp(state, target.name, guid) && !target.services.some(({ lrp }) => lrp.guid === guid),
  );
  return [
    ...forgotten.map(({ name }) => ({ field: `service ${name}`, before: 'does not exist' })),
    ...(isOpen
      ? [{ field: 'revision', before: `${current.number} (${before})`, after: `${target.number}` }]
      : []),
    ...middlewares,
  ];
}
