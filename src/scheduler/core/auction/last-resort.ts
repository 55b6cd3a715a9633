/**
 * Last-resort cells: those where the LRP keeps crashing, and those not responding to the leader. Crashes come from
 * stored records, so they survive a leader change.
 */

import type { LrpWork } from '../../../model/auction.ts';
import { type CrashHistory, faultyCells } from '../../../model/crash-history.ts';
import type { CellId, Millis, ProcessGuid } from '../../../model/ids.ts';
import { cellWithData } from '../../../model/image-data.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** The cells on which an LRP keeps crashing, with the crash counts. */
export function faultyCellsOf(
  state: Pick<ClusterState, 'actual'>,
  guid: ProcessGuid,
  now: Millis,
): ReadonlyMap<CellId, number> {
  const histories: CrashHistory[] = [];
  for (const { ordinary } of state.actual.get(guid)?.values() ?? []) {
    const crashes = ordinary?.value.crashes;
    if (crashes !== undefined) histories.push(crashes);
  }
  // Fast path for an LRP that has never crashed.
  return histories.length === 0 ? none : faultyCells(histories, now);
}

const none: ReadonlyMap<CellId, number> = new Map();

/**
 * Returns the positions of unresponsive cells, or undefined if none or all are. If all are, the leader itself is
 * probably partitioned.
 */
export function unheardAt(
  positions: ReadonlyMap<CellId, number>,
  unheard: ReadonlySet<CellId> = new Set(),
): ReadonlySet<number> | undefined {
  const found = [...unheard].flatMap((cellId) => positions.get(cellId) ?? []);
  return found.length === 0 || found.length === positions.size ? undefined : new Set(found);
}

/** Annotates workloads with the cells where their LRP keeps crashing, and the cell with their data. Cached per LRP. */
export function lastResorts(state: ClusterState, now: Millis): (work: LrpWork) => LrpWork {
  const known = new Map<ProcessGuid, ReadonlySet<CellId> | undefined>();
  return (plain) => {
    const indexes = state.actual.get(plain.guid);
    const record = indexes?.get(plain.index)?.ordinary;
    const dataOn =
      record &&
      (cellWithData(record.value) ?? state.applications.get(record.value.domain)?.value.apply.preferredHost);
    const work = dataOn === undefined ? plain : { ...plain, dataOn };
    // Most LRPs have one instance that never crashed, which is cheaper to check than to cache.
    if (indexes?.size === 1 && record !== undefined && record.value.crashes === undefined) return work;

    if (!known.has(work.guid)) {
      const faulty = faultyCellsOf(state, work.guid, now);
      known.set(work.guid, faulty.size === 0 ? undefined : new Set(faulty.keys()));
    }
    const lastResort = known.get(work.guid);
    return lastResort === undefined ? work : { ...work, lastResort };
  };
}
