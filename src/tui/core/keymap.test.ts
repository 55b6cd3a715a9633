/** The keys: none means two things on a page, changes that make no sense are refused. */

import { describe, expect, test } from 'vitest';
import { type ActionId, actionIds, actions } from './actions.ts';
import { bind, type KeyChanges, keymapOf } from './keymap.ts';
import type { ThingKind } from './things/thing.ts';
import { thingActions } from './things/thing-actions.ts';
import { kindsWith } from './things/thing-keys.ts';

const at = (kind: ThingKind, key: string, changes: KeyChanges = {}) =>
  bind(
    [...(Object.keys(thingActions[kind]) as ActionId[]), 'menu', 'help'],
    keymapOf(changes).keymap.keysOf,
  ).get(key);

test('no default key hides an action of a thing, but for the shell of a service', () => {
  const hidden = actionIds.flatMap((id) =>
    kindsWith(id).flatMap((kind) =>
      actions[id].keys.filter((key) => at(kind, key) !== id).map(() => `${kind} ${id}`),
    ),
  );
  expect(hidden).toEqual(['service shell']);
});

test('keys that every k9s user has in the fingers', () => {
  expect([
    at('host', 'c'),
    at('instance', 'c'),
    at('service', 's'),
    at('instance', 's'),
    at('instance', 'ctrl-d'),
  ]).toEqual(['cordon', 'copy', 'scale', 'shell', 'delete']);
});

describe('changes of the operator', () => {
  test.each<[KeyChanges, ThingKind, string, ActionId | undefined]>([
    [{ scale: ['f5'], shell: ['f5'] }, 'service', 'f5', 'scale'],
    [{ scale: ['f5'], shell: ['f5'] }, 'instance', 'f5', 'shell'],
    [{ logs: [] }, 'service', 'l', undefined],
    [{ describe: ['.'] }, 'service', '.', 'describe'],
    [{ help: ['.'] }, 'service', '.', 'help'],
    [{ stop: ['S'] }, 'service', 'S', 'stop'],
    [{ appDown: ['z'] }, 'application', 'z', 'appDown'],
    [{ standbyOff: ['S'] }, 'volume', 'S', 'standbyOff'],
    [{ moveVolume: ['m'], volumeMetrics: ['M'] }, 'volume', 'm', 'moveVolume'],
  ])('%j of release 0.2.0 still holds on a %s', (changes, kind, key, action) => {
    expect([keymapOf(changes).problems, at(kind, key, changes)]).toEqual([[], action]);
  });

  test('are refused with the reason when they make no sense; the default stays', () => {
    const { keymap, problems } = keymapOf({ scael: ['x'], up: ['f5'], down: ['f5'] });
    expect(problems).toEqual([
      expect.stringContaining('scael'),
      'down: f5 is the key of up on the page cells',
    ]);
    expect(keymap.keysOf('down')).toEqual(['down', 'j']);
  });

  test('may move the prefix of the consoles, to a key that no program is typed to with', () => {
    expect(keymapOf({ panes: ['ctrl-^', 'f9'] }).keymap.keysOf('panes')).toEqual(['ctrl-^', 'f9']);
    for (const panes of [[], ['p'], ['f9'], ['ctrl-m'], ['ctrl-left']]) {
      const { keymap, problems } = keymapOf({ panes });
      expect(problems).toEqual([expect.stringContaining('panes: its first key is the prefix in consoles')]);
      expect(keymap.keysOf('panes')).toEqual(['ctrl-]']);
    }
  });
});
