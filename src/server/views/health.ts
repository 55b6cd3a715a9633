/** Context needed to compute the `health` and `why` columns. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { pullOn, stepOn } from '../../model/cell.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { RowFacts, RowHealth } from '../../wording/workloads/row-health.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import type { LrpCounter } from './lrp-counts.ts';
import { clipText, type Values } from './source.ts';

/** The version of each host that is refused as too old. */
export type RefusedHosts = ReadonlyMap<CellId, string>;

/** Dependencies shared by all row sources. */
export interface SourceContext {
  readonly counter: LrpCounter;
  readonly figures: LiveMetrics;
  now(): Millis;
  refusedHosts(): RefusedHosts;
}

export const healthValues = ({ health, why }: RowHealth): Values => ({ health, why: clipText(why) });

export const rowFacts = (state: ClusterState, { figures, now }: SourceContext): RowFacts => ({
  now: now(),
  lostWith: (wanted) =>
    Object.entries(state.roster?.value.cells ?? {}).flatMap(([name, { lostAt, tags = [] }]) => {
      const isLost = lostAt !== undefined && !state.cells.has(name as CellId);
      return isLost && wanted.every((tag) => tags.includes(tag)) ? [name as CellId] : [];
    }),
  stepOn: (cellId, guid) => stepOn(state.cells, cellId, guid),
  pullOn: (cellId, image) => pullOn(state.cells, cellId, image),
  memoryOf: ({ cellId, instanceGuid }: ActualLrp) =>
    figures.of(cellId, instanceGuid)?.memoryLimitPercent ?? null,
});
