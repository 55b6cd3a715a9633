/** Tests that each key has one meaning and that invalid bindings are rejected. */

import { describe, expect, test } from 'vitest';
import type { ResourceKind } from '../resource.ts';
import { resourceActions } from '../resources/resource-actions.ts';
import { kindsWith } from '../resources/resource-keys.ts';
import { type ActionId, actionIds, actions } from './actions.ts';
import { bind, type KeyChanges, keymapOf } from './keymap.ts';

const at = (kind: ResourceKind, key: string, changes: KeyChanges = {}) =>
  bind(
    [...(Object.keys(resourceActions[kind]) as ActionId[]), 'menu', 'help'],
    keymapOf(changes).keymap.keysOf,
  ).get(key);

/** Equivalent actions on different resources, which may share a key. */
const meanings: Readonly<Record<string, readonly ActionId[]>> = {
  'copy the name': ['copy', 'copyCell'],
  'open a shell in a pane': ['shell', 'hostShell'],
  describe: ['describe', 'showFile'],
  edit: ['edit', 'editApp', 'setSecret', 'routeTargets'],
  add: ['addRoute', 'newSecret', 'newChannel'],
  remove: ['delete', 'appDown', 'endForward'],
  stop: ['stop', 'cancelJob'],
  pause: ['pauseJob', 'pauseUpdate', 'follow'],
  'let it take work again': ['uncordon', 'resumeJob'],
  'do it once, now': ['runJob', 'refreshCopy', 'testChannel', 'cleanUp'],
  'return to an earlier version': ['rollback', 'restore', 'returnSecret'],
  'show the progress': ['updateProgress', 'drainProgress'],
  'show charts': ['metrics', 'volumeMetrics'],
  'show how its parts belong together': ['tree', 'drawApp'],
  'show the next view': ['paneNext', 'nextUpdate', 'metricSpan', 'highlight'],
};

test('each key has one meaning', () => {
  const meaningOf = (id: ActionId) => Object.keys(meanings).find((one) => meanings[one]?.includes(id)) ?? id;
  const uses = actionIds.flatMap((id) => actions[id].keys.map((key) => ({ key, meaning: meaningOf(id) })));
  const twice = [...Map.groupBy(uses, ({ key }) => key)].filter(
    ([, all]) => new Set(all.map(({ meaning }) => meaning)).size > 1,
  );
  expect(twice).toEqual([]);
});

test('no default key shadows a resource action', () => {
  const hidden = actionIds.flatMap((id) =>
    kindsWith(id).flatMap((kind) =>
      actions[id].keys.filter((key) => at(kind, key) !== id).map(() => `${kind} ${id}`),
    ),
  );
  expect(hidden).toEqual([]);
});

describe('custom key bindings', () => {
  test.each<[KeyChanges, ResourceKind, string, ActionId | undefined]>([
    [{ scale: ['f5'], shell: ['f5'] }, 'service', 'f5', 'scale'],
    [{ scale: ['f5'], shell: ['f5'] }, 'instance', 'f5', 'shell'],
    [{ shell: ['s'], scale: ['s'] }, 'instance', 's', 'shell'],
    [{ logs: [] }, 'service', 'l', undefined],
    [{ describe: ['.'] }, 'service', '.', 'describe'],
    [{ help: ['.'] }, 'service', '.', 'help'],
    [{ stop: ['S'] }, 'service', 'S', 'stop'],
    [{ appDown: ['z'] }, 'application', 'z', 'appDown'],
    [{ standbyOff: ['S'] }, 'volume', 'S', 'standbyOff'],
    [{ moveVolume: ['m'], volumeMetrics: ['M'] }, 'volume', 'm', 'moveVolume'],
  ])('the overrides %j work on a %s', (changes, kind, key, action) => {
    expect([keymapOf(changes).problems, at(kind, key, changes)]).toEqual([[], action]);
  });

  test('rejects invalid bindings with a reason and keeps the default', () => {
    const { keymap, problems } = keymapOf({ scael: ['x'], up: ['f5'], down: ['f5'] });
    expect(problems).toEqual([
      expect.stringContaining('scael'),
      'down: f5 is already bound to up on the cells page',
    ]);
    expect(keymap.keysOf('down')).toEqual(['down', 'j']);
  });

  test('allows changing the console prefix, but only to a supported Ctrl combination', () => {
    expect(keymapOf({ panes: ['ctrl-^', 'f9'] }).keymap.keysOf('panes')).toEqual(['ctrl-^', 'f9']);
    for (const panes of [[], ['p'], ['f9'], ['ctrl-m'], ['ctrl-left']]) {
      const { keymap, problems } = keymapOf({ panes });
      expect(problems).toEqual([expect.stringContaining('panes: the first key listed is the prefix')]);
      expect(keymap.keysOf('panes')).toEqual(['ctrl-]']);
    }
  });
});
