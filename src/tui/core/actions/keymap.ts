/** Key bindings: the defaults merged with the operator's overrides, which take precedence. */

import { controlByteOf } from '../screen/key.ts';
import { type ActionId, actionIds, actions } from './actions.ts';
import type { PageKind } from './subject.ts';

export interface Keymap {
  /** The keys of an action. Hints show the first. Empty when the operator has removed them. */
  keysOf(action: ActionId): readonly string[];
}

/** The content of keys.yaml: new keys for an action, by its id. `[]` removes its keys. */
export type KeyChanges = Readonly<Record<string, readonly string[]>>;

const acts = (action: ActionId, page: PageKind): boolean => actions[action].pages?.includes(page) ?? true;

/** When two actions share a key, the page-specific one takes precedence over the global one. */
const rank = (action: ActionId): number => (actions[action].pages === undefined ? 1 : 0);

export function keymapOf(changes: KeyChanges = {}): { keymap: Keymap; problems: readonly string[] } {
  const problems: string[] = [];
  const keys = new Map<ActionId, readonly string[]>(actionIds.map((id) => [id, actions[id].keys]));
  for (const [id, wanted] of Object.entries(changes)) {
    const action = actionIds.find((each) => each === id);
    if (action === undefined) {
      problems.push(`${id}: unknown action; see ":help"`);
      continue;
    }
    const before = keys.get(action) ?? [];
    keys.set(action, wanted);
    const clash = prefixProblem(action, wanted) ?? clashOf(keys, action);
    if (clash === undefined) continue;
    keys.set(action, before);
    problems.push(clash);
  }
  return { keymap: { keysOf: (action) => keys.get(action) ?? [] }, problems };
}

/** The first key of `panes` is the pane prefix, so it must be a key that can be intercepted inside a console. */
function prefixProblem(action: ActionId, [first]: readonly string[]): string | undefined {
  if (action !== 'panes' || (first !== undefined && controlByteOf(first) !== undefined)) return undefined;
  return `panes: the first key listed is the prefix for console shortcuts, so it must be a Ctrl combination such as ctrl-^ (got ${first ?? 'none'})`;
}

/** Returns an error if the operator bound the same key to another action on the same page. */
function clashOf(keys: ReadonlyMap<ActionId, readonly string[]>, action: ActionId): string | undefined {
  for (const key of (keys.get(action) ?? []).filter((one) => isChosen(action, one))) {
    for (const other of actionIds) {
      if (
        other === action ||
        !isChosen(other, key) ||
        !(keys.get(other) ?? []).includes(key) ||
        rank(other) !== rank(action)
      )
        continue;
      const page = (actions[action].pages ?? [undefined]).find(
        (each) => each === undefined || acts(other, each),
      );
      if (page !== undefined || rank(action) === 1)
        return `${action}: ${key} is already bound to ${other}${page === undefined ? '' : ` on the ${page} page`}`;
    }
  }
  return undefined;
}

const isChosen = (action: ActionId, key: string): boolean => !actions[action].keys.includes(key);

/** Maps keys to the offered actions. On a tie, the earlier action wins. */
export function bind(offered: Iterable<ActionId>, keysOf: Keymap['keysOf']): ReadonlyMap<string, ActionId> {
  const bound = new Map<string, ActionId>();
  for (const action of offered) {
    for (const key of keysOf(action)) {
      const other = bound.get(key);
      const beats =
        other === undefined ||
        (isChosen(action, key) && !isChosen(other, key) && rank(action) <= rank(other));
      if (beats) bound.set(key, action);
    }
  }
  return bound;
}
