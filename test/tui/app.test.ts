/** Tests the UI's state machine: key routing, page requests, retained state and its limits. */
import { describe, expect, test } from 'vitest';
import type { Millis } from '../../src/model/ids.ts';
import type { PaneScreen } from '../../src/tui/core/consoles/workspace.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { driveTui, type TuiApp, type TuiAppOptions } from '../kit/tui/tui-app.ts';
import { clusterStatus, now, viewData } from '../kit/tui/tui-data.ts';

function open(options: Partial<TuiAppOptions> = {}): TuiApp {
  const app = driveTui({
    size: { columns: 100, rows: 30 },
    now,
    rows: (kind) => viewData[kind].slice(0, 100),
    home: (pages) => pages.list({ kind: 'lrps' }),
    ...options,
  });
  app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
  return app;
}

const consoleInfo = {
  instanceGuid: 'guid',
  args: [],
  by: 'uid 0',
  openedAt: now,
  clients: 1,
  columns: 80,
  rows: 24,
  title: '',
};
const screen = (app: TuiApp): string => frameText(app.draw());
const crumbs = (app: TuiApp): readonly string[] => app.model.stack.map(({ page }) => page.crumb);
function command(app: TuiApp, line: string): void {
  app.press(':');
  app.type(line);
  app.press('enter');
}

describe('pages', () => {
  test('back and forward keep filter and cursor', () => {
    const app = open();
    command(app, 'instances');
    app.press('/');
    app.type('worker/1');
    app.press('enter', 'down', 'down');
    const before = screen(app);
    command(app, 'cells');
    expect(crumbs(app)).toHaveLength(3);
    app.press('[');
    expect(screen(app)).toBe(before);
    app.press(']');
    expect(screen(app)).toContain('[2:cells');
    app.press('-', '-');
    expect(screen(app)).toContain('[2:cells');
  });

  test("a digit opens a tab's list and restores its state", () => {
    const app = open();
    app.press('down', 'enter', '2', 'down');
    expect(crumbs(app).at(-1)).toBe('cells');
    app.press('enter', '1');
    expect(crumbs(app)).toEqual([
      'instances(search-indexer-with-a-rather-long-name)',
      'cells',
      'cell(host-13)',
      'lrps',
    ]);
    app.press('2', '2');
    expect(crumbs(app).filter((crumb) => crumb === 'cells')).toHaveLength(1);
    expect(screen(app)).toContain('[2:cells');
    app.press('escape');
    expect(crumbs(app).at(-1)).toBe('lrps');
  });

  test("a detail page stays in its list's tab and shows its subject", () => {
    const app = open();
    app.press('2', 'enter');
    expect(screen(app).split('\n')[1]).toMatch(/\[2:cells .\].* host host-04/);
  });

  test('digits also switch tabs on a logs page', () => {
    const app = open();
    app.press('l', '1', '2');
    expect(crumbs(app).at(-1)).toBe('cells');
  });

  test('going back does not leave the first page', () => {
    const app = open();
    app.press('q');
    expect(crumbs(app)).toEqual(['lrps']);
    expect(app.model.flash?.text).toBe('already on the first page');
  });

  test('a page that cannot be filtered says so instead of opening the prompt', () => {
    const app = open({ home: (pages) => pages.pulses() });
    app.press('/');
    expect(app.model.prompt).toBeUndefined();
    expect(app.model.flash?.text).toBe('this page cannot be filtered');
    expect(screen(app)).toContain('press Enter to open a list');
    app.press('enter', '/');
    expect(app.model.prompt?.kind).toBe('filter');
  });

  test('selecting a session that is already open focuses its tab and pane', () => {
    const screens = (id: string) => ({ session: `cell-1.s${id}` }) as unknown as PaneScreen;
    const app = open({ home: (pages) => pages.consoles(), screens: (id) => screens(id) });
    const { key } = app.model.stack[0] ?? { key: '' };
    for (const target of ['web/0', 'web/1', 'web/2', 'web/3', 'web/4']) {
      command(app, `shell ${target}`);
      app.press('ctrl-]', 'q');
    }
    expect(app.model.workspace.tab).toBe(4);
    const own = ['cell-1.s2'];
    const consoles = [{ ...consoleInfo, session: 'cell-1.s2', target: 'web/1' }];
    app.send({
      kind: 'data',
      page: key,
      want: 'consoles',
      data: { kind: 'consoles', consoles, silent: [], own },
    });
    app.press('enter');
    const { workspace, inPanes } = app.model;
    expect(inPanes).toBe(true);
    expect(workspace.tab).toBe(1);
    expect(workspace.tabs[1]?.focus).toBe('2');
  });

  test('keeps at most fifty pages in the history', () => {
    const app = open();
    for (let times = 0; times < 30; times += 1) {
      command(app, 'cells');
      command(app, 'tasks');
    }
    expect(app.model.stack).toHaveLength(50);
  });

  test('reopening the current page does not duplicate it', () => {
    const app = open();
    command(app, 'cells');
    command(app, 'cells');
    expect(crumbs(app)).toEqual(['lrps', 'cells']);
    command(app, 'instances web');
    command(app, 'instances api');
    expect(crumbs(app)).toEqual(['lrps', 'cells', 'instances(web)', 'instances(api)']);
  });

  test('ignores responses for a closed page', () => {
    const app = open();
    command(app, 'cells');
    const [, { key }] = app.model.stack as [unknown, { key: string }];
    app.press('q');
    const before = app.model;
    app.send({ kind: 'answer', page: key, id: 'x', value: 1 });
    expect(app.model).toBe(before);
  });
});

describe('dialogs', () => {
  test('capture the keyboard until they are closed', () => {
    const app = open();
    app.press('s');
    expect(app.model.dialogs).toHaveLength(1);
    app.press('q', '7');
    expect(screen(app)).toMatch(/instances +q7/);
    app.press('escape');
    expect(app.model.dialogs).toEqual([]);
    expect(crumbs(app)).toEqual(['lrps']);
  });

  test('Ctrl-C closes a dialog and does not leave the UI', () => {
    const app = open();
    app.press('s', 'ctrl-c');
    expect(app.model.dialogs).toEqual([]);
    expect(app.effects.some((each) => 'effect' in each && each.effect.do === 'quit')).toBe(false);
    app.press('ctrl-c');
    expect(app.effects.at(-1)).toMatchObject({ effect: { do: 'quit' } });
  });
});

describe('read-only mode', () => {
  test('rejects keys, commands and API calls that make changes', () => {
    const app = open({ settings: { readOnly: true } });
    app.press('s');
    expect(app.model.dialogs).toEqual([]);
    expect(app.model.flash?.text).toMatch(/^read-only mode/);
    command(app, 'delete web');
    expect(app.model.dialogs).toEqual([]);
    expect(screen(app)).toContain('READ-ONLY');
  });

  test('is toggled with :ro', () => {
    const app = open();
    command(app, 'ro');
    command(app, 'cordon host-05');
    app.press('enter', 'enter', 'enter');
    expect(app.effects.filter((each) => 'effect' in each && each.effect.do === 'call')).toEqual([]);
    command(app, 'ro');
    command(app, 'cordon host-05');
    expect(app.model.dialogs).toHaveLength(1);
  });
});

describe('the prompt', () => {
  test('applies a filter while typing, reverts it on Escape and keeps it on Enter', () => {
    const app = open();
    app.press('/');
    app.type('web');
    expect(app.model.stack[0]?.page.filter).toBe('web');
    app.press('escape');
    expect(app.model.stack[0]?.page.filter).toBe('');
    app.press('/');
    app.type('api');
    app.press('enter');
    expect(app.model.prompt).toBeUndefined();
    expect(app.model.stack[0]?.page.filter).toBe('api');
  });

  test('inserts pasted text as one line', () => {
    const app = open();
    app.press('/');
    app.send({ kind: 'paste', text: 'a\nb\u001b[31m' });
    expect(app.model.prompt?.editor.text).not.toMatch(/\p{Cc}/u);
    expect(app.model.prompt?.editor.text).toMatch(/^a.?b/);
  });

  test('Right accepts the suggestion, and Tab cycles through completions', () => {
    const app = open();
    app.press(':');
    app.type('cel');
    expect(app.model.prompt?.ghost).not.toBe('');
    app.press('right');
    expect(app.model.prompt?.editor.text).toMatch(/^cell/);
    app.press('escape', ':');
    app.type('c');
    app.press('tab');
    const first = app.model.prompt?.editor.text;
    app.press('tab');
    expect(app.model.prompt?.editor.text).not.toBe(first);
    app.press('shift-tab');
    expect(app.model.prompt?.editor.text).toBe(first);
  });

  test('Up recalls earlier commands without duplicates', () => {
    const app = open();
    for (const line of ['cells', 'tasks', 'cells']) command(app, line);
    expect(app.model.commandHistory).toEqual(['tasks', 'cells']);
    app.press(':', 'up');
    expect(app.model.prompt?.editor.text).toBe('cells');
    app.press('up');
    expect(app.model.prompt?.editor.text).toBe('tasks');
  });

  test('Backspace in an empty prompt closes it', () => {
    const app = open();
    app.press(':', 'backspace');
    expect(app.model.prompt).toBeUndefined();
  });
});

describe('messages', () => {
  test('disappear after six seconds, but errors stay until a key is pressed', () => {
    const app = open();
    const tick = (ms: number): void => app.send({ kind: 'tick', now: (now + ms) as Millis });
    app.send({ kind: 'flash', level: 'info', text: 'done' });
    tick(5_000);
    expect(app.model.flash?.text).toBe('done');
    tick(6_000);
    expect(app.model.flash).toBeUndefined();
    app.send({ kind: 'flash', level: 'error', text: 'no' });
    tick(60_000);
    expect(app.model.flash?.text).toBe('no');
    app.press('down');
    expect(app.model.flash).toBeUndefined();
  });

  test('are kept for :messages, up to five hundred', () => {
    const app = open();
    for (let at = 0; at < 600; at += 1) app.send({ kind: 'flash', level: 'info', text: `message ${at}` });
    expect(app.model.messages).toHaveLength(500);
    command(app, 'messages');
    expect(screen(app)).toContain('message 599');
  });

  test('are displayed without control characters', () => {
    const app = open();
    app.send({ kind: 'flash', level: 'error', text: 'a\u001b[2J\u0007b' });
    expect(screen(app).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  });
});

describe('panes', () => {
  test('Ctrl-] q leaves a console, and Ctrl-] returns to it', () => {
    const app = open();
    command(app, 'shell web/0');
    expect(app.model.inPanes).toBe(true);
    app.press('q');
    expect(app.effects.at(-1)).toMatchObject({ pane: { do: 'input' } });
    app.press('ctrl-]', 'q');
    expect(app.model.inPanes).toBe(false);
    expect(screen(app)).toContain('1 console');
    app.press('ctrl-]');
    expect(app.model.inPanes).toBe(true);
  });

  test('Ctrl-] shows a message if no console is open', () => {
    const app = open();
    app.press('ctrl-]');
    expect(app.model.inPanes).toBe(false);
    expect(app.model.flash).toMatchObject({ text: 'no open consoles' });
  });

  test('closing the last pane returns to the pages', () => {
    const app = open();
    command(app, 'shell web/0');
    const [pane] = app.model.workspace.panes;
    app.send({ kind: 'paneGone', pane: pane?.id ?? '' });
    expect(app.model.inPanes).toBe(false);
    expect(screen(app)).toContain('[1:LRPs');
  });
});

test('a resize reaches the page', () => {
  const app = open();
  app.send({ kind: 'resize', size: { columns: 40, rows: 10 } });
  app.feed();
  expect(screen(app).split('\n')).toHaveLength(10);
});
