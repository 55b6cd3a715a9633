/**
 * Prepares the cells that the brain selects for rollouts and drains, and stores each result in the requesting record.
 */
import { messageOf } from '../../base/core/errors.ts';
import { withPreparation } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { markOf, openPreparations, type Rollout, withPrepared } from '../../model/rollout.ts';
import { volumesOf } from '../../model/volume-use.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import { type NextStart, startsAfterDrains } from '../../store/core/next-starts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { snapshotDue, writerFacts } from '../mounts/core/volume-snapshots.ts';
import { decodeRecord, put, write } from '../write.ts';
import { prepareCell } from './prepare-cell.ts';

/** Concurrency limit, since each preparation holds a stream open to a cell. */
const atOnce = 64;

interface Request extends NextStart {
  readonly id: string;
  /** Key of the requesting record. */
  readonly key: string;
  readonly snapshots?: string[];
  /** Returns the write that stores the result, or undefined if the record no longer requests it. */
  answer(record: StoredRecord | undefined, failure: string | undefined, now: number): Put | undefined;
}

export const preparer = leaderLoop({
  name: 'preparations',
  everyMs: 5_000,
  debounceMs: 10,
  maxDelayMs: 200,
  isNeeded: ({ rollouts, cellSpecs, claimsByCell }) =>
    rollouts.size > 0 ||
    [...cellSpecs.values()].some(({ value }) => value.drain !== undefined && claimsByCell.has(value.cellId)),
  wakesOn: ({ lrps, assignments }, { rollouts, cellSpecs }) =>
    [...lrps.keys()].some((guid) => rollouts.has(guid)) ||
    [...assignments.keys()].some((cellId) => cellSpecs.get(cellId)?.value.drain !== undefined),
  begin(context, { call, wake }) {
    const running = new Map<string, AbortController>();
    return async () => {
      const { state } = context.replica;
      const wanted = new Map([...ofRollouts(state), ...ofDrains(state)].map((one) => [one.id, one]));
      for (const [id, stop] of running) if (!wanted.has(id)) stop.abort();
      for (const [id, request] of wanted) {
        if (running.has(id) || running.size >= atOnce) continue;
        const stop = new AbortController();
        const signal = AbortSignal.any([call.signal, stop.signal]);
        running.set(id, stop);
        prepare(context, { ...call, signal }, request)
          .finally(() => running.delete(id))
          .then(wake, (error: unknown) => {
            if (!signal.aborted) context.log.warn('update.not_prepared', { reason: messageOf(error) });
          });
      }
    };
  },
});

const ofRollouts = (state: ClusterState): Request[] =>
  [...state.rollouts.values()].flatMap(({ key, value: asked }) => {
    const lrp = state.desired.get(asked.guid)?.value;
    if (lrp === undefined) return [];
    return openPreparations(asked).map((cellId) => ({
      id: `${markOf(asked)} ${cellId}`,
      key,
      cellId,
      lrp,
      snapshots: snapshotsOn(state, asked, lrp, cellId),
      answer(record, failure, now) {
        const rollout = decodeRecord('rollout', record);
        const isOpen =
          rollout && markOf(rollout) === markOf(asked) && openPreparations(rollout).includes(cellId);
        return isOpen ? put(key, withPrepared(rollout, cellId, failure, now)) : undefined;
      },
    }));
  });

/** IDs of the volumes that the cell will snapshot when the replacements start. */
function snapshotsOn(state: ClusterState, rollout: Rollout, lrp: DesiredLrp, cellId: CellId): string[] {
  const writing = { ...writerFacts(lrp), definition: lrp.generation, isTask: false, rollout };
  const turns = rollout.turns.filter(
    ({ preparation }) => preparation?.cellId === cellId && !preparation.isDone,
  );
  const uses = turns.flatMap(({ index }) => volumesOf(lrp, { index, cellId }));
  const written = uses.flatMap((use) => (use.mount.readOnly === true ? [] : (volumeOf(state, use) ?? [])));
  return written
    .filter((volume) => volume.home === cellId && snapshotDue(volume, writing))
    .map(({ id }) => id);
}

const ofDrains = (state: ClusterState): Request[] =>
  startsAfterDrains(state).map(({ old: { key, value: asked }, cellId, lrp }) => ({
    id: `${asked.instanceGuid} ${cellId}`,
    key,
    cellId,
    lrp,
    answer(record, failure, now) {
      const old = decodeRecord('actual', record);
      const isOpen = old?.instanceGuid === asked.instanceGuid && old?.preparation?.cellId === cellId;
      return isOpen ? put(key, withPreparation(old, { cellId, isDone: true, failure }, now)) : undefined;
    },
  }));

async function prepare(
  context: ApiContext,
  call: Call,
  { key, cellId, lrp, snapshots, answer }: Request,
): Promise<void> {
  const failure = await prepareCell(context, cellId, lrp, call.signal, snapshots);
  await write(context, call, [key], ([record]) => {
    const answered = answer(record, failure, context.clock.now());
    return { puts: answered === undefined ? [] : [answered], result: undefined };
  });
}
