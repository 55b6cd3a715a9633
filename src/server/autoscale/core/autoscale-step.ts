/**
 * Decides how many instances an LRP needs. Any known load can scale it up, but scaling down requires a full period of
 * complete metrics. So an unresponsive host or a new leader can delay a scale-down, but never cause one.
 */

import { type Autoscale, downBelow, upAbove, withinRange } from '../../../model/autoscale.ts';
import type { Millis } from '../../../model/ids.ts';
import { waitText } from '../../../wording/workloads/autoscale-text.ts';

export const lookEveryMs = 2_000;
/** The number of samples that the load is averaged over. */
const looksInMean = 4;
/** A longer gap between samples resets the history. */
const gapMs = 10_000;

/** The known total load of all instances. */
export interface Load {
  /** Requests per second. */
  readonly requests: number;
  readonly cpuPercent: number;
  /**
   * Open requests and WebSockets. They prevent scaling down but never scale up, because queued requests pile up during
   * startup.
   */
  readonly open: number;
}

export interface Situation {
  readonly policy: Autoscale;
  /** 0 if scaled to zero. */
  readonly instances: number;
  readonly load: Load;
  /** Names of the routes to the LRP. */
  readonly routes: readonly string[];
  /** A route with an open request, or one received since the last sample. */
  readonly usedRoute: string | undefined;
  /** Edge hosts whose requests are not known. */
  readonly silentEdges: readonly string[];
  /** The number of running instances with unknown CPU usage. */
  readonly unmeasured: number;
  /** All indexes below this one are ready. */
  readonly readyBelow: number;
  readonly unplaced: number;
  /** An update or a restart is in progress. */
  readonly isReplacing: boolean;
}

/** The leader's uninterrupted observations of an LRP. */
export interface Watch {
  readonly at: Millis;
  /** The policy and instance count. If an operator changes either, all timers restart. */
  readonly of: string;
  readonly looks: readonly Load[];
  /** How many instances and edge hosts were missing from the last sample. */
  readonly missed?: number;
  /** Since when fewer instances would have been enough, and the highest load since. */
  readonly low?: { readonly since: Millis; readonly peak: Load } | undefined;
  readonly idleSince?: Millis | undefined;
}

export interface Step {
  readonly to: number;
  /** The message for the event log. */
  readonly text: string;
}

/** @param now monotonic time */
export function stepAutoscale(
  seen: Situation,
  before: Watch | undefined,
  now: Millis,
): { readonly watch: Watch; readonly step?: Step } {
  const nameOf = (instances: number): string => JSON.stringify([seen.policy, instances]);
  const of = nameOf(seen.instances);
  const isValid = before?.of === of && now - before.at <= gapMs;
  const watch = watched(seen, isValid ? before : { at: now, of, looks: [] }, now);
  const step =
    seen.instances === 0 ? wake(seen) : (sleep(seen, watch) ?? up(seen, watch) ?? down(seen, watch));
  if (step === undefined) return { watch };
  return { step, watch: { at: now, of: nameOf(step.to), looks: [], idleSince: watch.idleSince } };
}

function watched(seen: Situation, { of, low, idleSince, ...before }: Watch, now: Millis): Watch {
  const missed = seen.unmeasured + seen.silentEdges.length;
  // Drop less complete samples, which would make the mean too low.
  const earlier = missed < (before.missed ?? 0) ? [] : before.looks;
  const looks = [...earlier, seen.load].slice(-looksInMean);
  const mean = meanOf(looks);
  const isLow = whyNotFewer(seen) === undefined && enoughFor(seen.policy, mean) < seen.instances;
  const peak = combined([mean, low?.peak ?? mean], (values) => Math.max(...values));
  const isIdle = seen.usedRoute === undefined && whyAwake(seen) === undefined;
  return {
    at: now,
    of,
    looks,
    missed,
    low: isLow ? { since: low?.since ?? now, peak } : undefined,
    idleSince: isIdle ? (idleSince ?? now) : undefined,
  };
}

const replacing = 'its instances are being replaced';

const silence = ({ silentEdges }: Situation): string | undefined =>
  silentEdges.length === 0
    ? undefined
    : `request counts from edge host ${silentEdges.join(', ')} are unavailable`;

/** Why the LRP would not scale to zero even without requests. */
export function whyAwake(seen: Situation): string | undefined {
  if (seen.routes.length === 0) return 'the service has no route, so no request could scale it up from zero';
  if (seen.isReplacing) return replacing;
  // Scaling to zero would hide a broken instance or abort a long pull.
  return seen.readyBelow === 0 ? 'instance 0 is not ready' : silence(seen);
}

/** Why the LRP would not scale down even without load. */
export function whyNotFewer(seen: Situation): string | undefined {
  const { policy, routes, unmeasured, readyBelow, instances } = seen;
  if (seen.isReplacing) return replacing;
  if (policy.cpuPercent === undefined && routes.length === 0) {
    return 'the service has no route, so Skep cannot count its requests';
  }
  // Scaling down stops the highest indexes, which may be the only healthy instances.
  if (readyBelow < Math.min(instances - 1, enoughFor(policy, seen.load))) {
    return `instance ${readyBelow} is not ready`;
  }
  if (policy.cpuPercent !== undefined && unmeasured > 0) {
    return `CPU usage is not available yet for ${unmeasured} of its instances`;
  }
  return policy.requests === undefined ? undefined : silence(seen);
}

function wake({ routes, usedRoute }: Situation): Step | undefined {
  if (usedRoute !== undefined) return { to: 1, text: `scaled up from zero by a request to ${usedRoute}` };
  return routes.length === 0
    ? { to: 1, text: 'scaled up from zero because its last route was removed' }
    : undefined;
}

function sleep({ policy }: Situation, { at, idleSince = at }: Watch): Step | undefined {
  if (policy.min > 0 || at - idleSince < policy.sleepAfterMs) return undefined;
  return { to: 0, text: `scaled to zero after ${waitText(policy.sleepAfterMs)} without requests` };
}

function up({ policy, instances, unplaced }: Situation, { looks }: Watch): Step | undefined {
  if (looks.length < looksInMean || unplaced > 0 || instances >= policy.max) return undefined;
  const mean = meanOf(looks);
  const share = instancesFor(policy, mean);
  if (share <= instances * upAbove) return undefined;
  const needed = Math.ceil(share);
  const to = withinRange(policy, needed);
  const limit = to < needed ? `, but the maximum is ${to}` : '';
  return {
    to,
    text: `instances ${instances} → ${to}: a load of ${loadText(policy, mean)} requires ${needed}${limit}`,
  };
}

/** Decides on a scale-down step, which stops at most half of the instances. */
function down({ policy, instances }: Situation, { at, low }: Watch): Step | undefined {
  if (low === undefined || at - low.since < policy.downAfterMs) return undefined;
  const to = Math.max(enoughFor(policy, low.peak), Math.ceil(instances / 2));
  const load = `at most ${loadText(policy, low.peak)} for ${waitText(policy.downAfterMs)}`;
  return { to, text: `instances ${instances} → ${to}: ${load}` };
}

/** The fractional number of instances that this load needs. */
export const instancesFor = ({ requests = Infinity, cpuPercent = Infinity }: Autoscale, load: Load): number =>
  Math.max(load.requests / requests, load.cpuPercent / cpuPercent);

/** The fewest instances that can handle this load with headroom. */
function enoughFor(policy: Autoscale, load: Load): number {
  const share = instancesFor(policy, { ...load, requests: Math.max(load.requests, load.open) });
  return withinRange(policy, Math.ceil(share / downBelow));
}

/** Describes the load, such as `180 requests/s (target 50 each)`. */
export function loadText({ requests, cpuPercent }: Autoscale, load: Load): string {
  const rate = Number(load.requests.toFixed(1));
  return [
    ...(requests === undefined ? [] : [`${rate} requests/s (target ${requests} each)`]),
    ...(cpuPercent === undefined ? [] : [`${Math.round(load.cpuPercent)}% CPU (target ${cpuPercent}% each)`]),
  ].join(' and ');
}

function combined(loads: readonly Load[], join: (values: number[]) => number): Load {
  const of = (field: keyof Load): number => join(loads.map((load) => load[field]));
  return { requests: of('requests'), cpuPercent: of('cpuPercent'), open: of('open') };
}

const meanOf = (loads: readonly Load[]): Load =>
  combined(loads, (values) => values.reduce((sum, value) => sum + value, 0) / values.length);
