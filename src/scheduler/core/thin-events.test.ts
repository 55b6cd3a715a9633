import { expect, test } from 'vitest';
import { defaults } from '../../model/defaults.ts';
import { type ClusterEvent, type EventType, eventTypes } from '../../model/event.ts';
import { eventFacts } from '../../model/event-facts.ts';
import { event } from './brain-events.ts';
import { thinEvents } from './thin-events.ts';

const hourMs = 3_600_000;
const cycle: readonly EventType[] = ['instance.placed', 'instance.running', 'instance.crashed'];
const idOf = ({ at, subject, type }: ClusterEvent): string =>
  `${String(at).padStart(13, '0')} ${subject} ${type}`;

/** Simulates the leader: thins the log periodically, and drops the oldest events when it is full. */
function kept(all: readonly ClusterEvent[]): ClusterEvent[] {
  let events = new Map<string, ClusterEvent>();
  for (let from = 0; from < all.length; from += 900) {
    const fresh = all.slice(from, from + 900);
    for (const one of fresh) events.set(idOf(one), one);
    events = new Map([...events].sort(([a], [b]) => (a < b ? -1 : 1)).slice(-defaults.eventsMax));
    for (const { note, dropped } of thinEvents(events, fresh.at(-1)?.at ?? 0)) {
      for (const id of dropped) events.delete(id);
      events.set(idOf(note), note);
    }
  }
  return [...events.values()];
}

const loop = (count: number): ClusterEvent[] =>
  Array.from({ length: count }, (_, n) =>
    event(cycle[n % 3] as EventType, 1_000 + n * 1_000, 'web/0', 'x', 'a'),
  );

test('a six-hour crash loop evicts no other events, and each dropped event is covered by a gap marker', () => {
  const others = [event('lrp.changed', 1, 'web', 'update'), event('instance.crashed', 2, 'db/0', 'once')];
  const all = [...others, ...loop(21_600)];
  const left = new Set(kept(all));
  expect(all.slice(0, 11).filter((one) => !left.has(one))).toEqual([]);
  const notes = [...left].filter(({ type }) => type === 'events.dropped');
  const isNoted = ({ at }: ClusterEvent) =>
    notes.some((note) => at >= (eventFacts(note).since ?? 0) && at <= note.at);
  expect(all.filter((one) => !left.has(one) && !isNoted(one))).toEqual([]);
  expect(notes.length).toBeLessThanOrEqual(6);
  const hours = [...left]
    .filter(({ type }) => type === 'instance.crashed')
    .map(({ at }) => Math.floor(at / hourMs));
  expect(new Set(hours).size).toBe(7);
});

test("drops a frequent job's successful runs, but keeps failures and user actions", () => {
  const runs = Array.from({ length: 9_500 }, (_, n) =>
    event(
      'task.completed',
      n * 1_000,
      `ping-20260301-${String(n).padStart(6, '0')}`,
      n === 500 ? 'failed' : 'completed',
    ),
  );
  const stops = loop(30).map((one) => ({ ...one, type: 'instance.retired', actor: 'ann' }) as const);
  const left = kept([...stops, ...runs]);
  expect(left.length).toBeLessThan(defaults.eventsCrowded);
  expect(left).toEqual(expect.arrayContaining([runs[500], ...stops]));
  expect(left.find(({ type }) => type === 'events.dropped')?.subject).toBe('ping');
});

test('drops nothing below the threshold', () => expect(kept(loop(8_999))).toHaveLength(8_999));

test('never drops audit events, whatever their type', () => {
  const asked = eventTypes.flatMap((type) =>
    loop(20).map((one) => ({ ...one, type, subject: 'job', actor: 'ann' })),
  );
  const others = Array.from({ length: 9_500 - asked.length }, (_, n) =>
    event('brain.elected', n * 1_000, 's', 'x'),
  );
  expect(kept([...asked, ...others]).filter(({ actor }) => actor)).toHaveLength(asked.length);
});
