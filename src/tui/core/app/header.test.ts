/** Tests the lines shown on every page: the status line, the tabs and the notices beside them. */
import { describe, expect, test } from 'vitest';
import { driveTui, type TuiApp } from '../../../../test/kit/tui/tui-app.ts';
import {
  clusterNow,
  clusterRows,
  clusterStatusOf,
  type Situation,
} from '../../../../test/kit/tui/tui-cluster.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { Millis } from '../../../model/ids.ts';
import { frameText } from '../screen/frame.ts';

interface Options {
  readonly change?: Partial<Status>;
  readonly columns?: number;
  readonly rows?: readonly ViewRow[];
}

function open(situation: Situation, { change = {}, columns = 80, rows }: Options = {}): TuiApp {
  const data = clusterRows(situation);
  const app = driveTui({
    size: { columns, rows: 24 },
    now: clusterNow,
    rows: (kind) => (kind === 'lrps' ? (rows ?? data.lrps) : data[kind]),
    home: (pages) => pages.list({ kind: 'lrps' }),
  });
  app.send({ kind: 'status', status: { ...clusterStatusOf(situation), ...change }, skewMs: 0 });
  return app;
}

const line = (app: TuiApp, at: number): string => frameText(app.draw()).split('\n')[at - 1] ?? '';

describe('the status line', () => {
  test('keeps the worst problem and counts those that do not fit', () => {
    expect(line(open('trouble', { columns: 54 }), 1)).toBe(
      ' prod  ✗ 3 services down   ✗ host-e down 2m   +1 more',
    );
    expect(line(open('trouble', { columns: 40 }), 1)).toBe(' prod  ✗ 3 services down   +2 more');
  });
});

describe('the area beside the tabs', () => {
  const restart = { kind: 'restart', name: 'web', done: 2, of: 5, by: 'maria', at: clusterNow };
  const stale = (app: TuiApp): void =>
    app.send({
      kind: 'connection',
      connection: {
        server: 'host-a',
        state: 'connected',
        since: (clusterNow - 120_000) as Millis,
        reason: 'it is cut off',
      },
    });
  test('shows a change in progress and the number of others', () => {
    expect(line(open('healthy', { change: { changes: [restart] } }), 2)).toMatch(/ restart web 2\/5$/);
    const stopped = { changes: [{ ...restart, problem: 'the replacement of web/2 crashed' }] };
    expect(line(open('healthy', { change: stopped }), 2)).toMatch(/ restart web stopped at 2\/5$/);
    const two = { changes: [restart, { ...restart, name: 'api' }] };
    expect(line(open('healthy', { change: two }), 2)).toMatch(/ restart web 2\/5 \+1$/);
  });
  test('a long change leaves space for the filter', () => {
    const app = open('healthy', { change: { changes: [{ ...restart, name: 'shop_worker-of-the-night' }] } });
    app.press('/');
    app.type('shop');
    expect(line(app, 2)).toMatch(/ \/shop.* restart shop_w/);
  });
  test('prioritizes the stale warning, then changes, then the filter', () => {
    const app = open('healthy', { change: { changes: [restart] } });
    app.press('/');
    app.type('shop');
    expect(line(app, 2)).toMatch(/ \/shop 2 of 15 {2}restart web 2\/5$/);
    stale(app);
    expect(line(app, 2)).toMatch(/restart web 2\/5 {2}STALE since 22:10$/);
  });
});

test('the historical banner notes that lists are live, even on a narrow screen', () => {
  const app = open('healthy', { columns: 60 });
  app.press('@');
  app.type('5m');
  app.press('enter');
  expect(line(app, 1)).toMatch(/PAST .*, but lists are live\./);
});

test("an earlier message does not hide a dialog's key hints", () => {
  const app = open('healthy');
  app.send({ kind: 'flash', level: 'info', text: 'db/0: exited 0' });
  app.press('s');
  expect(line(app, 24)).toContain('Esc cancel');
});

describe('a new cluster', () => {
  test('suggests three commands, and Enter copies the selected one to the prompt', () => {
    const app = open('empty');
    app.press('down', 'down', 'up', 'enter');
    expect(app.model.prompt?.editor.text).toBe('logs hello');
    app.press('escape', '/');
    expect(app.model.flash?.text).toBe('this page cannot be filtered');
  });
  test('keeps the suggestions below the list until there are three LRPs', () => {
    const rows = clusterRows('healthy').lrps;
    const textOf = (count: number): string =>
      frameText(open('healthy', { rows: rows.slice(0, count) }).draw());
    expect(textOf(2)).toMatch(/billing[\s\S]*:run hello/);
    expect(textOf(3)).not.toContain(':run hello');
  });
});
