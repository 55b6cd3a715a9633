/**
 * Which instances must stop so that work of higher priority gets their room: the fewest on one cell, and of these the
 * least important. Tasks never stop for this, because they run at most once.
 */
import type { Evictable, LrpWork } from '../../../model/auction.ts';
import type { Needs } from '../../../model/needs.ts';
import { addResources, noResources, type Resources, resourceNames } from '../../../model/resources.ts';
import type { Seat } from './filter.ts';
import { freeDevicesOn } from './need-filters.ts';
import { at, type Pool } from './pool.ts';

export interface Preemption {
  readonly position: number;
  /** Empty when instances that stop already free enough room. */
  readonly victims: readonly Evictable[];
}

export interface Preemptor {
  /** Undefined when no cell would have enough room, even without all instances of lower priority. */
  find(work: LrpWork, allows: (position: number) => boolean): Preemption | undefined;
}

/** How many pieces of work may stop others in one auction. The rest waits for the next auction. */
const preemptionsMax = 200;

export function createPreemptor(pool: Pool): Preemptor {
  /** Room that will become free at each position and is not promised to other work. */
  const returning = new Map<number, Resources>();
  const chosen = new Set<Evictable>();
  let count = 0;
  const returningAt = (position: number): Resources => {
    const known = returning.get(position);
    if (known !== undefined) return known;
    const leaving = evictableAt(pool, position).filter((instance) => instance.leaving);
    const sum = leaving.reduce((total, { resources }) => addResources(total, resources), noResources);
    returning.set(position, sum);
    return sum;
  };

  return {
    find(work, allows) {
      let best: Preemption | undefined;
      for (let position = 0; position < pool.size; position++) {
        if (pool.cells[position]?.evictable === undefined || !allows(position)) continue;
        const lacking = lackingAt(pool, position, returningAt(position), work.resources);
        if (work.needs !== undefined) lacking.push(...devicesLackingAt(pool, position, work.needs, chosen));
        const lower = evictableAt(pool, position).filter(
          (instance) => !instance.leaving && !chosen.has(instance) && instance.priority < work.priority,
        );
        const victims = fewestVictims(lacking, lower);
        if (victims === undefined) continue;
        if (best === undefined || isCheaper(victims, best.victims)) best = { position, victims };
        if (victims.length === 0) break;
      }
      if (best === undefined) return undefined;
      if (best.victims.length > 0 && ++count > preemptionsMax) return undefined;

      const { position, victims } = best;
      for (const victim of victims) {
        chosen.add(victim);
        returning.set(position, addResources(returningAt(position), victim.resources));
      }
      return best;
    },
  };
}

const evictableAt = (pool: Pool, position: number): readonly Evictable[] =>
  pool.cells[position]?.evictable ?? [];

/** How much of something is missing, and how much of it an instance holds. */
interface Shortage {
  readonly amount: number;
  readonly heldBy: (instance: Evictable) => number;
}

/** What the cell still lacks when everything that stops already has gone. */
function lackingAt(pool: Pool, position: number, returning: Resources, need: Resources): Shortage[] {
  const free: Resources = {
    memoryMb: at(pool.freeMemoryMb, position),
    diskMb: at(pool.freeDiskMb, position),
    containers: at(pool.freeContainers, position),
  };
  return resourceNames.map((name) => ({
    amount: need[name] - free[name] - returning[name],
    heldBy: ({ resources }) => resources[name],
  }));
}

/**
 * The same for devices.
 * @param chosen instances that this auction stops
 */
function devicesLackingAt(
  pool: Pool,
  position: number,
  { devices }: Needs,
  chosen: ReadonlySet<Evictable>,
): Shortage[] {
  const going = evictableAt(pool, position).filter((instance) => instance.leaving || chosen.has(instance));
  return [...devices].map(([name, count]) => {
    const heldBy = (instance: Evictable): number => instance.devices?.get(name) ?? 0;
    return {
      amount: count - freeDevicesOn(pool.seats[position] as Seat, name) - sumOf(going, heldBy),
      heldBy,
    };
  });
}

const sumOf = <T>(items: readonly T[], amountOf: (item: T) => number): number =>
  items.reduce((sum, item) => sum + amountOf(item), 0);

/**
 * Takes the most useful instances first, then lets off those that turn out not to be needed. The result is exact when
 * only one resource is short.
 */
function fewestVictims(shortages: readonly Shortage[], from: readonly Evictable[]): Evictable[] | undefined {
  const lacking = shortages.filter(({ amount }) => amount > 0);
  if (lacking.length === 0) return [];
  const help = (instance: Evictable): number =>
    sumOf(lacking, ({ amount, heldBy }) => Math.min(heldBy(instance), amount) / amount);
  const covers = (victims: readonly Evictable[]): boolean =>
    lacking.every(({ amount, heldBy }) => sumOf(victims, heldBy) >= amount);
  const ordered = from
    .map((instance) => ({ instance, help: help(instance) }))
    .sort((a, b) => b.help - a.help || inOrder(a.instance, b.instance));
  let victims: Evictable[] = [];
  for (const { instance } of ordered) {
    victims.push(instance);
    if (covers(victims)) break;
  }
  if (!covers(victims)) return undefined;

  for (const victim of victims.toReversed()) {
    const others = victims.filter((other) => other !== victim);
    if (covers(others)) victims = others;
  }
  return victims;
}

/** The least important first, then by name, so that the order of the input does not matter. */
function inOrder(a: Evictable, b: Evictable): number {
  return a.priority - b.priority || (a.guid < b.guid ? -1 : a.guid > b.guid ? 1 : a.index - b.index);
}

function isCheaper(a: readonly Evictable[], b: readonly Evictable[]): boolean {
  if (a.length !== b.length) return a.length < b.length;
  const worth = (victims: readonly Evictable[]): number =>
    victims.reduce((sum, { priority }) => sum + priority, 0);
  return worth(a) < worth(b);
}
