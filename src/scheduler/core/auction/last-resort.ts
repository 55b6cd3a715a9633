/**
 * Last-resort cells: those where the LRP keeps crashing, and those not responding to the leader. Crashes come from
 * stored records, so they survive a leader change.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { LrpWork } from '../../../model/auction.ts';
import { keepsFiles } from '../../../model/container-files.ts';
import { type CrashHistory, faultyCells } from '../../../model/crash-history.ts';
import type { CellId, Millis, ProcessGuid } from '../../../model/ids.ts';
import { cellWithData } from '../../../model/image-data.ts';
import { cellWithFiles } from '../../../store/core/container-files.ts';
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
  const faultyFor = (guid: ProcessGuid): ReadonlySet<CellId> | undefined => {
    if (!known.has(guid)) {
      const faulty = faultyCellsOf(state, guid, now);
      known.set(guid, faulty.size === 0 ? undefined : new Set(faulty.keys()));
    }
    return known.get(guid);
  };

  return (plain) => {
    const indexes = state.actual.get(plain.guid);
    const slots = indexes?.get(plain.index);
    const record = slots?.ordinary?.value;
    // Most LRPs have one instance that never crashed, which is cheaper to check than to cache.
    const isPlain = indexes?.size === 1 && record !== undefined && record.crashes === undefined;
    const lastResort = isPlain ? undefined : faultyFor(plain.guid);
    const dataOn =
      record &&
      (cellWithData(record) ??
        (slots?.evacuating === undefined ? cellToReturnTo(state, record, lastResort) : undefined) ??
        state.applications.get(record.domain)?.value.apply.preferredHost);
    const work = dataOn === undefined ? plain : { ...plain, dataOn };
    return lastResort === undefined ? work : { ...work, lastResort };
  };
}

/** The cell with a Compose service's previous container. An instance that keeps crashing stays only if it was healthy there. */
function cellToReturnTo(
  state: ClusterState,
  record: ActualLrp,
  faulty: ReadonlySet<CellId> | undefined,
): CellId | undefined {
  const lrp = record.state === 'RUNNING' ? undefined : state.desired.get(record.guid)?.value;
  if (lrp === undefined || !keepsFiles(lrp)) return undefined;
  if (record.imageData !== undefined) return record.imageData.cellId;

  // The cell reports an exit before it lists the container.
  const exitedOn = record.crashCause?.code === 'exited' ? record.crashes?.at(-1)?.cellId : undefined;
  const cellId = exitedOn ?? cellWithFiles(state, record.guid, record.index);
  return cellId !== undefined && faulty?.has(cellId) === true ? undefined : cellId;
}
