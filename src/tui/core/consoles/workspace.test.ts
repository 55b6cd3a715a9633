import { describe, expect, test } from 'vitest';
import { ascii, shell, theme, WorkspaceWorld } from '../../../../test/kit/tui/workspace-world.ts';
import { canvasOf, createFrame, frameText } from '../screen/frame.ts';
import { closePane, drawWorkspace, paneSizes, workspaceTick } from './workspace.ts';
import { paneCommands } from './workspace-keys.ts';
import { visibleTiles } from './workspace-tiles.ts';

describe('keys', () => {
  test('sends input to the focused pane, and a doubled prefix as one literal prefix', () => {
    const world = new WorkspaceWorld()
      .open(shell('web/0'))
      .open(shell('web/1'))
      .press('a', 'ctrl-]', 'ctrl-]');
    expect(world.inputs()).toEqual(['2:a', '2:\x1d']);
  });

  test('cancels the prefix on Escape or after two idle seconds', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'escape', 'd');
    expect(world.inputs()).toEqual(['1:d']);
    world.press('ctrl-]');
    world.workspace = workspaceTick(world.workspace, 5_000);
    world.workspace = workspaceTick(world.workspace, 6_000);
    expect(world.workspace.mode.kind).toBe('prefix');
    world.workspace = workspaceTick(world.workspace, 7_000);
    expect(world.press('d').inputs()).toEqual(['1:d', '1:d']);
    expect(workspaceTick(world.workspace, 8_000)).toBe(world.workspace);
  });

  test('q goes back to the pages and keeps the panes', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'q');
    expect(world.left).toBe(true);
    expect(world.workspace.panes).toHaveLength(1);
  });

  test('reports an unbound key after the prefix instead of sending it', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'y');
    expect(world.inputs()).toEqual([]);
    expect(world.flashes()[0]).toContain('^] ? for help');
  });

  test('detach closes the pane, and closing the last one returns to the pages', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'd');
    expect(world.workspace.panes).toEqual([]);
    expect(world.flashes()[0]).toContain('stays open for 10 minutes');
    expect(world.press('a').left).toBe(true);
  });

  test('prompts before ending a session and keeps the pane until it has ended', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'x', 'k', 'n');
    expect(world.effects).toEqual([]);
    world.press('ctrl-]', 'x', 'y');
    expect(world.effects).toEqual([{ do: 'end', pane: '1' }]);
    expect(world.workspace.panes).toHaveLength(1);
  });

  test('keeps an exited pane until Enter is pressed', () => {
    const world = new WorkspaceWorld().open(shell('web/0'));
    world.focused.state = 'ended';
    expect(world.press('l', 's').workspace.panes).toHaveLength(1);
    expect(world.press('enter').workspace.panes).toHaveLength(0);
  });

  test('does not close an exited pane while the user is still typing', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).open(shell('web/1')).press('ctrl-]', '|');
    world.press('ctrl-]', '=', 'y');
    world.focused.state = 'ended';
    world.focused.isTypedInto = true;
    expect(world.press('l', 's', 'enter', 'escape').workspace.panes).toHaveLength(3);
    // Only this pane receives the keys, so it can detect when typing stops.
    expect(world.inputs()).toEqual(['3:l', '3:s', '3:\r', '3:\x1b']);
    world.focused.isTypedInto = false;
    expect(world.press('enter').workspace.panes).toHaveLength(2);
  });

  test('a lost pane queues keys, and a watched pane refuses them', () => {
    const world = new WorkspaceWorld().open(shell('web/0'));
    world.focused.state = 'lost';
    world.press('a');
    world
      .open({ ...shell('web/1'), kind: 'attach' })
      .press('a')
      .paste('x');
    expect(world.effects.map((effect) => effect.do)).toEqual(['input', 'flash', 'flash']);
  });

  test('r reconnects, s saves the pane, and command keys are unique', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'r', 'ctrl-]', 's');
    expect(world.effects).toEqual([
      { do: 'reconnect', pane: '1' },
      { do: 'savePane', pane: '1' },
    ]);
    const keys = paneCommands.flatMap((command) => command.keys);
    expect(new Set(keys).size).toBe(keys.length);
    expect(keys).not.toContain('escape');
  });
});

describe('panes on the screen', () => {
  test('splits right and down, and arrow keys move the focus', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', '-');
    expect(world.focus).toBe('3');
    expect(world.press('ctrl-]', 'up').focus).toBe('2');
    expect(world.press('ctrl-]', 'left').focus).toBe('1');
    expect(world.press('ctrl-]', 'left').focus).toBe('1');
    expect(world.press('ctrl-]', 'o').focus).toBe('2');
    expect(paneSizes(world.workspace, { columns: 80, rows: 25 })).toEqual(
      new Map([
        ['1', { columns: 39, rows: 23 }],
        ['2', { columns: 40, rows: 11 }],
        ['3', { columns: 40, rows: 11 }],
      ]),
    );
  });

  test('repeats resize keys without the prefix and sends other keys as input', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', 'H', 'H', 'x');
    expect(paneSizes(world.workspace, { columns: 100, rows: 24 }).get('1')).toEqual({
      columns: 39,
      rows: 22,
    });
    expect(world.inputs()).toEqual(['2:x']);
  });

  test('zoom shows one pane without a frame; splitting ends it', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', 'z');
    expect(paneSizes(world.workspace, { columns: 80, rows: 24 })).toEqual(
      new Map([['2', { columns: 80, rows: 22 }]]),
    );
    expect(world.text()).toContain('1 hidden: zoomed');
    expect(visibleTiles(world.press('ctrl-]', '-').workspace, { columns: 80, rows: 24 }).size).toBe(3);
  });

  test('does not split a pane that is too small', () => {
    const world = new WorkspaceWorld().open(shell('web/0'));
    world.focused.size = { columns: 15, rows: 5 };
    world.press('ctrl-]', '|', 'ctrl-]', '-');
    expect(world.workspace.panes).toHaveLength(1);
    expect(world.flashes()).toHaveLength(2);
  });

  test('opens a new shell at full size regardless of existing panes', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', '-');
    for (const id of ['1', '2', '3']) world.screens(id).state = 'ended';
    world.open(shell('web/1'));
    expect(paneSizes(world.workspace, { columns: 80, rows: 24 })).toEqual(
      new Map([['4', { columns: 80, rows: 22 }]]),
    );
  });

  test('creates and switches tabs, and opens each new shell in its own tab', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', 'c');
    expect(world.workspace.tab).toBe(1);
    expect(world.press('ctrl-]', 'n').workspace.tab).toBe(0);
    expect(world.press('ctrl-]', 'p').workspace.tab).toBe(1);
    expect(world.press('ctrl-]', '1').workspace.tab).toBe(0);
    expect(world.press('ctrl-]', '9').flashes()[0]).toContain('tab 9 does not exist');
    for (let i = 0; i < 4; i += 1) world.open(shell('a/0'));
    expect(world.workspace.tabs).toHaveLength(6);
  });

  test('shows a notice at the pane limit', () => {
    const world = new WorkspaceWorld();
    for (let i = 0; i < 60; i += 1) world.open(shell(`web/${i}`));
    expect(world.workspace.panes).toHaveLength(48);
    expect(world.text()).toContain('limit of 48 open consoles');
    expect(world.press('a').workspace.mode.kind).toBe('type');
  });
});

test('marks host shells in red, including those created by splitting', () => {
  const world = new WorkspaceWorld()
    .open({ target: 'host-a', host: true, kind: 'shell' })
    .press('ctrl-]', '-');
  expect(world.workspace.panes.map(({ request }) => request.host)).toEqual([true, true]);
  const frame = createFrame(80, 24);
  drawWorkspace(world.workspace, canvasOf(frame), { theme, screens: world.screens });
  expect(frameText(frame)).toMatch(/ host {2}host-a /);
  expect(frame.attrs.filter((attr) => attr === theme.attr('badgeDanger'))).toHaveLength(2 * ' host '.length);
});

describe('type-to-all', () => {
  test('prompts with the pane count, sends to all open panes and shows an indicator', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', '-');
    world.screens('1').state = 'lost';
    world.press('ctrl-]', '=');
    expect(world.text()).toContain('all 2 open panes');
    world.press('y', 'a').paste('b');
    expect(world.inputs()).toEqual(['2+3:a']);
    expect(world.effects.at(-1)).toEqual({ do: 'paste', panes: ['2', '3'], text: 'b' });
    expect(world.text()).toContain('TYPE-TO-ALL');
    const frame = createFrame(80, 24);
    drawWorkspace(world.workspace, canvasOf(frame), { theme, screens: world.screens });
    expect(frame.attrs.filter((attr) => attr === theme.attr('danger')).length).toBeGreaterThan(50);
    expect(world.press('ctrl-]', '=', 'c').inputs().at(-1)).toBe('3:c');
  });

  test('excludes panes that are opened or closed later', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '|', 'ctrl-]', '=', 'y');
    world.press('ctrl-]', '|', 'a');
    expect(world.inputs()).toEqual(['3:a']);
    world.workspace = closePane(world.workspace, '1');
    expect(world.press('ctrl-]', 'left', 'b').inputs().at(-1)).toBe('2:b');
  });
});

describe('scroll mode', () => {
  test('scrolls within the scrollback and wraps searches around', () => {
    const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '[');
    const top = (): number | undefined => (world.text(), world.focused.drawn?.top);
    expect(top()).toBe(1_000);
    expect((world.press('up', 'k', 'pageup'), top())).toBe(977);
    expect((world.press('g'), top())).toBe(100);
    expect((world.press('/', 'x', 'enter'), top())).toBe(250);
    expect(world.focused.drawn?.search).toBe('x');
    expect((world.press('n', 'n', 'n'), top())).toBe(250);
    expect(world.flashes().at(-1)).toContain('wrapped around');
    expect((world.press('N'), top())).toBe(990);
    expect((world.press('/', 'n', 'o', 't', 'h', 'i', 'n', 'g', 'enter'), world.flashes().at(-1))).toContain(
      'not found',
    );
    expect((world.press('q', 'x'), world.inputs())).toEqual(['1:x']);
    expect(world.focused.drawn?.focused ?? false).toBe(false);
  });

  test('pastes into the search field', () => {
    const world = new WorkspaceWorld()
      .open(shell('web/0'))
      .press('ctrl-]', '[', '/')
      .paste('needle\n')
      .press('enter');
    expect(world.workspace.mode).toMatchObject({ kind: 'scroll', search: 'needle ' });
    expect(world.paste('x').effects.at(-1)).toMatchObject({ do: 'flash' });
  });
});

test('runs a prefixed command from the help without sending it to the program', () => {
  const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '?', 'ctrl-]', 'q');
  expect(world.inputs()).toEqual([]);
  expect(world.left).toBe(true);
});

test('help lists the keys and fits a 40x10 screen', () => {
  const world = new WorkspaceWorld().open(shell('web/0')).press('ctrl-]', '?');
  expect(world.text(80, 30)).toContain('detach');
  expect(world.text(80, 30)).toContain('send a literal ^]');
  expect(world.press('down', 'down').text(40, 10).split('\n')).toHaveLength(10);
  expect(world.press('a').workspace.mode.kind).toBe('type');
  expect(world.inputs()).toEqual([]);
});

test('shows the exit reason in the pane, even at 40x10 in ASCII', () => {
  const world = new WorkspaceWorld()
    .open(shell('web/0'))
    .press('ctrl-]', '|', 'ctrl-]', '-', 'ctrl-]', 'up', 'ctrl-]', 'left', 'ctrl-]', '-');
  world.focused.state = 'ended';
  world.focused.message = 'exited 137: out of memory';
  const text = world.text(40, 10, ascii);
  expect(text).toMatch(/^[\x20-\x7e\n]*$/);
  expect(text).toContain('exited 137');
  expect(world.text(80, 24)).toContain('Enter: close, ^] r: restart');
});
