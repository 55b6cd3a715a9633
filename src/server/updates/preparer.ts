/** Prepares the cells that the brain has named in the turns of updates, and stores the result there. */
import { messageOf } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { markOf, openPreparations, type Rollout, withPrepared } from '../../model/rollout.ts';
import { rolloutKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { decodeRecord, put, write } from '../write.ts';
import { prepareCell } from './prepare-cell.ts';

/** Each one holds a stream to a cell. The others wait. */
const atOnce = 64;

export const preparer = leaderLoop({
  name: 'preparations',
  everyMs: 5_000,
  debounceMs: 10,
  maxDelayMs: 200,
  isNeeded: ({ rollouts }) => rollouts.size > 0,
  wakesOn: ({ lrps }, { rollouts }) => [...lrps.keys()].some((guid) => rollouts.has(guid)),
  begin(context, { call, wake }) {
    const running = new Map<string, AbortController>();
    return async () => {
      const wanted = new Map(wantedIn(context.replica.state));
      for (const [key, stop] of running) if (!wanted.has(key)) stop.abort();
      for (const [key, { rollout, cellId }] of wanted) {
        if (running.has(key) || running.size >= atOnce) continue;
        const stop = new AbortController();
        const signal = AbortSignal.any([call.signal, stop.signal]);
        running.set(key, stop);
        prepare(context, { ...call, signal }, rollout, cellId)
          .finally(() => running.delete(key))
          .then(wake, (error: unknown) => {
            if (!signal.aborted) context.log.warn('update.not_prepared', { reason: messageOf(error) });
          });
      }
    };
  },
});

const wantedIn = ({ rollouts }: ClusterState): (readonly [string, { rollout: Rollout; cellId: CellId }])[] =>
  [...rollouts.values()].flatMap(({ value: rollout }) =>
    openPreparations(rollout).map((cellId) => [`${markOf(rollout)} ${cellId}`, { rollout, cellId }] as const),
  );

async function prepare(context: ApiContext, call: Call, asked: Rollout, cellId: CellId): Promise<void> {
  const lrp = context.replica.state.desired.get(asked.guid)?.value;
  const failure = lrp && (await prepareCell(context, cellId, lrp, call.signal));
  const key = rolloutKey(asked.guid);
  await write(context, call, [key], ([record]) => {
    const rollout = decodeRecord('rollout', record);
    const isOpen = rollout && markOf(rollout) === markOf(asked) && openPreparations(rollout).includes(cellId);
    const puts = isOpen ? [put(key, withPrepared(rollout, cellId, failure, context.clock.now()))] : [];
    return { puts, result: undefined };
  });
}
