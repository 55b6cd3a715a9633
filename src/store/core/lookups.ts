/** Looks up the records of an instance or a host in the cluster state. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { RosterMember } from '../../model/roster.ts';
import type { ClusterState } from './state.ts';
import type { ActualSlots } from './versioned.ts';

/** The records of one index, in order of precedence. */
export function recordsOf(slots: ActualSlots | undefined): ActualLrp[] {
  const records: ActualLrp[] = [];
  if (slots?.ordinary) records.push(slots.ordinary.value);
  if (slots?.suspect) records.push(slots.suspect.value);
  if (slots?.evacuating) records.push(slots.evacuating.value);
  return records;
}

/** Returns the host's roster entry. Uses `hasOwn` because a host could be named `constructor`. */
export function memberOf(state: ClusterState, cellId: CellId): RosterMember | undefined {
  const cells = state.roster?.value.cells ?? {};
  return Object.hasOwn(cells, cellId) ? cells[cellId] : undefined;
}

/** The zone of a cell, even if it is disconnected. */
export function zoneOf(state: ClusterState, cellId: CellId | undefined): string {
  if (cellId === undefined) return '';
  return state.cells.get(cellId)?.value.zone ?? memberOf(state, cellId)?.zone ?? '';
}

/** The ordinary record of each of a service's instances. */
export const instancesOf = ({ actual }: ClusterState, guid: ProcessGuid): ActualLrp[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => ordinary?.value ?? []);
