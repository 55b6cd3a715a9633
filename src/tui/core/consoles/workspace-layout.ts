/**
 * How the panes of a tab share its area: a tree of splits. The panes cover the whole area. If they become too small,
 * only the pane with the focus is shown.
 */
import type { Rect } from '../screen/frame.ts';

export type PaneId = string;
export type SplitDirection = 'right' | 'below';
export type Side = 'left' | 'right' | 'up' | 'down';

export type Layout =
  | { readonly kind: 'pane'; readonly id: PaneId }
  | {
      readonly kind: 'split';
      readonly direction: SplitDirection;
      /** The share of the first half, in per cent. */
      readonly sharePercent: number;
      readonly first: Layout;
      readonly second: Layout;
    };

/** The minimum pane size including its title and border, which leaves 10×2 cells of content. */
const tileMin = { columns: 11, rows: 3 } as const;
const shareMinPercent = 10;

export const paneLeaf = (id: PaneId): Layout => ({ kind: 'pane', id });

/** Tiles panes at roughly equal sizes by alternating the split direction. */
export function tiled(ids: readonly PaneId[], direction: SplitDirection): Layout {
  const half = Math.ceil(ids.length / 2);
  if (ids.length <= 1) return paneLeaf(ids[0] ?? '');
  const other: SplitDirection = direction === 'right' ? 'below' : 'right';
  const sharePercent = Math.round((100 * half) / ids.length);
  const [first, second] = [ids.slice(0, half), ids.slice(half)].map((part) => tiled(part, other)) as [
    Layout,
    Layout,
  ];
  return { kind: 'split', direction, sharePercent, first, second };
}

/** Lists the panes in visual order: left to right, top to bottom. */
export function panesOf(layout: Layout): readonly PaneId[] {
  if (layout.kind === 'pane') return [layout.id];
  return [...panesOf(layout.first), ...panesOf(layout.second)];
}

/** Splits pane `at` in half and adds a new pane. Does nothing if `at` is not in the layout. */
export function splitPane(layout: Layout, at: PaneId, added: PaneId, direction: SplitDirection): Layout {
  if (layout.kind === 'pane') {
    if (layout.id !== at) return layout;
    return { kind: 'split', direction, sharePercent: 50, first: layout, second: paneLeaf(added) };
  }
  const first = splitPane(layout.first, at, added, direction);
  const second = splitPane(layout.second, at, added, direction);
  return { ...layout, first, second };
}

/** Removes a pane and gives its space to its neighbour. Returns undefined if it was the only pane. */
export function withoutPane(layout: Layout, id: PaneId): Layout | undefined {
  if (layout.kind === 'pane') return layout.id === id ? undefined : layout;
  const first = withoutPane(layout.first, id);
  const second = withoutPane(layout.second, id);
  if (first === undefined) return second;
  return second === undefined ? first : { ...layout, first, second };
}

/** Moves the nearest border on that axis towards `side`. Without such a border, nothing changes. */
export function resizeAround(layout: Layout, id: PaneId, side: Side, stepPercent: number): Layout {
  return resized(layout, id, side, stepPercent).layout;
}

interface Resized {
  readonly layout: Layout;
  readonly holds: boolean;
  readonly done: boolean;
}

function resized(layout: Layout, id: PaneId, side: Side, stepPercent: number): Resized {
  if (layout.kind === 'pane') return { layout, holds: layout.id === id, done: false };
  const first = resized(layout.first, id, side, stepPercent);
  const second = first.holds ? undefined : resized(layout.second, id, side, stepPercent);
  const inner = second ?? first;
  if (!inner.holds) return { layout, holds: false, done: false };
  const next = { ...layout, ...(second === undefined ? { first: inner.layout } : { second: inner.layout }) };
  const axis: SplitDirection = side === 'left' || side === 'right' ? 'right' : 'below';
  if (inner.done || layout.direction !== axis) return { layout: next, holds: true, done: inner.done };
  const step = side === 'right' || side === 'down' ? stepPercent : -stepPercent;
  const sharePercent = bounded(layout.sharePercent + step);
  return { layout: { ...next, sharePercent }, holds: true, done: true };
}

/** The path from the root of the tree to a split. */
export type Way = readonly ('first' | 'second')[];
type Point = Pick<Rect, 'x' | 'y'>;

/** The border at this point, as the path to its split. A border is two cells wide: one edge of each half. */
export function borderAt(layout: Layout, area: Rect, point: Point): Way | undefined {
  if (layout.kind === 'pane') return undefined;
  const [first, second] = halves(layout, area);
  const behind = layout.direction === 'right' ? point.x - second.x : point.y - second.y;
  if (behind === 0 || behind === -1) return [];
  const half = behind < 0 ? 'first' : 'second';
  const rest = borderAt(layout[half], half === 'first' ? first : second, point);
  return rest === undefined ? undefined : [half, ...rest];
}

/** Moves the border to this point, keeping a minimum share for both halves. */
export function withBorderAt(layout: Layout, area: Rect, [half, ...rest]: Way, point: Point): Layout {
  if (layout.kind === 'pane') return layout;
  if (half !== undefined) {
    const [first, second] = halves(layout, area);
    const inner = withBorderAt(layout[half], half === 'first' ? first : second, rest, point);
    return { ...layout, [half]: inner };
  }
  const part =
    layout.direction === 'right' ? (point.x - area.x) / area.columns : (point.y - area.y) / area.rows;
  return { ...layout, sharePercent: bounded(100 * part) };
}

const bounded = (sharePercent: number): number =>
  Math.min(100 - shareMinPercent, Math.max(shareMinPercent, sharePercent));

/** The tile of each pane; undefined when one of them would be too small to use. */
export function tilesOf(layout: Layout, area: Rect): ReadonlyMap<PaneId, Rect> | undefined {
  const tiles = new Map<PaneId, Rect>();
  return place(layout, area, tiles) ? tiles : undefined;
}

function place(layout: Layout, area: Rect, tiles: Map<PaneId, Rect>): boolean {
  if (layout.kind === 'pane') {
    tiles.set(layout.id, area);
    return area.columns >= tileMin.columns && area.rows >= tileMin.rows;
  }
  const [first, second] = halves(layout, area);
  return place(layout.first, first, tiles) && place(layout.second, second, tiles);
}

/** Divides the area by `sharePercent`, enlarging a half that would be too small for its panes. */
function halves(layout: Extract<Layout, { kind: 'split' }>, area: Rect): [Rect, Rect] {
  const wide = layout.direction === 'right';
  const all = wide ? area.columns : area.rows;
  const leastFirst = leastOf(layout.first, wide);
  const leastSecond = leastOf(layout.second, wide);
  const asked = Math.round((all * layout.sharePercent) / 100);
  const part = Math.max(leastFirst, Math.min(asked, all - leastSecond));
  const { x, y, columns, rows } = area;
  return wide
    ? [
        { x, y, columns: part, rows },
        { x: x + part, y, columns: all - part, rows },
      ]
    : [
        { x, y, columns, rows: part },
        { x, y: y + part, columns, rows: all - part },
      ];
}

function leastOf(layout: Layout, wide: boolean): number {
  if (layout.kind === 'pane') return wide ? tileMin.columns : tileMin.rows;
  const first = leastOf(layout.first, wide);
  const second = leastOf(layout.second, wide);
  return (layout.direction === 'right') === wide ? first + second : Math.max(first, second);
}

/** Large enough for every pane to fit, so neighbours depend only on the tree. */
const board: Rect = { x: 0, y: 0, columns: 100_000, rows: 100_000 };

/** The neighbour on that side that shares most of the border; undefined at the edge. */
export function neighbourOf(layout: Layout, id: PaneId, side: Side): PaneId | undefined {
  const tiles = tilesOf(layout, board);
  const from = tiles?.get(id);
  if (tiles === undefined || from === undefined) return undefined;
  let best: PaneId | undefined;
  let most = 0;
  for (const [other, tile] of tiles) {
    const shared = sharedBorder(from, tile, side);
    if (other === id || shared <= most) continue;
    best = other;
    most = shared;
  }
  return best;
}

function sharedBorder(from: Rect, to: Rect, side: Side): number {
  const touches =
    (side === 'left' && to.x + to.columns === from.x) ||
    (side === 'right' && from.x + from.columns === to.x) ||
    (side === 'up' && to.y + to.rows === from.y) ||
    (side === 'down' && from.y + from.rows === to.y);
  if (!touches) return 0;
  const upright = side === 'left' || side === 'right';
  const [fromAt, fromLength] = upright ? [from.y, from.rows] : [from.x, from.columns];
  const [toAt, toLength] = upright ? [to.y, to.rows] : [to.x, to.columns];
  return Math.min(fromAt + fromLength, toAt + toLength) - Math.max(fromAt, toAt);
}
