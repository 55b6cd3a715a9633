/**
 * Cells that are used only when no other cell can take the work: those on which the LRP crashed again and again, and
 * those that the leader does not hear. Crashes come from the records, so a new leader knows them too.
 */

import type { LrpWork } from '../../../model/auction.ts';
import { type CrashHistory, faultyCells } from '../../../model/crash-history.ts';
import type { CellId, Millis, ProcessGuid } from '../../../model/ids.ts';
import { cellWithData } from '../../../model/image-data.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** The cells on which one LRP keeps crashing, and how often it did. */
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
  // The usual case: it never crashed.
  return histories.length === 0 ? none : faultyCells(histories, now);
}

const none: ReadonlyMap<CellId, number> = new Map();

/**
 * Positions of the cells that the leader does not hear. Undefined when it hears all of them or none. If it hears none,
 * the leader itself is probably cut off, and this says nothing about the cells.
 */
export function unheardAt(
  positions: ReadonlyMap<CellId, number>,
  unheard: ReadonlySet<CellId> = new Set(),
): ReadonlySet<number> | undefined {
  const found = [...unheard].flatMap((cellId) => positions.get(cellId) ?? []);
  return found.length === 0 || found.length === positions.size ? undefined : new Set(found);
}

/** Adds to work the cells on which its LRP keeps crashing, and the one with its data. Each LRP is looked at once. */
export function lastResorts(state: ClusterState, now: Millis): (work: LrpWork) => LrpWork {
  const known = new Map<ProcessGuid, ReadonlySet<CellId> | undefined>();
  return (plain) => {
    const indexes = state.actual.get(plain.guid);
    const record = indexes?.get(plain.index)?.ordinary;
    const dataOn = record && cellWithData(record.value);
    const work = dataOn === undefined ? plain : { ...plain, dataOn };
    // Most LRPs have one instance that never crashed. To look is cheaper than to remember.
    if (indexes?.size === 1 && record !== undefined && record.value.crashes === undefined) return work;

    if (!known.has(work.guid)) {
      const faulty = faultyCellsOf(state, work.guid, now);
      known.set(work.guid, faulty.size === 0 ? undefined : new Set(faulty.keys()));
    }
    const lastResort = known.get(work.guid);
    return lastResort === undefined ? work : { ...work, lastResort };
  };
}
