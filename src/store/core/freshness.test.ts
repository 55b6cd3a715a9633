import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Freshness, freshMs } from './freshness.ts';

test('a replica is current for one second from the start of a read it has caught up with', () => {
  const freshness = new Freshness();
  expect(freshness.isCurrent(0)).toBe(false);
  // Freshness is measured from the start of the read, not from its response.
  freshness.answered({ begunAtMs: 100, revision: 7 }, 7);
  expect(freshness.isCurrent(100 + freshMs)).toBe(true);
  expect(freshness.isCurrent(101 + freshMs)).toBe(false);
});

test('a read proves nothing until the copy has reached its revision', () => {
  const freshness = new Freshness();
  expect(freshness.answered({ begunAtMs: 100, revision: 7 }, 5)).toBe(false);
  expect([freshness.isCurrent(100), freshness.isBehind]).toEqual([false, true]);
  expect(freshness.reached(6)).toBe(false);
  expect(freshness.reached(7)).toBe(true);
  expect([freshness.isCurrent(100), freshness.isBehind]).toEqual([true, false]);
});

test('tolerates half a second of lag, and ignores a late response to an older read', () => {
  const freshness = new Freshness();
  freshness.answered({ begunAtMs: 0, revision: 10 }, 5);
  freshness.answered({ begunAtMs: 500, revision: 20 }, 10);
  expect([freshness.isCurrent(900), freshness.isCurrent(1_100)]).toEqual([true, false]);
  freshness.reached(20);
  expect(freshness.answered({ begunAtMs: 200, revision: 15 }, 20)).toBe(false);
  expect(freshness.isCurrent(1_500)).toBe(true);
});

test('is never current while missing a change that is over a second old', () => {
  const event = fc.record({
    afterMs: fc.nat(600),
    does: fc.constantFrom('write', 'ask', 'answer', 'follow'),
  });
  fc.assert(
    fc.property(fc.array(event, { maxLength: 60 }), (events) => {
      const freshness = new Freshness();
      const writtenAt = [0];
      const asked: { begunAtMs: number; revision: number }[] = [];
      let now = 0;
      let copy = 0;
      for (const { afterMs, does } of events) {
        now += afterMs;
        const newest = writtenAt.length - 1;
        if (does === 'write') writtenAt.push(now);
        // The quorum read happens immediately, but its response may be delayed.
        if (does === 'ask') asked.push({ begunAtMs: now, revision: newest });
        const answer = does === 'answer' ? asked.shift() : undefined;
        if (answer !== undefined) freshness.answered(answer, copy);
        if (does === 'follow' && copy < newest) freshness.reached(++copy);
        const missedSince = writtenAt[copy + 1] ?? now;
        if (now - missedSince > freshMs) expect(freshness.isCurrent(now)).toBe(false);
      }
    }),
  );
});
