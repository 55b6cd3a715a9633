/** Compares a requested application with what is deployed. `skep up` shows the result as its plan, then stores it. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import { routeName } from '../../model/route.ts';
import { type VolumeId, volumeMounts, volumeText } from '../../model/volume-use.ts';
import { applicationKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import { restorableWarnings } from '../backups/core/deleted-volumes.ts';
import { type ApiContext, currentState } from '../context.ts';
import { newVolumesOf } from '../mounts/known.ts';
import { mountNotes } from '../mounts/notes.ts';
import type { PlannedUpgrade } from '../mounts/postgres-version.ts';
import { refuseSecondWriter } from '../mounts/writers.ts';
import { admitService } from '../networking/admit-service.ts';
import { ownLrp, readRevision } from '../records/applications.ts';
import { admissionOf, admitRoute } from '../routes/handlers.ts';
import { refuseSameServerName } from '../routes/save.ts';
import { applyPasswordWarnings } from '../secrets/database-password.ts';
import { hostnameWarnings } from '../volumes/core/hostnames.ts';
import { findHostFiles, refuseHiddenHostData } from '../volumes/replaced-binds.ts';
import { catchUp, readBeforeWrite } from '../write.ts';
import { withAdopted } from './adopt.ts';
import { guidsOf, plannedBasis } from './basis.ts';
import { compareRoutes, goneRoutes, type RouteChange } from './compare-routes.ts';
import { type Comparing, refusalOf, type ServiceChange } from './compare-services.ts';
import { idleWarnings, rerunWarnings, sparingCompleted } from './completed.ts';
import { checkConvertedBinds } from './converted-binds.ts';
import { withRestartNotes } from './dependant-restarts.ts';
import { type EarlyPulls, pullUnknownImages } from './early-pulls.ts';
import { handoverWarnings } from './handover.ts';
import { compareOnOneCell } from './host-data.ts';
import { hostPathWarnings } from './host-paths.ts';
import { compareKeepingData } from './image-volumes.ts';
import { sparingInlinePasswords } from './inline-passwords.ts';
import { type Kept, withoutKeptVolumes } from './kept.ts';
import { admitVolumesOf, adoptionsFor } from './known-data.ts';
import { type MirrorSwitches, planSwitches, withSwitches } from './mirror-switches.ts';
import { play } from './play.ts';
import { restorePointDifferences } from './point-revision.ts';
import { planUpgrades } from './postgres-upgrades.ts';
import { rivalsOf } from './refusals.ts';
import {
  type Deployed,
  isolateIfStaging,
  type PlanRequest,
  type ResolvedRequest,
  resolveRequest,
} from './resolve-request.ts';
import { rightsWarnings } from './rights.ts';
import { compareSchedules, type ScheduleChange, scheduleDifference } from './schedules.ts';
import { type ComparedSecret, secretsAfter } from './secrets.ts';
import { sidecarWarnings } from './sidecars.ts';
import {
  compareVolumes,
  keptAnonymousWarnings,
  outdatedWarnings,
  type VolumeChange,
  volumesAfter,
} from './volumes.ts';
import { watchedUntil, withoutWatch } from './watched.ts';
import { findWorkers, type Workers, withWorkerNotes } from './workers.ts';

export interface Prepared {
  /** The cluster state, plus the volumes that the deployment creates. */
  readonly state: ClusterState;
  readonly application: Application | undefined;
  /** The latest stored revision. */
  readonly current: Revision | undefined;
  /** The revision that the deployment would store. */
  readonly target: Revision;
  readonly kept: Kept;
  readonly workers: Workers;
  readonly services: readonly ServiceChange[];
  readonly routes: readonly RouteChange[];
  readonly schedules: readonly ScheduleChange[];
  readonly secrets: readonly ComparedSecret[];
  readonly volumes: readonly VolumeChange[];
  readonly switches: MirrorSwitches;
  /** PostgreSQL upgrades, by service GUID. */
  readonly upgrades: ReadonlyMap<string, PlannedUpgrade>;
  readonly adoptions: readonly Adoption[];
  /** Volumes that start empty even though a host has data under the same name. */
  readonly emptied: readonly VolumeId[];
  readonly differences: Difference[];
  readonly warnings: readonly string[];
  readonly preferredHost?: PlanRequest['preferredHost'];
  readonly pendingImages?: PlanRequest['pendingImages'];
  readonly dataRollbacks?: PlanRequest['dataRollbacks'];
  readonly uncheckedHosts?: EarlyPulls['uncheckedHosts'] | undefined;
  readonly hasChanges: boolean;
  /** A fingerprint of the plan's inputs, to detect changes between planning and deploying. */
  readonly basis: string;
}

/** What applying the request would change. */
interface Changes
  extends Omit<
    Prepared,
    'application' | 'current' | 'kept' | 'workers' | 'switches' | 'upgrades' | 'hasChanges' | 'basis'
  > {
  /** The cluster as the conflict checks should see it: see `stateAfter`. */
  readonly projected: ClusterState;
}

/** Plans a deployment without changing anything. Throws if the request is invalid or conflicts with the cluster. */
export async function prepare(
  context: ApiContext,
  name: string,
  given: PlanRequest,
  signal: AbortSignal,
): Promise<Prepared> {
  const deployed = await readDeployed(context, name, given, signal);
  const { request, notes } = isolateIfStaging(given, deployed.application);
  const { resolved, workers, uncheckedHosts } = await resolveWithImages(context, deployed, request, signal);

  const { projected, ...changes } = await computeChanges(context, deployed, resolved, request, signal);
  const { target, services, adoptions, schedules } = changes;
  refuseNewWriters(changes, deployed, request);
  const upgrades = await planUpgrades(context, changes, request, signal);
  const portWarnings = await checkPorts(
    context,
    withoutCell(projected, request.releasesPortsOn),
    target,
    services,
    signal,
  );

  const { state, application, current } = deployed;
  const bindWarnings = await checkConvertedBinds(context, { current, target, services }, request, signal);
  const { kept } = resolved;
  const switches: MirrorSwitches = request.restored
    ? new Map()
    : await planSwitches(context, target, kept, signal);
  const volumes = withSwitches(changes.volumes, switches);
  const hasChanges = application === undefined || changesAnything({ ...changes, volumes });
  const warnings = [
    ...notes,
    ...changes.warnings,
    ...resolved.warnings,
    ...rightsWarnings(state, services),
    ...hostPathWarnings(state, services),
    ...hostnameWarnings(state, services),
    ...sidecarWarnings(context, services, request.pendingImages),
    ...handoverWarnings(state, target, services),
    ...portWarnings,
    ...bindWarnings,
    ...(hasChanges ? [] : idleWarnings(state, services, request.only)),
  ];

  const basis = `${resolved.basis}-${plannedBasis(services, adoptions, schedules, switches)}`;
  const { pendingImages, dataRollbacks } = request;
  return {
    ...changes,
    services: services.map((change) => withWorkerNotes(change, workers)),
    workers,
    pendingImages,
    dataRollbacks,
    uncheckedHosts,
    application,
    current,
    kept,
    volumes,
    switches,
    upgrades,
    warnings,
    hasChanges,
    basis,
  };
}

/** A rollback, restore or migration returns to counts that have already run. */
function refuseNewWriters(
  { state, services }: Omit<Changes, 'projected'>,
  { current }: Deployed,
  request: PlanRequest,
): void {
  if (request.to !== undefined || request.restored || request.isMigration) return;
  for (const { guid, before, next } of services)
    if (next)
      refuseSecondWriter(state, next, [before, current?.services.find(({ lrp }) => lrp.guid === guid)?.lrp]);
}

/** Pulls the images that no host has. A restore brings its own. */
async function resolveWithImages(
  context: ApiContext,
  deployed: Deployed,
  request: PlanRequest,
  signal: AbortSignal,
) {
  const first = await resolveRequest(context, deployed, request, signal);
  const pulls = request.restored
    ? undefined
    : await pullUnknownImages(context, first.revision, request.pendingImages, signal);
  const resolved = pulls?.hasPulledSidecar ? await resolveRequest(context, deployed, request, signal) : first;

  const withoutPolicy = request.spec?.withoutRestartPolicy ?? [];
  const { revision, workers } = await findWorkers(context, deployed, resolved, withoutPolicy, signal);
  return { resolved: { ...resolved, revision }, workers, uncheckedHosts: pulls?.uncheckedHosts };
}

async function computeChanges(
  context: ApiContext,
  { name, state, application, current }: Deployed,
  { revision, kept, secrets }: ResolvedRequest,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<Changes> {
  await refuseHiddenHostData(context, withoutKeptVolumes(revision, kept), request.empty, signal);

  // Services are checked and placed as if their volumes, secrets and routes already existed.
  const adoptions = await adoptionsFor(context, withoutKeptVolumes(revision, kept), request, signal);
  const withVolumes = withParts(state, {
    volumes: withAdopted(volumesAfter(state, revision), name, adoptions),
  });
  const projected = stateAfter(withVolumes, application, revision, secrets);

  // Comparing the services can amend the revision, for example by adding a volume for an image's VOLUME.
  const now = context.clock.now();
  const { noSnapshot, refill, preferredHost } = request;
  const inputs = { state, after: projected, application, current, target: revision, kept, noSnapshot, now };
  const { target, services, dataWarnings, hostWarnings } = await compareOnOneCell(inputs, {
    compare: (amended) =>
      compareWithoutReruns(context, { ...inputs, target: amended }, request, adoptions, signal),
    play: (changes) =>
      play(context, { state: withVolumes, target: revision, services: changes, preferredHost }, { signal }),
    findFiles: (paths, cells) => findHostFiles(context, paths, cells, signal),
  });

  // Everything else is compared with the amended revision.
  const emptied = await admitVolumesOf(context, target, request, adoptions, signal);
  const routes = compareRoutes(state, application, target).filter((route) => !kept.routes.has(route.name));
  const volumes = compareVolumes(state, application, target, {
    isRestore: request.restored !== undefined,
    current,
    services,
    refill,
    adoptions,
    now,
  }).filter((volume) => !kept.volumes.has(volume.name));
  const schedules = compareSchedules(state, target, kept, now);
  const differences = [
    ...schedules.map(scheduleDifference),
    ...ownDifferences(state, application, current, target, now),
  ];

  const warnings = [
    ...emptied.map(emptyWarning),
    ...restorableWarnings(
      state,
      newVolumesOf(
        state,
        name,
        target.services.map(({ lrp }) => lrp),
      ).filter((id) => !adoptions.some((one) => one.name === id.name)),
      refill,
    ),
    ...applyPasswordWarnings(state, current, services),
    ...dataWarnings,
    ...hostWarnings,
    ...keptAnonymousWarnings(current, target, services),
    ...rerunWarnings(state, services),
    ...outdatedWarnings(application, withoutKeptVolumes(target, kept), volumes),
  ];

  const changes = {
    services: withRestartNotes(state, target, kept, services),
    routes,
    schedules,
    secrets,
    volumes,
    adoptions,
    emptied,
    differences,
  };
  return { state: withVolumes, projected, target, ...changes, warnings, preferredHost };
}

function changesAnything(changes: Omit<Changes, 'projected'>): boolean {
  const { services, secrets, routes, volumes, differences, emptied } = changes;
  return (
    services.some((service) => service.action !== 'keep' || service.differences.length > 0) ||
    secrets.some(({ change }) => change !== undefined) ||
    [routes, volumes, differences, emptied].some((list) => list.length > 0)
  );
}

/** Compares the services, and again if the revision can be amended so that a new default restarts nothing. */
async function compareWithoutReruns(
  context: ApiContext,
  inputs: Comparing,
  { spec, pendingImages, dataRollbacks }: PlanRequest,
  adoptions: readonly Adoption[],
  signal: AbortSignal,
) {
  const comparing = { ...inputs, pendingImages, dataRollbacks };
  const first = await compareKeepingData(context, comparing, adoptions, signal);
  const spared = sparingCompleted(comparing.state, comparing.target, first.services);
  const target =
    sparingInlinePasswords(spared ?? comparing.target, spec?.secrets ?? [], first.services) ?? spared;
  return target ? await compareKeepingData(context, { ...comparing, target }, adoptions, signal) : first;
}

async function readDeployed(
  context: ApiContext,
  name: string,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<Deployed> {
  // Catch up first: another server may have just started a deployment.
  const state = await currentState(context, signal);
  const stored = await readBeforeWrite(context, applicationKey(name), signal);
  await catchUp(context, stored?.revision ?? 0, signal);

  const application = state.applications.get(name)?.value;
  const current =
    application && (await readRevision(context, application, application.history[0].number, signal));
  if (!application || !current || request.to !== undefined) return { name, state, application, current };

  // Unlike a rollback, a new deployment treats one that is only being monitored as successful.
  const now = context.clock.now();
  return { name, state, application: withoutWatch({ state, application, revision: current, now }), current };
}

const emptyWarning = (id: VolumeId): string =>
  `volume ${volumeText(id)} will start empty. Its data from the previous cluster remains on disk`;

/** The secrets and routes after the deployment, with only those LRPs of other applications that could conflict. */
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

const withoutCell = (state: ClusterState, cellId: string | undefined): ClusterState =>
  cellId === undefined
    ? state
    : withParts(state, { cells: new Map([...state.cells].filter(([id]) => id !== cellId)) });

/** Checks that the new ports are free on the hosts, and returns warnings. */
async function checkPorts(
  context: ApiContext,
  after: ClusterState,
  target: Revision,
  services: readonly ServiceChange[],
  signal: AbortSignal,
): Promise<string[]> {
  const contextWith = (state: ClusterState): ApiContext => ({
    ...context,
    replica: withParts(context.replica, { state }),
  });
  const serviceChecks = services.map(async ({ name, action, before, next }) => {
    if (next === undefined || action === 'keep') return [];
    const admitted = await admitService(contextWith(after), next, before, signal).catch((error: unknown) => {
      throw refusalOf(name, error);
    });
    return [...(admitted.notes ?? []), ...mountNotes(after, before, next)];
  });
  const { edge } = context.replica.state;
  for (const route of target.routes) refuseSameServerName(after.edge.routes, route);
  const fresh = target.routes.filter((route) => !edge.routes.has(routeName(route)));
  const distinct = new Map(fresh.map((route) => [admissionOf(route), route]));
  const routeChecks = [...distinct.values()].map((route) =>
    admitRoute(contextWith(withParts(after, { edge })), route, signal),
  );
  return [...new Set((await Promise.all([...serviceChecks, ...routeChecks])).flat())];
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
  const progress = isWatched ? 'being monitored' : 'still being deployed';
  const before = application.apply.kind === 'down' ? 'down' : (outcome ?? progress);
  const names = new Set([...Object.keys(current.middlewares), ...Object.keys(target.middlewares)]);
  const serialize = ({ middlewares }: Revision, name: string): string | undefined =>
    Object.hasOwn(middlewares, name)
      ? JSON.stringify(Object.entries(middlewares[name] ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)))
      : undefined;
  const middlewares = [...names].flatMap((name) => {
    const [old, fresh] = [serialize(current, name), serialize(target, name)];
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
  // A service whose LRP was removed manually gets no step, but still has to leave the application.
  const forgotten = application.services.filter(
    ({ guid }) => !ownLrp(state, target.name, guid) && !target.services.some(({ lrp }) => lrp.guid === guid),
  );
  return [
    ...forgotten.map(({ name }) => ({ field: `service ${name}`, before: 'does not exist' })),
    ...(isOpen
      ? [{ field: 'revision', before: `${current.number} (${before})`, after: `${target.number}` }]
      : []),
    ...middlewares,
    ...statelessFailover(current, target),
    ...restorePointDifferences(current, target),
  ];
}

/** Reports a failover change for an application without volumes. Otherwise it is listed under each volume. */
function statelessFailover(current: Revision, target: Revision): Difference[] {
  const [before, after] = [current, target].map(({ failover }) => (failover ? 'on' : 'off'));
  const hasVolumes = target.services.some(({ lrp }) => volumeMounts(lrp).length > 0);
  return before === after || hasVolumes ? [] : [{ field: 'failover', before, after }];
}
