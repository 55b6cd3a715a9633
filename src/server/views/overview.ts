/** Selects the LRPs for the terminal UI's first page without scanning them all. */

import type { ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Each list needs its own instance, which remembers the selected LRPs. */
export class Overview {
  readonly #kept = new Set<ProcessGuid>();

  /** Resets the selection. Application services come first, and other LRPs fill the remaining slots. */
  keys(state: ClusterState, most: number): ProcessGuid[] {
    this.#kept.clear();
    const first: ProcessGuid[] = [];
    for (const guid of state.order.desired.from(undefined)) if (first.push(guid) >= most) break;
    return [...servicesOf(state), ...first, ...state.lrpWatch.unwell.keys()];
  }

  /** Adds the LRP if a slot is free, and returns whether it is listed. */
  admit(state: ClusterState, guid: ProcessGuid, most: number): boolean {
    const desired = state.desired.get(guid)?.value;
    if (desired === undefined) this.#kept.delete(guid);
    else if (this.#kept.size < most || state.applications.has(desired.domain)) this.#kept.add(guid);
    return this.#kept.has(guid) || state.lrpWatch.unwell.has(guid);
  }
}

export const servicesOf = ({ applications }: ClusterState): ProcessGuid[] =>
  [...applications.values()].flatMap(({ value }) => value.services.map(({ guid }) => guid));
