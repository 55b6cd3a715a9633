/** The interface for the rows of one kind of list, with some helpers. */

import type { ContainerMetrics } from '../../api/cells/usage-shapes.ts';
import type { Severity } from '../../api/views/view-columns.ts';
import type { Scalar, ViewQuery } from '../../api/views/view-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import type { IndexRecords } from '../../model/instance-problem.ts';
import type { Roster } from '../../model/roster.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import type { Measurable } from '../live-metrics.ts';

export type Scope = NonNullable<ViewQuery['scope']>;
export type Values = Readonly<Record<string, Scalar>>;
export type Labels = Readonly<Record<string, string>>;

/** It keeps no rows, but makes each row from the state. That costs the same in a small and a large cluster. */
export interface ViewSource {
  /** The column that shows the key itself, if there is one. To sort by it needs no rows. */
  readonly keyColumn: string | undefined;
  /** The limits that this list supports. */
  readonly scopes: readonly (keyof Scope)[];
  /** The keys of all rows, and perhaps some more; `stateOf` decides. The state may change while they are read. */
  keys(state: ClusterState, scope: Scope): Iterable<string>;
  /** The keys of rows that a change may affect. Called once for each change. */
  touched(touched: Touched, state: ClusterState, scope: Scope): Iterable<string>;
  /** About how many keys there are, to show the progress. */
  estimate(state: ClusterState, scope: Scope): number;
  /** The state of a row. '': this list has no states. Undefined: there is no such row. */
  stateOf(state: ClusterState, key: string, scope: Scope): string | undefined;
  /** The value of column `health`, without the others. Absent: the list has no such column. */
  healthOf?(state: ClusterState, key: string): Severity | undefined;
  /** The values by column id. Undefined: there is no such row. */
  values(state: ClusterState, key: string): Values | undefined;
  labels(state: ClusterState, key: string): Labels;
  /** Only the columns of `usedValues`. This is much cheaper than the whole row. */
  used?(state: ClusterState, key: string): Values;
  /** The containers or the host whose metrics a row shows. Absent: this list has no metrics. */
  measured?(state: ClusterState, key: string): Iterable<Measurable>;
  /** The keys of the rows that show these containers of a cell, or its host. Present if `measured` is. */
  showing?(state: ClusterState, cellId: CellId, containers: readonly string[]): Iterable<string>;
}

/** The columns about what containers use now. */
export function usedValues(metrics: ContainerMetrics | undefined): Values {
  const { cpuPercent = null, memoryMb = null, memoryLimitPercent = null } = metrics ?? {};
  return {
    cpu: rounded(cpuPercent),
    // A small container needs some memory, too.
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

/** Texts of workloads can have 50 kB. A row contains only the beginning. */
const textMaxChars = 400;

export function clipText(text: string): string {
  return text.length <= textMaxChars ? text : `${text.slice(0, textMaxChars - 1)}…`;
}

/** `app=web,tier=front`, sorted by name. */
export function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return pairs.map(([name, value]) => (value === '' ? name : `${name}=${value}`)).join(',');
}

export const noLabels: Labels = {};

// The roster is one record for all cells. So whoever shows parts of it must compare the old and the new one. While it
// does not change, this costs nothing.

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
