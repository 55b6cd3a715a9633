/** Presses every key on every kind of row. Each must give feedback, and none may make changes without permission. */

import { describe, expect, test } from 'vitest';
import { paths } from '../../src/api/paths.ts';
import { actionIds, actions, scrollActions } from '../../src/tui/core/actions/actions.ts';
import { keymapOf } from '../../src/tui/core/actions/keymap.ts';
import { type ShellEffect, topOf } from '../../src/tui/core/app/app-model.ts';
import { offersOf } from '../../src/tui/core/app/offers.ts';
import type { ResourceKind } from '../../src/tui/core/resource.ts';
import type { TuiApp, TuiAppOptions } from '../kit/tui/tui-app.ts';
import { clusterNow } from '../kit/tui/tui-cluster.ts';
import { openShop } from '../kit/tui/tui-shop.ts';

const rows: readonly (readonly [kind: ResourceKind | undefined, page: string, text: string])[] = [
  ['application', '1', 'shop'],
  ['service', '1', '├ web'],
  ['sidecar', '1', '+tools'],
  ['instance', 'enter', 'db/0'],
  ['volume', '1', 'volume db'],
  ['volume', '1', 'volume uploads'],
  ['route', '1', 'route '],
  ['schedule', '1', 'schedule '],
  ['task', '3', ''],
  ['host', '2', 'host-a'],
  ['host', '2', 'host-e'],
  ['host', '!', 'host-e is down'],
  [undefined, '!', 'discard its data'],
];

const modes: Readonly<Record<string, Partial<TuiAppOptions>>> = {
  'an operator': {},
  'a viewer': { start: { roles: ['viewer'] } },
  'read-only mode': { settings: { readOnly: true } },
  'the past': { settings: { at: clusterNow - 60_000 } },
};

/** Keys that may do nothing: scrolling and resizing at their limit. The current tab's key is skipped too. */
const still = [...scrollActions, 'paneUp', 'paneDown'] as const;
const printable = Array.from({ length: 94 }, (_, at) => String.fromCharCode(33 + at));
const keys = [...new Set([...printable, 'f5', ...actionIds.flatMap((id) => actions[id].keys)])].filter(
  (key) => !still.some((id) => actions[id].keys.includes(key)),
);

const isLogs = ({ target }: { readonly target: string }): boolean => target.startsWith('skep logs ');

/** Classifies calls by the permission the server requires, not by the UI's own flag. */
function changesOf({ model }: TuiApp, effects: readonly ShellEffect[]): string[] {
  const panes = model.workspace.panes.filter(({ request }) => request.kind !== 'attach' && !isLogs(request));
  const calls = effects.flatMap((one) => {
    if (!('effect' in one)) return [];
    const { effect } = one;
    // This route only reads, although it makes a cell open the repository.
    if (effect.do === 'call' && effect.route === 'listVolumeBackups') return [];
    if (effect.do === 'call') return paths[effect.route].right === 'read' ? [] : effect.route;
    return effect.do === 'console' && !isLogs(effect.open) ? effect.open.target : [];
  });
  return [...panes.map(({ request }) => request.target), ...calls];
}

describe.each(Object.entries(modes))('for %s', (mode, options) => {
  test.each(rows)('%s on page %s: %s', async (kind, page, text) => {
    const { app, press, select, screen } = openShop(options);
    await press(page);
    select(text);
    const [start, before] = [app.model, screen()];
    expect(topOf(start).page.resource?.kind).toBe(kind);
    const { row } = offersOf(start, { ...keymapOf().keymap, pages: app.pages });
    const inMenu = Object.keys(row).map((_, at) => ['.', ...Array<string>(at).fill('j'), 'enter']);
    const [silent, changes]: [string[], string[]] = [[], []];
    for (const pressed of [...keys.filter((key) => key !== page).map((key) => [key]), ...inMenu]) {
      app.reset(start);
      const known = app.effects.length;
      await press(...pressed);
      if (screen() === before && app.effects.length === known) silent.push(pressed.join(' '));
      // Confirm any dialog or prompt.
      if (app.model.dialogs.length > 0) await press('tab', 'enter');
      else if (app.model.prompt) await press('enter');
      changes.push(...changesOf(app, app.effects.slice(known)));
    }
    expect(silent).toEqual([]);
    if (mode === 'an operator') expect(changes).not.toEqual([]);
    else expect(changes).toEqual([]);
  });
});

test('after a validation error, typing edits the invalid field', async () => {
  const { press, select, screen } = openShop();
  select('├ web');
  await press('s', 'q', 'enter', 'enter', 'backspace', '7');
  expect(screen()).toContain('skep scale shop_web 7');
});
