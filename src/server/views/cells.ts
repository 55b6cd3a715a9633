/** The cell list. Includes offline cells that still have workloads, are expected back, or are cordoned or drained. */

import type { HostMetrics } from '../../api/cells/usage-shapes.ts';
import { outerOf } from '../../model/address.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import { type HostRecords, hostState } from '../../model/display-state.ts';
import { type CellId, instanceName } from '../../model/ids.ts';
import { memberOf, zoneOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostReason, refusedReason, requestedBy } from '../../wording/descriptions/host-status.ts';
import type { RowHealth } from '../../wording/workloads/row-health.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { cellHealth } from './core/cell-health.ts';
import { healthValues, type RefusedHosts, type SourceContext } from './health.ts';
import { cellView } from './rows.ts';
import { clipText, labelText, RosterChanges, rounded, type Values, type ViewSource } from './source.ts';

interface Known extends HostRecords {
  readonly spec: CellSpec | undefined;
  readonly lostAt: number | undefined;
}

/** Returns what is known about a cell, or undefined if it has left the cluster. */
function known(state: ClusterState, cellId: CellId, refused: RefusedHosts): Known | undefined {
  const presence = state.cells.get(cellId)?.value;
  const spec = state.cellSpecs.get(cellId)?.value;
  const instances = state.claimsByCell.get(cellId)?.size ?? 0;
  const tasks = state.tasksByCell.get(cellId)?.size ?? 0;
  const member = memberOf(state, cellId);
  const isTold = spec?.cordon !== undefined || spec?.drain !== undefined;
  if (presence === undefined && instances + tasks === 0 && member === undefined && !isTold) return undefined;
  const refusedVersion = presence === undefined ? refused.get(cellId) : undefined;
  return { presence, spec, instances, tasks, refusedVersion, lostAt: member?.lostAt };
}

/** Maximum number of workloads named in a reason. */
const namedMax = 3;

function healthOf(state: ClusterState, cellId: CellId, cell: Known, metrics: LiveMetrics): RowHealth {
  const { presence, instances, tasks } = cell;
  const ran = presence === undefined ? workNames(state, cellId) : [];
  const diskPercent = presence && metrics.ofHost(cellId)?.diskPercent;
  return cellHealth({ ...cell, state: hostState(cell), work: instances + tasks, ran, diskPercent });
}

function workNames(state: ClusterState, cellId: CellId): string[] {
  const names: string[] = [...(state.tasksByCell.get(cellId) ?? [])].slice(0, namedMax);
  for (const { guid, index } of state.claimsByCell.get(cellId)?.values() ?? []) {
    if (names.length >= namedMax) break;
    names.push(state.desired.get(guid)?.value.instances === 1 ? guid : instanceName(guid, index));
  }
  return names;
}

function reasonOf({ presence, ...cell }: Known): string {
  if (presence !== undefined) return hostReason({ presence, ...cell });
  const { spec, instances, tasks, refusedVersion } = cell;
  if (refusedVersion !== undefined) return refusedReason(refusedVersion);
  const holds = instances + tasks === 0 ? '' : `, with ${instances} instances and ${tasks} tasks`;
  const request = spec?.drain ?? spec?.cordon;
  return `its agent is down${holds}${request ? `; ${spec?.drain ? 'drained' : 'cordoned'} ${requestedBy(request)}` : ''}`;
}

const percent = (used: number, capacity: number): number | null =>
  capacity === 0 ? null : Math.round((used / capacity) * 100);

function usage(state: ClusterState, cellId: CellId): Values {
  const view = cellView(state, cellId);
  if (view === undefined) return { evacuating: null, memoryPercent: null, memoryUsedMb: null };
  const { used, presence } = view;
  return {
    evacuating: view.evacuating,
    memoryPercent: percent(used.memoryMb, presence.capacity.memoryMb),
    memoryUsedMb: used.memoryMb,
    memoryMb: presence.capacity.memoryMb,
    diskPercent: percent(used.diskMb, presence.capacity.diskMb),
    containersPercent: percent(used.containers, presence.capacity.containers),
    address: clipText(outerOf(presence)),
    engine: clipText(presence.engine.name),
    version: clipText(presence.version),
    platform: clipText(`${presence.os}/${presence.arch}`),
    labels: clipText(labelText(cellLabels(presence, state.cellSpecs.get(presence.cellId)?.value))),
  };
}

const away: Values = {
  memoryMb: null,
  diskPercent: null,
  containersPercent: null,
  address: '',
  engine: '',
  version: '',
  platform: '',
  labels: '',
};

function hostValues(host: HostMetrics | undefined): Values {
  return {
    hostCpuPercent: rounded(host?.cpuPercent ?? null),
    hostMemoryPercent: rounded(host?.memoryPercent ?? null),
    hostDiskPercent: rounded(host?.diskPercent ?? null),
  };
}

export function cellsSource({ figures, refusedHosts }: SourceContext): ViewSource {
  let refused = refusedHosts();
  const roster = new RosterChanges();

  return {
    keyColumn: 'cell',
    scopes: ['cell'],
    keys(state, { cell }) {
      if (cell !== undefined) return [cell];
      const { cells, cellSpecs, claimsByCell, tasksByCell } = state;
      const maps = [cells, cellSpecs, claimsByCell, tasksByCell];
      return new Set<string>([
        ...maps.flatMap((map) => [...map.keys()]),
        ...Object.keys(state.roster?.value.cells ?? {}),
      ]);
    },
    *touched(touched, state) {
      yield* touched.cells;
      yield* touched.assignments.keys();
      yield* roster.after(state);
    },
    poll() {
      const before = refused;
      refused = refusedHosts();
      return [...before.keys(), ...refused.keys()].filter((host) => before.get(host) !== refused.get(host));
    },
    estimate: (state, { cell }) => (cell === undefined ? state.cells.size : 1),
    stateOf(state, id, { cell }) {
      if (cell !== undefined && cell !== id) return undefined;
      const found = known(state, id as CellId, refused);
      return found && hostState(found);
    },
    healthOf(state, id) {
      const found = known(state, id as CellId, refused);
      return found && healthOf(state, id as CellId, found, figures).health;
    },
    values(state, id) {
      const cellId = id as CellId;
      const found = known(state, cellId, refused);
      if (found === undefined) return undefined;
      return {
        ...away,
        ...usage(state, cellId),
        cell: id,
        state: hostState(found),
        zone: zoneOf(state, cellId),
        instances: found.instances,
        tasks: found.tasks,
        reason: clipText(reasonOf(found)),
        since: found.presence?.registeredAt ?? found.lostAt ?? null,
        ...hostValues(found.presence && figures.ofHost(cellId)),
        ...healthValues(healthOf(state, cellId, found, figures)),
      };
    },
    measured: (_state, id) => [{ cellId: id as CellId }],
    showing: (_state, cellId) => [cellId],
    labels: (state, id) =>
      cellLabels(state.cells.get(id as CellId)?.value ?? {}, state.cellSpecs.get(id as CellId)?.value),
  };
}
