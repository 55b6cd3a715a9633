/**
 * Reports what HAProxy is not serving on this host: in full for waiting commands, and summarized for the host's
 * presence.
 */
import { type EdgeGap, edgeGapsMax, notShownYet } from '../../../api/routes/edge-shapes.ts';
import type { HostProblem } from '../../../model/host-problem.ts';
import { hostProblemText } from '../../../wording/status/status-text.ts';

export interface ProxyFaults {
  /** Why the latest list could not be applied at all. */
  readonly failure: string | undefined;
  /** Names of the routes whose settings HAProxy rejected. */
  readonly refused: readonly string[];
  /** Required ports that are taken, mapped to the program using each. */
  readonly ports: ReadonlyMap<number, string>;
  /** The error for each missing certificate, by name. */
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

/** @param missing the names of the certificates that HAProxy does not serve yet */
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
