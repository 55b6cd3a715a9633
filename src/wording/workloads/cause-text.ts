/**
 * Short descriptions of placement failures and task outcomes for list rows. The cause comes first, because narrow
 * screens truncate the end. The full sentences for `skep why` are in why-instance.ts.
 */

import { formatMb } from '../../base/core/text.ts';
import type { Refusal } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { isOfMounts, type RefusalCode } from '../../model/refusal-cause.ts';
import { resourceWords } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import { crashText } from './crash-text.ts';

/** Describes why a task failed: how its process exited, or who stopped it. */
export function taskEndText({ crashCause, cause, failureReason = 'failed' }: Task): string {
  if (crashCause !== undefined) return crashText(crashCause);
  switch (cause?.code) {
    case 'asked':
      return `cancelled by ${cause.by}`;
    case 'task-lost':
      return `${cause.cellId} went down while it was running`;
    case 'task-drained':
      return `${cause.cellId} was drained while it was running`;
    case 'task-expired':
      return `could not be scheduled within ${defaults.taskPendingExpiryMs / 60_000} minutes`;
    default:
      return failureReason;
  }
}

/** The resources that the workload's definition requires. */
export interface Need {
  readonly memoryMb: number;
  readonly diskMb: number;
}

/** Lost cells that have all these placement tags. */
export type LostWith = (tags: readonly string[]) => readonly CellId[];

/** A short reason for a placement failure, such as `needs 14G memory; at most 12G free, on host-d`. */
export function refusalShort(refusal: Refusal, need: Need | undefined, lostWith: LostWith): string {
  const { code, wanted = [], cellId, count, said: stored } = refusal.cause ?? { code: '' };
  // The scheduler compares this stored value, so it is only reworded for display.
  const said = stored === 'is away' ? 'is down' : stored;
  const known = code as RefusalCode;
  if (known === 'volume-home' && count)
    return `${cellId} is down; to fail over: skep volume takeover ${wanted[0]}`;
  if (isOfMounts(known)) return refusal.message;
  switch (known) {
    case 'no-room':
      return roomText(refusal, need);
    case 'start-limit':
    case 'cell-start-limit':
      return 'waiting for other containers to start';
    case 'preempts':
      return `waiting for other instances to stop on ${cellId}`;
    case 'recovery':
      return refusal.message;
    case 'no-cells':
      return 'no hosts are connected';
    case 'no-usable-cell':
      return `no schedulable hosts: ${said}`;
    case 'platform':
      return `no host with ${wanted.join(', ')}`;
    case 'volume-drivers':
      return `no host has volume driver ${wanted.join(', ')}`;
    case 'tags':
      return tagsText(refusal, wanted, lostWith);
    case 'runtime':
      return `no host has runtime ${wanted.join(', ')}`;
    case 'constraints':
      return `no host with ${wanted.join(' and ')}`;
    case 'home':
      return `its volume is on ${cellId}, which ${said}`;
    case 'target':
      return `moving to ${cellId}, which ${said}`;
    case 'own-cell':
      return `its host ${cellId} ${said}`;
    case 'same-cell-as':
      return `no host with free capacity is running ${wanted.join(', ')}`;
    case 'not-with':
      return `anti-affinity: every host is running ${wanted.join(', ')}`;
    case 'repelled':
      return 'anti-affinity: every host runs a conflicting service';
    case 'max-per-cell':
      return `every host is at the per-host instance limit of ${count}`;
    case 'host-ports':
      return `host port ${wanted.join(', ')} is in use on every host`;
    case 'rights':
      return `needs a host that allows ${wanted.join(' and ')}`;
    case 'devices':
      return `needs a host with ${wanted.join(' and ')}`;
    case 'devices-in-use':
      return `needs ${wanted.join(' and ')}; not enough available`;
    case 'service-addresses':
      return 'egress rules need a host with service networking';
    case 'steps':
      return 'setup and other steps need a host with busybox-static';
    case 'rootless':
      return 'needs a host whose agent runs as root';
    case 'none':
      return 'no suitable host';
    default:
      // Older releases store no cause, and newer ones may store an unknown one.
      return refusal.message;
  }
}

function roomText({ cause, nearest }: Refusal, need: Need | undefined): string {
  const { lacking = [] } = cause ?? {};
  if (lacking.length === 1 && lacking[0] === 'containers') return 'every host is at its container limit';
  const short = (['memoryMb', 'diskMb'] as const).filter(
    (name) => lacking.length === 0 || lacking.includes(resourceWords[name]),
  );
  const sizes = short.map((name) => `${formatMb(need?.[name] ?? 0)} ${resourceWords[name]}`);
  const needs = `needs ${sizes.join(' and ')}`;
  if (nearest === undefined) return needs;
  const [only] = short;
  const missing = short.length === 1 && only !== undefined ? nearest.missing?.[only] : undefined;
  if (missing === undefined || only === undefined)
    return `${needs}; ${nearest.cellId} lacks ${nearest.lacks}`;
  const needed = need?.[only] ?? 0;
  const free = formatMb(Math.max(0, needed - missing));
  // The two sizes may look equal after rounding.
  if (free === formatMb(needed)) return `${needs}; ${nearest.cellId} is ${formatMb(missing)} short`;
  return `${needs}; at most ${free} free, on ${nearest.cellId}`;
}

function tagsText({ cells, counts }: Refusal, wanted: readonly string[], lostWith: LostWith): string {
  if (wanted.length === 0) return 'every host requires a tag that the workload does not have';
  const tags = `tag${wanted.length === 1 ? '' : 's'} ${wanted.join(', ')}`;
  const lost = lostWith(wanted);
  const [first] = lost;
  // Otherwise an online cell may have the tags but fail another requirement.
  const isNowhere = counts['placement tags'] === cells;
  if (first === undefined || !isNowhere)
    return `no host${isNowhere ? '' : ' with free capacity'} has ${tags}`;
  if (lost.length === 1) return `only ${first} has ${tags}, and ${first} is down`;
  return `all ${lost.length} hosts with ${tags} are down`;
}
