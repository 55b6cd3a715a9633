/** The page stack for back and forward navigation, and the tabs. */

import type { ActionId } from '../actions/actions.ts';
import type { Page } from '../page.ts';
import { isResult } from '../running-updates.ts';
import { keyName } from '../screen/key.ts';
import { type AppModel, type AppParts, type Entry, flashed, pageOf, stackMax } from './app-model.ts';

export interface Tab {
  /** The page's breadcrumb, which is also the command that opens it. */
  readonly crumb: string;
  /** Below this screen width, the tab is shown only while it is open. */
  readonly from?: number;
  readonly title: string;
  readonly action: ActionId;
}

const appsTab: Tab = { crumb: 'apps', title: 'apps', action: 'openApps' };
const lrpsTab: Tab = { crumb: 'lrps', title: 'LRPs', action: 'openLrps' };

/** The first page, which is also the first tab. */
export const homeTab = ({ status }: AppModel): Tab =>
  status?.applications === undefined ? lrpsTab : appsTab;

export const tabs: readonly Tab[] = [
  { crumb: 'cells', title: 'cells', action: 'openCells' },
  { crumb: 'tasks', title: 'tasks', action: 'openTasks' },
  { crumb: 'events', title: 'events', action: 'openEvents' },
  lrpsTab,
  appsTab,
  { crumb: 'volumes', title: 'volumes', action: 'openVolumes', from: 120 },
  { crumb: 'routes', title: 'routes', action: 'openRoutes', from: 120 },
  { crumb: 'pages', title: 'more', action: 'openPages', from: 100 },
];

export const isChanging = ({ status }: AppModel): boolean =>
  status?.changes?.some((one) => !isResult(one)) === true;

/** On a narrow screen, shows at most one optional tab, and only if no other text needs the space. */
export function shownTabs(model: AppModel): readonly Tab[] {
  const { page } = pageOf(model);
  const here = isTabPage(page) ? tabs.find(({ crumb }) => crumb === page.crumb) : undefined;
  const last = here && (here.from ? here.crumb : page.filter === '' && !isChanging(model) && 'pages');
  const home = homeTab(model);
  const others = tabs.filter(
    ({ crumb, from = 0 }) =>
      crumb !== home.crumb &&
      (crumb === 'apps' ? openTab(model) === crumb : model.size.columns >= from || crumb === last),
  );
  return [{ ...home, action: 'openHome' }, ...others];
}

/** The lists whose tab shows their worst state. */
export const hasSign = (crumb: string): crumb is 'lrps' | 'cells' | 'tasks' =>
  crumb === 'lrps' || crumb === 'cells' || crumb === 'tasks';

/** Formats a tab's label with its key, such as `2:cells`. */
export function tabName({ title, action }: Tab, keysOf: AppParts['keysOf']): string {
  const [key] = keysOf(action);
  return key === undefined ? title : `${keyName(key)}:${title}`;
}

/** True for a tab's full list, but not a subset such as one LRP's events. */
export const isTabPage = ({ kind, crumb }: Page): boolean =>
  kind !== 'routes' && kind !== 'text' && tabs.some((tab) => tab.crumb === crumb);

/** The active tab: the list from which the operator reached this page. */
export const openTab = ({ stack }: AppModel): string | undefined =>
  stack.findLast(({ page }) => isTabPage(page))?.page.crumb;

/** A menu acts on the row beneath it, so history must never restore it over another row. */
const isMenu = ({ page }: Entry): boolean => page.kind === 'help' && page.crumb === 'menu';

/** Returns to the list of a tab as it was left; undefined when it is not open yet. */
export function atTab(model: AppModel, crumb: string): AppModel | undefined {
  const entry = model.stack.findLast(({ page }) => page.crumb === crumb && isTabPage(page));
  if (entry === undefined) return undefined;
  return {
    ...model,
    stack: [...model.stack.filter((each) => each !== entry && !isMenu(each)), entry],
    forward: [],
  };
}

/** Opens a page. If the same page is on top, the new one replaces it, so that Escape leads to another page. */
export function pushed(model: AppModel, page: Page): AppModel {
  const entry: Entry = { key: `p${model.nextKey}`, page };
  const { kind, crumb } = pageOf(model).page;
  const isAgain = kind === page.kind && crumb === page.crumb;
  const stack = [...(isAgain ? model.stack.slice(0, -1) : model.stack), entry].slice(-stackMax);
  return { ...model, stack, forward: [], dialogs: [], nextKey: model.nextKey + 1 };
}

export const isAtHome = (model: AppModel): boolean =>
  model.stack.length === 1 || pageOf(model).isHome === true;

export function gone(model: AppModel, isFirst = model.stack.length === 1): AppModel {
  if (isFirst) return flashed(model, 'info', 'already on the first page', 'use Ctrl-C or ":quit" to exit');
  return {
    ...model,
    stack: model.stack.slice(0, -1),
    forward: [...model.forward, pageOf(model)].filter((entry) => !isMenu(entry)),
    dialogs: [],
  };
}

export function forwarded(model: AppModel): AppModel {
  const entry = model.forward.at(-1);
  if (entry === undefined) return flashed(model, 'warn', 'no next page in the history');
  return { ...model, stack: [...model.stack, entry], forward: model.forward.slice(0, -1), dialogs: [] };
}
