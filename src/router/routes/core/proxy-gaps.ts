/** What HAProxy does not serve on this host: whole for the commands that wait, and in short for the host's presence. */
import { type EdgeGap, edgeGapsMax, notShownYet } from '../../../api/routes/edge-shapes.ts';
import { hostProblemText } from '../../../api/status/status-text.ts';
import type { HostProblem } from '../../../model/host-problem.ts';

export interface ProxyFaults {
  /** Why the newest list is not in force at all. */
  readonly failure: string | undefined;
  /** The names of routes whose settings HAProxy does not take. */
  readonly refused: readonly string[];
  /** Who has each port that routes need. */
  readonly ports: ReadonlyMap<number, string>;
  /** Why certificates are not here, by their names. */
  readonly certificates: ReadonlyMap<string, string>;
}

const mostPortProblems = 8;

const refusal = (route: string): string => `HAProxy rejected the configuration of ${route}`;

const portProblems = (ports: ProxyFaults['ports']): HostProblem[] =>
  [...ports].map(([figure, reason]) => ({ code: 'network.route-port', figure, reason }));

export function proxyProblems({ failure, refused, ports, certificates }: ProxyFaults): HostProblem[] {
  const reason = failure ?? refused.map(refusal)[0] ?? [...certificates.values()][0];
  return [
    ...(reason === undefined ? [] : [{ code: 'network.proxy', reason: reason.slice(0, 256) }]),
    ...portProblems(ports).slice(0, mostPortProblems),
  ];
}

/** @param missing the names of the certificates that HAProxy does not show yet */
export function gapsOf(
  { failure, refused, ports, certificates }: ProxyFaults,
  missing: readonly string[],
): EdgeGap[] {
  const closed: EdgeGap[] = [
    ...refused.map((route) => ({ route, reason: refusal(route) })),
    ...portProblems(ports).map((problem) => ({
      port: problem.figure,
      reason: hostProblemText(problem).what,
    })),
  ];
  const whole =
    failure ?? (closed.length > edgeGapsMax ? `more than ${edgeGapsMax} routes are unavailable` : undefined);
  const unshown = missing.map((certificate) => ({
    certificate,
    reason: certificates.get(certificate) ?? notShownYet(certificate),
    isUnderWay: !certificates.has(certificate),
  }));
  return [...(whole === undefined ? closed : [{ reason: whole }]), ...unshown]
    .slice(0, edgeGapsMax)
    .map((gap) => ({ ...gap, reason: gap.reason.slice(0, 500) }));
}
