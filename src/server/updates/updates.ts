/** Changes an LRP's definition. The brain replaces the instances and verifies the new ones. */

import type { RouteOutput } from '../../api/endpoints.ts';
import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { scaledCause } from '../../model/event-facts.ts';
import { openRollout, type Rollout, type RolloutChange, rolloutAtOnceMax } from '../../model/rollout.ts';
import { changedDataOf } from '../../store/core/changed-data.ts';
import { lrpAt, newNumber } from '../../store/core/definitions.ts';
import { definitionKey, desiredKey, rolloutKey, taskKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfinishedTask } from '../../store/core/unfinished-task.ts';
import { outdatedMember, refuseOutdated } from '../../store/core/version-gate.ts';
import { watchChanges } from '../../wording/images/watch-text.ts';
import { serviceDifferences } from '../../wording/networking/service-diff.ts';
import { sharedMountDifferences } from '../../wording/updates/definition-diff.ts';
import { shownDifferences, shownDifferencesMax } from '../../wording/updates/shown-differences.ts';
import { autoscaleChanges } from '../../wording/workloads/autoscale-text.ts';
import { withNotes } from '../autoscale/explain.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { pinNotes, pinRequested } from '../images/images.ts';
import { cellsWithoutImages, sidecarNotes, withPinnedSidecars } from '../images/sidecars.ts';
import { livingLrp, noSuchLrp } from '../lookup.ts';
import { storageUniques } from '../mounts/admit.ts';
import { admitNewVolumes } from '../mounts/known.ts';
import { admitService, refuseSwarmPorts } from '../networking/admit-service.ts';
import { clientPortsOf, nextPortAliases } from '../networking/core/client-ports.ts';
import { uniquesOf } from '../networking/service-refusals.ts';
import { pauseFollowing } from '../records/gitops.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { findAwaitedPorts } from './awaited-ports.ts';
import { beginUpgrade, upgradeFor } from './begin-upgrade.ts';
import { firstDefinition, newDefinition } from './definitions.ts';
import { type PinnedRequest, type RequestedUpdate, requestedUpdate } from './update-request.ts';
import { taskBefore, taskName } from './update-task.ts';

interface Begun {
  readonly definition: number;
  readonly fields: string[];
  /** Absent if there was nothing to replace. */
  readonly id?: string;
}

export const startUpdate: Handler<'startUpdate'> = async (context, { params: { guid }, body }, call) => {
  const state = await currentState(context, call.signal);
  if (body.onFailure === 'pause') refuseOutdated(outdatedMember(state), 'pausing a failed update');
  const shown = state.desired.get(guid)?.value;
  if (shown === undefined) throw noSuchLrp(state, guid);
  const requested = {
    ...shown,
    ...mountsAfter(state, shown, body),
    instances: body.instances ?? shown.instances,
    autoscale: body.autoscale ?? shown.autoscale,
  };
  await admitNewVolumes(context, requested, shown, call.signal);
  const imageDigest = await pinRequested(context, state, shown, body, call.signal);
  const pinned = await withPinnedSidecars(context, shown, body, call.signal);
  const begun = await beginUpdate(context, shown, { ...pinned, imageDigest }, call);
  const isRollback = body.to !== undefined && begun.id !== undefined;
  const paused = isRollback ? await pauseFollowing(context, call, shown.domain, 'rollback') : [];
  return paused.length === 0 ? begun : { ...begun, notes: [...(begun.notes ?? []), ...paused] };
};

function mountsAfter(state: ClusterState, shown: DesiredLrp, { change, to }: UpdateRequest) {
  const { mounts, sidecars } = lrpAt(state, shown, to ?? shown.generation) ?? {};
  return { mounts: change?.mounts ?? mounts, sidecars: change?.sidecars ?? sidecars };
}

/** Starts an update whose image digest is already resolved, or the PostgreSQL upgrade that it needs. */
export async function beginUpdate(
  context: ApiContext,
  shown: DesiredLrp,
  body: PinnedRequest,
  call: Call,
): Promise<RouteOutput<'startUpdate'>> {
  const upgrade = await upgradeFor(context, shown, body, call.signal);
  if (upgrade === undefined) return await beginRollout(context, shown, body, call);

  if (body.service) await admitService(context, { ...shown, service: body.service }, shown, call.signal);
  return await beginUpgrade(context, shown, body, upgrade, call);
}

async function beginRollout(
  context: ApiContext,
  shown: DesiredLrp,
  body: PinnedRequest,
  call: Call,
): Promise<RouteOutput<'startUpdate'>> {
  const { state } = context.replica;
  const { guid } = shown;

  const service = body.service ?? undefined;
  const reached = body.service === undefined ? shown : { service };
  const ports = clientPortsOf(state, shown, reached, body.nextRoutes, body.ownRoutes);
  const [withoutImage, awaitedPorts] = await Promise.all([
    cellsWithoutImages(context, shown, body, body.imageDigest, call.signal),
    findAwaitedPorts(context, shown, body, ports, call.signal),
  ]);
  const notes = service && (await admitService(context, { ...shown, service }, shown, call.signal));
  await refuseSwarmPorts(context, body.change?.fixedPorts ?? [], shown, call.signal);
  const number = newNumber(state, shown);
  const task = taskName(state, guid, body.to ?? number);
  const keys = [desiredKey(guid), rolloutKey(guid), definitionKey(guid, number), taskKey(task)];
  const uniques = [
    ...uniquesOf({ service, fixedPorts: body.change?.fixedPorts }),
    ...storageUniques(state, { domain: shown.domain, ...mountsAfter(state, shown, body) }),
  ];
  const { revision, result } = await write<Begun>(context, call, [...keys, ...uniques], (records) => {
    const [record, rolloutRecord, definitionRecord, taskRecord] = records;
    const desired = livingLrp(state, guid, record);
    const running = openRollout(decodeRecord('rollout', rolloutRecord));
    const at = context.clock.now();
    const requested = requestedUpdate(state, desired, running, body, at);
    const { next, isKnown, fields, isDone, from } = requested;
    const message = describe(desired, requested, body);
    const cause = isDone ? scaledCause(desired, next) : causeOf(desired, next, body);
    const line = putEvent(context, call, { type: 'lrp.changed', subject: guid, message, cause });
    if (isDone) {
      const puts = next === desired ? [] : [put(desiredKey(guid), next), line];
      return { puts, result: { definition: next.generation, fields } };
    }
    const isTaken = decodeRecord('definition', definitionRecord)?.epoch === desired.epoch;
    if (isTaken || taskRecord !== undefined) throw changedMeanwhile(guid);
    const earlier = unfinishedTask(state, running, body.before !== undefined);
    const before = body.before === undefined ? earlier : { task, args: body.before };
    const portAliases = nextPortAliases(state, desired, next, ports);
    const changedData = inheritedChanges(state, desired, running, requested);
    const policy = { ...body, before, withoutImage, awaitedPorts, portAliases, changedData };
    const rollout = withoutOldStarts(rolloutOf(context, call, requested, policy), desired, next);
    const author = { at, by: call.actor, message: body.message };
    const made = isKnown ? undefined : newDefinition(state, next, author, from);
    return {
      puts: [
        ...firstDefinition(state, desired),
        ...(made === undefined ? [] : [made.put]),
        ...(next === desired ? [] : [put(desiredKey(guid), next)]),
        put(rolloutKey(guid), rollout),
        ...(body.before === undefined
          ? []
          : [put(taskKey(task), taskBefore(state, next, task, body.before, at))]),
        line,
      ],
      deletes: made?.surplus,
      result: { definition: next.generation, fields, id: rollout.id },
    };
  });
  const ofImages = [
    ...pinNotes(context, body.change?.image, body.imageDigest),
    ...sidecarNotes(context, guid, body.change),
  ];
  return { revision, ...result, ...withNotes(notes, ofImages) };
}

/** What a superseded update has done to the data also keeps this one from rolling back to the same version. */
function inheritedChanges(
  state: ClusterState,
  desired: DesiredLrp,
  running: Rollout | undefined,
  { from, next }: RequestedUpdate,
): RolloutChange['changedData'] {
  if (running?.change?.from !== from || from === next.generation) return undefined;
  return changedDataOf(state, desired, running, true);
}

const changedMeanwhile = (guid: string): SkepError =>
  new SkepError('ResourceConflict', `${guid} was modified concurrently: nothing was changed`, {
    hint: `review the latest changes: skep history ${guid}`,
  });

type Policy = Omit<UpdateRequest, 'before'> &
  Pick<RolloutChange, 'before' | 'withoutImage' | 'awaitedPorts' | 'portAliases' | 'changedData'>;

function rolloutOf(
  { rng, clock }: ApiContext,
  { actor: by }: Call,
  { next, from, atOnce }: RequestedUpdate,
  {
    to,
    steadyMs,
    watchMs,
    timeoutMs,
    stopFirst,
    noOverlap,
    canary,
    before,
    backPace,
    onFailure,
    changedData,
    withoutImage = [],
    awaitedPorts = [],
    portAliases = [],
  }: Policy,
): Rollout {
  const rest = {
    ...(noOverlap === true && { noOverlap }),
    ...(canary === undefined ? {} : { canary }),
    ...(before === undefined ? {} : { before }),
    ...(backPace === undefined ? {} : { backPace }),
    ...(onFailure && { onFailure }),
    ...(changedData && onFailure !== 'rollback' && { changedData }),
    ...(withoutImage.length === 0 ? {} : { withoutImage }),
    ...(awaitedPorts.length > 0 && { awaitedPorts }),
    ...(portAliases.length > 0 && { portAliases }),
  };
  return {
    v: 1,
    guid: next.guid,
    id: randomName(rng),
    kind: to === undefined ? 'update' : 'rollback',
    by,
    at: clock.now(),
    atOnce,
    timeoutMs,
    turns: [],
    change: { from, to: next.generation, steadyMs, watchMs, stopFirst, ...rest },
  };
}

/** Replaces all instances of a stopped service at once, since they would otherwise start with the old definition. */
function withoutOldStarts(rollout: Rollout, before: DesiredLrp, { instances }: DesiredLrp): Rollout {
  const isStaged = (rollout.change?.before ?? rollout.change?.canary) !== undefined;
  if (before.instances > 0 || before.everyCell || instances < 2 || isStaged) return rollout;
  const length = Math.min(instances, rolloutAtOnceMax);
  return { ...rollout, turns: Array.from({ length }, (_, index) => ({ index, since: rollout.at })) };
}

function scaledText(before: DesiredLrp, next: DesiredLrp): string[] {
  const isSwitched = before.everyCell !== next.everyCell;
  if (isSwitched && next.everyCell === true) return ['one instance on every eligible host'];
  if (isSwitched) return [`${next.instances} instances instead of one per host`];
  return before.instances === next.instances ? [] : [`instances ${before.instances} → ${next.instances}`];
}

/** Stores the diff in the event, which may outlast the definitions. */
function causeOf(before: DesiredLrp, next: DesiredLrp, { to, message: note }: UpdateRequest) {
  const all = shownDifferences(before, next);
  return {
    code: to === undefined ? 'update' : 'rollback',
    previous: before.generation,
    note,
    instances: scaledCause(before, next)?.instances,
    definition: next.generation,
    differences: all.slice(0, shownDifferencesMax),
    moreDifferences: Math.max(0, all.length - shownDifferencesMax),
  };
}

/** Lists changed fields without their values, which may be secret. */
function describe(
  before: DesiredLrp,
  { next, fields, isDone }: RequestedUpdate,
  { to, message }: UpdateRequest,
): string {
  const isReached = serviceDifferences(before.service, next.service).length > 0;
  const scaled = [...scaledText(before, next), ...(isReached ? ['names and published ports changed'] : [])];
  scaled.push(...autoscaleChanges(before, next), ...watchChanges(before, next));
  if (sharedMountDifferences(before, next).length > 0) scaled.push('shared mounts changed');
  if (isDone) return scaled.join(', ');
  const what = `${to === undefined ? 'update' : 'rollback'} to version ${next.generation}`;
  const image =
    before.image !== next.image
      ? [`image ${before.image} → ${next.image}`]
      : fields.includes('imageDigest')
        ? [`a new version of image ${next.image}`]
        : [];
  const others = fields
    .filter((field) => field !== 'image' && field !== 'imageDigest')
    .map((field) => (field === 'action' ? 'command changed' : field));
  const waived = next.noSnapshotFor === undefined ? [] : ['without a snapshot'];
  const details = [...image, ...others, ...scaled, ...waived].join(', ');
  return `${what}${details === '' ? '' : `: ${details}`}${message === '' ? '' : ` (${message})`}`;
}

export const updateHandlers = { startUpdate };
