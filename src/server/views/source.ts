/** The interface for the rows of one kind of list, with some helpers. */

import type { ContainerMetrics } from '../../api/cells/usage-shapes.ts';
import type { Severity } from '../../api/views/view-columns.ts';
import type { Scalar, ViewQuery } from '../../api/views/view-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import type { IndexRecords } from '../../model/instance-problem.ts';
import type { Roster } from '../../model/roster.ts';
import type { Task } from '../../model/task.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import type { Measurable } from '../live-metrics.ts';

export type Scope = NonNullable<ViewQuery['scope']>;
export type Values = Readonly<Record<string, Scalar>>;
export type Labels = Readonly<Record<string, string>>;

/** Builds each row from the state on demand, at a cost independent of cluster size. */
export interface ViewSource {
  /** The column that shows the row key, if any. Sorting by it does not require building rows. */
  readonly keyColumn: string | undefined;
  /** The scope filters that this list supports. */
  readonly scopes: readonly (keyof Scope)[];
  /** The keys of all rows, and perhaps some more; `stateOf` decides. The state may change while they are read. */
  keys(state: ClusterState, scope: Scope): Iterable<string>;
  /** The keys of rows that a change may affect. Called once for each change. */
  touched(touched: Touched, state: ClusterState, scope: Scope): Iterable<string>;
  /** The keys of rows that have changed since the last call for a reason that is not in the store. */
  poll?(): readonly string[];
  /** About how many keys there are, to show the progress. */
  estimate(state: ClusterState, scope: Scope): number;
  /** Returns the row's state, '' if this list has no states, or undefined if the row does not exist. */
  stateOf(state: ClusterState, key: string, scope: Scope): string | undefined;
  /** Computes only the `health` column. Omitted for lists without one. */
  healthOf?(state: ClusterState, key: string): Severity | undefined;
  /** Returns the values by column ID, or undefined if the row does not exist. */
  values(state: ClusterState, key: string): Values | undefined;
  labels(state: ClusterState, key: string): Labels;
  /** Only the columns of `usedValues`. This is much cheaper than the whole row. */
  used?(state: ClusterState, key: string): Values;
  /** The containers or host whose metrics a row shows. Omitted for lists without metrics. */
  measured?(state: ClusterState, key: string): Iterable<Measurable>;
  /** The keys of the rows that show these containers of a cell, or its host. Present if `measured` is. */
  showing?(state: ClusterState, cellId: CellId, containers: readonly string[]): Iterable<string>;
}

/** The columns for current resource usage. */
export function usedValues(metrics: ContainerMetrics | undefined): Values {
  const { cpuPercent = null, memoryMb = null, memoryLimitPercent = null } = metrics ?? {};
  return {
    cpu: rounded(cpuPercent),
    // Never round a small container's memory down to 0.
    memoryUsedMb: memoryMb === null ? null : Math.max(1, Math.round(memoryMb)),
    memoryLimitPercent: rounded(memoryLimitPercent),
  };
}

export const rounded = (value: number | null): number | null => (value === null ? null : Math.round(value));

/** The records of an index without their revisions. */
export const valuesOf = (slots: ActualSlots | undefined): IndexRecords => ({
  ordinary: slots?.ordinary?.value,
  suspect: slots?.suspect?.value,
  evacuating: slots?.evacuating?.value,
});

/** Workload text can be 50 kB long, so rows truncate it. */
const textMaxChars = 400;

export function clipText(text: string): string {
  return text.length <= textMaxChars ? text : `${text.slice(0, textMaxChars - 1)}…`;
}

/** Formats labels sorted by name, such as `app=web,tier=front`. */
export function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return pairs.map(([name, value]) => (value === '' ? name : `${name}=${value}`)).join(',');
}

export const noLabels: Labels = {};

// Finds changed cells by diffing the roster, which is a single record. Costs nothing while it is unchanged.

export class RosterChanges {
  #known: Roster | undefined;

  /** Cells that changed in the roster since the last call. */
  after(state: ClusterState): CellId[] {
    const roster = state.roster?.value;
    if (roster === this.#known) return [];
    const before = this.#known?.cells ?? {};
    const now = roster?.cells ?? {};
    this.#known = roster;
    const cellIds = [...new Set([...Object.keys(before), ...Object.keys(now)])] as CellId[];
    return cellIds.filter((cellId) => {
      const left = before[cellId];
      const right = now[cellId];
      const isThere = left !== undefined && right !== undefined;
      return !isThere || left.lostAt !== right.lostAt || left.zone !== right.zone;
    });
  }
}

export function isInScope(work: ActualLrp | Task, { guid, cell, domain }: Scope): boolean {
  if (guid !== undefined && work.guid !== guid) return false;
  if (cell !== undefined && work.cellId !== cell) return false;
  return domain === undefined || work.domain === domain;
}
