/** Selects the cells to query in a log search, and lists those that may have logs but cannot be queried. */
import { isNamed, type LogOwner } from '../../api/logs/log-filter.ts';
import type { LogSearch, MissingLogs } from '../../api/logs/log-search.ts';
import { defaults } from '../../model/defaults.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { hostHas } from '../../model/host-features.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { awayCells } from '../away-cells.ts';

export interface CellsToAsk {
  /** `present` lists the matching instances and task attempts currently assigned to the cell. */
  readonly asked: readonly { readonly cellId: CellId; readonly present: string[] }[];
  readonly missing: readonly MissingLogs[];
  /** False if the records show that nothing matching ran on the cell, so its failure need not be reported. */
  mayHaveLines(cellId: CellId): boolean;
}

const awayText = 'the host that stores the logs is down';
const removedText = 'the host that stores the logs was removed from the cluster';

export function cellsToAsk(state: ClusterState, query: LogSearch): CellsToAsk {
  const { since: from, until: to } = query;
  const isWanted = (cellId: CellId): boolean => query.cell === undefined || query.cell === cellId;
  const present = presentOn(state, query);
  const seen = cellsInEvents(state, query);
  const mayHaveLines = (cellId: CellId): boolean =>
    query.cell === cellId || present.has(cellId) || (seen?.has(cellId) ?? true);
  const asked: CellsToAsk['asked'][number][] = [];
  const missing: MissingLogs[] = [];
  for (const [cellId, { value }] of state.cells) {
    if (!isWanted(cellId)) continue;
    const text =
      'the host does not keep logs from previous containers. For the cause, run on it: skep doctor';
    if (hostHas(value, 'logFiles')) asked.push({ cellId, present: present.get(cellId) ?? [] });
    else if (mayHaveLines(cellId)) missing.push({ reason: 'unsaved', cellId, from, to, text });
  }
  const away = awayCells(state);
  for (const { cellId, lostAt } of away) {
    // A partitioned host still runs its containers.
    const wasSilent = from !== undefined && from > lostAt && !present.has(cellId) && query.cell !== cellId;
    if (!isWanted(cellId) || wasSilent || !mayHaveLines(cellId)) continue;
    const end = present.has(cellId) || (from ?? 0) > lostAt ? to : Math.min(to ?? lostAt, lostAt);
    missing.push({ reason: 'away', cellId, from, to: end, text: awayText });
  }
  for (const [cellId, lastAt] of absentInEvents(state)) {
    if (!isWanted(cellId) || !mayHaveLines(cellId) || away.some((cell) => cell.cellId === cellId)) continue;
    // The brain has not marked the cell as lost yet.
    if (state.roster?.value.cells[cellId]) missing.push({ reason: 'away', cellId, from, to, text: awayText });
    else if (lastAt >= (from ?? 0))
      missing.push({
        reason: 'removed',
        cellId,
        from,
        to: Math.min(to ?? lastAt, lastAt),
        text: removedText,
      });
  }
  return { asked, missing, mayHaveLines };
}

/** Returns the absent cells that appear in events, each with the time of its last event. */
function absentInEvents(state: ClusterState): Map<CellId, number> {
  const absent = new Map<CellId, number>();
  for (const { cellId, at } of state.events.values())
    if (cellId !== undefined && !state.cells.has(cellId as CellId)) absent.set(cellId as CellId, at);
  return absent;
}

/** A deleted workload could have belonged to any application. */
function isAbout(state: ClusterState, query: LogSearch, owner: LogOwner): boolean {
  if (!isNamed(query, owner)) return false;
  const record =
    owner.kind === 'lrp'
      ? state.desired.get(owner.guid as ProcessGuid)
      : state.tasks.get(owner.guid as TaskGuid);
  return query.application === undefined || (record?.value.domain ?? query.application) === query.application;
}

function presentOn(state: ClusterState, query: LogSearch): Map<CellId, string[]> {
  const found = new Map<CellId, string[]>();
  const add = (cellId: CellId | undefined, id: string | undefined, owner: LogOwner): void => {
    if (cellId === undefined || id === undefined || !isAbout(state, query, owner)) return;
    found
      .set(cellId, found.get(cellId) ?? [])
      .get(cellId)
      ?.push(id);
  };
  for (const [cellId, claims] of state.claimsByCell) {
    for (const { record } of claims.values()) {
      const { guid, index, instanceGuid } = record.value;
      add(cellId, instanceGuid, { kind: 'lrp', guid, index });
    }
  }
  for (const { value } of state.tasks.values())
    add(value.cellId, value.attempt, { kind: 'task', guid: value.guid, index: 0 });
  return found;
}

/** Returns the cells where matching workloads ran, or undefined if the event log no longer covers the period. */
function cellsInEvents(state: ClusterState, query: LogSearch): Set<string> | undefined {
  const [oldest] = state.events.values();
  const isFull = state.events.size >= defaults.eventsThinned;
  // A plain tail query is not concerned with lines older than the event log.
  const from = query.since ?? (query.tail === undefined || query.grep !== undefined ? 0 : query.until);
  if (isFull && from !== undefined && from < (oldest?.at ?? 0)) return undefined;
  const cells = new Set<string>();
  for (const event of state.events.values()) {
    const owner = ownerOf(event);
    if (owner && event.cellId !== undefined && isAbout(state, query, owner)) cells.add(event.cellId);
  }
  return cells;
}

function ownerOf({ type, subject }: ClusterEvent): LogOwner | undefined {
  if (type.startsWith('task.')) return { kind: 'task', guid: subject, index: 0 };
  const [guid = '', index] = subject.split('/');
  return type.startsWith('instance.') ? { kind: 'lrp', guid, index: Number(index) } : undefined;
}
