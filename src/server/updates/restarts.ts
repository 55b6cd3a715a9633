/** Starts and cancels restarts. The brain carries them out. */

import { leavesText } from '../../api/volumes/kept-data.ts';
import type { InstanceFiles } from '../../api/workloads/container-files.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { dataPlaces } from '../../model/data-places.ts';
import { type DesiredLrp, indexesText, isWanted, wantedInstances } from '../../model/desired-lrp.ts';
import { instanceName } from '../../model/ids.ts';
import { pathIn } from '../../model/image-data.ts';
import { endRollout, openRollout, type Rollout, watchEndOf } from '../../model/rollout.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import { isOpen } from '../../store/core/claims.ts';
import { desiredKey, rolloutKey } from '../../store/core/keys.ts';
import { rolloutCounts } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { currentState, type Handler, type HandlerInput } from '../context.ts';
import { livingLrp } from '../lookup.ts';
import { directoriesOf, surveyFiles } from '../mounts/container-files.ts';
import { leftDataWarning, mountedDataLeft } from '../mounts/data-places.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { newestImages } from './newest-images.ts';
import { goesOn } from './update-request.ts';

type RestartRequest = HandlerInput<'restart'>['body']['lrps'][number];

/** Starts all of the requested restarts, or none. */
const restart: Handler<'restart'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  const { lrps, atOnce, timeoutMs, recreate } = body;
  refuseTwice(lrps);
  const restarted = lrps.flatMap(({ guid }) => state.desired.get(guid)?.value ?? []);
  const newest = await newestImages(context, restarted, call.signal);
  const instances = lrps.flatMap(({ guid, indexes }) =>
    (indexes ?? [...(state.actual.get(guid)?.keys() ?? [])]).map((index) => ({ guid, index })),
  );
  // Only a container that has stopped can pass its files to its replacement.
  const { files, unchecked } = await surveyFiles(context, recreate ? [] : instances, call);
  const withFiles = new Set([...files, ...unchecked].map(({ guid }) => guid));
  const keys = lrps.flatMap(({ guid }) => [desiredKey(guid), rolloutKey(guid)]);
  const { revision, result } = await write(context, call, keys, (records) => {
    const at = context.clock.now();
    const restarts: Rollout[] = [];
    const others: Put[] = [];
    for (const [place, wish] of lrps.entries()) {
      const desired = livingLrp(state, wish.guid, records[2 * place]);
      refuseSecond(state, records[2 * place + 1]);
      refuseUnwanted(desired, wish);
      const before = restarts.at(-1);
      const asked = { guid: wish.guid, kind: 'restart', by: call.actor, at, atOnce, timeoutMs } as const;
      restarts.push({
        v: 1,
        ...asked,
        id: randomName(context.rng),
        turns: [],
        ...(withFiles.has(wish.guid) && { stopsFirst: true }),
        ...(wish.indexes === undefined ? {} : { indexes: [...new Set(wish.indexes)] }),
        ...(before === undefined ? {} : { after: { guid: before.guid, id: before.id } }),
      });
      const message = describe(wish, desired, atOnce);
      others.push(
        putEvent(context, call, { type: 'lrp.changed', subject: wish.guid, message }),
        ...newest.putsFor(desired, at),
      );
    }
    return { puts: [...restarts.map((one) => put(rolloutKey(one.guid), one)), ...others], result: restarts };
  });
  const left = restarted.flatMap((lrp) => mountedDataLeft(state, lrp, lrp));
  const discarded = await surveyFiles(context, recreate ? instances : [], { ...call, discard: true });
  const notes = [
    ...left.map(leftDataWarning),
    ...newest.notes,
    ...restarted.flatMap((lrp) => filesNote(state, lrp, files)),
    ...discarded.unchecked.map(
      ({ guid, cellId }) => `${cellId} did not respond, so ${guid} may keep its files there`,
    ),
  ];
  return {
    revision,
    restarts: result.map(({ guid, id }) => ({ guid, id })),
    ...(notes.length > 0 && { notes }),
  };
};

/** Explains the downtime of a service that would otherwise start its replacement first. */
function filesNote(state: ClusterState, lrp: DesiredLrp, files: readonly InstanceFiles[]): string[] {
  const own = files.filter(({ guid }) => guid === lrp.guid);
  const stranded = own.flatMap((one) => {
    const { cellId } = state.actual.get(lrp.guid)?.get(one.index)?.ordinary?.value ?? {};
    return cellId === undefined || isOpen(state, cellId) ? [] : directoriesOf(one);
  });
  if (stranded.length > 0)
    return [`a cordoned host cannot restart ${lrp.guid}, so ${leavesText('it', stranded)}`];

  const [first] = own;
  if (first === undefined || dataPlaces(lrp).some(({ isWritten }) => isWritten)) return [];
  const path = pathIn({ sidecar: first.sidecar, path: first.example });
  return [
    `${lrp.guid} stops before its replacement starts, to keep files such as ${path}. To discard them instead, use --recreate`,
  ];
}

function describe({ indexes }: RestartRequest, desired: DesiredLrp, atOnce: number): string {
  const count = new Set(indexes).size || wantedInstances(desired);
  return `restart of ${count === 1 ? 'one instance' : `${count} instances, ${atOnce} at a time`}`;
}

function refuseTwice(lrps: readonly RestartRequest[]): void {
  const twice = lrps.find(({ guid }, place) => lrps.findIndex((one) => one.guid === guid) !== place);
  if (twice === undefined) return;
  throw new SkepError('InvalidRequest', `service "${twice.guid}" is specified twice`, {
    field: 'lrps',
    hint: 'specify the service once, with all the instance indexes to restart',
  });
}

function refuseSecond(state: ClusterState, record: StoredRecord | undefined): void {
  const running = openRollout(decodeRecord('rollout', record));
  if (running !== undefined && watchEndOf(running) === undefined) throw goesOn(state, running);
}

function refuseUnwanted(desired: DesiredLrp, { guid, indexes = [] }: RestartRequest): void {
  const index = indexes.find((one) => !isWanted(desired, one));
  if (index === undefined) return;
  const valid =
    wantedInstances(desired) === 0
      ? 'the service has no instances'
      : `valid indexes are ${indexesText(desired)}`;
  throw new SkepError('ResourceNotFound', `instance ${instanceName(guid, index)} not found: ${valid}`, {
    field: 'indexes',
    hint: `list its instances with 'skep ps ${guid}'`,
  });
}

/** Cancels a restart. An instance being replaced is kept, unless its replacement is already ready. */
const stopRestart: Handler<'stopRestart'> = async (context, { params: { guid } }, call) => {
  const state = await currentState(context, call.signal);
  const key = rolloutKey(guid);
  const { revision, result } = await write(context, call, [key], ([record]) => {
    const before = decodeRecord('rollout', record);
    if (before === undefined) {
      throw new SkepError('ResourceNotFound', `no restart of "${guid}" is in progress`, {
        hint: "run 'skep status' to see which operations are in progress",
      });
    }
    const counts = rolloutCounts(state, before);
    if (before.change !== undefined && before.ended === undefined) throw notARestart(before);
    // The restart has already ended, so this just dismisses it.
    if (before.ended !== undefined) return { deletes: [key], result: counts };
    const problem = { code: 'stopped', text: `${call.actor} cancelled it` };
    const ended = endRollout(before, counts, context.clock.now(), problem);
    const message = `the restart requested by ${before.by} was cancelled: ${counts.done} of ${counts.of} instances replaced`;
    const line = putEvent(context, call, { type: 'lrp.changed', subject: guid, message });
    return { puts: [put(key, ended), line], result: counts };
  });
  return { revision, done: result.done, of: result.of };
};

/** Simply stopping an update would leave two definitions running side by side. */
function notARestart({ guid, kind }: Rollout): SkepError {
  const message = `"${guid}" has ${kind === 'update' ? 'an' : 'a'} ${kind} in progress, not a restart`;
  return new SkepError('InvalidStateTransition', message, {
    hint: `to pause the operation: skep pause ${guid}. To roll back to the previous version: skep cancel ${guid}`,
  });
}

export const restartHandlers = { restart, stopRestart };
