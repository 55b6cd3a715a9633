/** Generates the keys of new events, so that a server's events sort in the order it recorded them. */

import { type Rng, randomName } from '../base/core/rng.ts';
import { eventKey } from './core/keys.ts';

/** One counter per random source. A process has a single source, and simulated servers each have their own. */
const counters = new WeakMap<Rng, number>();

/** The counter orders events with the same timestamp. The random suffix separates those of different servers. */
export function newEventKey(at: number, rng: Rng): string {
  const count = (counters.get(rng) ?? 0) + 1;
  counters.set(rng, count);

  return eventKey(at, `${count.toString(36).padStart(7, '0')}${randomName(rng, 6)}`);
}
