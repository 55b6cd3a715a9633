/** The cluster's own certificates that will expire: those of its CA and of its hosts. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import { spanOf } from '../../base/core/words.ts';
import { certificateLateMs } from '../../model/auth.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';

function expiry(endsAt: Millis, lateMs: number, now: Millis) {
  if (endsAt - now >= lateMs) return undefined;
  const words = endsAt <= now ? 'has expired' : `expires in ${spanOf(endsAt - now)}`;
  // The error comes while there is still time to act.
  const severity = endsAt - now < lateMs / 4 ? 'error' : 'warning';
  return { words, severity, since: endsAt - lateMs } as const;
}

export function caProblems(endsAt: Millis | undefined, now: Millis): FoundProblem[] {
  const found = expiry(endsAt ?? Infinity, certificateLateMs.authority, now);
  if (found === undefined) return [];
  const short = `the cluster's CA ${found.words}`;
  const text = `${short}, and hosts and users cannot connect without it`;
  const way = { text: 'replace it while everything runs', command: ['cert', 'rotate-ca', 'start'] };
  return [problem('certificate.authority', { ...found, short, text, ...advice(way) })];
}

/** @param ends of the newest certificate of each host that ever joined */
export function hostCertificateProblems(
  { cells, servers }: ClusterState,
  ends: ReadonlyMap<CellId, Millis>,
  now: Millis,
): FoundProblem[] {
  return [...ends].flatMap(([host, endsAt]) => {
    const found = expiry(endsAt, certificateLateMs.host, now);
    if (found === undefined || !(cells.has(host) || servers.has(host))) return [];
    const short = `certificate of ${host} ${found.words}`;
    const text = `the certificate of host ${host} ${found.words}, because its agent has not renewed it`;
    const hint = 'see why, on that host: journalctl -u skep | grep certificate_not_renewed';
    return problem('certificate.host', { ...found, subject: host, short, text, hint });
  });
}
