/** Reports expiring CA, host and user certificates. */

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
  // Escalate to an error while there is still time to act.
  const severity = endsAt - now < lateMs / 4 ? 'error' : 'warning';
  return { words, severity, since: endsAt - lateMs } as const;
}

export function caProblems(endsAt: Millis | undefined, now: Millis): FoundProblem[] {
  const found = expiry(endsAt ?? Infinity, certificateLateMs.authority, now);
  if (found === undefined) return [];
  const short = `the cluster's CA ${found.words}`;
  const text = `${short}, and hosts and users cannot connect without it`;
  const way = { text: 'rotate the CA (containers keep running)', command: ['cert', 'rotate-ca', 'start'] };
  return [problem('certificate.authority', { ...found, short, text, ...advice(way) })];
}

/** For a running host that has had time to renew. */
export function unrenewedProblems({ name, notAfter }: CertificateRecord, now: Millis): FoundProblem[] {
  const found = expiry(notAfter, certificateLateMs.host, now);
  if (found === undefined) return [];
  const short = `certificate for ${name} ${found.words}`;
  const text = `the certificate for host ${name} ${found.words} because its agent has not renewed it`;
  const hint = 'for details, log in to that host and run: journalctl -u skep | grep certificate_not_renewed';
  return [problem('certificate.host', { ...found, subject: name, short, text, hint })];
}

/** For a member that is down and is not a server. */
export function absenceProblems(listed: Listed, trust: TrustNow, now: Millis): FoundProblem[] {
  const { record } = listed;
  const { name, notAfter } = record;
  const found = expiry(notAfter, certificateLateMs.host, now);
  const isRefused = notAfter <= now || !isOfValidCa(record, trust);
  if (found === undefined && !isRefused) return [];
  const why = whyNoReturn(listed, trust, now);
  const leftMs = returnEndOf(record) - now;
  const away = `${name} is down, and its certificate ${found?.words ?? 'is no longer valid'}`;
  const add = `add the host again (its data is preserved): ${addAgain(name)}`;
  const orRemove = (text: string) => ({
    subject: name,
    ...advice(
      { text },
      {
        text: 'remove the host if it is permanently lost',
        command: ['host', 'rm', name, '--no-uninstall'],
        loses: 'its cluster membership',
      },
    ),
  });
  if (why !== undefined && isRefused) {
    const text = `${away}. It cannot rejoin automatically because ${why}`;
    return [problem('certificate.lockout', { ...orRemove(add), short: `${name} is locked out`, text })];
  }
  const text =
    why === undefined
      ? `${away}. It can rejoin automatically for another ${spanOf(leftMs)}`
      : `${away}. After that, it cannot rejoin automatically because ${why}`;
  const draft = { ...orRemove(`start the host. If it does not reconnect, ${add}`), text };
  return why !== undefined || leftMs < certificateLateMs.absence
    ? [problem('certificate.lockout', { ...draft, short: `${name} will lose cluster access` })]
    : [problem('certificate.away', { ...draft, short: away })];
}

/** For short-lived access, warns in the last quarter of its lifetime. */
export function userProblems(user: User, now: Millis): FoundProblem[] {
  const { name, createdAt, expiresAt, application } = user;
  const lateMs = Math.min(certificateLateMs.user, (expiresAt - createdAt) / 4);
  if (expiresAt <= now || expiresAt - now >= lateMs) return [];
  const short = `access for user ${name} expires in ${spanOf(expiresAt - now)}`;
  const role = `--role ${user.role}${user.console ? ' --console' : ''}`;
  const flags = `${role} ${application === undefined ? '--file FILE' : `--app ${application}`}`;
  const hint =
    user.renews === true
      ? "the user's certificate renews automatically when they run any skep command with their context"
      : `to extend access, issue a new context or new CI credentials: skep user revoke ${name}, then skep user add ${name} ${flags}`;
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
