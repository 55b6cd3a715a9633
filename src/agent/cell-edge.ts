/** Passes the latest route list to this host's proxy, and reports the proxy's metrics to all servers. */
import {
  type EdgeMessage,
  isNewerList,
  type ListMark,
  needsProxy,
  type TrafficMessage,
} from '../api/routes/edge-shapes.ts';
import { type Clock, type Timer, toNextBeat, within } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Metrics } from '../base/core/metrics.ts';
import { type Addresses, shareList } from '../router/addresses.ts';
import type { Edge } from '../router/edge.ts';
import type { RouteCount } from '../router/routes/core/haproxy-counts.ts';

const reportEveryMs = 2_000;
const trafficDeadlineMs = 4_000;

export interface EdgeLinks {
  tellTraffic(message: TrafficMessage): void;
  onEdge: ((message: EdgeMessage) => void) | undefined;
}

interface Options {
  readonly edge?: Edge | undefined;
  readonly addresses?: Addresses | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** No timer runs while the host has no routes. */
export function followEdge(links: EdgeLinks, { edge, addresses, clock, signal }: Options): void {
  if (edge === undefined) return;
  let newest: EdgeMessage | undefined;
  /**
   * The list that the proxy last tried to load. Lists may arrive faster than it loads them, and a command waits only
   * for its own change.
   */
  let tried: ListMark | undefined;
  /** The list last passed to the proxy. `newest` has the same content. */
  let shared: ListMark | undefined;
  let timer: Timer | undefined;
  let isAsking = false;
  let isDue = false;
  const hasRoutes = (): boolean => newest !== undefined && needsProxy(newest.list);
  const late = (): Error => new SkepError('Timeout', 'the proxy is not responding');

  const metrics = async (): Promise<Pick<TrafficMessage, 'rows' | 'problem'>> => {
    try {
      return { rows: hasRoutes() ? [...(await within(clock, trafficDeadlineMs, late, edge.traffic()))] : [] };
    } catch (error) {
      return { rows: [], problem: messageOf(error).slice(0, 500) };
    }
  };

  const report = async (): Promise<void> => {
    isDue = true;
    if (isAsking) return;
    isAsking = true;
    timer?.cancel();
    while (isDue && !signal.aborted) {
      isDue = false;
      const told = await metrics();
      const isNewest = !hasRoutes() || tried === undefined || tried === shared;
      const holds = isNewest ? newest?.mark : tried;
      links.tellTraffic({ type: 'traffic', holds, ...told, gaps: hasRoutes() ? edge.gaps() : [] });
    }
    isAsking = false;
    if (hasRoutes() && !signal.aborted)
      timer = clock.after(toNextBeat(clock, reportEveryMs), () => void report());
  };

  links.onEdge = (message) => {
    if (!isNewerList(message.mark, newest?.mark)) return;
    const isOther = message.mark.digest !== newest?.mark.digest;
    newest = message;
    const onTried = (): void => {
      tried = message.mark;
      if (hasRoutes()) void report();
    };
    if (isOther) {
      shared = message.mark;
      shareList(message.list, edge, addresses, onTried);
    }
    void report();
  };
  edge.onWaiting(() => void report());
  signal.addEventListener('abort', () => timer?.cancel(), { once: true });
  void report();
}

/** Idle routes are recorded as 0, so that Prometheus sees their first requests as an increase. */
export function countRoutes(metrics: Metrics, counts: readonly RouteCount[]): void {
  for (const { route, requests, errors, latencyMs } of counts) {
    metrics.count('skep_route_requests_total', { route }, requests);
    metrics.count('skep_route_errors_total', { route }, errors);
    metrics.count('skep_route_latency_seconds_total', { route }, (requests * latencyMs) / 1_000);
  }
}
