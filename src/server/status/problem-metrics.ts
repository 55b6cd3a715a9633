/** Exports the problems that trigger Skep's alerts to Prometheus, so both use the same conditions. */
import { listedMax } from '../../api/status/problem.ts';
import type { Metrics } from '../../base/core/metrics.ts';
import type { ApiContext } from '../context.ts';
import { incidentsOf } from '../incidents/incidents.ts';
import { serverHealth } from '../quorum/server-health.ts';
import { findProblems } from './problems.ts';

export function readProblems(metrics: Metrics, context: ApiContext, signal: AbortSignal): void {
  metrics.read('skep_problems', async () => {
    const { replica, clock } = context;
    // The server has not read the state yet.
    if (replica.staleReason === undefined) return undefined;
    const health = await serverHealth(context, replica.state, signal);
    const [{ state }, now] = [replica, clock.now()];
    const incidents = incidentsOf(state, findProblems(context, state, health, now), now);
    const groups = Map.groupBy(incidents, ({ code, severity }) => `${code} ${severity}`);
    return [...groups.values()].flatMap((group) => {
      const named = group.filter(({ subject }) => !subject?.startsWith('*:')).slice(0, listedMax);
      const samples = named.map(({ code, subject = '', severity }) => ({ code, subject, severity }));
      const [first] = group;
      if (first !== undefined && named.length < group.length)
        samples.push({ code: first.code, subject: '*', severity: first.severity });
      return samples.map((labels) => ({ labels, value: 1 }));
    });
  });
}
