/** The leader loop that moves a host's volumes, one group at a time, and then starts its drain. */

import { invalidState, SkepError } from '../../base/core/errors.ts';
import type { DrainMove, PendingDrain } from '../../model/cell-spec.ts';
import type { CellId } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { volumeIdOf, volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { moveGroupsOn } from '../../store/core/move-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { updatesBeforeDrain } from '../updates/at-risk.ts';
import { refuseEngineDown, startMove } from '../volumes/copy-handlers.ts';
import { volumeHandlers } from '../volumes/handlers.ts';
import { refuseTarget } from '../volumes/move.ts';
import { refuseSources } from '../volumes/move-plan.ts';
import { changeSpec, type SpecChange } from './cells.ts';
import { moveProgress, verifiedOriginal, volumesOfMove } from './core/drain-moves.ts';
import { movesOff, planDrain, refuseUnplaced, withDrain } from './drain-order.ts';

/** How long a drain waits for another volume operation, an update or a new standby copy. */
export const drainWaitLimitMs = 60 * 60_000;

interface Job {
  readonly host: CellId;
  readonly pending: PendingDrain;
}

const activeJobs = ({ cellSpecs }: ClusterState): Job[] =>
  [...cellSpecs.values()].flatMap(({ value: spec }) =>
    spec.pendingDrain && isPreparingDrain(spec) ? { host: spec.cellId, pending: spec.pendingDrain } : [],
  );

export const drainLoop = leaderLoop({
  name: 'drains',
  everyMs: 2_000,
  debounceMs: 100,
  maxDelayMs: 500,
  isNeeded: (state) => activeJobs(state).length > 0,
  wakesOn: ({ volumes, cells }) => volumes.size + cells.size > 0,
  begin(context, { call }) {
    const waitingSince = new Map<string, number>();

    return async () => {
      for (const job of activeJobs(context.replica.state)) {
        const mayWait = (reason: string): boolean => {
          const [key, now] = [`${job.host} ${job.pending.at} ${reason}`, context.clock.monotonic()];
          if (!waitingSince.has(key)) waitingSince.set(key, now);
          return now - (waitingSince.get(key) ?? now) < drainWaitLimitMs;
        };
        const asRequester = { ...call, actor: job.pending.by };
        await advance(context, job, asRequester, mayWait).catch((error: unknown) =>
          failOn(error, context, job, asRequester),
        );
      }
    };
  },
});

async function advance(
  context: ApiContext,
  job: Job,
  call: Call,
  mayWait: (reason: string) => boolean,
): Promise<void> {
  const { state } = context.replica;
  const { host, pending } = job;
  const steps = pending.moves.map((move) => ({ move, ...moveProgress(state, host, move) }));

  const failed = steps.find(({ phase }) => phase === 'failed');
  if (failed !== undefined)
    throw invalidState(`the move of ${failed.move.volumes.join(', ')} failed: ${failed.text}`);
  if (steps.some(({ phase }) => phase === 'moving')) return;

  const next = steps.find(({ phase }) => phase === 'queued')?.move;
  if (next !== undefined)
    return await beginMove(context, host, next, call).catch((error: unknown) => {
      if (!(error instanceof SkepError) || error.code !== 'ResourceConflict') throw error;
      if (!mayWait(next.job)) throw invalidState(error.message);
    });

  if (!pending.anyway) {
    if (steps.some(({ phase }) => phase === 'protecting') && mayWait('standby copies')) return;
    if (othersAreMoving(state, job)) return;
    const [update] = updatesBeforeDrain(state, host);
    if (update !== undefined && mayWait('updates')) return;
    if (update !== undefined) throw invalidState(`it waited too long for ${update}`);
  }

  if (pending.upkeep?.kind === 'removal')
    for (const { move, phase } of steps)
      if (phase === 'done') await deleteOriginals(context, host, move, call);
  await beginDrain(context, job, call);
}

const othersAreMoving = (state: ClusterState, { pending: { alongside } }: Job): boolean =>
  activeJobs(state).some(
    ({ host, pending }) =>
      alongside.includes(host) &&
      pending.moves.some((move) => ['queued', 'moving'].includes(moveProgress(state, host, move).phase)),
  );

/** Looks up the group again, because the application may have gained a volume. */
async function beginMove(context: ApiContext, host: CellId, move: DrainMove, call: Call): Promise<void> {
  const { state } = context.replica;
  const volumes = moveGroupsOn(state, host).find((group) =>
    group.some((volume) => move.volumes.includes(volumeText(volume))),
  );
  if (volumes === undefined) throw invalidState(`${move.volumes.join(', ')} can no longer be moved`);

  refuseSources(state, volumes);
  for (const volume of volumes) refuseEngineDown(state, volume);
  refuseTarget(context, volumes, move.to);
  await startMove(context, call, volumes, () => ({ to: move.to, isApplication: true }), move.job);
}

async function deleteOriginals(
  context: ApiContext,
  host: CellId,
  move: DrainMove,
  call: Call,
): Promise<void> {
  for (const volume of volumesOfMove(context.replica.state, move)) {
    const set = verifiedOriginal(volume, host, move);
    const [params, query] = [volumeIdOf(volumeText(volume)), { set, ifId: volume.id, lost: false }];
    if (set !== undefined) await volumeHandlers.removeVolume(context, { params, query }, call);
  }
}

/** Plans once more, because the host may have been given new workloads during the moves. */
async function beginDrain(context: ApiContext, job: Job, call: Call): Promise<void> {
  const { host, pending } = job;
  const plan = await planDrain(context, host, pending, call);
  const moves = movesOff(context, host, plan);
  if (moves.length > 0)
    return await changePending(context, job, call, (spec) => ({
      spec: { ...spec, pendingDrain: { ...pending, moves: [...pending.moves, ...moves] } },
      type: 'cell.draining',
      message: 'has new volumes to move before its drain',
    }));

  // A removal has no deadline, and checks for itself that the host is empty.
  if (!pending.anyway && pending.upkeep === undefined)
    refuseUnplaced(context.replica.state, [host, ...pending.alongside], plan, true);
  await changePending(context, job, call, (spec) => withDrain(context, spec, pending));
}

const refusalCodes = ['InvalidStateTransition', 'InsufficientResources', 'InvalidRequest'];

/** Records a refusal as the job's failure. The loop retries any other error. */
async function failOn(error: unknown, context: ApiContext, job: Job, call: Call): Promise<void> {
  if (!(error instanceof SkepError) || !refusalCodes.includes(error.code)) throw error;
  const failure = clipReason(error.message);
  await changePending(context, job, call, (spec) => ({
    spec: { ...spec, pendingDrain: { ...job.pending, failure } },
    type: 'cell.undrained',
    message: clipReason(`was not drained: ${failure}`),
  }));
}

/** Changes nothing if the order was cancelled or replaced in the meantime. */
async function changePending(
  context: ApiContext,
  { host, pending }: Job,
  call: Call,
  change: (spec: SpecChange['spec']) => SpecChange,
): Promise<void> {
  await changeSpec(context, call, host, (spec) =>
    spec.pendingDrain?.at === pending.at && spec.pendingDrain.moves.length === pending.moves.length
      ? change(spec)
      : undefined,
  );
}
