/** Tests that a table draws only visible rows, escapes unsafe characters and does not rely on colour alone. */

import { describe, expect, test } from 'vitest';
import { roleTheme } from '../../../test/kit/tui/screen-text.ts';
import { listColumns, viewColumns } from '../../api/views/view-columns.ts';
import type { ViewRow } from '../../api/views/view-shapes.ts';
import { arrange } from './lists/local-rows.ts';
import { canvasOf, createFrame, frameText } from './screen/frame.ts';
import { unicodeGlyphs } from './screen/theme.ts';
import { contentWidths, drawTable, localColumn, type TableView } from './table.ts';
import { moved, positionText, settled } from './table-cursor.ts';

const theme = roleTheme(unicodeGlyphs);
const time = { now: 100_000, times: 'age' } as const;
const columns = viewColumns.instances.filter(({ priority }) => priority < 4);
const row = (key: string, values: ViewRow['values'] = {}): ViewRow => ({
  key,
  values: {
    instance: key,
    state: 'RUNNING',
    ready: true,
    cell: 'host-1',
    crashes: 0,
    reason: '',
    since: 0,
    ...values,
  },
});
const view = (rows: readonly (ViewRow | undefined)[], more: Partial<TableView> = {}): TableView => ({
  columns,
  contents: {},
  wide: false,
  skip: 0,
  count: rows.length,
  top: 0,
  at: -1,
  rowAt: (place) => rows[place],
  isMarked: () => false,
  severityOf: ({ values }) => (values['state'] === 'CRASHED' ? 'bad' : 'ok'),
  ...more,
});
const draw = (table: TableView, size = { columns: 80, rows: 6 }, now: number = time.now) => {
  const frame = createFrame(size.columns, size.rows);
  drawTable(canvasOf(frame), table, { ...time, now, theme });
  return frame;
};

describe('rows', () => {
  test('are only requested when visible', () => {
    const asked: number[] = [];
    draw(view([], { count: 250_000, top: 1_000, rowAt: (place) => void asked.push(place) }));
    expect(asked).toEqual([1_000, 1_001, 1_002, 1_003, 1_004]);
  });
  test('show a placeholder until they are loaded', () => {
    expect(frameText(draw(view([row('web/0'), undefined]))).split('\n')[2]).toBe('   …');
  });
  test('with malicious names stay aligned and contain no control characters', () => {
    const names = [
      '\u001b]0;evil\u0007\u001b[2J',
      '🐝🐝🐝🐝',
      'メールメールメールメール',
      'a\u0301\u202e\u200b',
      '\n\t\r',
    ];
    const frame = draw(view(names.map((name) => row(name))));
    const lines = frameText(frame).split('\n').slice(1);
    for (const line of lines) expect(line).not.toMatch(/\p{Cc}/u);
    const at = frame.characters.slice(0, 80).join('').indexOf('STATE');
    for (let y = 1; y <= names.length; y += 1)
      expect(frame.characters.slice(y * 80 + at, y * 80 + at + 7).join('')).toBe('RUNNING');
  });
  test('use symbols to show that they are marked, unhealthy or changed', () => {
    const changes = new Map([['web/1', 0]]);
    const rows = [row('web/0'), row('web/1', { state: 'CRASHED', crashes: 12 })];
    const text = frameText(draw(view(rows, { changes, isMarked: (key) => key === 'web/1' })));
    expect(text.split('\n')[2]).toMatch(/^ ✗\*web\/1~ .*CRASHED .*12/);
  });
});

describe('the reason', () => {
  const list = listColumns.lrps.filter(({ priority }) => priority < 9);
  const hosts = listColumns.cells.filter(({ priority }) => priority < 9);
  const lrp = (health: string, values: ViewRow['values']): ViewRow => ({
    key: 'web',
    values: { lrp: 'web', health, ready: 0, desired: 2, crashes: 0, why: 'a reason', ...values },
  });
  const metrics = { cpu: 31, memoryUsedMb: 420, memoryLimitPercent: 57 };
  const line = (row: ViewRow, columns = list, width = 80): string => {
    const severityOf = ({ values }: ViewRow) => values['health'] as 'ok' | 'warn' | 'bad';
    const table = view([row], { columns, severityOf });
    return frameText(draw(table, { columns: width, rows: 2 })).split('\n')[1] ?? '';
  };
  test('replaces the metrics if they are missing or the row has failed', () => {
    expect(line(lrp('bad', {}))).toMatch(/^ ✗ web +0\/2 {8}a reason$/);
    expect(line(lrp('bad', metrics))).toMatch(/^ ✗ web +0\/2 {8}a reason$/);
    expect(line(lrp('ok', {}))).toMatch(/^ ✓ web +0\/2 {8}a reason$/);
  });
  test('appears beside the metrics of a row with a warning', () => {
    expect(line(lrp('warn', metrics))).toMatch(/^ ! web +0\/2 +31 +420M +57 {2}a reason$/);
  });
  test('does not replace the metrics of an unhealthy host', () => {
    const host = {
      key: 'host-b',
      values: {
        cell: 'host-b',
        health: 'bad',
        hostCpuPercent: 42,
        hostDiskPercent: 98,
        why: 'disk 98% full',
      },
    };
    expect(line(host, hosts)).toMatch(/42% +- +98% .*disk 98% full$/);
    expect(line(host, hosts, 132)).toContain('━━━━╸──────  42%');
  });
  test('is kept with the name when a narrow table drops columns', () => {
    const text = line(lrp('warn', metrics), list, 50);
    expect(text).toMatch(/^ ! web +0\/2 .*a reason$/);
    expect(text).not.toContain('420M');
  });
});

test('never truncates a number, and truncates names with an ellipsis', () => {
  const rows = [row('a-name-that-is-far-longer-than-there-is-room-for/0', { crashes: 1_234_567 })];
  const contents = contentWidths(columns, [row('x', { crashes: 1_234_567 }), ...rows], {}, time);
  const text = frameText(draw(view(rows, { contents }), { columns: 60, rows: 3 }));
  expect(text).toContain('…');
  expect(text.includes('CRASHES')).toBe(text.includes('1.2M'));
});

test('does not truncate an age that grows between updates', () => {
  const rows = [row('web/0', { since: time.now - 59_000 })];
  const contents = contentWidths(columns, rows, {}, time);
  expect(frameText(draw(view(rows, { contents })))).toContain('<1m');
  const later = draw(view(rows, { contents }), { columns: 80, rows: 6 }, time.now + 71_000);
  expect(frameText(later)).toContain(' 2m');
});

test('column widths never shrink', () => {
  const wide = contentWidths(columns, [row('a-rather-long-name/0')], {}, time);
  expect(contentWidths(columns, [row('b/0')], wide, time)).toEqual(wide);
});

test.each([
  [{ at: 50, top: 0 }, 100, 10, { at: 50, top: 43 }],
  [{ at: 50, top: 80 }, 100, 10, { at: 50, top: 48 }],
  [{ at: 200, top: 0 }, 100, 10, { at: 99, top: 90 }],
  [{ at: 5, top: 5 }, 0, 10, { at: 0, top: 0 }],
  [{ at: 3, top: 9 }, 4, 10, { at: 3, top: 0 }],
  [{ at: 1, top: 0 }, 9, 1, { at: 1, top: 1 }],
])('settles %o with %i rows and %i visible at %o', (viewport, count, visible, wanted) => {
  expect(settled(viewport, count, visible)).toEqual(wanted);
});

test('moved returns undefined for a non-navigation action', () => {
  expect(moved('describe', { at: 0, top: 0 }, 10, 5)).toBeUndefined();
});

test('positionText shows the visible range, or nothing if all rows are visible', () => {
  const seen = { top: 11, visible: 23, matched: 250_000, total: 250_000 };
  expect(positionText(seen)).toBe('12-34 of 250,000');
  expect(positionText({ ...seen, matched: 1_204 })).toBe('12-34 of 1,204');
  expect(positionText({ ...seen, top: 0, matched: 2, total: 15 })).toBe('2 of 15');
  expect(positionText({ ...seen, top: 0, matched: 0, total: 10 })).toBe('0 of 10');
  expect(positionText({ ...seen, top: 0, matched: 15, total: 15 })).toBe('');
});

describe('a locally built table', () => {
  const names = ['alpha', 'beta', 'gamma', 'delta'];
  const rows = names.map((name) => ({ key: name, values: { name } }));
  const content = { columns: [localColumn('name', 'NAME', 1, [5, 20])], rows, none: '' };
  test.each([
    ['ta', ['beta', 'delta']],
    ['!ta', ['alpha', 'gamma']],
    ['^.{4}$', ['beta']],
    ['BETA', ['beta']],
    ['(', []],
    ['!', names],
  ])('is filtered by %s', (filter, wanted) => {
    expect(arrange(content, { filter, faults: false, turned: new Set() }).map(({ key }) => key)).toEqual(
      wanted,
    );
  });
});
