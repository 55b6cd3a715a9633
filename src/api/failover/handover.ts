/** The safety rules for leaving a host whose agent is up but whose Docker is down. See docs/internals/failover.md. */

/** Longer than a restart or an upgrade of Docker normally takes. */
export const handoverDelayMs = 120_000;

/**
 * - `waiting`: Docker is up, has not been down for long enough, or the home does not know the pairs yet.
 * - `stopped`: no process remains, and none can start.
 * - `running`: processes may remain, and can be reached.
 * - `fenced`: processes may remain, behind a fence that no permit lifts.
 */
export const handoverStates = ['waiting', 'stopped', 'running', 'fenced'] as const;
export type HandoverState = (typeof handoverStates)[number];

/** Containers that outlive Docker may still be serving, so only a person may cut them off. */
export const mayBlock = (downForMs: number, hasProcesses: boolean, isTakeover: boolean): boolean =>
  downForMs >= handoverDelayMs && (isTakeover || !hasProcesses);

type BlockFacts = {
  /** The block is on disk. */
  readonly isSaved: boolean;
  /** The kernel has accepted the fence. */
  readonly isFenced: boolean;
  readonly hasProcesses: boolean;
};

export function stateOfBlock({ isSaved, isFenced, hasProcesses }: BlockFacts): HandoverState {
  if (!hasProcesses) return isSaved ? 'stopped' : 'waiting';
  return isSaved && isFenced ? 'fenced' : 'running';
}

export const mayTakeOver = (state: HandoverState): boolean => state === 'stopped' || state === 'fenced';

/** A block ends with its pair, so the switch is safe only while the record still has that pair. */
export const isStillBlocked = (storedPair: string | undefined, blockedPair: string | undefined): boolean =>
  storedPair !== undefined && storedPair === blockedPair;
