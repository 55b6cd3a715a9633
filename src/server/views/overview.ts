/** Chooses the LRPs for the first page of the terminal UI, without a look at all the others. */

import type { ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Each list has its own, because it remembers which LRPs have filled it. */
export class Overview {
  readonly #kept = new Set<ProcessGuid>();

  /** Begins anew. Applications come first, so that other LRPs get only the room that they leave. */
  keys(state: ClusterState, most: number): ProcessGuid[] {
    this.#kept.clear();
    const first: ProcessGuid[] = [];
    for (const guid of state.order.desired.from(undefined)) if (first.push(guid) >= most) break;
    return [...servicesOf(state), ...first, ...state.lrpWatch.unwell.keys()];
  }

  /** Gives the LRP a place if there is room for it. */
  admit(state: ClusterState, guid: ProcessGuid, most: number): boolean {
    const desired = state.desired.get(guid)?.value;
    if (desired === undefined) this.#kept.delete(guid);
    else if (this.#kept.size < most || state.applications.has(desired.domain)) this.#kept.add(guid);
    return this.#kept.has(guid) || state.lrpWatch.unwell.has(guid);
  }
}

export const servicesOf = ({ applications }: ClusterState): ProcessGuid[] =>
  [...applications.values()].flatMap(({ value }) => value.services.map(({ guid }) => guid));
