/**
 * Chooses instances to evict for a higher-priority workload: the fewest on one cell, then the lowest priority. Tasks
 * are never evicted, because they run at most once.
 */

import { sumBy } from '../../../base/core/collections.ts';
import type { Evictable, LrpWork } from '../../../model/auction.ts';
import type { Needs } from '../../../model/needs.ts';
import { addResources, noResources, type Resources, resourceNames } from '../../../model/resources.ts';
import type { Seat } from './filter.ts';
import { freeDevicesOn } from './need-filters.ts';
import { at, type Pool } from './pool.ts';

export interface Preemption {
  readonly position: number;
  /** Empty if instances that are already stopping free enough capacity. */
  readonly victims: readonly Evictable[];
}

export interface Preemptor {
  /** Returns undefined if no cell would have enough capacity even after evicting all lower priorities. */
  find(work: LrpWork, allows: (position: number) => boolean): Preemption | undefined;
}

/** Maximum preempting workloads per auction. The rest wait for the next one. */
const preemptionsMax = 200;

export function createPreemptor(pool: Pool): Preemptor {
  /** Capacity that will be freed on each cell and is not yet reserved. */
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

/** A resource shortfall, and how much of that resource an instance holds. */
interface Shortage {
  readonly amount: number;
  readonly heldBy: (instance: Evictable) => number;
}

/** Returns what the cell will still lack once its stopping instances are gone. */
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
 * Like `lackingAt`, for devices.
 * @param chosen instances that this auction evicts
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
      amount: count - freeDevicesOn(pool.seats[position] as Seat, name) - sumBy(going, heldBy),
      heldBy,
    };
  });
}

/**
 * Greedily picks the most useful victims, then spares any that are unnecessary. Optimal if only one resource is short.
 */
function fewestVictims(shortages: readonly Shortage[], from: readonly Evictable[]): Evictable[] | undefined {
  const lacking = shortages.filter(({ amount }) => amount > 0);
  if (lacking.length === 0) return [];
  const help = (instance: Evictable): number =>
    sumBy(lacking, ({ amount, heldBy }) => Math.min(heldBy(instance), amount) / amount);
  const covers = (victims: readonly Evictable[]): boolean =>
    lacking.every(({ amount, heldBy }) => sumBy(victims, heldBy) >= amount);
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
