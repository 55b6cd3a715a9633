/** Computes each visible pane's position and inner size. */
import type { Rect } from '../screen/frame.ts';
import type { Size } from '../screen/key.ts';
import { panesOf, tilesOf } from './workspace-layout.ts';
import { type PaneId, tabOf, type Workspace } from './workspace-model.ts';

/** The bottom line shows tabs, hints and prompts. */
const footRows = 1;

export interface Tile {
  /** The pane including its title and right-hand divider. */
  readonly outer: Rect;
  /** The area that shows the program's output. */
  readonly inner: Rect;
}

/** The area for the panes of a tab. */
export const tilesArea = ({ columns, rows }: Size): Rect => ({
  x: 0,
  y: 0,
  columns,
  rows: Math.max(1, rows - footRows),
});

/** Returns the visible panes. Only the focused pane is shown when zoomed or when the panes would be too small. */
export function visibleTiles(workspace: Workspace, size: Size): ReadonlyMap<PaneId, Tile> {
  const tab = tabOf(workspace);
  if (tab === undefined) return new Map();
  const area = tilesArea(size);
  const isAlone = tab.zoomed || panesOf(tab.layout).length === 1;
  const tiles = isAlone ? undefined : tilesOf(tab.layout, area);
  if (tiles === undefined) return new Map([[tab.focus, tileOf(area, area)]]);
  return new Map([...tiles].map(([id, outer]) => [id, tileOf(outer, area)]));
}

function tileOf(outer: Rect, area: Rect): Tile {
  const { x, y, columns, rows } = outer;
  const divider = x + columns < area.x + area.columns ? 1 : 0;
  const inner = { x, y: y + 1, columns: Math.max(1, columns - divider), rows: Math.max(1, rows - 1) };
  return { outer, inner };
}

/** The size of each visible pane, which the shell passes to the emulators and cells. */
export function paneSizes(workspace: Workspace, size: Size): ReadonlyMap<PaneId, Size> {
  return new Map(
    [...visibleTiles(workspace, size)].map(([id, { inner }]) => [
      id,
      { columns: inner.columns, rows: inner.rows },
    ]),
  );
}
