/** The safety rules for leaving a host whose agent is up but whose Docker is down. See docs/internals/failover.md. */

import { type HandoverState } from '../api/failover/verdicts.ts';

/** Longer than a restart or an upgrade of Docker normally takes. */
export const handoverDelayMs = 120_000;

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
