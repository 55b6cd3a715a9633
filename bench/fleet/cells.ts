/**
 * The child process that runs the simulated cells for bench/fleet.bench.ts. It takes commands from its parent, and
 * reports the claimed and running instance counts every 200 ms.
 */
import type { CellPresence } from '../../src/model/cell.ts';
import { SimulatedCell } from './simulated-cell.ts';

/** A command from the parent. */
export type FleetOrder =
  | { readonly kind: 'start'; readonly server: string; readonly cells: readonly CellPresence[] }
  /** Disconnects `count` cells at once, spread evenly over the zones. */
  | { readonly kind: 'vanish'; readonly count: number }
  /** Sets how often each cell reports CPU and memory. Undefined stops the reports. */
  | { readonly kind: 'figures'; readonly everyMs: number | undefined };

/** The progress report sent to the parent. */
export interface FleetCount {
  readonly cells: number;
  readonly claimed: number;
  readonly running: number;
  readonly refusals: Readonly<Record<string, number>>;
}

const dialledAtOnce = 50;
const tellEveryMs = 200;

const living: SimulatedCell[] = [];

async function start(server: string, cells: readonly CellPresence[]): Promise<void> {
  for (let from = 0; from < cells.length; from += dialledAtOnce) {
    const part = cells.slice(from, from + dialledAtOnce);
    living.push(...(await Promise.all(part.map((cell) => SimulatedCell.start(cell, server)))));
  }
}

function vanish(count: number): void {
  const every = Math.floor(living.length / count);
  for (let place = (count - 1) * every; place >= 0; place -= every) living.splice(place, 1)[0]?.vanish();
}

function count(): FleetCount {
  const refusals: Record<string, number> = {};
  let [claimed, running] = [0, 0];
  for (const cell of living) {
    claimed += cell.claimed.size;
    running += cell.running.size;
    for (const [what, times] of cell.refusals) refusals[what] = (refusals[what] ?? 0) + times;
  }
  return { cells: living.length, claimed, running, refusals };
}

process.on('message', (order: FleetOrder) => {
  if (order.kind === 'start') void start(order.server, order.cells);
  else if (order.kind === 'vanish') vanish(order.count);
  else for (const cell of living) cell.reportFigures(order.everyMs);
});
// Exit when the parent is gone.
process.on('disconnect', () => process.exit(0));
setInterval(() => process.send?.(count()), tellEveryMs);
