/** What can be wrong with one index of an LRP. It depends on the records alone, so it can be counted. */
import type { ActualLrp, Refusal } from './actual-lrp.ts';
import { defaults } from './defaults.ts';
import type { Millis } from './ids.ts';

/** Whether it can run on no other cell than the one that it has. If that cell is lost, the instance waits for it. */
export const isBound = ({ home, cellId }: Pick<ActualLrp, 'home' | 'cellId'>): boolean =>
  home !== undefined && home === cellId;

/** The records of one index. */
export interface IndexRecords {
  readonly ordinary?: ActualLrp | undefined;
  readonly suspect?: ActualLrp | undefined;
  readonly evacuating?: ActualLrp | undefined;
}

/** The worst first. */
export const instanceProblems = [
  /** It crashed and does not run again yet. */
  'crashed',
  'unplaced',
  /** Its cell is lost, and nothing replaces it yet. */
  'lost',
  'unready',
  'stuck',
  'moving',
  'starting',
  /** It runs again after a crash. */
  'recovered',
] as const;
export type InstanceProblem = (typeof instanceProblems)[number];

/** Undefined: nothing is wrong. */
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

/** Whether work without a place only is queued. */
export const isTurn = ({ cause }: Refusal): boolean =>
  cause?.code === 'start-limit' || cause?.code === 'cell-start-limit' || cause?.code === 'preempts';

/** Whether the index does its work now, or has completed it. An instance that leaves a drained cell does, until its replacement runs. */
export function serves({ ordinary, evacuating }: IndexRecords): boolean {
  return isReady(ordinary) || isReady(evacuating) || ordinary?.state === 'COMPLETED';
}

export const isReady = (lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'RUNNING' && lrp.routable && lrp.retire === undefined;

/** A crash is forgotten after some time. */
export const isPast = (problem: InstanceProblem, since: Millis, now: Millis): boolean =>
  problem === 'recovered' && now - since >= defaults.crashResetAfterMs;

/** A start that is simply on its way is no alarm. */
export const isOnItsWay = (problem: InstanceProblem, since: Millis, now: Millis): boolean =>
  (problem === 'starting' || problem === 'unready') && now - since < defaults.startLateMs;

/** Whether a replacement makes the old instance on a lost cell needless. One that is not ready yet does so only if the old one was not ready either. */
export const takesOver = (next: ActualLrp, old: ActualLrp): boolean =>
  next.state === 'COMPLETED' || (next.state === 'RUNNING' && (next.routable || !old.routable));
