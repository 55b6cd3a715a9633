/** "A message states the lost period": compares what an operator was told with the rows that are missing. */
import type { Entry } from '../hosts/ledger.ts';

/** Messages show whole seconds. */
const precisionMs = 1_000;

export interface Period {
  readonly from: number;
  /** Absent: the message names no end. */
  readonly until?: number;
}

/** The times that follow some words in a message. The hosts' clocks show UTC. */
export function timeAfter(words: string, message: string): number {
  const [, day, time] =
    new RegExp(`${words} (\\d{4}-\\d\\d-\\d\\d)[ T](\\d\\d:\\d\\d:\\d\\d)`).exec(message) ?? [];
  if (day === undefined) throw new Error(`no time follows "${words}" in: ${message}`);
  return Date.parse(`${day}T${time}Z`);
}

/** The missing rows of which the message did not warn. */
export const outside = (missing: readonly Entry[], { from, until = Infinity }: Period): Entry[] =>
  missing.filter(({ sentAt, acknowledgedAt }) => acknowledgedAt < from || sentAt >= until + precisionMs);
