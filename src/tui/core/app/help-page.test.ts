/** Tests the help, messages and brain pages. */
import { describe, expect, test } from 'vitest';
import { driveTui, type TuiApp } from '../../../../test/kit/tui/tui-app.ts';
import { clusterStatus, now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import type { PageFactories } from '../pages.ts';
import { frameText } from '../screen/frame.ts';
import { keyName, keyTitle } from '../screen/key.ts';

const drive = (home: (pages: PageFactories) => ReturnType<PageFactories['brain']>): TuiApp =>
  driveTui({ size: { columns: 100, rows: 40 }, now, rows: (kind) => viewData[kind].slice(0, 50), home });
const screen = (app: TuiApp): string => frameText(app.draw());
const cells = (pages: PageFactories) => pages.list({ kind: 'cells' });

describe('help', () => {
  test('lists only the keys available on the current page', () => {
    const app = drive(cells);
    app.press('?');
    expect(screen(app)).toContain('Move all workloads off the host');
    expect(screen(app)).not.toContain('Open a shell in a pane');
  });
  test('supports search with /, and Enter runs the selected action on the previous page', () => {
    const app = drive(cells);
    app.press('?', '/');
    app.type('unschedulable');
    app.press('enter', 'enter');
    expect(app.model.stack.at(-1)?.page.kind).toBe('cells');
    expect(app.model.dialogs.at(-1)?.page.title).toContain('host-04');
  });
  test('Escape clears its filter, then goes back', () => {
    const app = drive(cells);
    app.press('?', '/');
    app.type('drain');
    app.press('enter', 'escape');
    expect(app.model.stack.at(-1)?.page.kind).toBe('help');
    app.press('escape');
    expect(app.model.stack.at(-1)?.page.kind).toBe('cells');
  });
  test('shows custom key bindings and marks actions disabled in read-only mode', () => {
    const app = driveTui({
      size: { columns: 160, rows: 40 },
      now,
      rows: (kind) => viewData[kind].slice(0, 5),
      home: (pages) => pages.list({ kind: 'lrps' }),
      settings: { readOnly: true },
      keys: { scale: ['f5'] },
    });
    app.press('?');
    expect(screen(app)).toMatch(/F5 +Change the number.*disabled in read-only mode/);
  });
});

test.each([
  ['ctrl-d', '^D', 'Ctrl-D'],
  ['ctrl-]', '^]', 'Ctrl-]'],
  ['ctrl-space', 'Ctrl-Space', 'Ctrl-Space'],
  ['shift-left', 'Shift-Left', 'Shift-Left'],
  ['pageup', 'PgUp', 'PgUp'],
  ['G', 'G', 'G'],
])('formats %s as %s in hints and %s in text', (key, short, long) => {
  expect([keyName(key), keyTitle(key)]).toEqual([short, long]);
});

test('messages are kept, newest first, and can be copied', () => {
  const app = drive(cells);
  app.send({ kind: 'flash', level: 'error', text: 'first' });
  app.send({ kind: 'flash', level: 'warn', text: 'second', hint: 'do that' });
  app.press(':');
  app.type('messages');
  app.press('enter', 'Y');
  const text = 'second: do that';
  expect(app.effects).toContainEqual({ page: 'p1', effect: { do: 'copy', text, what: 'the message' } });
  app.press('G', 'Y');
  expect(app.effects).toContainEqual({
    page: 'p1',
    effect: { do: 'copy', text: 'first', what: 'the message' },
  });
});

describe('the brain page', () => {
  const shown = (change: Partial<Status>): string => {
    const app = drive((pages) => pages.brain());
    app.send({ kind: 'status', status: { ...clusterStatus, ...change }, skewMs: 0 });
    return screen(app);
  };
  test('shows servers, the leader and fault tolerance', () => {
    const text = shown({});
    expect(text).toMatch(/✓ host-02 +leader/);
    expect(text).toMatch(/✗ host-03 +unknown/);
    expect(text).toContain('host-02 for 3d, Raft term 7');
    expect(text).toContain('losing rack-2 would leave 418 instances unschedulable');
  });
  test('explains the effect of having no leader', () => {
    expect(shown({ leader: undefined })).toContain('scheduling is paused until a leader is elected');
  });
  test('shows a placeholder until a server responds', () => {
    expect(screen(drive((pages) => pages.brain()))).toContain('no server has responded yet');
  });
  test('shows an election once even if the feed repeats it', () => {
    const app = drive((pages) => pages.brain());
    app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
    const event = {
      v: 1,
      type: 'brain.elected',
      at: now - 5_000,
      subject: 'host-02',
      message: 'leads',
      id: 'e1',
    } as const;
    for (let i = 0; i < 2; i += 1)
      app.send({ kind: 'data', page: 'p0', want: 'events', data: { kind: 'events', events: [event] } });
    expect(screen(app).split('brain.elected').length).toBe(2);
  });
});
