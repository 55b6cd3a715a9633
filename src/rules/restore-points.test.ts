import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  isPointDue,
  keptForPoints,
  pointsMax,
  replaceablePoints,
  restAfterPoint,
  spacingOf,
  surplusPoints,
  volumesMissingFrom,
} from './restore-points.ts';

const [minute, hour] = [60_000, 3_600_000];
const point = (minutes: number, ids = 'a', damage?: string) => ({
  at: minutes * minute,
  volumes: ids.split(' ').map((id) => ({ id })),
  damage,
});
type Point = ReturnType<typeof point>;
const minutesOf = (points: readonly { at: number }[]) => points.map(({ at }) => at / minute);

test.each([
  ['the first sync', [], point(1), 2, true],
  ['a second sync in the same five minutes', [point(1)], point(4), 4, false],
  ['the first sync of the next five minutes', [point(4)], point(5), 5, true],
  ['a sync that a larger point covers', [point(1, 'a b')], point(2), 2, false],
  ['a sync with one more volume', [point(1)], point(2, 'a b'), 2, true],
  ['a sync after the clock was set back', [point(600)], point(2), 2, true],
  ['an old copy whose hour has a point', [point(1)], point(30), 300, false],
  ['an expired copy', [], point(1), 49 * 60, false],
])('a point for %s', (_name, points, next, now, isDue) => {
  expect(isPointDue(points, next, now * minute)).toBe(isDue);
});

test.each([
  ['recent points stay', [point(0), point(5)], 120, []],
  ['an hour keeps its first point', [point(10), point(5), point(65), point(70)], 240, [10, 70]],
  ['an intact point outlives a damaged one', [point(0, 'a', 'damaged'), point(5)], 240, [0]],
  ['each series keeps its own', [point(0), point(5, 'b')], 240, []],
  ['points expire after two days', [point(0), point(60)], 48 * 60 + 1, [0]],
  ['a point from a wrong clock expires', [point(49 * 60), point(60)], 0, [49 * 60]],
])('%s', (_name, points, now, surplus) => {
  expect(minutesOf(surplusPoints(points, now * minute))).toEqual(surplus);
});

test('whatever the syncs, a mistake has a point shortly before it, and the number of points is bounded', () => {
  const intervals = fc.array(fc.integer({ min: 10_000, max: 5 * minute }), { minLength: 1, maxLength: 9 });
  fc.assert(
    fc.property(intervals, fc.integer({ min: 1, max: 54 }), (gaps, hours) => {
      let points: Point[] = [];
      let now = 0;
      for (let sync = 0; now < hours * hour; sync++) {
        now += gaps[sync % gaps.length] ?? 0;
        const next = { ...point(0), at: now };
        if (!isPointDue(points.slice(-2), next, now)) continue;
        const surplus = surplusPoints(points, now);
        points = [...points.filter((one) => !surplus.includes(one)), next];
        expect(points.length).toBeLessThanOrEqual(pointsMax + 2);
      }

      const { gapMs = 0, oldestAt = 0, newestAt = 0 } = spacingOf(points, 0);
      expect(newestAt - oldestAt).toBeGreaterThan(Math.min(hours, 48) * hour - hour - 10 * minute);
      for (const [place, { at }] of points.slice(1).entries()) {
        const gap = at - (points[place]?.at ?? 0);
        expect(gap).toBeLessThanOrEqual(now - at < 2 * hour - 10 * minute ? 10 * minute : hour + 5 * minute);
        if (newestAt - at <= hour) expect(gap).toBeLessThanOrEqual(gapMs);
      }
    }),
    { numRuns: 20 },
  );
});

test("a new point pushes out its own series and others' old points, but never its predecessor", () => {
  const points = [point(200), point(190), point(195, 'b'), point(0, 'b')];
  expect(minutesOf(replaceablePoints(points, point(205)))).toEqual([0, 190]);
});

test('all series together take at most 2% of the time, and pause containers for at most 0.1% of it', () => {
  const attempts = fc.array(
    fc.record({ tookMs: fc.integer({ min: 1, max: hour }), pausedMs: fc.nat(5_000) }),
  );
  fc.assert(
    fc.property(attempts, (all) => {
      const cycles = all.map((one) => ({ ...one, ms: one.tookMs + restAfterPoint(one, all.length) }));
      expect(cycles.reduce((sum, { tookMs, ms }) => sum + tookMs / ms, 0)).toBeLessThan(0.020_001);
      for (const { pausedMs, ms } of cycles) expect(pausedMs / ms).toBeLessThanOrEqual(0.01);
    }),
  );
});

test.each([
  ['no intact point', [point(0, 'a', 'damaged')], 0, { count: 0 }],
  ['uneven syncs', [point(0), point(4.5), point(13.2)], 0, { count: 3, gapMs: 9 * minute }],
  ['a damaged point', [point(0), point(5, 'a', 'damaged'), point(10)], 0, { count: 2, gapMs: 10 * minute }],
  ['a slow disk', [point(0), point(5)], 20 * minute, { gapMs: 20 * minute }],
  ['thinned points', [point(0), point(60), point(65), point(200), point(205)], 0, { gapMs: 135 * minute }],
  ['two series', [point(0), point(10, 'b'), point(20), point(30, 'b')], 0, { gapMs: 20 * minute }],
])('the spacing with %s', (_name, points, restMs, expected) => {
  expect(spacingOf(points, restMs)).toMatchObject(expected);
});

test('versions are kept for two days after they were replaced, however old they are', () => {
  const versions = [100, 60, 51, 10, 0].map((hours) => ({ at: hours * hour }));
  expect(keptForPoints(versions, 100 * hour).map(({ at }) => at / hour)).toEqual([60, 51, 100]);
});

test('among too many versions, those that ran the longest are kept', () => {
  const burst = Array.from({ length: 200 }, (_, place) => ({ at: 10 * hour - place }));
  const kept = keptForPoints([...burst, { at: 0 }], 10 * hour);
  expect([kept.length, kept[0]]).toEqual([pointsMax, { at: 0 }]);
});

test.each([
  ['a volume with failover and no point', {}, ['db']],
  ['a volume in an earlier point', { id: 'earlier' }, []],
  ['a volume without failover', { failover: undefined }, []],
  ['a volume that was added later', { createdAt: 21 }, []],
])('the volumes missing from a restore, with %s', (_name, change, missing) => {
  const points = [
    { at: 20, volumes: [{ id: 'uploads' }] },
    { at: 10, volumes: [{ id: 'earlier' }] },
  ];
  const volume = { id: 'db', name: 'db', failover: { maxLossMs: 60_000 }, createdAt: 5, ...change };
  expect(volumesMissingFrom(points, [volume])).toEqual(missing);
});
