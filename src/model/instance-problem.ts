/** Classifies the problems of an LRP index. Depends only on stored records, so the results can be tallied. */
import type { ActualLrp, Refusal } from './actual-lrp.ts';
import { defaults } from './defaults.ts';
import type { Millis } from './ids.ts';

/** Whether the instance is pinned to its current cell. If that cell is lost, the instance waits for it. */
export const isBound = ({ home, cellId }: Pick<ActualLrp, 'home' | 'cellId'>): boolean =>
  home !== undefined && home === cellId;

/** The records of one index. */
export interface IndexRecords {
  readonly ordinary?: ActualLrp | undefined;
  readonly suspect?: ActualLrp | undefined;
  readonly evacuating?: ActualLrp | undefined;
}

/** Ordered from most to least severe. */
export const instanceProblems = [
  /** Crashed and not yet running again. */
  'crashed',
  'unplaced',
  /** Its cell is lost and it has no replacement yet. */
  'lost',
  'unready',
  'stuck',
  'moving',
  'starting',
  /** Running again after a crash. */
  'recovered',
] as const;
export type InstanceProblem = (typeof instanceProblems)[number];

/** Returns undefined if the index has no problem. */
export function instanceProblemOf({
  ordinary,
  suspect,
  evacuating,
}: IndexRecords): InstanceProblem | undefined {
  if (ordinary === undefined) {
    if (suspect !== undefined) return 'lost';
    return evacuating === undefined ? undefined : 'moving';
  }

  const { state, retire, placementError, crashCount } = ordinary;
  if (retire !== undefined) return retire.overdueAt === undefined ? undefined : 'stuck';
  if (state === 'RUNNING') return ordinary.routable ? (crashCount > 0 ? 'recovered' : undefined) : 'unready';
  if (state === 'COMPLETED') return undefined;
  if (state === 'CRASHED') return 'crashed';
  if (placementError !== undefined && !isTurn(placementError)) return 'unplaced';
  if ((suspect ?? evacuating) !== undefined) return 'moving';
  return crashCount > 0 ? 'crashed' : 'starting';
}

/** Whether an unplaced workload is only waiting its turn. */
export const isTurn = ({ cause }: Refusal): boolean =>
  cause?.code === 'start-limit' || cause?.code === 'cell-start-limit' || cause?.code === 'preempts';

/** Whether the index is serving or has completed. An evacuating instance serves until its replacement is running. */
export function serves({ ordinary, evacuating }: IndexRecords): boolean {
  return isReady(ordinary) || isReady(evacuating) || ordinary?.state === 'COMPLETED';
}

export const isReady = (lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'RUNNING' && lrp.routable && lrp.retire === undefined;

/** Whether the instance recovered long enough ago to stop reporting its crash. */
export const isPast = (problem: InstanceProblem, since: Millis, now: Millis): boolean =>
  problem === 'recovered' && now - since >= defaults.crashResetAfterMs;

/** Whether the instance is still within its normal startup time. */
export const isOnItsWay = (problem: InstanceProblem, since: Millis, now: Millis): boolean =>
  (problem === 'starting' || problem === 'unready') && now - since < defaults.startLateMs;

/**
 * Whether a replacement supersedes the old instance on a lost cell. An unready replacement only supersedes an unready
 * instance.
 */
export const takesOver = (next: ActualLrp, old: ActualLrp): boolean =>
  next.state === 'COMPLETED' || (next.state === 'RUNNING' && (next.routable || !old.routable));
