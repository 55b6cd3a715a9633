/** The cluster's own certificates that will expire: those of its CA, its hosts and its users. */

import {
  addAgain,
  isOfValidCa,
  type Listed,
  returnEndOf,
  type TrustNow,
  whyNoReturn,
} from '../../api/auth/returning.ts';
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import { spanOf } from '../../base/core/words.ts';
import { type CertificateRecord, certificateLateMs, type User } from '../../model/auth.ts';
import type { Millis } from '../../model/ids.ts';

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

/** For a host that runs, and has had time to renew. */
export function unrenewedProblems({ name, notAfter }: CertificateRecord, now: Millis): FoundProblem[] {
  const found = expiry(notAfter, certificateLateMs.host, now);
  if (found === undefined) return [];
  const short = `certificate of ${name} ${found.words}`;
  const text = `the certificate of host ${name} ${found.words}, because its agent has not renewed it`;
  const hint = 'see why, on that host: journalctl -u skep | grep certificate_not_renewed';
  return [problem('certificate.host', { ...found, subject: name, short, text, hint })];
}

/** For a member that is away, and is no server. */
export function absenceProblems(listed: Listed, trust: TrustNow, now: Millis): FoundProblem[] {
  const { record } = listed;
  const { name, notAfter } = record;
  const found = expiry(notAfter, certificateLateMs.host, now);
  const isRefused = notAfter <= now || !isOfValidCa(record, trust);
  if (found === undefined && !isRefused) return [];
  const why = whyNoReturn(listed, trust, now);
  const leftMs = returnEndOf(record) - now;
  const ways = advice(
    { text: why !== undefined && isRefused ? 'start that host, and add it again' : 'start that host' },
    {
      text: 'remove it, if it is gone for good',
      command: ['host', 'rm', name, '--no-uninstall'],
      loses: 'its place in the cluster',
    },
  );
  const add = `${addAgain(name)} adds it again, and keeps its data`;
  const away = `${name} is away, and its certificate ${found?.words ?? 'is no longer valid'}`;
  const about = { subject: name, ...ways };
  if (why !== undefined) {
    const short = isRefused ? `${name} is locked out` : `${name} will be locked out`;
    const text = `${away}. ${isRefused ? 'It' : 'After that it'} cannot return by itself, because ${why}. ${add}`;
    return [problem('certificate.lockout', { ...about, short, text })];
  }
  const text = `${away}. It may return by itself for another ${spanOf(leftMs)}. If it runs and does not return, ${add}`;
  return leftMs < certificateLateMs.absence
    ? [problem('certificate.lockout', { ...about, short: `${name} will be locked out`, text })]
    : [problem('certificate.away', { ...about, short: away, text })];
}

/** Access for a short time is announced in its last quarter. */
export function userProblems(user: User, now: Millis): FoundProblem[] {
  const { name, createdAt, expiresAt, application } = user;
  const lateMs = Math.min(certificateLateMs.user, (expiresAt - createdAt) / 4);
  if (expiresAt <= now || expiresAt - now >= lateMs) return [];
  const short = `the access of user ${name} ends in ${spanOf(expiresAt - now)}`;
  const role = `--role ${user.role}${user.console ? ' --console' : ''}`;
  const flags = `${role} ${application === undefined ? '--file FILE' : `--app ${application}`}`;
  const hint =
    user.renews === true
      ? 'any command with their context renews it'
      : `to continue it, replace their context or CI line: skep user revoke ${name}, then skep user add ${name} ${flags}`;
  const draft = {
    subject: name,
    since: expiresAt - lateMs,
    short,
    text: short,
    hint,
    ways: [{ text: hint }],
  };
  return [problem('certificate.user', { ...draft, concerns: { application } })];
}
