/** Opens and closes console panes, and decides where a new one goes. */
import type { ConsoleRequest } from '../page.ts';
import {
  type PaneId,
  paneLeaf,
  panesOf,
  type SplitDirection,
  splitPane,
  tiled,
  withoutPane,
} from './workspace-layout.ts';
import { type PaneScreens, type Tab, tabOf, typing, type Workspace, withTab } from './workspace-model.ts';

/** Limits the number of panes, since each needs a local emulator and a session on a cell. */
export const panesMax = 48;

/** Shows the pane that has this session, and gives it the focus; undefined when no pane has it. */
export function focusSession(
  workspace: Workspace,
  session: string,
  screens: PaneScreens,
): Workspace | undefined {
  const pane = workspace.panes.find(
    ({ id, request }) => (screens(id)?.session ?? request.session) === session,
  );
  if (pane === undefined) return undefined;
  const tab = workspace.tabs.findIndex(({ layout }) => panesOf(layout).includes(pane.id));
  return { ...withTab({ ...workspace, tab }, { focus: pane.id }), mode: typing };
}

export function openBeside(
  workspace: Workspace,
  request: ConsoleRequest,
  direction: SplitDirection,
): Workspace {
  const tab = tabOf(workspace);
  if (tab === undefined) return openTab(workspace, request);
  if (workspace.panes.length >= panesMax) return full(workspace);
  const id = String(workspace.nextPane);
  const layout = splitPane(tab.layout, tab.focus, id, direction);
  const tabs = workspace.tabs.map((each) =>
    each === tab ? { ...tab, layout, focus: id, zoomed: false } : each,
  );
  return added(workspace, id, request, { tabs });
}

/** Opens a pane in a new tab, because a shell needs the whole screen. Refuses when there are too many panes. */
export function openTab(workspace: Workspace, request: ConsoleRequest): Workspace {
  if (workspace.panes.length >= panesMax) return full(workspace);
  const id = String(workspace.nextPane);
  const tab: Tab = { layout: paneLeaf(id), focus: id, zoomed: false, typeToAll: [] };
  return added(workspace, id, request, { tabs: [...workspace.tabs, tab], tab: workspace.tabs.length });
}

/** Opens several panes side by side in a new tab. */
export function openTiles(workspace: Workspace, requests: readonly ConsoleRequest[]): Workspace {
  const [first] = requests;
  if (requests.length === 1 && first !== undefined) return openTab(workspace, first);
  if (workspace.panes.length + requests.length > panesMax) return full(workspace);
  const panes = requests.map((request, at) => ({ id: String(workspace.nextPane + at), request }));
  const ids = panes.map(({ id }) => id);
  const tab: Tab = { layout: tiled(ids, 'right'), focus: ids[0] ?? '', zoomed: false, typeToAll: [] };
  return {
    ...workspace,
    panes: [...workspace.panes, ...panes],
    tabs: [...workspace.tabs, tab],
    tab: workspace.tabs.length,
    mode: typing,
    nextPane: workspace.nextPane + panes.length,
  };
}

function added(
  workspace: Workspace,
  id: PaneId,
  request: ConsoleRequest,
  change: Partial<Workspace>,
): Workspace {
  return {
    ...workspace,
    ...change,
    panes: [...workspace.panes, { id, request }],
    mode: typing,
    nextPane: workspace.nextPane + 1,
  };
}

function full(workspace: Workspace): Workspace {
  const text = `limit of ${panesMax} open consoles reached: close one first`;
  return { ...workspace, mode: { kind: 'notice', text } };
}

/** Removes the pane from the screen. Its session continues. */
export function closePane(workspace: Workspace, pane: PaneId): Workspace {
  if (!workspace.panes.some(({ id }) => id === pane)) return workspace;
  const at = workspace.tabs.findIndex(({ layout }) => panesOf(layout).includes(pane));
  const tabs = workspace.tabs.flatMap((tab, each) => (each === at ? withoutIn(tab, pane) : [tab]));
  const gone = tabs.length < workspace.tabs.length && at < workspace.tab;
  const tab = Math.max(0, Math.min(gone ? workspace.tab - 1 : workspace.tab, tabs.length - 1));
  const wasFocused = tabOf(workspace)?.focus === pane;
  return {
    ...workspace,
    panes: workspace.panes.filter(({ id }) => id !== pane),
    tabs,
    tab,
    mode: wasFocused ? typing : workspace.mode,
  };
}

function withoutIn(tab: Tab, pane: PaneId): Tab[] {
  const layout = withoutPane(tab.layout, pane);
  if (layout === undefined) return [];
  const left = panesOf(layout);
  const before = panesOf(tab.layout).indexOf(pane);
  const focus = tab.focus === pane ? (left[Math.max(0, before - 1)] ?? tab.focus) : tab.focus;
  const typeToAll = tab.typeToAll.filter((id) => id !== pane);
  return [
    {
      layout,
      focus,
      zoomed: tab.zoomed && tab.focus !== pane && left.length > 1,
      typeToAll: typeToAll.length > 1 ? typeToAll : [],
    },
  ];
}
