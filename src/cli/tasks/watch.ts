/** Watches a task and shows its progress until it finishes. */
import type { TaskView } from '../../api/workloads/row-shapes.ts';
import type { Timer } from '../../base/clock.ts';
import { watchRows } from '../../client/retry.ts';
import type { Task } from '../../model/task.ts';
import { taskReason, taskState } from '../../wording/descriptions/task-status.ts';
import { pullLine, settleMs } from '../progress/change-reporter.ts';
import { followingRetry } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import { waitLimit } from '../session/wait-limit.ts';

export type End =
  | { readonly kind: 'over' | 'unplaced'; readonly task: Task }
  | { readonly kind: 'gone' | 'timeout' | 'stopped' };

export interface WatchOptions {
  /** Whether to stop waiting if the task is unschedulable. */
  readonly endsUnplaced?: boolean;
  /** Keep waiting while a move or backup temporarily holds a volume. */
  readonly waitsForHolds?: boolean;
  /** The default timeout no longer applies once the task is running. */
  readonly waitsForEnd?: boolean;
  onRunning?(): void;
}

/**
 * Suppresses "is running" after a step ends. If the step failed, that line would separate its error from the task's
 * result.
 */
export const isNews = (line: string, before: string): boolean =>
  line !== before && !before.startsWith(`${line}: `);

export async function watchTask(
  cli: Cli,
  guid: string,
  timeoutMs: number,
  { endsUnplaced = false, waitsForHolds = false, waitsForEnd = false, onRunning }: WatchOptions,
): Promise<End> {
  const { clock } = cli.io;
  const { promise, resolve, reject } = Promise.withResolvers<End>();
  const stop = new AbortController();
  const limit = waitLimit(cli, timeoutMs, () => resolve({ kind: 'timeout' }));
  const timers: Timer[] = [limit];
  let told = '';
  let wasSeen = false;
  let isUnplaced = false;
  const isHeld = ({ cellId, placementError }: Task): boolean =>
    waitsForHolds && cellId === undefined && placementError?.cause?.code === 'volume-held';
  const show = (task: TaskView): void => {
    const step = task.step === undefined ? '' : `: ${task.step}`;
    const state = `${guid} is ${taskState(task)}${task.cellId === undefined ? '' : ` on ${task.cellId}`}${step}`;
    const retried =
      task.rejectionReason && `${guid} failed to start and will be retried: ${task.rejectionReason}`;
    const waiting = isHeld(task) ? `${guid} is waiting: ${taskReason(task)}` : (retried ?? state);
    const text = task.pulling === undefined ? waiting : pullLine(guid, task.cellId ?? '', task.pulling);
    if (isNews(text, told)) cli.note(text);
    told = text;
  };
  const look = (task: TaskView): void => {
    if (task.state === 'COMPLETED' || task.state === 'RESOLVING') return resolve({ kind: 'over', task });
    show(task);
    limit.see(task.pulling !== undefined || (waitsForEnd && task.state === 'RUNNING'));
    if (task.state === 'RUNNING') onRunning?.();
    const refused =
      task.state === 'PENDING' &&
      task.cellId === undefined &&
      task.placementError !== undefined &&
      !isHeld(task);
    if (refused && !isUnplaced && endsUnplaced) {
      timers.push(clock.after(settleMs, () => isUnplaced && resolve({ kind: 'unplaced', task })));
    }
    isUnplaced = refused;
  };
  const watching = (async () => {
    const retry = followingRetry(cli, undefined, stop.signal);
    for await (const rows of watchRows<Task>(retry, { kind: 'tasks', guid })) {
      const task = rows.get(guid);
      if (task !== undefined) look(task);
      else if (wasSeen) resolve({ kind: 'gone' });
      wasSeen ||= task !== undefined;
    }
    resolve({ kind: 'stopped' });
  })().catch(reject);
  try {
    return await promise;
  } finally {
    for (const timer of timers) timer.cancel();
    stop.abort();
    await watching;
  }
}
