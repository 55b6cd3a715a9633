/** Mouse handling in console panes: click to focus, drag borders to resize, and use the wheel to scroll. */
import type { Rect } from '../screen/frame.ts';
import type { Key, Size } from '../screen/key.ts';
import type { Mouse } from '../screen/mouse.ts';
import { commandKey } from './workspace-keys.ts';
import { borderAt, withBorderAt } from './workspace-layout.ts';
import { type PaneScreens, tabOf, type Workspace, type WorkspaceTurn, withTab } from './workspace-model.ts';
import { scrollKey } from './workspace-scroll.ts';
import { tilesArea, visibleTiles } from './workspace-tiles.ts';

const wheelRows = 3;

export function workspaceMouse(
  workspace: Workspace,
  mouse: Mouse,
  size: Size,
  screens: PaneScreens,
): WorkspaceTurn {
  const only = (next: Workspace): WorkspaceTurn => ({ workspace: next, effects: [] });
  const area = tilesArea(size);
  switch (mouse.kind) {
    case 'press':
      return only(pressed(workspace, mouse, size, area));
    case 'release':
      return only({ ...workspace, dragged: undefined });
    case 'drag': {
      const [tab, way] = [tabOf(workspace), workspace.dragged];
      if (tab === undefined || way === undefined) return only(workspace);
      return only(withTab(workspace, { layout: withBorderAt(tab.layout, area, way, mouse) }));
    }
    default:
      return wheeled(workspace, mouse.kind === 'wheelUp' ? 'up' : 'down', screens);
  }
}

function pressed(workspace: Workspace, mouse: Mouse, size: Size, area: Rect): Workspace {
  const tab = tabOf(workspace);
  const tiles = visibleTiles(workspace, size);
  const [focus] = [...tiles].find(([, { outer }]) => holds(outer, mouse)) ?? [];
  // Prompts and searches belong to the focused pane, so the focus must not move during one.
  if (tab === undefined || focus === undefined || workspace.mode.kind !== 'type') return workspace;
  const dragged = tiles.size > 1 ? borderAt(tab.layout, area, mouse) : undefined;
  return { ...withTab(workspace, dragged === undefined ? { focus } : {}), dragged };
}

const holds = ({ x, y, columns, rows }: Rect, at: Mouse): boolean =>
  at.x >= x && at.x < x + columns && at.y >= y && at.y < y + rows;

function wheeled(workspace: Workspace, name: 'up' | 'down', screens: PaneScreens): WorkspaceTurn {
  const key: Key = { name, text: '', bytes: '' };
  let turn: WorkspaceTurn = { workspace, effects: [] };
  if (workspace.mode.kind === 'type' && name === 'up') turn = commandKey(workspace, '[', screens);
  for (let row = 0; row < wheelRows; row += 1) {
    const { mode } = turn.workspace;
    const screen = screens(tabOf(turn.workspace)?.focus ?? '');
    if (mode.kind !== 'scroll' || screen === undefined) return turn;
    turn = scrollKey(turn.workspace, mode, key, screen);
  }
  return turn;
}
