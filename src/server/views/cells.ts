/** The cell list. Includes offline cells that still have workloads, are expected back, or are cordoned or drained. */

import type { HostMetrics } from '../../api/cells/usage-shapes.ts';
import { outerOf } from '../../model/address.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import { type HostRecords, hostState } from '../../model/display-state.ts';
import { type CellId, instanceName } from '../../model/ids.ts';
import { noNewContainers } from '../../model/new-containers.ts';
import { rootlessText } from '../../model/rootless.ts';
import { memberOf, zoneOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { RowHealth } from '../../wording/workloads/row-health.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { cellHealth } from './core/cell-health.ts';
import { healthValues, type SourceContext } from './health.ts';
import { cellView } from './rows.ts';
import { clipText, labelText, RosterChanges, rounded, type Values, type ViewSource } from './source.ts';

interface Known extends HostRecords {
  readonly spec: CellSpec | undefined;
  readonly lostAt: number | undefined;
}

/** Returns what is known about a cell, or undefined if it has left the cluster. */
function known(state: ClusterState, cellId: CellId): Known | undefined {
  const presence = state.cells.get(cellId)?.value;
  const spec = state.cellSpecs.get(cellId)?.value;
  const instances = state.claimsByCell.get(cellId)?.size ?? 0;
  const tasks = state.tasksByCell.get(cellId)?.size ?? 0;
  const member = memberOf(state, cellId);
  const isTold = spec?.cordon !== undefined || spec?.drain !== undefined;
  if (presence === undefined && instances + tasks === 0 && member === undefined && !isTold) return undefined;
  return { presence, spec, instances, tasks, lostAt: member?.lostAt };
}

/** Maximum number of workloads named in a reason. */
const namedMax = 3;

function healthOf(state: ClusterState, cellId: CellId, cell: Known, metrics: LiveMetrics): RowHealth {
  const { presence, spec, instances, tasks } = cell;
  const ran = presence === undefined ? workNames(state, cellId) : [];
  const diskPercent = presence && metrics.ofHost(cellId)?.diskPercent;
  return cellHealth({ state: hostState(cell), presence, spec, work: instances + tasks, ran, diskPercent });
}

function workNames(state: ClusterState, cellId: CellId): string[] {
  const names: string[] = [...(state.tasksByCell.get(cellId) ?? [])].slice(0, namedMax);
  for (const { guid, index } of state.claimsByCell.get(cellId)?.values() ?? []) {
    if (names.length >= namedMax) break;
    names.push(state.desired.get(guid)?.value.instances === 1 ? guid : instanceName(guid, index));
  }
  return names;
}

function reasonOf({ presence, spec, instances, tasks }: Known): string {
  const reasons: string[] = [];
  if (presence === undefined) {
    const holds = instances + tasks === 0 ? '' : `, with ${instances} instances and ${tasks} tasks`;
    reasons.push(`its agent is down${holds}`);
  } else if (!presence.engine.ok)
    reasons.push(presence.engine.reason ?? 'the container engine is not responding');
  const fullDisk = noNewContainers(presence?.troubles);
  if (fullDisk !== undefined) reasons.push(fullDisk);
  const told = spec?.drain ?? spec?.cordon;
  if (told !== undefined) {
    const word = spec?.drain === undefined ? 'cordoned' : 'drained';
    reasons.push(`${word} by ${told.by}${told.reason === '' ? '' : `: ${told.reason}`}`);
  }
  if (presence?.rootless !== undefined) reasons.push(rootlessText(presence.rootless));
  return clipText(reasons.join('; '));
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

export function cellsSource({ figures }: SourceContext): ViewSource {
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
    estimate: (state, { cell }) => (cell === undefined ? state.cells.size : 1),
    stateOf(state, id, { cell }) {
      if (cell !== undefined && cell !== id) return undefined;
      const found = known(state, id as CellId);
      return found && hostState(found);
    },
    healthOf(state, id) {
      const found = known(state, id as CellId);
      return found && healthOf(state, id as CellId, found, figures).health;
    },
    values(state, id) {
      const cellId = id as CellId;
      const found = known(state, cellId);
      if (found === undefined) return undefined;
      return {
        ...away,
        ...usage(state, cellId),
        cell: id,
        state: hostState(found),
        zone: zoneOf(state, cellId),
        instances: found.instances,
        tasks: found.tasks,
        reason: reasonOf(found),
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
