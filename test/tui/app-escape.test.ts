/**
 * Escape followed quickly by a key sends the same bytes as Alt with that key, and tmux delays Escape by half a second
 * by default. If the Alt combination is unbound, the two are treated as separate keys.
 */
import { describe, expect, test } from 'vitest';
import type { PaneScreen } from '../../src/tui/core/consoles/workspace.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { now, viewData } from '../kit/tui/tui-data.ts';
import { WorkspaceWorld } from '../kit/tui/workspace-world.ts';

function open(state: PaneScreen['state'] = 'open'): TuiApp {
  const screen = new WorkspaceWorld().screens('1');
  screen.state = state;
  return driveTui({
    size: { columns: 100, rows: 30 },
    now,
    rows: (kind) => viewData[kind].slice(0, 100),
    home: (pages) => pages.list({ kind: 'lrps' }),
    screens: () => screen,
  });
}

const crumbs = (app: TuiApp): readonly string[] => app.model.stack.map(({ page }) => page.crumb);
const sent = (app: TuiApp): readonly string[] =>
  app.effects.flatMap((effect) =>
    'pane' in effect && effect.pane.do === 'input' ? [effect.pane.bytes] : [],
  );

describe('on pages', () => {
  test.each([
    [':', 'command'],
    ['/', 'filter'],
  ])('Escape %s opens the prompt', (key, kind) => {
    const app = open();
    app.bytes(`\x1b${key}scale web`);
    expect(app.model.prompt).toMatchObject({ kind, editor: { text: 'scale web' } });
    expect(app.model.workspace.panes).toEqual([]);
  });

  test('Escape closes the prompt, and the next key goes to the page', () => {
    const app = open();
    app.bytes(':lrps');
    app.bytes('\x1b:cells\r');
    expect(crumbs(app)).toContain('cells');
  });

  test('Escape closes a dialog, and a command follows', () => {
    const app = open();
    app.bytes('s');
    expect(app.model.dialogs).toHaveLength(1);
    app.bytes('\x1b:restart');
    expect(app.model.dialogs).toEqual([]);
    expect(app.model.prompt?.editor.text).toBe('restart');
  });

  test('treats Escape plus a key as Alt where that combination is bound', () => {
    const app = open();
    app.bytes(':one two');
    app.bytes('\x1bbx');
    expect(app.model.prompt?.editor.text).toBe('one xtwo');
    app.bytes('\x1bd\x1b\x7f');
    expect(app.model.prompt?.editor.text).toBe('one ');
  });
});

describe('in consoles', () => {
  test('forwards the bytes to the program unchanged', () => {
    const app = open();
    app.bytes(':shell web/0\r');
    app.bytes('\x1b:wq\r');
    expect(sent(app)).toEqual(['\x1b:', 'w', 'q', '\r']);
  });

  test('recognises the prefix key right after Escape', () => {
    const app = open();
    app.bytes(':shell web/0\r');
    app.bytes('\x1b\x1dq');
    expect(sent(app)).toEqual(['\x1b']);
    expect(app.model.inPanes).toBe(false);
  });

  test('Escape dismisses a pane prompt, and the next key goes to the program', () => {
    const app = open();
    app.bytes(':shell web/0\r');
    app.bytes('\x1dx');
    expect(app.model.workspace.mode.kind).toBe('ask');
    app.bytes('\x1bl');
    expect(app.model.workspace.mode.kind).toBe('type');
    expect(sent(app)).toEqual(['l']);
  });
});
