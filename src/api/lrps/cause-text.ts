/**
 * Refusals and ends of tasks in a few words, for one line of a list. The cause comes first, because a narrow screen cuts
 * the end. The sentences of `skep why` are in why-instance.ts.
 */

import { formatMb } from '../../base/core/text.ts';
import type { Refusal } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { isOfMounts, type RefusalCode } from '../../model/refusal-cause.ts';
import { resourceWords } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import { crashText } from './crash-text.ts';

/** Why a task failed: what its program did, or who ended it. */
export function taskEndText({ crashCause, cause, failureReason = 'failed' }: Task): string {
  if (crashCause !== undefined) return crashText(crashCause);
  switch (cause?.code) {
    case 'asked':
      return `cancelled by ${cause.by}`;
    case 'task-lost':
      return `${cause.cellId} was lost while it ran`;
    case 'task-drained':
      return `${cause.cellId} was drained while it ran`;
    case 'task-expired':
      return `found no place within ${defaults.taskPendingExpiryMs / 60_000} minutes`;
    default:
      return failureReason;
  }
}

/** What the work needs, from its definition. */
export interface Need {
  readonly memoryMb: number;
  readonly diskMb: number;
}

/** Lost cells that have all these placement tags. */
export type LostWith = (tags: readonly string[]) => readonly CellId[];

/** `needs 14G memory; most free is 12G, on host-d`. */
export function refusalShort(refusal: Refusal, need: Need | undefined, lostWith: LostWith): string {
  const { code, wanted = [], cellId, count, said } = refusal.cause ?? { code: '' };
  const known = code as RefusalCode;
  if (known === 'volume-home' && count) return `${cellId} is away: skep volume takeover ${wanted[0]}`;
  if (isOfMounts(known)) return refusal.message;
  switch (known) {
    case 'no-room':
      return roomText(refusal, need);
    case 'start-limit':
    case 'cell-start-limit':
      return 'waits until others have started';
    case 'preempts':
      return `waits until others stop on ${cellId}`;
    case 'recovery':
      return refusal.message;
    case 'no-cells':
      return 'no cell is present';
    case 'no-usable-cell':
      return `no cell takes work: ${said}`;
    case 'platform':
      return `no cell with ${wanted.join(', ')}`;
    case 'volume-drivers':
      return `no cell has volume driver ${wanted.join(', ')}`;
    case 'tags':
      return tagsText(refusal, wanted, lostWith);
    case 'runtime':
      return `no cell has runtime ${wanted.join(', ')}`;
    case 'constraints':
      return `no cell with ${wanted.join(' and ')}`;
    case 'home':
      return `its volume is on ${cellId}, which ${said}`;
    case 'target':
      return `moves to ${cellId}, which ${said}`;
    case 'own-cell':
      return `its cell ${cellId} ${said}`;
    case 'same-cell-as':
      return `no cell with room runs ${wanted.join(', ')}`;
    case 'not-with':
      return `every cell runs ${wanted.join(', ')}, which it avoids`;
    case 'repelled':
      return 'every cell runs something that avoids it';
    case 'max-per-cell':
      return `every cell runs ${count} of it, the most allowed`;
    case 'host-ports':
      return `host port ${wanted.join(', ')} is in use on every cell`;
    case 'rights':
      return `needs a cell that allows ${wanted.join(' and ')}`;
    case 'devices':
      return `needs a cell with ${wanted.join(' and ')}`;
    case 'devices-in-use':
      return `needs ${wanted.join(' and ')}; too few are free`;
    case 'service-addresses':
      return 'its egress rules need a cell with service addresses';
    case 'sidecars':
      return 'its sidecars need a cell with a newer release';
    case 'steps':
      return 'its steps need a cell with busybox-static';
    case 'rootless':
      return 'needs a cell whose agent is root';
    case 'none':
      return 'no cell can take it';
    default:
      // An older release wrote no cause, or a later one an unknown cause.
      return refusal.message;
  }
}

function roomText({ cause, nearest }: Refusal, need: Need | undefined): string {
  const { lacking = [] } = cause ?? {};
  if (lacking.length === 1 && lacking[0] === 'containers')
    return 'every cell runs as many containers as it may';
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
  // Rounded, the two may be the same.
  if (free === formatMb(needed)) return `${needs}; ${nearest.cellId} lacks ${formatMb(missing)}`;
  return `${needs}; most free is ${free}, on ${nearest.cellId}`;
}

function tagsText({ cells, counts }: Refusal, wanted: readonly string[], lostWith: LostWith): string {
  if (wanted.length === 0) return 'every cell wants a tag that it does not ask for';
  const tags = `tag${wanted.length === 1 ? '' : 's'} ${wanted.join(', ')}`;
  const lost = lostWith(wanted);
  const [first] = lost;
  // Otherwise a cell that is there may have the tags, but lacks something else.
  const isNowhere = counts['placement tags'] === cells;
  if (first === undefined || !isNowhere) return `no cell${isNowhere ? '' : ' with room'} has ${tags}`;
  if (lost.length === 1) return `only ${first} has ${tags}, and ${first} is lost`;
  return `all ${lost.length} cells with ${tags} are lost`;
}
