/** The currently available actions and their keys, shared by key handling, hints, help and the menu. */
import { type ActionId, actionIds, actions, cursorActions, tableActions } from '../actions/actions.ts';
import { bind } from '../actions/keymap.ts';
import { paneActions } from '../actions/pane-actions.ts';
import type { Keys, Page } from '../page.ts';
import { resourceHints } from '../resources/resource-actions.ts';
import { kindsWith, notFor, pageKeys } from '../resources/resource-keys.ts';
import { keyName } from '../screen/key.ts';
import { type AppModel, type AppParts, contextOf, flashed, topOf } from './app-model.ts';
import { refusalOf } from './read-only.ts';

export interface Offers {
  /** The available actions, in the order of their hints. */
  readonly ids: readonly ActionId[];
  /** The actions of the selected row and its resource. */
  readonly row: Keys;
  actionOf(key: string): ActionId | undefined;
  /** Excludes keys bound to another action here. */
  keysOf(action: ActionId): readonly string[];
  /** Why the action is currently unavailable. */
  obstacleOf(action: ActionId): string | undefined;
}

const everywhere = actionIds.filter((id) => actions[id].pages === undefined);

/** A row action with the same key takes precedence over these. */
const general: ReadonlySet<string> = new Set([...tableActions, ...Object.keys(paneActions)]);

export function offersOf(model: AppModel, { pages, keysOf }: Pick<AppParts, 'pages' | 'keysOf'>): Offers {
  const { page } = topOf(model);
  const context = contextOf(model);
  const own = page.actions(context).filter((id) => {
    const { pages: kinds = [] } = actions[id];
    return kinds.length === 0 || kinds.includes(page.kind);
  });
  const row = pageKeys(page, pages, context);
  const ids = [
    ...new Set([
      ...own.filter((id) => !general.has(id)),
      ...(Object.keys(row) as ActionId[]),
      ...own,
      ...everywhere,
    ]),
  ];
  const bound = bind(ids, keysOf);
  return {
    ids,
    row,
    actionOf: (key) => bound.get(key),
    keysOf: (action) => keysOf(action).filter((key) => bound.get(key) === action),
    obstacleOf(action) {
      const does = own.includes(action) ? undefined : row[action];
      return refusalOf(model, action)?.brief ?? (typeof does === 'string' ? does : undefined);
    },
  };
}

/** Fast path for navigation keys, the most frequent: the row is not inspected unless another action shares the key. */
export function actionOfKey(model: AppModel, key: string, parts: AppParts): ActionId | undefined {
  const [only, other] = actionIds.filter((id) => parts.keysOf(id).includes(key));
  const isMove = only !== undefined && other === undefined && cursorActions.includes(only);
  return isMove ? only : offersOf(model, parts).actionOf(key);
}

export const hintWord = ({ hintWords, resource }: Page, id: ActionId): string =>
  hintWords?.[id] ?? (resource && resourceHints[resource.kind]?.[id]) ?? actions[id].hint;

/** Explains why a key has no effect here. */
export function refuseKey(model: AppModel, key: string, { keysOf }: AppParts): AppModel {
  const action = actionIds.find((id) => keysOf(id).includes(key) && kindsWith(id).length > 0);
  return action
    ? refuseAction(model, action)
    : flashed(model, 'warn', `${keyName(key)} has no action on this page`, 'press ? for help');
}

export function refuseAction(model: AppModel, action: ActionId): AppModel {
  const { resource, outline } = topOf(model).page;
  if (outline?.rows && outline.row === undefined) return flashed(model, 'warn', 'this row is still loading');
  return flashed(
    model,
    'warn',
    notFor(action, resource),
    resource ? 'press . for actions' : 'press ? for help',
  );
}
