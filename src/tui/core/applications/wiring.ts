/**
 * Draws connections beside a list. Each dependency gets one line, which passes an `o` on each dependent's row and ends
 * in an arrow. The diagram therefore needs only one row per service.
 */
import type { Glyphs } from '../screen/theme.ts';

export interface Link {
  readonly from: string;
  readonly to: string;
}

/** Orders each name before and near its dependencies. In a cycle, one link points upwards. */
export function usersFirst(names: readonly string[], links: readonly Link[]): string[] {
  const uses = Map.groupBy(links, ({ from }) => from);
  const used = new Set(links.map(({ to }) => to));
  const seen = new Set<string>();
  const order: string[] = [];
  const visit = (name: string): void => {
    if (seen.has(name)) return;
    seen.add(name);
    for (const { to } of (uses.get(name) ?? []).toReversed()) visit(to);
    order.unshift(name);
  };
  for (const name of names.toReversed()) if (uses.has(name) && !used.has(name)) visit(name);
  for (const name of names) if (uses.has(name)) visit(name);
  return [...order, ...names.filter((name) => !seen.has(name))];
}

interface Wire {
  readonly target: number;
  readonly users: ReadonlySet<number>;
  readonly top: number;
  readonly bottom: number;
}

/** Lines that do not overlap share a lane. Short ones are nearest to the names, so that few lines cross. */
function lanesOf(order: readonly string[], links: readonly Link[]): Wire[][] {
  const wires = [...Map.groupBy(links, ({ to }) => to)].map(([to, all]): Wire => {
    const target = order.indexOf(to);
    const users = all.map(({ from }) => order.indexOf(from));
    return {
      target,
      users: new Set(users),
      top: Math.min(target, ...users),
      bottom: Math.max(target, ...users),
    };
  });
  const lanes: Wire[][] = [];
  for (const wire of wires.sort((a, b) => a.bottom - a.top - (b.bottom - b.top) || a.top - b.top)) {
    const free = lanes.find((lane) =>
      lane.every(({ top, bottom }) => bottom < wire.top || top > wire.bottom),
    );
    if (free === undefined) lanes.push([wire]);
    else free.push(wire);
  }
  return lanes;
}

/** Returns one string per name. `hidden` counts the lines that do not fit. */
export function wiring(order: readonly string[], links: readonly Link[], columns: number, glyphs: Glyphs) {
  const all = lanesOf(order, links);
  const step = 2 * all.length + 1 <= columns ? 2 : 1;
  const lanes = all.slice(0, Math.max(0, Math.floor((columns - 1) / step)));
  const rows = order.map((_, y) => {
    const here = lanes.map((lane) => lane.find(({ top, bottom }) => top <= y && y <= bottom));
    const reach = here.findLastIndex((wire) => wire?.target === y || wire?.users.has(y));
    const parts = here.map((wire, x) => {
      const filler = x <= reach ? glyphs.horizontal : ' ';
      return filler.repeat(step - 1) + (wire === undefined ? filler : signOf(wire, y, glyphs));
    });
    const first = here.some((wire) => wire?.target === y) ? '<' : reach < 0 ? ' ' : glyphs.horizontal;
    return (first + parts.join('')).trimEnd();
  });
  return { rows, hidden: all.slice(lanes.length).flat().length };
}

function signOf({ target, users, top, bottom }: Wire, y: number, glyphs: Glyphs): string {
  if (target !== y) return users.has(y) ? 'o' : glyphs.vertical;
  return y === bottom ? glyphs.bottomRight : y === top ? glyphs.topRight : glyphs.teeRight;
}
