import { describe, expect, test } from 'vitest';
import { drivePage, type PageDriver } from '../../../../test/kit/tui/page-driver.ts';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { answerView } from '../../../../test/kit/tui/view-server.ts';
import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import type { ActionId } from '../actions/actions.ts';
import { viewPage } from '../lists/view-kinds.ts';
import type { LogLine } from '../log-buffer.ts';
import type { PageContext } from '../page.ts';

const lrp = (name: string, values: ViewRow['values'] = {}): ViewRow => ({
  key: name,
  values: { lrp: name, state: 'ok', running: 2, desired: 2, claimed: 0, crashed: 0, ...values },
});
const some = ['auth', 'billing', 'mailer'].map((name) => lrp(name));
const tall = { columns: 132, rows: 40 };

interface World extends PageDriver {
  act(...actions: ActionId[]): void;
  /** Fires the timers that wait for the cursor to stop. */
  rest(): void;
  /** Returns the IDs of the panes' feeds. */
  asked(): readonly string[];
}

function open(
  rows: readonly ViewRow[] = some,
  context: Partial<PageContext> = {},
  kind: ViewKind = 'lrps',
): World {
  const driver = drivePage(viewPage({ kind }, stubPages), { size: tall, ...context });
  const message = answerView(rows, { kind, window: { start: 0, count: 500 } });
  driver.send({ kind: 'data', want: 'rows', data: { kind: 'view', message } });
  return Object.create(driver, {
    act: {
      value: (...actions: ActionId[]) => {
        for (const action of actions) driver.send({ kind: 'action', action });
      },
    },
    rest: {
      value: () => {
        for (const effect of driver.effects)
          if (effect.do === 'wait') driver.send({ kind: 'answer', id: effect.id, value: true });
      },
    },
    asked: { value: () => driver.page.wants.slice(1).map(({ id }) => id) },
  }) as World;
}

const logLine = (text: string, source = 'auth/0'): LogLine => ({
  at: Date.UTC(2026, 10, 21, 22, 5, 36),
  source,
  cell: 'host-a',
  stream: 'stdout',
  text,
});

describe('data requests', () => {
  test("requests the rows first, then the first row's pane data", () => {
    const page = viewPage({ kind: 'lrps' }, stubPages);
    expect(page.wants.map(({ id }) => id)).toEqual(['rows']);
    expect(open().asked()).toEqual(['pane auth logs']);
  });
  test('requests pane data only once the cursor stops moving', () => {
    const world = open(Array.from({ length: 200 }, (_, at) => lrp(`app-${String(at).padStart(3, '0')}`)));
    for (let at = 1; at < 200; at += 1) {
      world.act('down');
      expect(world.asked()).toEqual(['pane app-000 logs']);
    }
    const waits = world.effects.filter((effect) => effect.do === 'wait');
    expect(waits).toHaveLength(199);
    for (const { id } of waits.slice(0, -1)) world.send({ kind: 'answer', id, value: true });
    expect(world.asked()).toEqual(['pane app-000 logs']);
    world.rest();
    expect(world.asked()).toEqual(['pane app-199 logs']);
  });
  test('clears the pane when the list empties and restores it when rows return', () => {
    const world = open();
    const show = (rows: readonly ViewRow[]): void => {
      const message = answerView(rows, { kind: 'lrps', window: { start: 0, count: 500 } });
      world.send({ kind: 'data', want: 'rows', data: { kind: 'view', message } });
    };
    world.send({
      kind: 'data',
      want: 'pane auth logs',
      data: { kind: 'logs', lines: [logLine('old words')] },
    });
    expect(world.screen()).toContain('old words');
    show([]);
    expect(world.asked()).toEqual([]);
    expect(world.screen()).not.toMatch(/old words|── auth/);
    show(some);
    expect(world.asked()).toEqual(['pane auth logs']);
  });
  test('requests data only for the open view', () => {
    const world = open();
    world.act('paneNext');
    expect(world.asked()).toEqual(['pane auth why']);
    world.act('panePrevious');
    expect(world.asked()).toEqual(['pane auth logs']);
  });
  test('requests nothing if the pane is hidden, the terminal is small or the list has no pane', () => {
    const settings = { readOnly: false, theme: 'dark', times: 'age', wide: false, hidesPane: true } as const;
    expect(open(some, { settings }).asked()).toEqual([]);
    expect(open(some, { size: { columns: 80, rows: 19 } }).asked()).toEqual([]);
    expect(open(some, {}, 'events').asked()).toEqual([]);
  });
  test('also requests the cluster overview on a wide terminal, without duplicates', () => {
    const size = { columns: 200, rows: 47 };
    const world = open(some, { size });
    expect(world.asked()).toEqual([
      'cluster cells',
      'cluster latest',
      'pane auth logs',
      'pane auth usage',
      'pane auth network 0',
      'pane auth network 1',
      'pane auth latest',
    ]);
    world.act('paneNext');
    world.act('down');
    world.rest();
    expect(world.asked().slice(2)).toEqual([
      'pane billing why',
      'pane billing usage',
      'pane billing network 0',
      'pane billing network 1',
      'pane billing latest',
    ]);
    const inProblem = open([lrp('mailer', { state: 'degraded', running: 0, crashed: 2 })], { size });
    expect(inProblem.asked().slice(2)).toEqual([
      'pane mailer logs',
      'pane mailer instances',
      'pane mailer why',
    ]);
  });
  test("requests a lost cell's events instead of querying the cell", () => {
    const lost = {
      key: 'host-e',
      values: { cell: 'host-e', state: 'lost', health: 'bad', why: 'no answer' },
    };
    const world = open([lost], {}, 'cells');
    world.act('paneNext');
    expect(world.asked()).toEqual(['pane host-e events']);
    expect(world.screen()).toContain('host-e: no answer');
  });
  test('opens the why view first for an LRP that has never run', () => {
    const unplaced = lrp('search', { state: 'degraded', running: 0, unclaimed: 1, desired: 1 });
    expect(open([unplaced]).asked()).toEqual(['pane search why']);
  });
});

describe('the pane', () => {
  test('appears below the list with its name, views and key hints', () => {
    const rows = open().screen().split('\n');
    expect(rows[5]).toMatch(
      /^── auth ── \[logs\] {2}why {2}usage {2}instances {2}chart ─+ Tab next {2}@ time {2}_ hide ──$/,
    );
  });
  test('keeps its content and shows the error when its feed fails', () => {
    const world = open();
    world.send({
      kind: 'data',
      want: 'pane auth logs',
      data: { kind: 'logs', lines: [logLine('ready')], anew: true },
    });
    const error = { code: 'Unavailable', message: 'no server answers' } as const;
    world.send({ kind: 'data', want: 'pane auth logs', data: { kind: 'broken', error } });
    expect(world.screen()).toContain('/0  ready');
    expect(world.screen()).toContain('may be stale: no server answers');
  });
  test('ignores late data for a previously selected row', () => {
    const world = open();
    world.act('down');
    world.rest();
    world.send({ kind: 'data', want: 'pane auth logs', data: { kind: 'logs', lines: [logLine('late')] } });
    expect(world.screen()).not.toContain('late');
  });
  test('omits the label for a single instance and wraps at word boundaries', () => {
    const world = open([lrp('auth', { desired: 1 })], { size: { columns: 60, rows: 40 } });
    const text = `${'word '.repeat(23)}end`;
    world.send({ kind: 'data', want: 'pane auth logs', data: { kind: 'logs', lines: [logLine(text)] } });
    const shown = world
      .screen()
      .split('\n')
      .filter((row) => row.includes('word'));
    expect(shown).toHaveLength(3);
    expect(shown[0]).toMatch(/^ \d\d:05:36 word( word)+$/);
    expect(shown.at(-1)).toMatch(/^ {10}word.* end$/);
  });
  test('sets hidesPane when it is hidden', () => {
    const world = open();
    world.act('paneHide');
    expect(world.effects.at(-1)).toEqual({ do: 'setting', change: { hidesPane: true } });
  });
  test('moves the divider on key presses, but not when rows are added', () => {
    const world = open();
    const barOf = (): number =>
      world
        .screen()
        .split('\n')
        .findIndex((row) => row.startsWith('── auth'));
    expect(barOf()).toBe(5);
    world.act('paneDown', 'paneDown');
    expect(barOf()).toBe(7);
    const message = answerView([...some, lrp('new'), lrp('newer')], {
      kind: 'lrps',
      window: { start: 0, count: 150 },
    });
    world.send({ kind: 'data', want: 'rows', data: { kind: 'view', message } });
    expect(barOf()).toBe(7);
  });
});
