/** Tests opening, resuming, typing in and closing console panes against a scripted cell. */
import { describe, expect, test } from 'vitest';
import { SkepError } from '../../src/base/core/errors.ts';
import { closePane, openTab } from '../../src/tui/core/consoles/workspace.ts';
import { PaneWorld } from '../kit/tui/pane-world.ts';

describe('a pane', () => {
  test('sends its size on open, shows output and forwards keys', async () => {
    const world = new PaneWorld();
    const cell = await world.open({ args: ['sh', '-l'] });
    expect(cell.query).toMatchObject({
      kind: 'console',
      target: 'web/0',
      arg: ['sh', '-l'],
      columns: 80,
      rows: 22,
    });
    expect(world.screen().state).toBe('connecting');
    world.type('early');
    await cell.opens();
    await cell.prints('$ ');
    await world.settle();
    expect(cell.sizes()).toEqual([{ columns: 80, rows: 22 }]);
    expect(world.screen()).toMatchObject({ state: 'open', cell: 'cell-1', message: '' });
    expect(world.text()).toBe('$');
    await cell.prints('\x1b[?1h');
    await world.settle();
    world.type('\x1b[A');
    await world.settle();
    expect(cell.input).toBe('early\x1bOA');
    expect(world.dirty).toBeGreaterThan(0);
  });

  test('coalesces rapid resizes into the last size', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await world.settle();
    for (let columns = 81; columns < 100; columns += 1) {
      world.size = { columns, rows: 30 };
      world.sync();
    }
    await world.clock.advance(100);
    expect(cell.sizes().slice(1)).toEqual([{ columns: 99, rows: 28 }]);
    expect(world.screen().size).toEqual({ columns: 99, rows: 28 });
  });

  test('rings at most once a second, and is marked if it rings while hidden', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.prints('\x07\x07\x07');
    await world.settle();
    expect([world.bells, world.screen().rang]).toEqual([1, false]);
    world.consoles.sync(world.workspace, new Map());
    await cell.prints('\x07');
    await world.settle();
    expect(world.screen().rang).toBe(true);
    world.sync();
    expect(world.screen().rang).toBe(false);
  });

  test("answers the program's terminal queries", async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.prints('\x1b[6n');
    await world.settle();
    expect(cell.input).toBe('\x1b[1;1R');
  });

  test('reports a lost connection, resumes the session and repaints', async () => {
    const world = new PaneWorld();
    const first = await world.open();
    await first.opens('cell-1.xyz');
    await first.prints('old screen');
    await world.settle();
    world.refusal = new SkepError('Unavailable', 'nobody answers');
    first.cut();
    await world.settle();
    expect(world.screen()).toMatchObject({ state: 'lost', cell: 'cell-1' });
    expect(world.text()).toBe('old screen');
    await world.clock.advance(60_000);
    expect(world.screen().message).toContain('nobody answers; retrying');
    world.refusal = undefined;
    await world.clock.advance(10_000);
    expect(world.cells).toHaveLength(2);
    expect(world.last.query).toMatchObject({ kind: 'console', session: 'cell-1.xyz', watch: false });
    await world.last.opens('cell-1.xyz', true);
    await world.last.prints('painted screen');
    await world.settle();
    expect(world.screen().state).toBe('open');
    expect(world.text()).toBe('painted screen');
    world.consoles.run({ do: 'reconnect', pane: '1' });
    world.type('x');
    await world.settle();
    expect(world.last.input).toBe('x');
  });

  test('reconnects on request without waiting for the next retry', async () => {
    const world = new PaneWorld();
    const first = await world.open();
    await first.opens();
    await world.settle();
    first.cut();
    await world.settle();
    world.consoles.run({ do: 'reconnect', pane: '1' });
    await world.settle();
    expect(world.cells).toHaveLength(2);
  });

  test('closes after the shell exits, once typing has stopped', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.says({ kind: 'exit', code: 0 });
    await world.settle();
    for (const key of 'exit\r') {
      await world.clock.advance(300);
      world.type(key);
    }
    expect(world.workspace.panes).toHaveLength(1);
    await world.clock.advance(400);
    expect(world.workspace.panes).toEqual([]);
    expect(world.clock.pendingTimers).toBe(0);
  });

  test.each([
    ['a failed command', {}, { code: 1 }],
    ['a container that stopped', {}, { code: 0, reason: 'the instance stopped' }],
    ['an explicit command exits', { args: ['ls'] }, { code: 0 }],
    ['a watched session ends', { watch: true, session: 'cell-1.a' }, { code: 0 }],
  ])('stays open after %s', async (_, request, end) => {
    const world = new PaneWorld();
    const cell = await world.open(request);
    await cell.opens();
    await cell.says({ kind: 'exit', ...end });
    await world.clock.advance(60_000);
    expect(world.screen().state).toBe('ended');
  });

  test('cannot be closed by a key until typing has paused for a second', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.says({ kind: 'exit', code: 137, reason: 'the instance stopped' });
    await world.settle();
    expect(world.screen().isTypedInto).toBe(true);
    await world.clock.advance(900);
    world.type('l');
    await world.clock.advance(900);
    expect(world.screen().isTypedInto).toBe(true);
    await world.clock.advance(100);
    expect(world.screen().isTypedInto).toBe(false);
    expect(cell.input).toBe('');
  });

  test('keeps the output and exit reason, and starts a new session on reconnect', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens('cell-1.one');
    await cell.prints('bye');
    await cell.says({ kind: 'exit', code: 137, reason: 'the instance stopped' });
    await world.settle();
    expect(world.screen()).toMatchObject({ state: 'ended', message: 'exited 137: the instance stopped' });
    expect(world.text()).toContain('bye');
    await world.clock.advance(120_000);
    expect(world.cells).toHaveLength(1);
    world.consoles.run({ do: 'reconnect', pane: '1' });
    await world.settle();
    expect(world.last.query.session).toBeUndefined();
    expect(world.screen().state).toBe('connecting');
  });

  test('ends with a hint instead of retrying if the container has no shell', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.says({
      kind: 'error',
      code: 'NotRunning',
      message: 'no shell',
      hint: 'skep exec web/0 -- COMMAND',
    });
    await world.clock.advance(60_000);
    expect(world.cells).toHaveLength(1);
    expect(world.screen()).toMatchObject({ state: 'ended', message: 'no shell: skep exec web/0 -- COMMAND' });
  });

  test.each([
    [undefined, 'this console was closed'],
    ['cell-2', 'web/0 moved to cell-2'],
  ])('explains a vanished session when the instance is on %s', async (runsOn, message) => {
    const world = new PaneWorld();
    world.runsOn = runsOn;
    const cell = await world.open();
    await cell.opens();
    await world.settle();
    world.refusal = new SkepError('ResourceNotFound', 'no console session');
    cell.cut();
    await world.clock.advance(10_000);
    expect(world.screen().state).toBe('ended');
    expect(world.screen().message).toContain(message);
  });

  test("follows another client's size until the user types", async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.says({ kind: 'resize', size: { columns: 40, rows: 10 } });
    await world.settle();
    expect(world.screen().size).toEqual({ columns: 40, rows: 10 });
    world.type('a');
    expect(world.screen().size).toEqual({ columns: 80, rows: 22 });
  });

  test('asks the cell to end the session, and closes once it has ended', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await world.settle();
    world.consoles.run({ do: 'end', pane: '1' });
    await world.settle();
    expect(cell.controls.at(-1)).toEqual({ kind: 'close' });
    expect(world.workspace.panes).toHaveLength(1);
    await cell.says({ kind: 'exit', reason: 'closed' });
    await world.settle();
    expect(world.workspace.panes).toHaveLength(0);
    expect(world.consoles.screens('1')).toBeUndefined();
  });

  test('only detaches when it is removed', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await world.settle();
    world.workspace = closePane(world.workspace, '1');
    world.sync();
    await world.settle();
    expect(cell.closed).toBe(true);
    expect(cell.controls.some(({ kind }) => kind === 'close')).toBe(false);
    expect(world.clock.pendingTimers).toBe(0);
  });

  test('sends nothing when watching or attached, not even query responses', async () => {
    const world = new PaneWorld();
    const cell = await world.open({ session: 'cell-1.abc', watch: true });
    expect(cell.query).toMatchObject({ session: 'cell-1.abc', watch: true });
    await cell.opens('cell-1.abc', true, { columns: 100, rows: 40 });
    await cell.prints('\x1b[6n');
    world.type('x');
    world.consoles.run({ do: 'paste', panes: ['1'], text: 'y' });
    await world.settle();
    expect(world.screen().size).toEqual({ columns: 100, rows: 40 });
    expect(cell.input).toBe('');
    expect(cell.controls).toEqual([]);
    const attached = await world.open({ kind: 'attach' });
    expect(attached.query).toEqual({ kind: 'attach', target: 'web/0' });
    await attached.says({ kind: 'opened' });
    await attached.prints('a\nb\n');
    await world.settle();
    expect(world.text('2')).toBe('a\nb');
  });

  test('saves its full scrollback, with wrapped lines joined', async () => {
    const world = new PaneWorld();
    const cell = await world.open();
    await cell.opens();
    await cell.prints(`${'x'.repeat(200)}\r\n${'line\r\n'.repeat(100)}`);
    await world.settle();
    world.consoles.run({ do: 'savePane', pane: '1' });
    await world.settle();
    expect(world.saved[0]?.split('\n')[0]).toBe('x'.repeat(200));
    expect(world.saved[0]?.split('\n')).toHaveLength(102);
    expect(world.flashes().at(-1)).toBe('saved as /tmp/1');
  });
});

test('300 panes opened and closed leave nothing behind', async () => {
  const world = new PaneWorld();
  for (let i = 0; i < 300; i += 1) {
    world.workspace = openTab(world.workspace, { target: 'web/0', kind: 'shell' });
    world.sync();
    await world.clock.settle();
    await world.last.opens(`cell-1.s${i}`);
    await world.last.prints('hello\r\n'.repeat(50));
    await world.clock.settle();
    world.workspace = closePane(world.workspace, String(i + 1));
    world.sync();
  }
  await world.settle();
  expect(world.cells).toHaveLength(300);
  expect(world.cells.every(({ closed }) => closed)).toBe(true);
  expect(world.clock.pendingTimers).toBe(0);
  expect(world.consoles.sessions()).toEqual([]);
});
