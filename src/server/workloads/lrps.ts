/** Creates, lists, changes and removes LRPs. */

import type { LrpView, RouteOutput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import {
  updateLrp as applyUpdate,
  type DesiredLrp,
  type DesiredLrpSpec,
  type DesiredLrpUpdate,
  desireLrp as freshLrp,
  removeLrp as markRemoved,
} from '../../model/desired-lrp.ts';
import { scaledCause } from '../../model/event-facts.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { refuseAutoscale } from '../../store/core/autoscale.ts';
import { refuseScaling } from '../../store/core/every-cell.ts';
import { desiredKey, strayEndKey } from '../../store/core/keys.ts';
import { keepsStrays, straysOfLrp } from '../../store/core/restore-plan.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesKept } from '../../store/core/volumes.ts';
import { watchChanges } from '../../wording/images/watch-text.ts';
import { autoscaleChanges } from '../../wording/workloads/autoscale-text.ts';
import { autoscaleNotes, withNotes } from '../autoscale/explain.ts';
import { asKnown } from '../away-cells.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { pinImage, pinNotes } from '../images/images.ts';
import { pinSidecars, sidecarNotes } from '../images/sidecars.ts';
import { refuseWatch } from '../images/watch-findings.ts';
import { usageField } from '../live-metrics.ts';
import { livingLrp, noSuchLrp } from '../lookup.ts';
import { admitMounts, storageUniques } from '../mounts/admit.ts';
import { newImageNotes } from '../mounts/image-data.ts';
import { admitNewVolumes } from '../mounts/known.ts';
import { mountNotes } from '../mounts/notes.ts';
import { checkPostgresVersion } from '../mounts/postgres-version.ts';
import { deployedWriter, refuseSecondWriter, withFormerWriters } from '../mounts/writers.ts';
import { admitService } from '../networking/admit-service.ts';
import { refuseReached, uniquesOf } from '../networking/service-refusals.ts';
import { inOrder, pageOf } from '../paging.ts';
import { refuseLostPort } from '../routes/ports.ts';
import { pinSecrets } from '../secrets/pin.ts';
import { lrpView } from '../views/rows.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

const listLrps: Handler<'listLrps'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const now = context.clock.now();
  const page = pageOf(inOrder(state.desired, state.order.desired, query.after), query.limit, ({ value }) =>
    query.domain === undefined || value.domain === query.domain
      ? knownView(context, state, value, now)
      : undefined,
  );
  return { ...page, revision: state.revision };
};

const getLrp: Handler<'getLrp'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const desired = state.desired.get(params.guid)?.value;
  if (desired === undefined) throw noSuchLrp(state, params.guid);
  return knownView(context, state, desired, context.clock.now());
};

function knownView({ figures }: ApiContext, state: ClusterState, desired: DesiredLrp, now: number): LrpView {
  const view = lrpView(state, desired, { see: (lrp) => asKnown(state, lrp), now });
  return { ...view, ...usageField(figures.ofLrp(state, desired.guid)) };
}

/** Throws `ResourceExists` if the name is in use, including by a removed LRP whose instances are still stopping. */
const desireLrp: Handler<'desireLrp'> = async (context, { body }, call) => {
  refuseSecondWriter(await currentState(context, call.signal), body);
  await admitNewVolumes(context, body, undefined, call.signal);
  const pin = async () => {
    const imageDigest = await pinImage(context, context.replica.state, undefined, body, call.signal);
    const change = { before: undefined, next: { ...body, imageDigest }, command: 'skep update' };
    await checkPostgresVersion(context, change, call.signal);
    return imageDigest;
  };
  const sidecars = await pinSidecars(context, undefined, body, call.signal);
  return await createLrp(context, { ...body, ...sidecars }, pin, call);
};

/** @param pin resolves the image digest */
export async function createLrp(
  context: ApiContext,
  body: DesiredLrpSpec,
  pin: () => Promise<string | undefined>,
  call: Call,
): Promise<RouteOutput<'desireLrp'>> {
  refuseWatch(context.replica.state, body);
  if (body.everyCell === true) refuseCountOnEveryCell(body);
  const notes = await admitService(context, body, undefined, call.signal);
  const key = desiredKey(body.guid);
  const { state } = context.replica;
  const imageDigest = state.desired.has(body.guid) ? undefined : await pin();
  const uniques = [...uniquesOf(body), ...storageUniques(state, body)];
  const written = await write(context, call, [key, ...uniques], ([record]) => {
    refuseExisting(body.guid, record);
    refuseReached(context.replica.state, body);
    const fresh = freshLrp(
      { ...admitMounts(state, pinSecrets(state, body)), ...stagingMark(state, body) },
      context.clock.now(),
      randomName(context.rng),
    );
    const desired = imageDigest === undefined ? fresh : { ...fresh, imageDigest };
    refuseAutoscale(desired);
    const wanted =
      body.everyCell === true ? 'one instance per eligible host' : instancesOf(desired.instances);
    const message = `requested ${wanted} with image ${desired.image}`;
    const event = putEvent(context, call, { type: 'lrp.desired', subject: body.guid, message });
    return { puts: [put(key, desired), event], result: desired };
  });
  const told = withNotes(notes, [
    ...autoscaleNotes(state, undefined, written.result),
    ...mountNotes(state, undefined, written.result),
    ...pinNotes(context, body.image, imageDigest),
    ...sidecarNotes(context, body.guid, body),
    ...newImageNotes(state, written.result, context.images.volumesOf(body.image)),
  ]);
  return { revision: written.revision, desired: written.result, ...told };
}

/** Hosts isolate every service of a staging copy as they do a rehearsal, however it was created or is later updated. */
function stagingMark(state: ClusterState, { guid, domain }: DesiredLrpSpec) {
  const staging = state.applications.get(domain)?.value.staging;
  if (staging === undefined) return {};
  const service = guid.startsWith(`${domain}_`) ? guid.slice(domain.length + 1) : guid;
  return { rehearsal: { id: 'staging', of: lrpNameOf(staging.of, service).slice(0, 128) } };
}

function refuseCountOnEveryCell({ instances }: HandlerInput<'desireLrp'>['body']): void {
  // Accept 1, because it is the default instance count.
  if (instances === 1) return;
  throw new SkepError(
    'InvalidRequest',
    `cannot set an instance count (${instances}) for a service that runs on every eligible host`,
    { field: 'instances', hint: 'omit the instance count' },
  );
}

function refuseExisting(guid: string, record: StoredRecord | undefined): void {
  if (record === undefined) return;
  const removing = decodeRecord('desired', record)?.removedAt !== undefined;
  const message = removing ? `service "${guid}" is still being removed` : `service "${guid}" already exists`;
  const hint = removing
    ? "its instances are stopping: try again when 'skep ps' no longer shows it"
    : `choose another name, update the existing service with 'skep update ${guid}', or remove it first with 'skep rm ${guid}'`;
  throw new SkepError('ResourceExists', message, { field: 'guid', hint });
}

export const updateLrp: Handler<'updateLrp'> = async (context, { params, query, body }, call) => {
  const key = desiredKey(params.guid);
  refuseWatch(context.replica.state, { guid: params.guid, watchImage: body.watchImage ?? undefined });
  const shown = context.replica.state.desired.get(params.guid)?.value;
  const scaled = { instances: body.instances, autoscale: body.autoscale ?? undefined };
  if (shown !== undefined) await admitNewVolumes(context, { ...shown, ...scaled }, shown, call.signal);
  const service = body.service ?? undefined;
  const notes = shown && service && (await admitService(context, { ...shown, service }, shown, call.signal));
  const deployed = shown && body.instances ? await deployedWriter(context, shown, call.signal) : undefined;
  const written = await write(context, call, [key, ...uniquesOf({ service })], ([record]) => {
    const before = livingLrp(context.replica.state, params.guid, record);
    refuseOther(before, query.ifInstances);
    if (body.instances !== undefined) refuseScaling(before);
    const updated = applyUpdate(before, body, context.clock.now());
    const desired = withFormerWriters(context.replica.state, before, updated);
    if (service !== undefined) refuseReached(context.replica.state, desired);
    refuseLostPort(context.replica.state, before, desired);
    refuseAutoscale(desired);
    refuseSecondWriter(context.replica.state, desired, [before, deployed]);
    const message = describeUpdate(before, desired, body);
    const cause = scaledCause(before, desired);
    const event = putEvent(context, call, { type: 'lrp.changed', subject: params.guid, message, cause });
    return { puts: [put(key, desired), event], result: desired };
  });
  const { state } = context.replica;
  const told = withNotes(notes, [
    ...autoscaleNotes(state, shown, written.result),
    ...mountNotes(state, shown, written.result),
  ]);
  return { revision: written.revision, desired: written.result, ...told };
};

/** Rejects the change if the instance count differs from the one the caller saw. */
function refuseOther({ guid, instances }: DesiredLrp, shown: number | undefined): void {
  if (shown === undefined || shown === instances) return;
  const message = `${guid} is now scaled to ${instancesOf(instances)}, not ${shown}: nothing was changed`;
  throw new SkepError('ResourceConflict', message, {
    field: 'ifInstances',
    hint: 'check its current state and try again',
  });
}

function describeUpdate(before: DesiredLrp, next: DesiredLrp, update: DesiredLrpUpdate): string {
  const changes = [...autoscaleChanges(before, next), ...watchChanges(before, next)];
  if (update.instances !== undefined || next.instances !== before.instances)
    changes.push(`instances ${before.instances} → ${next.instances}`);
  if (update.routes !== undefined) changes.push('routes changed');
  if (update.annotation !== undefined) changes.push('annotation changed');
  if (update.sharedMounts !== undefined) changes.push('shared mounts changed');
  if (update.service !== undefined) changes.push('names and published ports changed');
  return changes.length === 0 ? 'nothing changed' : changes.join(', ');
}

/**
 * A no-op if the LRP is already being removed. After a restore, also stops the LRP's unknown containers, even if it has
 * no record.
 */
export const removeLrp: Handler<'removeLrp'> = async (context, { params: { guid }, query }, call) => {
  const key = desiredKey(guid);
  const now = context.clock.now();
  const { state } = context.replica;
  const volumes = volumesKept(state, guid).map(volumeText);
  const strayEnd = keepsStrays(state, now) ? [put(strayEndKey(guid), { v: 1, guid, at: now })] : [];
  const { revision } = await write(context, call, [key], ([record]) => {
    const desired = decodeRecord('desired', record);
    const strays = straysOfLrp(state, guid, now).length;
    if (desired === undefined && strays === 0) throw noSuchLrp(state, guid);
    if (desired?.removedAt !== undefined) return { result: undefined };
    if (desired !== undefined) refuseOther(desired, query.ifInstances);
    const message = `removed; stopping ${instancesOf((desired?.instances ?? 0) + strays)}`;
    const event = putEvent(context, call, { type: 'lrp.removed', subject: guid, message });
    const removed = desired === undefined ? [] : [put(key, markRemoved(desired, now))];
    return { puts: [...removed, ...strayEnd, event], result: undefined };
  });
  const routes = state.edge.routesTo.get(guid);
  return { revision, ...(routes && { routes: [...routes].sort() }), ...(volumes.length > 0 && { volumes }) };
};

function instancesOf(count: number): string {
  return count === 1 ? '1 instance' : `${count} instances`;
}

export const lrpHandlers = { listLrps, getLrp, desireLrp, updateLrp, removeLrp };
