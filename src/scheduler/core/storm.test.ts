/** The storm guard. */
import { describe, expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildState,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { brainSettingsSchema } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { rejoinGraceMs } from '../../model/restored.ts';
import { lostCellsOf, type Roster, rosterSchema, stormsOf } from '../../model/roster.ts';
import { converge } from './converge.ts';
import { fullScope } from './scope.ts';
import { nextRoster, pausedCells, stormEvents } from './storm.ts';

const version = '0.6.0';
const now = builtAt + 100_000;

/** `a: 5` means lost 5 s after `builtAt`, and `b: undefined` means online. The zone is z unless given, as in `b@y`. */
function roster(members: Readonly<Record<string, number | undefined>>): Roster {
  const cells = Object.entries(members).map(([name, lostS]) => {
    const [cellId = '', zone = 'z'] = name.split('@');
    return [
      cellId,
      { zone, version, ...(lostS === undefined ? {} : { lostAt: builtAt + lostS * 1_000 }) },
    ] as const;
  });
  return rosterSchema.parse({ v: 1, cells: Object.fromEntries(cells) });
}
const there = undefined;
const paused = (members: Parameters<typeof roster>[0]): string[] => [...pausedCells(roster(members))].sort();

describe('a storm', () => {
  test.each([
    ['three of five cells are lost', { a: 1, b: 2, c: 3, d: there, e: there }, ['a', 'b', 'c']],
    [
      'three of six cells are lost, which is not more than half',
      { a: 1, b: 2, c: 3, d: there, e: there, f: there },
      [],
    ],
    ['both of two cells are lost, which is fewer than three', { a: 1, b: 2 }, []],
    ['all three cells are lost', { a: 1, b: 1, c: 1 }, ['a', 'b', 'c']],
    ['cells are lost one by one over more than a minute', { a: 0, b: 40, c: 80, d: there }, []],
    ['cells are lost within exactly a minute', { a: 0, b: 30, c: 60, d: there }, ['a', 'b', 'c']],
    [
      'cells lost long ago do not count as losses',
      { a: 0, b: 0, c: 90, d: 91, e: there, f: there, g: there },
      [],
    ],
    [
      'cells lost long ago do not count towards the cluster size',
      { x: -900, y: -900, a: 0, b: 0, c: 0, d: there },
      ['a', 'b', 'c'],
    ],
    ['two cells are lost in each of two zones', { a: 0, b: 0, 'c@y': 0, 'd@y': 0, e: there }, []],
  ])('%s', (_name, members, expected) => expect(paused(members)).toEqual(expected));

  test('ends when enough cells reconnect', () => {
    expect(paused({ a: 1, b: 2, c: there, d: there })).toEqual([]);
  });
  test("reports its zone and that zone's cell count", () => {
    expect(stormsOf(roster({ a: 1, b: 2, c: 3, d: there }))).toEqual([
      { zone: 'z', lost: ['a', 'b', 'c'], ofCells: 4 },
    ]);
  });
});

describe('the roster', () => {
  const cell = (id: string) => buildCell(id, { zone: 'z' });
  const next = (records: ClusterRecords, at = now) => nextRoster(buildState(records), at)?.cells;

  test('keeps the tags of a lost cell, so that a reason can name it', () => {
    const tagged = buildCell('a', { requiredTags: ['db'], optionalTags: ['ssd'] });
    const first = nextRoster(buildState({ cells: [tagged] }), now) as Roster;
    expect(first.cells).toEqual({ a: { zone: 'default', version, tags: ['db', 'ssd'] } });
    expect(next({ roster: first, cells: [tagged] })).toBeUndefined();
    expect(next({ roster: first })).toEqual({
      a: { zone: 'default', version, tags: ['db', 'ssd'], lostAt: now },
    });
    expect(next({ roster: first, cells: ['a'] })).toEqual({ a: { zone: 'default', version } });
  });
  test('never forgets a lost cell that missed the upgrade', () => {
    const known = rosterSchema.parse({ v: 1, cells: { a: { zone: 'z', lostAt: builtAt, settled: true } } });
    expect(next({ roster: known }, now + 2 * defaults.lostCellKeptMs)).toBeUndefined();
  });
  test('adds a new cell, and is not rewritten if nothing changed', () => {
    expect(next({ cells: [cell('a')] })).toEqual({ a: { zone: 'z', version } });
    expect(next({ cells: [cell('a')], roster: roster({ a: there }) })).toBeUndefined();
  });
  test('notes when a cell is lost, and clears it on its return', () => {
    expect(next({ roster: roster({ a: there }) })).toEqual({ a: { zone: 'z', version, lostAt: now } });
    expect(next({ roster: roster({ a: 1 }), cells: [cell('a')] })).toEqual({ a: { zone: 'z', version } });
  });
  test("updates a cell's zone when it changes", () => {
    expect(next({ cells: [buildCell('a', { zone: 'y' })], roster: roster({ a: there }) })).toEqual({
      a: { zone: 'y', version },
    });
  });
  test('keeps a storm active for one lease after its first cell reconnects', () => {
    const lostAt = builtAt + 5_000;
    const away = roster({ a: 5, b: 5, c: 5, d: there });
    const cells = [cell('a'), cell('d')];
    const first = nextRoster(buildState({ roster: away, cells }), now) as Roster;
    expect(first.cells['a' as CellId]).toEqual({ zone: 'z', version, lostAt, backAt: now });
    expect([...pausedCells(first)]).toEqual(['b', 'c']);
    expect(lostCellsOf(first).map(({ cellId }) => cellId)).toEqual(['b', 'c']);
    const until = now + defaults.presenceTtlMs;
    expect(next({ roster: first, cells }, until)).toBeUndefined();
    const after = nextRoster(buildState({ roster: first, cells }), until + 1) as Roster;
    expect(after.cells['a' as CellId]).toEqual({ zone: 'z', version });
    expect([...pausedCells(after)]).toEqual([]);
  });
  test('resets the loss time of a cell that is lost again after a storm', () => {
    const again = rosterSchema.parse({
      v: 1,
      cells: { a: { zone: 'z', version, lostAt: builtAt, backAt: builtAt + 1 } },
    });
    expect(next({ roster: again })).toEqual({ a: { zone: 'z', version, lostAt: now } });
  });
  test('treats a drained cell as lost only if it still had workloads', () => {
    const records = { roster: roster({ a: there }), specs: [buildDrained('a')] };
    const off = nextRoster(buildState(records), now) as Roster;
    expect(off.cells).toEqual({ a: { zone: 'z', version, settled: true } });
    expect([lostCellsOf(off), next({ ...records, roster: off })]).toEqual([[], undefined]);
    expect(next({ roster: off })).toEqual({ a: { zone: 'z', version, lostAt: now } });
    expect(next({ ...records, roster: off, cells: [cell('a')] })).toEqual({ a: { zone: 'z', version } });
    const holds = { ...records, actual: [buildActual({ state: 'RUNNING', cellId: 'a' })] };
    expect(next(holds)).toEqual({ a: { zone: 'z', version, lostAt: now } });
  });
  test('settles a loss after a minute, unless it is part of a storm', () => {
    const lostAt = builtAt + 5_000;
    const later = lostAt + defaults.stormWindowMs;
    expect(next({ roster: roster({ a: 5 }) }, later)).toBeUndefined();
    expect(next({ roster: roster({ a: 5 }) }, later + 1)).toEqual({
      a: { zone: 'z', version, lostAt, settled: true },
    });
    expect(next({ roster: roster({ a: 5, b: 5, c: 5 }) }, later * 2)).toBeUndefined();
  });
  test('shows a settled loss until it is back, or for a week', () => {
    const lostAt = builtAt;
    const known = rosterSchema.parse({ v: 1, cells: { a: { zone: 'z', version, lostAt, settled: true } } });
    expect(lostCellsOf(known)).toEqual([{ cellId: 'a', zone: 'z', lostAt }]);
    expect(next({ roster: known }, lostAt + defaults.lostCellKeptMs)).toBeUndefined();
    expect(next({ roster: known }, lostAt + defaults.lostCellKeptMs + 1)).toEqual({});
    const left = [buildActual({ state: 'RUNNING', cellId: 'a', presence: 'SUSPECT' })];
    expect(next({ roster: known, actual: left }, lostAt + defaults.lostCellKeptMs + 1)).toBeUndefined();
    expect(next({ roster: known, cells: [cell('a')] })).toEqual({ a: { zone: 'z', version } });
  });
  test('never includes settled losses in a storm', () => {
    const cells = Object.fromEntries(
      ['a', 'b', 'c'].map((id) => [id, { zone: 'z', version, lostAt: builtAt, settled: true }]),
    );
    expect(stormsOf(rosterSchema.parse({ v: 1, cells }))).toEqual([]);
  });
  test("gives cells time to reconnect after a restore, starting at the brain's first check", () => {
    const lostAt = builtAt - 3_600_000;
    const away = { zone: 'z', version, lostAt, awaitedSince: 0 };
    const restored = rosterSchema.parse({ v: 1, cells: { a: away, b: away, c: away, d: away, e: away } });
    expect([...pausedCells(restored)]).toHaveLength(5);
    const cells = ['a', 'b', 'c'].map(cell);
    const first = nextRoster(buildState({ roster: restored, cells }), now) as Roster;
    const waits = { ...away, awaitedSince: now };
    expect(first.cells).toEqual({
      a: { zone: 'z', version },
      b: { zone: 'z', version },
      c: { zone: 'z', version },
      d: waits,
      e: waits,
    });
    expect([...pausedCells(first)]).toEqual(['d', 'e']);
    expect(lostCellsOf(first)[0]).toEqual({ cellId: 'd', zone: 'z', lostAt, isUnheard: true });
    const until = now + rejoinGraceMs;
    expect(next({ roster: first, cells }, until)).toBeUndefined();
    const after = nextRoster(buildState({ roster: first, cells }), until + 1) as Roster;
    expect(after.cells['d' as CellId]).toEqual({ ...waits, settled: true });
    expect([...pausedCells(after)]).toEqual([]);
  });
  test('needs confirmation to replace instances if most cells never reconnect after a restore', () => {
    const waits = { zone: 'z', version, lostAt: builtAt, awaitedSince: builtAt };
    const restored = rosterSchema.parse({
      v: 1,
      cells: { a: { zone: 'z', version }, b: waits, c: waits, d: waits, e: waits },
    });
    const cells = [cell('a')];
    expect(next({ roster: restored, cells }, builtAt + 100 * rejoinGraceMs)).toBeUndefined();
    expect([...pausedCells(restored)]).toEqual(['b', 'c', 'd', 'e']);
    const settings = brainSettingsSchema.parse({ v: 1, stormConfirmedUntil: now + 1 });
    const confirmed = nextRoster(buildState({ roster: restored, cells, settings }), now) as Roster;
    expect([...pausedCells(confirmed)]).toEqual([]);
  });
  test("settles losses while an operator's confirmation is in effect", () => {
    const settings = brainSettingsSchema.parse({ v: 1, stormConfirmedUntil: now + 1 });
    const records = { roster: roster({ a: 5, b: 5, c: 5, d: there }), cells: [cell('d')], settings };
    const off = { zone: 'z', version, lostAt: builtAt + 5_000, settled: true };
    expect(next(records)).toEqual({ a: off, b: off, c: off, d: { zone: 'z', version } });
    expect(next(records, now + 1)).toBeUndefined();
  });
  test('logs when a storm begins, grows and ends', () => {
    const calm = roster({ a: there, b: there, c: there });
    const storm = roster({ a: 1, b: 1, c: 1 });
    const told = (before: Roster, after: Roster) =>
      stormEvents(before, after, now).map(({ message }) => message);
    expect(told(calm, storm)).toEqual([expect.stringContaining('3 of 3 hosts in zone z were lost at once')]);
    expect(told(storm, storm)).toEqual([]);
    const more = roster({ a: 1, b: 1, c: 1, d: 1 });
    expect(told(storm, more)).toEqual([expect.stringContaining('4 of 4 hosts')]);
    expect(told(more, storm)).toEqual([]);
    expect(told(storm, calm)).toEqual([expect.stringContaining('is over')]);
  });
});

describe('while a storm lasts', () => {
  const inStorm = { roster: roster({ a: 1, b: 1, c: 1 }), cells: ['d'], desired: [buildDesired()] };
  const run = (records: ClusterRecords) => {
    const { decisions, work } = converge({ state: buildState(records), scope: fullScope(), now });
    return [...decisions.map(({ kind }) => kind), ...work.map(() => 'place')];
  };
  const suspect = buildActual({ state: 'RUNNING', cellId: 'a', presence: 'SUSPECT' });
  test.each([
    [
      'an instance becomes suspect and is not replaced',
      [buildActual({ state: 'RUNNING', cellId: 'a' })],
      ['suspect'],
    ],
    ['a suspect gets no replacement', [suspect], []],
    ['an existing replacement is not scheduled', [suspect, buildActual()], []],
    [
      'a replacement on a cell lost in the storm is unclaimed, since that cell may return first',
      [suspect, buildActual({ state: 'CLAIMED', cellId: 'b' })],
      ['unclaim'],
    ],
    [
      'a replacement on a healthy cell continues',
      [suspect, buildActual({ state: 'CLAIMED', cellId: 'd' })],
      [],
    ],
    [
      'a replacement for an earlier loss waits for its cell to return',
      [
        buildActual({ state: 'RUNNING', cellId: 'other', presence: 'SUSPECT' }),
        buildActual({ state: 'CLAIMED', cellId: 'b' }),
      ],
      [],
    ],
    [
      'an instance lost before the storm is replaced',
      [buildActual({ state: 'RUNNING', cellId: 'other' })],
      ['replace'],
    ],
  ])('%s', (_name, actual, expected) => expect(run({ ...inStorm, actual })).toEqual(expected));
  test('a task is not failed', () => {
    const tasks = [buildTask({ state: 'RUNNING', cellId: 'a' })];
    expect(run({ ...inStorm, desired: [], tasks })).toEqual([]);
    expect(run({ ...inStorm, roster: roster({}), desired: [], tasks })).toEqual(['failTask']);
  });
  test('replacements resume once it ends', () => {
    expect(run({ ...inStorm, roster: roster({}), actual: [suspect] })).toEqual(['create']);
  });
});
