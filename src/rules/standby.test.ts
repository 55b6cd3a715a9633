import { expect, test } from 'vitest';
import { buildVolume } from '../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../model/ids.ts';
import type { Standby } from '../model/volume-standby.ts';
import { takeoverLines } from '../wording/volumes/takeover-text.ts';
import { rankCells, refreshAt, withNewStandbyCopy } from './standby.ts';

const at = 1_000_000;
const minute = 60_000;
const setting: Standby = { everyMs: 5 * minute, pauseLimitMs: 5_000, since: 0 };
const cell = (name: string) => name as CellId;
const copyOn = (name: string) => [{ id: 'copy', kind: 'standby', cellId: cell(name), epoch: 1, at } as const];

test.each<[string, Partial<Standby>, boolean, number]>([
  ['after the interval', { pause: { at, ms: 100 } }, true, 5 * minute],
  ['after 1,000 times the length of a long pause', { pause: { at, ms: 1_200 } }, true, 20 * minute],
  ['soon, when the copy is gone', { pause: { at, ms: 1_200 } }, false, 10_000],
  [
    'later, when the first pause hit its limit',
    { pause: { at, ms: 6_000, ranOut: true }, failed: { count: 1 } },
    false,
    100 * minute,
  ],
  [
    'equally late, when the home declined to pause',
    { pause: { at, ms: 60_000 }, failed: { count: 1, expectedMs: 17_000 } },
    true,
    5_000_000,
  ],
  ['later with each failure', { failed: { count: 3 } }, false, 40_000],
  ['within the interval after many failures', { failed: { count: 2_000 } }, false, 5 * minute],
])('a refresh is due %s', (_name, change, isInPlace, afterMs) => {
  const ended = { copy: { id: 'job', at, outcome: 'done', text: '' } } as const;
  expect(refreshAt({ sets: copyOn('b'), ended }, { ...setting, ...change }, isInPlace)).toBe(at + afterMs);
});

test.each<[string, string | undefined, Partial<Standby>, string]>([
  ['the cell with the most free space in another zone', undefined, {}, 'd'],
  ['the cell that has it', 'c', {}, 'c'],
  ['another zone, once there is one', 'b', {}, 'd'],
  ['the requested cell', 'c', { cell: cell('b') }, 'b'],
  ['the same cell after one failure', 'c', { failed: { count: 1, cellId: cell('c') } }, 'c'],
  ['another cell after two', 'c', { failed: { count: 2, cellId: cell('c') } }, 'd'],
  ['any cell but the home', undefined, { cell: cell('a') }, 'd'],
])('the copy goes to %s', (_name, current, change, best) => {
  const volume = buildVolume('data', 'a', {
    sets: current ? copyOn(current) : [],
    standby: { ...setting, ...change },
  });
  const cells = Object.entries({ a: 9, b: 8, c: 1, d: 2 }).map(([name, freeMb]) => ({
    cellId: cell(name),
    zone: name < 'c' ? 'near' : 'far',
    freeMb,
  }));
  expect(rankCells(volume, 'near', cells)[0]).toBe(best);
});

test('ignores a long pause only after the first sync, and resyncs immediately if the volume outgrows that copy', () => {
  const copy = { id: 'copy', cellId: cell('b'), epoch: 1, at, bytes: 4_096 };
  const first = withNewStandbyCopy(buildVolume('data', 'a', { standby: setting }), copy, 3_000);
  const dueAt = (volume: typeof first, bytes: number) =>
    refreshAt({ ...volume, bytes }, volume.standby as Standby, true);
  expect([dueAt(first, 8_192), dueAt(first, 38 * 2 ** 20)]).toEqual([at + 5 * minute, 0]);
  expect(dueAt(withNewStandbyCopy(first, copy, 3_000), 38 * 2 ** 20)).toBe(at + 50 * minute);
});

test('the takeover preview shows the sizes of both the copy and the original', () => {
  const copies = [{ volume: 'data', id: 'copy', at, epoch: 1, bytes: 4_096, homeBytes: 38 * 2 ** 20 }];
  expect(takeoverLines({ from: cell('a'), to: cell('b'), copies, warnings: [] }, at, String)).toContain(
    'The standby copy contains 4K; a last reported 38M. WARNING: most of the data may be missing from the standby copy.',
  );
});
