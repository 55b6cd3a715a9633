/** Compares the period of data loss reported to the operator with the rows that are actually missing. */
import type { Entry } from '../hosts/ledger.ts';

/** Messages show whole seconds. */
const precisionMs = 1_000;

export interface Period {
  readonly from: number;
  /** Omitted if the message gives no end time. */
  readonly until?: number;
}

/** Parses the timestamp that follows `words` in a message. The hosts use UTC. */
export function timeAfter(words: string, message: string): number {
  const [, day, time] =
    new RegExp(`${words} (\\d{4}-\\d\\d-\\d\\d)[ T](\\d\\d:\\d\\d:\\d\\d)`).exec(message) ?? [];
  if (day === undefined) throw new Error(`no time follows "${words}" in: ${message}`);
  return Date.parse(`${day}T${time}Z`);
}

/** Returns the missing rows that the message did not warn about. */
export const outside = (missing: readonly Entry[], { from, until = Infinity }: Period): Entry[] =>
  missing.filter(({ sentAt, acknowledgedAt }) => acknowledgedAt < from || sentAt >= until + precisionMs);
