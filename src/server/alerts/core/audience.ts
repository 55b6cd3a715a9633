/** Decides which channels receive an alert, and which mutes suppress it. */
import { kindOfCode, restoredCode } from '../../../api/status/problem-codes.ts';
import type { AlertChannel, AlertFacts, Mute } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';

type About = Pick<AlertFacts, 'code' | 'subject' | 'severity' | 'applications'>;

export function wants(channel: AlertChannel, { code, subject, severity, applications }: About): boolean {
  if (channel.kind === 'heartbeat' || (code === 'alert.channel' && subject === channel.name)) return false;
  if (code === restoredCode) return true;
  if (channel.severity === 'error' && severity !== 'error') return false;
  return channel.applications.length === 0 || channel.applications.some((one) => applications.includes(one));
}

/** The allowed clock skew between servers. */
const skewMs = 600_000;

/** Ignores mutes dated in the future, which come from a wrong clock and could last for years. */
export const mutesInForce = (mutes: readonly Mute[], now: Millis): Mute[] =>
  mutes.filter(({ at, until }) => at - skewMs <= now && now < until);

/** Muting an application does not suppress alerts that also affect another application or a host. */
export function isMuted(
  mutes: readonly Pick<Mute, 'target'>[],
  { code, subject = '', applications }: About,
): boolean {
  const isOfHost = /^(host|server|zone)/.test(kindOfCode(code)?.subject ?? '');
  const isNamed = (name: string): boolean => mutes.some(({ target }) => target === name);
  return (
    mutes.some(
      ({ target }) => target === undefined || target === code || `${subject}:`.startsWith(`${target}:`),
    ) ||
    (!isOfHost && applications.length > 0 && applications.every(isNamed))
  );
}
