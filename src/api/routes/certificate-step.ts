/** Decides what a certificate needs next, and how long Skep waits after a failure. */

import { exactBackoffMs } from '../../base/core/backoff.ts';
import {
  type Attempt,
  dayMs,
  type HeldCertificate,
  type HttpsSettings,
  type RouteCertificate,
  renewsAt,
  sourceFor,
  warnsAt,
} from '../../model/route-certificate.ts';

export interface CertificateStep {
  readonly deed: 'obtain' | 'warn' | 'delete';
  /** The earliest time at which the step may run. */
  readonly at: number;
}

export function certificateStep(
  certificate: RouteCertificate,
  isUsed: boolean,
  settings: HttpsSettings,
): CertificateStep | undefined {
  const { held, warnedAt = -dayMs } = certificate;
  const { retryAt, orders } = attemptOf(certificate, settings);
  const warning = held && ({ deed: 'warn', at: Math.max(warnsAt(held), warnedAt + dayMs) } as const);
  if (held?.source === 'own') return isUsed ? warning : undefined;
  // Keep it until it expires: the route may return, and CAs rate-limit requests per hostname.
  if (!isUsed) return { deed: 'delete', at: held?.notAfter ?? (orders > 0 ? retryAt : 0) };
  const at = Math.max(retryAt, dueAt(certificate, settings));
  return warning !== undefined && warning.at < at ? warning : { deed: 'obtain', at };
}

/** The time at which a new certificate is needed. */
export function dueAt({ name, held, renew, isKeyLost }: RouteCertificate, settings: HttpsSettings): number {
  const hasOldRoot = held?.source === 'internal' && (!settings.root || held.issuer !== settings.rootName);
  const hasSource = held?.source === 'imported' || held?.source === sourceFor(name, settings);
  return held && hasSource && !hasOldRoot && !renew && !isKeyLost ? renewsAt(held) : 0;
}

/** Whether an imported certificate may replace this one. */
export const yieldsTo = ({ held, isKeyLost }: RouteCertificate, { notAfter }: HeldCertificate): boolean =>
  held === undefined || (held.source !== 'own' && (isKeyLost === true || held.notAfter < notAfter));

/**
 * Whether a hostname gets a copy of an imported wildcard certificate. The copy is renewed for that hostname alone,
 * which needs no DNS challenge.
 */
export function borrows(certificate: RouteCertificate, wildcard: RouteCertificate, now: number): boolean {
  const { held: lent } = wildcard;
  if (lent?.source !== 'imported' || wildcard.isKeyLost || lent.notAfter <= now) return false;
  const { held, isKeyLost } = certificate;
  const isServed = held !== undefined && !isKeyLost && held.source !== 'imported' && now < held.notAfter;
  return !isServed && yieldsTo(certificate, lent);
}

export function attemptOf({ attempt }: RouteCertificate, { changedAt }: HttpsSettings): Attempt {
  return attempt?.settingsAt === changedAt
    ? attempt
    : { settingsAt: changedAt, failures: 0, orders: 0, retryAt: 0 };
}

const minuteMs = 60_000;

/** Let's Encrypt blocks a name after five failures in an hour. These waits allow four. */
export const afterOrderMs = (orders: number): number =>
  exactBackoffMs({ firstMs: 5 * minuteMs, maxMs: 360 * minuteMs }, orders + 1);

/** Records an order before it is placed, so that repeated leader crashes do not flood the CA. */
export function ordering(attempt: Attempt, now: number): Attempt {
  const { orders } = attempt;
  return { ...attempt, orders: orders + 1, retryAt: now + (orders === 0 ? minuteMs : afterOrderMs(orders)) };
}

export interface Failure {
  readonly reason: string;
  /**
   * `check`: the CA was not contacted. `contact`: it accepted no order. `order`: the attempt may count towards its rate
   * limit.
   */
  readonly stage: 'check' | 'contact' | 'order';
  /** How long the CA wants Skep to wait. */
  readonly waitMs?: number | undefined;
}

/** Initial check failures to leave unreported, because HAProxy needs a moment to start after the first route. */
const quietChecks = 2;

export function failed(attempt: Attempt, { reason, stage, waitMs = 0 }: Failure, now: number): Attempt {
  const { failures, orders } = attempt;
  const ownMs = {
    check: exactBackoffMs({ firstMs: 2_000, maxMs: 2 * minuteMs }, failures + 1),
    contact: exactBackoffMs({ firstMs: 10_000, maxMs: 5 * minuteMs }, failures + 1),
    order: afterOrderMs(orders),
  }[stage];
  return {
    ...attempt,
    failures: failures + 1,
    orders: stage === 'order' ? orders + 1 : orders,
    retryAt: now + Math.max(ownMs, Math.min(waitMs, 7 * dayMs)),
    reason: stage === 'check' && failures < quietChecks ? attempt.reason : reason.slice(0, 700),
  };
}
