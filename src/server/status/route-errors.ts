/** Counts the requests and errors of each route, from the rates that edge hosts report. */

import { type FoundProblem, problem, withFewLines } from '../../api/status/problem.ts';
import { lookAt } from '../../base/core/advice.ts';
import { spanOf } from '../../base/core/words.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { PlannedPauses } from '../hosts/planned-pauses.ts';
import { ErrorShare } from '../routes/core/error-share.ts';
import type { EdgeReport } from '../routes/feed.ts';

/** Edge hosts report every 2 s. Rates are not extrapolated beyond this gap. */
const gapMaxMs = 4_000;
/** Throttles counting, since with many edge hosts it is too costly to scan all routes on each report. */
const countEveryMs = 1_000;

export class RouteErrors {
  readonly #routes = new Map<string, ErrorShare>();
  #countedAt = 0;

  /** @param reports the latest report from each edge host */
  count(state: ClusterState, reports: () => Iterable<EdgeReport>, now: Millis): void {
    if (Math.abs(now - this.#countedAt) < countEveryMs) return;
    const seconds = Math.min(Math.abs(now - this.#countedAt), gapMaxMs) / 1_000;
    this.#countedAt = now;
    const pauses = new PlannedPauses(state, now);
    for (const { rows } of reports()) {
      for (const { route, guid, rate, errorRate } of rows) {
        if (hasNoInstance(state, guid as ProcessGuid)) continue;
        // Skip errors during a planned pause. The problem would outlast it and mask the next real outage.
        if (errorRate > 0 && now < pauses.until(guid)) continue;
        const share = this.#routes.get(route) ?? new ErrorShare();
        this.#routes.set(route, share);
        share.add({ requests: rate * seconds, errors: errorRate * seconds }, now);
      }
    }
    this.#judge(state, now);
  }

  problems(state: ClusterState, now: Millis): FoundProblem[] {
    this.#judge(state, now);
    const all = [...this.#routes].flatMap(([name, { failing }]) => {
      if (failing === undefined) return [];
      const { errors, requests, spanMs, since } = failing;
      const percent = Math.round((100 * errors) / requests);
      return problem('route.errors', {
        subject: name,
        since,
        short: `${name} is returning errors`,
        text: `route ${name}: ${errors} of ${requests} requests (${percent}%) failed within ${spanOf(spanMs)}`,
        ...lookAt('why', name),
        concerns: { lrp: state.edge.routes.get(name)?.value.targets[0]?.guid },
      });
    });
    return withFewLines(all, 3, (count) => `${count} more routes are returning errors: skep routes`);
  }

  #judge(state: ClusterState, now: Millis): void {
    for (const [name, share] of this.#routes) {
      share.judge(now);
      if (share.isEmpty || !state.edge.routes.has(name)) this.#routes.delete(name);
    }
  }
}

/**
 * Such an LRP is stopped or already has its own problem, and its errors must not count against it after it recovers.
 */
function hasNoInstance({ desired, lrpWatch }: ClusterState, guid: ProcessGuid): boolean {
  const lrp = desired.get(guid)?.value;
  return lrp !== undefined && lrp.removedAt === undefined && lrpWatch.missing(guid) >= wantedInstances(lrp);
}
