/** The answers that hosts give during a failover or handover. */

/**
 * - `waiting`: Docker is up, has not been down for long enough, or the home does not know the pairs yet.
 * - `stopped`: no process remains, and none can start.
 * - `running`: processes may remain, and can be reached.
 * - `fenced`: processes may remain, behind a fence that no permit lifts.
 */
export const handoverStates = ['waiting', 'stopped', 'running', 'fenced'] as const;

export type HandoverState = (typeof handoverStates)[number];

/** `wait` grants nothing and changes nothing. `released` ends the pair, and `replaced` fences its containers for good. */
export const pairVerdicts = ['granted', 'wait', 'released', 'replaced'] as const;

export type PairVerdict = (typeof pairVerdicts)[number];

export const standbyVerdicts = [
  'ready',
  'waiting',
  'rebooting',
  'unpaired',
  'consented',
  'unknown-age',
  'too-old',
] as const;

export type StandbyVerdict = (typeof standbyVerdicts)[number];
