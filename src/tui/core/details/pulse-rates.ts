/**
 * Per-second event rates for the pulses page. Events are bucketed by timestamp, so feed delays do not affect the
 * result.
 */
import type { ClusterEvent, EventType } from '../../../model/event.ts';
import type { Role } from '../screen/theme.ts';

export type Rate = 'placed' | 'started' | 'crashed' | 'unplaced' | 'rejected';

/** The event rates to track, in display order. */
export const rates: readonly {
  readonly rate: Rate;
  readonly text: string;
  readonly type: EventType;
  readonly role: Role;
}[] = [
  { rate: 'crashed', text: 'crashed', type: 'instance.crashed', role: 'bad' },
  { rate: 'unplaced', text: 'unplaced', type: 'instance.unplaced', role: 'warn' },
  { rate: 'rejected', text: 'rejected', type: 'task.rejected', role: 'warn' },
  { rate: 'placed', text: 'placed', type: 'instance.placed', role: 'chart1' },
  { rate: 'started', text: 'started', type: 'instance.running', role: 'chart2' },
];

/** Seconds of history to keep, enough for the widest chart. */
export const secondsMax = 180;

export interface RateCounts {
  /** Counts keyed by Unix second, oldest first. Seconds without events are omitted. */
  readonly seconds: ReadonlyMap<number, Readonly<Partial<Record<Rate, number>>>>;
  /** The first second for which all events are known. */
  readonly since: number | undefined;
}

export const noRates: RateCounts = { seconds: new Map(), since: undefined };

/** If the first message has this many events, earlier ones may be missing. */
const firstBatch = 50;

export function withRates(counts: RateCounts, events: readonly ClusterEvent[]): RateCounts {
  const seconds = new Map(counts.seconds);
  for (const event of events) {
    const rate = rates.find(({ type }) => type === event.type)?.rate;
    if (rate === undefined) continue;
    const second = Math.floor(event.at / 1_000);
    const before = seconds.get(second) ?? {};
    seconds.set(second, { ...before, [rate]: (before[rate] ?? 0) + (event.count ?? 1) });
  }
  const newest = Math.max(0, ...seconds.keys());
  for (const second of seconds.keys()) if (second <= newest - secondsMax) seconds.delete(second);
  return { seconds, since: counts.since ?? sinceOf(events) };
}

function sinceOf(events: readonly ClusterEvent[]): number {
  if (events.length < firstBatch) return 0;
  return (
    Math.floor(events.reduce((least, { at }) => Math.min(least, at), Number.MAX_SAFE_INTEGER) / 1_000) + 1
  );
}

/** One value for each second until now, the oldest first. */
export function rateSeries(
  { seconds }: RateCounts,
  rate: Rate,
  now: number,
  count: number,
): readonly number[] {
  const last = Math.floor(now / 1_000);
  return Array.from({ length: count }, (_, at) => seconds.get(last - count + 1 + at)?.[rate] ?? 0);
}

/** Returns how many of the last 60 seconds have complete event data. */
export function knownSeconds({ since }: RateCounts, now: number): number {
  const span = Math.floor(now / 1_000) - (since ?? 0) + 1;
  return Math.max(1, Math.min(60, span));
}
