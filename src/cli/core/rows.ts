/** The columns of `ps`, `cells` and `task ls`. table.ts escapes the values. */

import type { AwayCell } from '../../api/cells/cell-shapes.ts';
import type { ContainerMetrics, HostMetrics } from '../../api/cells/usage-shapes.ts';
import type { CellView, InstanceView, LrpView } from '../../api/endpoints.ts';
import { formatMb } from '../../base/core/text.ts';
import { pullingWords } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { outerOf, withPort } from '../../model/address.ts';
import { hostState, offlineState } from '../../model/display-state.ts';
import { instanceName } from '../../model/instance-name.ts';
import { reservedDiskMb, reservedMb } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import { hostReason, refusedReason, requestedBy } from '../../wording/descriptions/host-status.ts';
import { instanceReason, instanceState } from '../../wording/descriptions/instance-status.ts';
import { taskReason, taskState } from '../../wording/descriptions/task-status.ts';
import { wantedPorts } from '../../wording/networking/service-text.ts';
import { asleepWords, isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { imageWithSidecars } from '../../wording/workloads/sidecar-text.ts';
import { formatAge, formatDuration } from './format.ts';
import type { Column } from './table.ts';

/** Rounds to an integer, since decimals would only fluctuate. Returns '' if the value is unknown. */
const rounded = (value: number | null | undefined): string =>
  value === null || value === undefined ? '' : String(Math.round(value));

/** Columns for current CPU and memory usage. */
function usageColumns<T extends { readonly usage?: ContainerMetrics | undefined }>(): Column<T>[] {
  const column = (title: string, cell: Column<T>['cell']): Column<T> => ({
    title,
    align: 'right',
    isLive: true,
    cell,
  });
  return [
    column('CPU%', ({ usage }) => rounded(usage?.cpuPercent)),
    column('MEM', ({ usage }) => {
      const { memoryMb = null } = usage ?? {};
      return memoryMb === null ? '' : formatMb(Math.max(1, Math.round(memoryMb)));
    }),
    column('MEM%', ({ usage }) => rounded(usage?.memoryLimitPercent)),
  ];
}

/** `ps`: each row is an LRP. */
export function lrpColumns(now: number): Column<LrpView>[] {
  return [
    { title: 'NAME', cell: (v) => v.desired.guid },
    { title: 'READY', align: 'right', cell: (v) => `${v.counts.ready}/${v.desired.instances}` },
    { title: 'STATE', cell: lrpState },
    { title: 'IMAGE', cell: (v) => imageWithSidecars(v.desired) },
    ...usageColumns<LrpView>(),
    {
      title: 'LIMIT',
      align: 'right',
      wideOnly: true,
      cell: (v) => (v.desired.memoryMb === 0 ? '-' : formatMb(reservedMb(v.desired))),
    },
    { title: 'PORTS', cell: (v) => wantedPorts(v.desired).join(',') },
    { title: 'DISK', align: 'right', wideOnly: true, cell: (v) => formatMb(reservedDiskMb(v.desired)) },
    { title: 'APP', wideOnly: true, cell: (v) => v.desired.domain },
    { title: 'COMMAND', wideOnly: true, cell: (v) => v.desired.action.args.join(' ') },
    { title: 'AGE', align: 'right', cell: (v) => formatAge(v.desired.createdAt, now) },
  ];
}

function lrpState({ desired, counts, rollout, pull, step }: LrpView): string {
  if (desired.removedAt !== undefined) return 'removing';
  const parts = isAsleep(desired) ? [asleepWords] : [];
  if (rollout?.to !== undefined && rollout.endedAt === undefined) parts.push(updateWord(rollout.phase));
  if (counts.crashed > 0) parts.push(`${counts.crashed} crashed`);
  const { crashing = 0 } = counts;
  if (crashing > 0) parts.push(`${crashing} ${crashing === 1 ? 'keeps' : 'keep'} crashing`);
  if (counts.unclaimed > 0) parts.push(`${counts.unclaimed} waiting`);
  if (counts.claimed > 0) parts.push(`${counts.claimed} starting`);
  if (step !== undefined) parts.push(step);
  if (pull !== undefined) parts.push(pullingWords(pull.progress));
  if (counts.running > counts.ready) parts.push(`${counts.running - counts.ready} not ready`);
  if (counts.stopping > 0) parts.push(`${counts.stopping} stopping`);
  if (counts.evacuating > 0) parts.push(`${counts.evacuating} being replaced`);
  if (counts.suspect > 0) parts.push(`${counts.suspect} ${desired.everyCell === true ? 'away' : 'suspect'}`);
  const { completed = 0 } = counts;
  if (completed > 0) parts.push(completed === desired.instances ? 'completed' : `${completed} completed`);
  if (parts.length > 0) return parts.join(', ');
  const range = desired.autoscale && `, autoscale ${desired.autoscale.min}..${desired.autoscale.max}`;
  if (desired.instances > 0) return `running${range ?? ''}`;
  return desired.everyCell === true ? 'no eligible host' : 'stopped';
}

/** A short label for an update's phase. */
export function updateWord(phase: string | undefined): string {
  if (phase === 'returning') return 'rolling back';
  return phase === 'paused' || phase === 'canary' ? 'update waiting' : 'updating';
}

/** The definition number the instance runs. Records omit it for the first definition. */
const definitionOf = ({ definition = 1 }: InstanceView): string => String(definition);

/**
 * `ps NAME`: each row is an instance.
 * @param rows all rows; DEFINITION is shown by default only if it differs between them
 */
export function instanceColumns(now: number, rows: readonly InstanceView[]): Column<InstanceView>[] {
  const restartText = (at: number): string =>
    at <= now ? 'about to restart' : `restart in ${formatDuration(at - now)}`;
  const isMixed = new Set(rows.map(definitionOf)).size > 1;
  return [
    { title: 'INSTANCE', cell: (lrp) => instanceName(lrp.guid, lrp.index) },
    { title: 'STATE', cell: instanceState },
    { title: 'DEFINITION', align: 'right', wideOnly: !isMixed, cell: definitionOf },
    {
      title: 'CELL',
      cell: (lrp) => lrp.cellId ?? (lrp.state === 'COMPLETED' ? lrp.completed?.cellId : '') ?? '',
    },
    { title: 'ADDRESS', cell: instanceAddress },
    ...usageColumns<InstanceView>(),
    { title: 'SINCE', align: 'right', cell: (lrp) => formatAge(lrp.since, now) },
    { title: 'CRASHES', align: 'right', cell: (lrp) => String(lrp.crashCount) },
    { title: 'INSTANCE GUID', wideOnly: true, cell: (lrp) => lrp.instanceGuid ?? '' },
    { title: 'CONTAINER', wideOnly: true, cell: (lrp) => lrp.containerId?.slice(0, 12) ?? '' },
    { title: 'WHY', cell: (lrp) => instanceReason(lrp, restartText) },
  ];
}

function instanceAddress(lrp: ActualLrp): string {
  const { netInfo } = lrp;
  return netInfo === undefined
    ? ''
    : netInfo.ports.map((port) => withPort(outerOf(netInfo), port.hostPort)).join(',');
}

/** `cells`: each row is a cell. */
export function cellColumns(now: number): Column<CellView>[] {
  const ratio = (used: number, capacity: number): string => `${formatMb(used)}/${formatMb(capacity)}`;
  const used = (title: string, of: (usage: HostMetrics) => number | null): Column<CellView> => ({
    title,
    align: 'right',
    isLive: true,
    cell: ({ usage }) => rounded(usage && of(usage)),
  });
  return [
    { title: 'CELL', cell: (v) => v.presence.cellId },
    { title: 'STATE', cell: hostState },
    { title: 'ZONE', cell: (v) => v.presence.zone },
    { title: 'INSTANCES', align: 'right', cell: (v) => String(v.instances) },
    { title: 'TASKS', align: 'right', cell: (v) => String(v.tasks) },
    { title: 'MEMORY', align: 'right', cell: (v) => ratio(v.used.memoryMb, v.presence.capacity.memoryMb) },
    { title: 'DISK', align: 'right', cell: (v) => ratio(v.used.diskMb, v.presence.capacity.diskMb) },
    {
      title: 'CONTAINERS',
      align: 'right',
      cell: (v) => `${v.used.containers}/${v.presence.capacity.containers}`,
    },
    used('CPU%', (usage) => usage.cpuPercent),
    used('MEM%', (usage) => usage.memoryPercent),
    used('DISK%', (usage) => usage.diskPercent),
    { title: 'ADDRESS', cell: (v) => outerOf(v.presence) },
    { title: 'OS/ARCH', wideOnly: true, cell: (v) => `${v.presence.os}/${v.presence.arch}` },
    { title: 'VERSION', wideOnly: true, cell: (v) => v.presence.version },
    { title: 'ENGINE', wideOnly: true, cell: (v) => v.presence.engine.name },
    { title: 'UP', align: 'right', cell: (v) => formatAge(v.presence.registeredAt, now) },
    { title: 'WHY', cell: hostReason },
  ];
}

/** Extends the `cells` columns to offline cells, which have fewer details. */
export function cellRowColumns(now: number): Column<CellView | AwayCell>[] {
  return cellColumns(now).map((column) => ({
    ...column,
    cell: (row) => ('presence' in row ? column.cell(row) : awayCellText(row, column.title, now)),
  }));
}

function awayCellText(cell: AwayCell, title: string, now: number): string {
  const { cellId, zone, drained, isUnheard, refusedVersion } = cell;
  switch (title) {
    case 'CELL':
      return cellId;
    case 'STATE': {
      const state = offlineState(refusedVersion, drained !== undefined);
      if (state === 'drained') return 'drained, off';
      return state === 'lost' && isUnheard === true ? 'not seen' : state;
    }
    case 'ZONE':
      return zone;
    case 'VERSION':
      return refusedVersion ?? '';
    case 'WHY':
      return awayReason(cell, now);
    default:
      return '';
  }
}

function awayReason({ lostAt, drained, isUnheard, refusedVersion }: AwayCell, now: number): string {
  if (refusedVersion !== undefined) return refusedReason(refusedVersion);
  if (drained !== undefined) return requestedBy(drained);
  const age = formatAge(lostAt, now);
  return isUnheard === true ? `since the restore, ${age} ago` : `not seen for ${age}`;
}

/** `task ls`: each row is a task. */
export function taskColumns(now: number): Column<Task>[] {
  return [
    { title: 'TASK', cell: (task) => task.guid },
    { title: 'STATE', cell: taskState },
    { title: 'CELL', cell: (task) => task.cellId ?? '' },
    { title: 'IMAGE', cell: (task) => task.image },
    { title: 'AGE', align: 'right', cell: (task) => formatAge(task.createdAt, now) },
    { title: 'TOOK', align: 'right', cell: (task) => tookOf(task, now) },
    { title: 'WHY', cell: taskReason },
  ];
}

function tookOf(task: Task, now: number): string {
  return task.startedAt === undefined ? '' : formatDuration((task.firstCompletedAt ?? now) - task.startedAt);
}
