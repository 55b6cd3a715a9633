/** Tests mouse input on pages and in consoles, and that it is ignored when disabled. */
import { describe, expect, test } from 'vitest';
import { driveTui, type TuiApp } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import { frameText } from './frame.ts';

const open = (mouse = true): TuiApp =>
  driveTui({
    size: { columns: 100, rows: 36 },
    now,
    rows: (kind) => viewData[kind].slice(0, 50),
    home: (pages) => pages.list({ kind: 'cells' }),
    settings: { mouse },
  });
const click = (app: TuiApp, x: number, y: number): void => app.bytes(`\x1b[<0;${x};${y}M\x1b[<0;${x};${y}m`);
const row = ({ model }: TuiApp) => model.stack.at(-1)?.page.outline?.row?.key;
const lines = (app: TuiApp): readonly string[] => frameText(app.draw()).split('\n');
/** Returns the 1-based row number of the line that contains `text`. */
const lineWith = (app: TuiApp, text: string): number =>
  lines(app).findIndex((line) => line.includes(text)) + 1;

test('ignores clicks while disabled, and explains text selection when enabled', () => {
  const app = open(false);
  const first = row(app);
  click(app, 5, lineWith(app, 'host-04'));
  expect(row(app)).toBe(first);
  app.press(':');
  app.type('mouse');
  app.press('enter');
  expect(app.model.settings.mouse).toBe(true);
  expect(app.model.flash?.hint).toContain('Shift');
});

describe('on a list', () => {
  test('a click selects the row, a second one opens it', () => {
    const app = open();
    click(app, 5, lineWith(app, 'host-04'));
    expect(row(app)).toBe('host-04');
    click(app, 5, lineWith(app, 'host-04'));
    expect(app.model.stack.at(-1)?.page.title).toBe('host host-04');
  });

  test('ignores clicks on empty space', () => {
    const app = open();
    const first = row(app);
    for (const y of [2, 3, 30]) click(app, 90, y);
    expect([row(app), app.model.stack.length, app.model.dialogs.length]).toEqual([first, 1, 0]);
  });

  test('clicking a tab opens its list, even from a logs page', () => {
    const app = open();
    const title = (): string | undefined => app.model.stack.at(-1)?.page.title;
    const names = lines(app)[1] ?? '';
    click(app, names.indexOf('events') + 1, 2);
    expect(title()).toBe('events');
    app.press(':');
    app.type('logs web');
    app.press('enter');
    click(app, names.indexOf('tasks') + 1, 2);
    expect(title()).toBe('tasks');
    click(app, names.indexOf('1:'), 2);
    expect(title()).toBe('LRPs');
  });

  test('the wheel moves by three rows', () => {
    const app = open();
    const [first, at] = [row(app), () => lines(app).length];
    app.bytes('\x1b[<65;5;9M');
    expect(row(app)).not.toBe(first);
    app.bytes('\x1b[<64;5;9M');
    expect([row(app), at()]).toEqual([first, 36]);
  });

  test('dragging the divider resizes the pane', () => {
    const app = open();
    const bar = lineWith(app, '_ hide');
    app.bytes(`\x1b[<0;5;${bar}M\x1b[<32;5;${bar - 4}M`);
    expect(lineWith(app, '_ hide')).toBe(bar - 4);
    app.bytes(`\x1b[<0;5;${bar - 4}m\x1b[<32;5;${bar}M`);
    expect(lineWith(app, '_ hide')).toBe(bar - 4);
  });
});

describe('in consoles', () => {
  test('clicking focuses a pane, and dragging moves the border between panes', () => {
    const app = open();
    app.press(':');
    app.type('shell web/0');
    app.press('enter', 'ctrl-]', '|');
    const focus = () => app.model.workspace.tabs[0]?.focus;
    const right = focus();
    click(app, 10, 10);
    expect(focus()).not.toBe(right);
    click(app, 90, 10);
    expect(focus()).toBe(right);
    app.bytes('\x1b[<0;50;10M\x1b[<32;31;10M\x1b[<0;31;10m');
    expect(lines(app)[1]?.indexOf('│')).toBe(29);
  });
});
