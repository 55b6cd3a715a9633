/** Derives each sink's status from its record and the cells' reports. */
import type { SinkReport } from '../../../api/log-sinks/sink-protocol.ts';
import type { SinkCell, SinkView } from '../../../api/log-sinks/sink-routes.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Sink } from '../../../model/sink.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** The last report of a cell that is connected to this server. */
type ReportOf = (cellId: CellId) => SinkReport | undefined;

const worstFirst = ['failing', 'behind', 'unknown', 'ok'] as const;

export const sinksOf = (state: ClusterState): Sink[] =>
  [...state.sinks.values()].map(({ value }) => value).sort((a, b) => (a.name < b.name ? -1 : 1));

export const shownSink = ({ v: _v, id: _id, version: _version, ...shown }: Sink) => shown;

export function sinkViews(state: ClusterState, reportOf: ReportOf): SinkView[] {
  if (state.sinks.size === 0) return [];
  const known = Object.keys(state.roster?.value.cells ?? {}) as CellId[];
  const cellIds = [...new Set([...state.cells.keys(), ...known])].sort();
  return sinksOf(state).map((sink) => {
    const cells = cellIds.map((cellId) => cellView(sink, cellId, reportOf(cellId)));
    const worst = worstFirst.find((one) => cells.some((cell) => cell.state === one));
    return { ...shownSink(sink), state: worst ?? 'unknown', cells };
  });
}

function cellView(sink: Sink, cellId: CellId, report: SinkReport | undefined): SinkCell {
  const own = report?.sinks.find(({ id, version }) => id === sink.id && version === sink.version);
  if (own === undefined) return { cellId, state: 'unknown' };
  const { id: _id, version: _version, ...progress } = own;
  return {
    cellId,
    state: progress.failure ? 'failing' : progress.behindMs > 0 ? 'behind' : 'ok',
    ...progress,
  };
}
