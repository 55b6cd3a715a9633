/** Decides which problems are worth a message. */
import type { FoundProblem } from '../../../api/status/problem.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type Incident, incidentKey } from './incident.ts';

export type { Incident } from './incident.ts';

/** @param problems as `findProblems` returns them */
export function incidentsOf(
  _state: ClusterState,
  problems: readonly FoundProblem[],
  _now: Millis,
): Incident[] {
  const all = problems
    .filter(({ code }) => !['cell.draining', 'instances.crashed', 'instances.unplaced'].includes(code))
    .map(({ code, subject, severity, short, text, hint, since }) => ({
      key: incidentKey(code, subject),
      code,
      ...(subject !== '' && { subject }),
      severity,
      applications: [],
      title: short,
      text,
      hint,
      affected: [],
      covers: [],
      ...(since !== undefined && { since }),
      afterMs: severity === 'error' ? 20_000 : 120_000,
      ...(code === 'lrp.unhealthy' && { logOf: { lrp: subject } }),
      isEvent: code === 'update.failed' || code === 'task.failed',
    }));
  return [...new Map(all.map((one) => [one.key, one])).values()];
}

/**
 * Whether an incident that is missing from the list may still last, so that nobody should call it resolved. Another
 * incident covers it, or the list has no room for it.
 */
export function mayLast(_state: ClusterState, incidents: readonly Incident[], key: string): boolean {
  return incidents.some(
    ({ code, subject, covers }) =>
      covers.includes(key) || (subject?.startsWith('*:') && key.startsWith(`${code} `)),
  );
}
