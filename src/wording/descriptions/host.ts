/** Describes a host: its state, what keeps workloads off it, and its reservations. */

import type { DrainView } from '../../api/cells/cell-shapes.ts';
import type { CellView } from '../../api/endpoints.ts';
import { formatMb, grouped, plural } from '../../base/core/text.ts';
import { outerOf } from '../../model/address.ts';
import type { CellPresence } from '../../model/cell.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import { hostState, isHostDrained, offlineState } from '../../model/display-state.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { requiredTagsOf } from '../../model/rootless.ts';
import { offerFacts } from '../workloads/option-facts.ts';
import { type Description, type Fact, fact, present, section, type TimeFormat } from './description.ts';
import { refusedReason } from './host-status.ts';

interface Extras {
  /** Adds the progress of a drain. */
  readonly drain?: DrainView;
  /** The host's file systems, shown near the top. */
  readonly disks?: readonly Fact[];
}

export function describeHost(cell: CellView, time: TimeFormat, { drain, disks = [] }: Extras): Description {
  const { presence, spec, instances, evacuating, tasks } = cell;
  const labels = Object.entries(cellLabels(presence, spec)).map(([name, value]) => `${name}=${value}`);
  const left = drain?.left ?? { ordinary: instances - evacuating, evacuating, suspect: 0, tasks };
  return section(undefined, [
    fact('state', hostState(cell), 'strong'),
    ...obstacleFacts(cell, time),
    drain && paceFact(drain, time),
    ...disks,
    fact('running', workloadsText(left)),
    fact('usage', usageText(cell)),
    ...reservationFacts(cell),
    fact('zone', presence.zone),
    fact('labels', labels.join(' ')),
    ...tagFacts(presence),
    fact('volume drivers', presence.volumeDrivers.join(' ')),
    fact('platform', `${presence.os}/${presence.arch}, ${presence.engine.name}`),
    fact('runtimes', presence.runtimes.join(' ')),
    fact('address', outerOf(presence)),
    fact('mesh address', presence.outerAddress && presence.address),
    fact('agent', `version ${presence.version}, connected ${time.ago(presence.registeredAt)}`),
  ]);
}

/** Describes a host whose agent is not connected. */
export function describeOfflineHost(drain: DrainView, time: TimeFormat): Description {
  const { away, spec, left, done } = drain;
  const state = away && offlineState(away.refusedVersion, away.drained !== undefined);
  const lostFor = state === 'lost' && away ? `lost for ${time.duration(time.now - away.lostAt)}` : undefined;
  const offline = done ? 'drained, not connected' : 'not connected';
  return section(undefined, [
    fact('state', state === 'too old' ? state : (lostFor ?? offline), 'strong'),
    fact('why', away?.refusedVersion && refusedReason(away.refusedVersion), 'bad'),
    ...requestFacts(spec, done, time),
    paceFact(drain, time),
    fact('holds', workloadsText(left)),
  ]);
}

/** Explains why the host is unschedulable. Empty if it accepts new instances. */
export function obstacleFacts(cell: CellView, time: TimeFormat): Fact[] {
  const { ok, reason = 'unknown reason' } = cell.presence.engine;
  const requests = requestFacts(cell.spec, isHostDrained(cell), time);
  if (ok) return requests;
  return [
    { text: `Unschedulable: the container engine is not responding: ${reason}`, tone: 'bad' },
    ...requests,
  ];
}

/** Who cordoned or drained the host, when and why. */
function requestFacts(spec: CellSpec | undefined, isDrained: boolean, time: TimeFormat): Fact[] {
  const requested = (what: string, request: CellSpec['cordon']): string | undefined =>
    request &&
    `${what}, requested ${time.ago(request.at)} by ${request.by}${request.reason && `: ${request.reason}`}`;
  const deadlineAt = isDrained ? undefined : spec?.drain?.deadlineAt;
  return [
    requested('Unschedulable: cordoned', spec?.cordon),
    requested('Moving volumes before a drain', isPreparingDrain(spec) ? spec?.pendingDrain : undefined),
    requested(`Unschedulable: ${isDrained ? 'drained' : 'being drained'}`, spec?.drain),
    deadlineAt === undefined ? undefined : deadlineText(deadlineAt, time),
  ].flatMap((text): Fact[] => (text === undefined ? [] : [{ text, tone: 'warn' }]));
}

const deadlineText = (deadlineAt: number, time: TimeFormat): string =>
  deadlineAt > time.now
    ? `Remaining workloads will be stopped in ${time.duration(deadlineAt - time.now)}.`
    : 'The drain deadline has passed.';

function paceFact({ spec, remainingMs }: DrainView, time: TimeFormat): Fact | undefined {
  const maxParallel = spec?.drain?.maxParallel;
  const parts = [
    ...(maxParallel === undefined ? [] : [`${maxParallel} at a time`]),
    ...(remainingMs === undefined ? [] : [`about ${time.duration(remainingMs)} to go`]),
  ];
  return fact('pace', parts.join(', '));
}

/** `4 instances (1 moving to other hosts), 2 tasks`. */
function workloadsText({ ordinary, evacuating, suspect, tasks }: DrainView['left']): string {
  const moving = evacuating === 0 ? [] : [`${evacuating} moving to other hosts`];
  const lost = suspect === 0 ? [] : [`${suspect} being replaced`];
  const some = [...moving, ...lost].join(', ');
  const instances = plural(ordinary + evacuating + suspect, 'instance');
  return `${instances}${some === '' ? '' : ` (${some})`}, ${plural(tasks, 'task')}`;
}

function usageText({ usage }: CellView): string {
  const percents = { CPU: usage?.cpuPercent, memory: usage?.memoryPercent, disk: usage?.diskPercent };
  return Object.entries(percents)
    .flatMap(([name, percent]) => (typeof percent === 'number' ? `${name} ${Math.round(percent)}%` : []))
    .join(', ');
}

/** The unreserved capacity, and the devices and privileges that the host offers. */
export function reservationFacts(cell: CellView): Fact[] {
  const { presence, used } = cell;
  const { capacity, overheadMemoryMb = 0 } = presence;
  const room = (label: string, has: number, taken: number, format: (amount: number) => string) => {
    const excess = taken > has ? `, overcommitted by ${format(taken - has)}` : '';
    const text = `${format(Math.max(0, has - taken))} of ${format(has)} unreserved${excess}`;
    return fact(label, text, taken >= has ? 'bad' : undefined);
  };
  return present([
    room('memory', capacity.memoryMb, used.memoryMb, formatMb),
    room('disk', capacity.diskMb, used.diskMb, formatMb),
    room('containers', capacity.containers, used.containers, grouped),
    overheadMemoryMb === 0
      ? undefined
      : fact('overhead', `${formatMb(overheadMemoryMb)} of memory per container`),
    ...offerFacts(cell).map(({ key, text }) => fact(key, text)),
  ]);
}

export const tagFacts = (presence: CellPresence): Fact[] =>
  present([
    fact('required tags', requiredTagsOf(presence).join(' ')),
    fact('optional tags', presence.optionalTags.join(' ')),
  ]);
