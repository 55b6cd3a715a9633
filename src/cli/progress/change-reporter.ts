/** Determines from an LRP's instances whether `run` or `scale` is done, and formats the progress. */

import type { InstanceView, LrpView } from '../../api/workloads/row-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { pullingWords } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { outerOf, withPort } from '../../model/address.ts';
import { instanceName } from '../../model/instance-name.ts';
import { refusalText } from '../../model/refusal-text.ts';
import { lastCrashText } from '../../wording/workloads/crash-text.ts';

/** How long an instance must be unschedulable before the command reports it. */
export const settleMs = 3_000;

/**
 * How long instances without a check must stay up, to catch programs that exit immediately. Scales with the startup
 * time, since a slow engine also reports exits late.
 */
export function steadyMs(startTookMs: number): number {
  return Math.min(Math.max(startTookMs / 2, 1_000), 5_000);
}

/** Identifies the containers of the instances, so that a restarted one counts as new. */
export function containersOf(seen: Seen): string {
  return seen.instances.map(({ instanceGuid, since }) => `${instanceGuid}@${since}`).join(' ');
}

export type ChangeOutcome =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'done' }
  /** An instance has crashed often enough to be in restart backoff. */
  | { readonly kind: 'crashed'; readonly lines: readonly string[] }
  /** All schedulable instances are running, and the rest cannot be placed. */
  | { readonly kind: 'unplaced'; readonly lines: readonly string[] };

export interface Seen {
  readonly wanted: number;
  /** All records of the LRP. */
  readonly instances: readonly InstanceView[];
}

const isReady = (lrp: ActualLrp): boolean =>
  (lrp.state === 'RUNNING' && lrp.routable) || lrp.state === 'COMPLETED';

/** Ordinary instances by index. */
function byIndex(seen: Seen): Map<number, ActualLrp> {
  const ordinary = seen.instances.filter((lrp) => lrp.presence === 'ORDINARY');
  return new Map(ordinary.map((lrp) => [lrp.index, lrp]));
}

/**
 * Decides whether the request is fulfilled.
 * @param unplacedForMs how long any instance has been unschedulable, or 0 if none is
 */
export function changeOutcome(seen: Seen, unplacedForMs: number): ChangeOutcome {
  const instances = byIndex(seen);
  const wanted = Array.from({ length: seen.wanted }, (_, index) => instances.get(index));
  const extra = seen.instances.filter((lrp) => lrp.index >= seen.wanted);
  const crashed = wanted.filter((lrp) => lrp?.state === 'CRASHED');
  if (crashed.length > 0)
    return { kind: 'crashed', lines: crashed.flatMap((lrp) => (lrp ? [instanceLine(lrp)] : [])) };
  if (extra.length === 0 && wanted.every((lrp) => lrp !== undefined && isReady(lrp))) return { kind: 'done' };
  const unplaced = wanted.filter((lrp) => lrp !== undefined && isUnplaced(lrp));
  const isSettled = wanted.every((lrp) => lrp !== undefined && (isReady(lrp) || isUnplaced(lrp)));
  if (unplaced.length === 0 || !isSettled || unplacedForMs < settleMs) return { kind: 'waiting' };
  return { kind: 'unplaced', lines: unplaced.flatMap((lrp) => (lrp ? [instanceLine(lrp)] : [])) };
}

/** Whether the instance is pending because no cell can run it. */
export function isUnplaced(lrp: ActualLrp): boolean {
  return lrp.presence === 'ORDINARY' && lrp.state === 'UNCLAIMED' && lrp.placementError !== undefined;
}

/** One line about an instance: its state, its cell, and what it waits for. */
export function instanceLine(lrp: InstanceView, wanted = Infinity): string {
  const name = instanceName(lrp.guid, lrp.index);
  const cell = lrp.cellId ?? 'a cell';
  if (lrp.retire !== undefined) return `${name} is stopping on ${cell}: ${lrp.retire.reason}`;
  if (lrp.index >= wanted && lrp.state === 'RUNNING' && !lrp.routable)
    return `${name} is stopping on ${cell}`;
  switch (lrp.state) {
    case 'UNCLAIMED':
      return describeUnclaimed(lrp, name);
    case 'CLAIMED':
      if (lrp.step !== undefined) return `${name} is starting on ${cell}: ${lrp.step}`;
      if (lrp.pulling !== undefined) return pullLine(name, cell, lrp.pulling);
      return `${name} is starting on ${cell}${afterCrash(lrp)}`;
    case 'RUNNING':
      return `${name} is ${lrp.routable ? 'running' : 'running (not ready yet)'} on ${cell}${address(lrp)}${failing(lrp)}`;
    case 'COMPLETED':
      return `${name} has completed`;
    case 'CRASHED':
      return `${name} crashed ${plural(lrp.crashCount, 'time')}: ${lastCrashText(lrp)}`;
  }
}

export const pullLine = (name: string, cell: string, progress: string): string =>
  `${name} is starting on ${cell}: ${pullingWords(progress)}`;

/** Returns a progress line if the LRP's image pull has advanced. */
export function pullProgressLine(before: LrpView | undefined, now: LrpView | undefined): string[] {
  const lineOf = (row: LrpView | undefined) =>
    row?.pull && pullLine(row.pull.name, row.pull.cellId, row.pull.progress);
  const line = lineOf(now);
  return line === undefined || line === lineOf(before) ? [] : [line];
}

function describeUnclaimed(lrp: ActualLrp, name: string): string {
  const refusal = lrp.placementError;
  if (refusal === undefined) return `${name} is waiting to be scheduled${afterCrash(lrp)}`;
  return `${name} cannot be scheduled: ${refusalText(refusal)}`;
}

function afterCrash(lrp: ActualLrp): string {
  if (lrp.crashCount === 0) return '';
  return ` after ${plural(lrp.crashCount, 'crash').replace(/crashs$/, 'crashes')} (${lastCrashText(lrp)})`;
}

function address(lrp: ActualLrp): string {
  const port = lrp.netInfo?.ports[0];
  return port === undefined ? '' : ` at ${withPort(lrp.netInfo ? outerOf(lrp.netInfo) : '', port.hostPort)}`;
}

function failing(lrp: ActualLrp): string {
  return lrp.routable || lrp.checkOutput === undefined ? '' : `: ${lrp.checkOutput}`;
}

/** Summarises progress, such as `web: 2 of 3 ready, 1 starting`. */
export function summarize(name: string, seen: Seen): string {
  const instances = [...byIndex(seen).values()];
  const inside = instances.filter((lrp) => lrp.index < seen.wanted);
  const parts = [`${inside.filter(isReady).length} of ${seen.wanted} ready`];
  const count = (what: string, matches: (lrp: ActualLrp) => boolean): void => {
    const found = inside.filter(matches).length;
    if (found > 0) parts.push(`${found} ${what}`);
  };
  count('not ready yet', (lrp) => lrp.state === 'RUNNING' && !lrp.routable);
  count('starting', (lrp) => lrp.state === 'CLAIMED');
  count('unschedulable', isUnplaced);
  count('waiting', (lrp) => lrp.state === 'UNCLAIMED' && !isUnplaced(lrp));
  count('crashed', (lrp) => lrp.state === 'CRASHED');
  const stopping = seen.instances.filter((lrp) => lrp.index >= seen.wanted).length;
  if (stopping > 0) parts.push(`${stopping} stopping`);
  const pulling = seen.instances.find((lrp) => lrp.pulling !== undefined)?.pulling;
  if (pulling !== undefined) parts.push(pullingWords(pulling));
  return `${name}: ${parts.join(', ')}`;
}

/** Describes instances that changed or disappeared since the last call. The first call omits ready instances. */
export class ChangeReporter {
  /** Each instance's name and last reported line, keyed by index and presence. */
  readonly #told = new Map<string, { readonly name: string; readonly text: string }>();
  #isFirst = true;

  lines(seen: Seen): string[] {
    const lines: string[] = [];
    const keys = new Set<string>();
    for (const lrp of seen.instances) {
      const key = `${lrp.index}/${lrp.presence}`;
      const text = instanceLine(lrp, seen.wanted);
      keys.add(key);
      if (this.#told.get(key)?.text === text) continue;
      this.#told.set(key, { name: instanceName(lrp.guid, lrp.index), text });
      if (!this.#isFirst || !isReady(lrp)) lines.push(text);
    }
    this.#isFirst = false;
    for (const [key, { name }] of this.#told) {
      if (keys.has(key)) continue;
      this.#told.delete(key);
      lines.push(`${name} has stopped`);
    }
    return lines;
  }

  /** Whether this line is the latest one about its instance. */
  hasTold(line: string): boolean {
    return [...this.#told.values()].some(({ text }) => text === line);
  }
}
