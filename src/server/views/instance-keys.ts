/** The keys of the list of instances, and which of them a change affects. */

import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { ActualSlot } from '../../store/core/keys.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import { type Labels, labelText, noLabels, RosterChanges, type Scope } from './source.ts';

const slots: readonly ActualSlot[] = ['ordinary', 'suspect', 'evacuating'];

/** Builds a row key: `web/2`, `web/2/suspect` or `web/2/evacuating`. */
export function keyOf(guid: string, index: number, slot: ActualSlot): string {
  return slot === 'ordinary' ? `${guid}/${index}` : `${guid}/${index}/${slot}`;
}

function* keysOfLrp(guid: string, indexes: ReadonlyMap<number, ActualSlots> | undefined): Generator<string> {
  for (const [index, held] of indexes ?? []) {
    for (const slot of slots) if (held[slot] !== undefined) yield keyOf(guid, index, slot);
  }
}

function* claimsOn(state: ClusterState, cell: string): Generator<string> {
  for (const ref of state.claimsByCell.get(cell as CellId)?.values() ?? []) {
    yield keyOf(ref.guid, ref.index, ref.slot);
  }
}

/** Tracks the state needed to find affected rows. Each list has its own instance. */
export class InstanceKeys {
  readonly #roster = new RosterChanges();
  /** The LRP labels that a filter has read, kept to detect changes. */
  readonly #asked = new Map<ProcessGuid, string>();
  /** Rows of suspect and evacuating instances. */
  readonly #extras = new Set<string>();

  *all(state: ClusterState, { guid, cell }: Scope): Generator<string> {
    if (guid !== undefined) yield* keysOfLrp(guid, state.actual.get(guid as ProcessGuid));
    else if (cell !== undefined) yield* claimsOn(state, cell);
    else for (const [each, indexes] of state.actual) yield* keysOfLrp(each, indexes);
  }

  *touched(touched: Touched, state: ClusterState, { guid: only }: Scope): Generator<string> {
    for (const [guid, indexes] of touched.lrps) {
      if (only !== undefined && guid !== only) continue;
      if (indexes.has(-1)) yield* this.#changedLabels(state, guid);
      for (const index of indexes) if (index >= 0) yield* this.#records(state, guid, index);
    }
    // A cell change affects its instances' rows, which show its zone.
    for (const cellId of touched.cells) yield* claimsOn(state, cellId);
    for (const cellId of this.#roster.after(state)) yield* claimsOn(state, cellId);
  }

  /** Remembers the row of a suspect or evacuating instance. */
  noteExtra(key: string): void {
    this.#extras.add(key);
  }

  /** The labels for a filter. From now on, a change of them affects all rows of the LRP. */
  labelsOf(state: ClusterState, guid: ProcessGuid): Labels {
    const labels = labelsNow(state, guid);
    this.#asked.set(guid, labelText(labels));
    return labels;
  }

  *#records(state: ClusterState, guid: ProcessGuid, index: number): Generator<string> {
    const held = state.actual.get(guid)?.get(index);
    yield keyOf(guid, index, 'ordinary');
    for (const slot of ['suspect', 'evacuating'] as const) {
      if (held?.[slot] === undefined && this.#extras.size === 0) continue;
      const key = keyOf(guid, index, slot);
      if (this.#extras.delete(key) || held?.[slot] !== undefined) yield key;
    }
  }

  *#changedLabels(state: ClusterState, guid: ProcessGuid): Generator<string> {
    const before = this.#asked.get(guid);
    if (before === undefined || before === labelText(labelsNow(state, guid))) return;
    this.#asked.delete(guid);
    yield* keysOfLrp(guid, state.actual.get(guid));
  }
}

const labelsNow = (state: ClusterState, guid: ProcessGuid): Labels =>
  state.desired.get(guid)?.value.labels ?? noLabels;
