/** Validates a deployment request and turns it into a revision, with every image and secret pinned to a version. */

import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationSpec, inDependencyOrder } from '../../model/application.ts';
import type { Application, Apply, Revision, Staging } from '../../model/application-record.ts';
import type { Defined } from '../../model/definition.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { isExact } from '../../model/image-name.ts';
import { withLocalPorts, withoutIngressMode } from '../../model/local-ports.ts';
import { secretKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, HandlerInput } from '../context.ts';
import { pinImage } from '../images/images.ts';
import { pushedId } from '../images/pushed.ts';
import { asPinnedByUp } from '../images/sidecars.ts';
import { existingApplication, ownLrp, readRevision } from '../records/applications.ts';
import { refuseForeignLogins } from '../routes/logins.ts';
import { basisOf, guidsOf } from './basis.ts';
import { checkedRoute } from './compare-routes.ts';
import { isolate } from './core/staging.ts';
import { withSupportedMirrors } from './failover.ts';
import { type Kept, keptWarnings, withKept } from './kept.ts';
import { type KeptImages, keptImages } from './kept-images.ts';
import { refuseForm, refuseOwned, refuseOwnedSecrets, refuseUnknownNetworks } from './refusals.ts';
import { withKnownFailureActions } from './rights.ts';
import { type ComparedSecret, compareSecrets, withVersions } from './secrets.ts';
import { withWholeSidecars } from './sidecars.ts';

export type PlanRequest = HandlerInput<'planApplication'>['body'] & {
  /** Set by a restore: the images and the completed one-shot services in the backup. */
  readonly restored?: Pick<Revision, 'digests'> & Pick<Apply, 'completed' | 'pausedSchedules'>;
  /** Skips the port checks on this host, where the containers that are being migrated still hold the ports. */
  readonly releasesPortsOn?: CellId;
  /** Set to plan a staging copy whose settings are not stored yet. */
  readonly staging?: Staging | undefined;
};

/** A rollback needs no change, because the revisions of a staging copy are already isolated. */
export function isolateIfStaging(request: PlanRequest, application: Application | undefined) {
  const staging = request.staging ?? application?.staging;
  if (staging === undefined || request.spec === undefined) return { request, notes: [] };

  const { spec, notes } = isolate(request.spec, staging);
  const reminder = `${spec.name} is an isolated copy of ${staging.of}: it has no outbound traffic or published ports, and is served only at ${staging.host}`;
  return {
    request: { ...request, spec, adopt: undefined },
    notes: request.restored ? notes : [reminder, ...notes],
  };
}

/** An application as it is now. Before its first deployment, it has no record and no revision. */
export interface Deployed {
  readonly name: string;
  readonly state: ClusterState;
  readonly application: Application | undefined;
  readonly current: Revision | undefined;
}

export interface ResolvedRequest {
  readonly revision: Revision;
  /** The parts that a partial deployment leaves unchanged. */
  readonly kept: Kept;
  readonly secrets: readonly ComparedSecret[];
  /** A fingerprint of the records that the request was validated against. */
  readonly basis: string;
  readonly warnings: readonly string[];
}

export async function resolveRequest(
  context: ApiContext,
  { name, state, application, current }: Deployed,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<ResolvedRequest> {
  const { spec: fullSpec, earlier, updated } = await readRequestedSpec(context, name, request, signal);
  refuseForm(state, name, fullSpec);

  // In a partial deployment, the other services keep their current definitions.
  const selection = {
    state,
    application,
    current,
    only: request.only,
    noDeps: request.noDeps,
    keep: request.keep,
  };
  const { spec: selected, kept } = withKept(fullSpec, selection);
  const hasLocalPorts = fullSpec.localPorts ?? current?.localPorts;
  const spec = hasLocalPorts ? withLocalPorts(selected, kept.lrps) : withoutIngressMode(selected);

  const guids = guidsOf(application, spec);
  refuseOwned(state, spec, guids);
  refuseUnknownNetworks(state, spec);
  refuseForeignLogins(state, spec);
  const basis = basisOf(state, application, spec);

  // Pin the secrets.
  const lrps = [...guids].flatMap((guid) => ownLrp(state, name, guid) ?? []);
  const secrets = await compareSecrets(context, spec, lrps, earlier, signal);
  refuseOwnedSecrets(state, name, secrets);

  // Pin the images. A rollback reuses the digests of its revision.
  const running = new Map(lrps.map((lrp) => [lrp.guid, lrp]));
  const images = { last: lastImages(current, running, updated), kept, pull: request.pull };
  const digests =
    (earlier ?? request.restored)?.digests ??
    (await resolveDigests(context, spec, images, request.digests, signal));
  const supported = withKnownFailureActions(state, await withWholeSidecars(context, spec, images, signal));

  const revision = buildRevision(withSupportedMirrors(state, supported.spec), (current?.number ?? 0) + 1, {
    running,
    secrets,
    digests,
    kept,
  });
  const warnings = [
    ...(updated?.warnings ?? []),
    ...keptWarnings(fullSpec, kept, selection, secrets),
    ...supported.warnings,
  ];
  return { revision, kept, secrets, basis, warnings };
}

/** The spec that the client sent, with any automatically `updated` images, or the `earlier` revision of a rollback. */
async function readRequestedSpec(
  context: ApiContext,
  name: string,
  { spec, to, restored }: PlanRequest,
  signal: AbortSignal,
): Promise<{ spec: ApplicationSpec; earlier?: Revision; updated?: KeptImages }> {
  if (spec && restored) return { spec };

  const updated = spec && to === undefined && keptImages(context.replica.state, spec);
  if (updated) return { spec: updated.spec, updated };
  if (spec !== undefined || to === undefined)
    throw new SkepError('InvalidRequest', 'specify either `spec` or `to`', { field: 'spec' });
  const earlier = await readRevision(context, existingApplication(context.replica.state, name), to, signal);
  const back = specOf(earlier);
  // A rollback cannot refill volumes, because the source directories are on the client.
  return { spec: { ...back, volumes: back.volumes.map(({ fill: _fill, ...volume }) => volume) }, earlier };
}

/** A revision as a client would send it. Its secrets and files keep their stored values. */
export function specOf({
  v: _v,
  number: _number,
  digests: _digests,
  secrets,
  ...rest
}: Revision): ApplicationSpec {
  return { ...rest, secrets: secrets.map(({ version: _version, ...secret }) => secret) };
}

/** The image that each LRP runs, or ran before `skep down`, so that a database is never upgraded by accident. */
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

/** A service keeps its digest until its image name changes, a new image is pushed, or a pull is requested. */
async function resolveDigests(
  context: ApiContext,
  { services }: ApplicationSpec,
  { last, kept, pull }: { last: ReadonlyMap<string, Defined>; kept: Kept; pull: boolean },
  given: PlanRequest['digests'],
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const digestOf = async (lrp: DesiredLrpSpec): Promise<string | undefined> => {
    const before = last.get(lrp.guid);
    if (kept.lrps.has(lrp.guid)) return before?.imageDigest;
    if (given && Object.hasOwn(given, lrp.guid)) return given[lrp.guid];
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

function buildRevision(requested: ApplicationSpec, number: number, pins: Pins): Revision {
  const { withoutRestartPolicy: _names, ...spec } = requested;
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
