/** The status of a route's certificate, as data and as text. */
import { z } from 'zod';
import { roughSpan } from '../../base/core/words.ts';
import {
  type HttpsSettings,
  type RouteCertificate,
  sourceFor,
  warnsAt,
} from '../../model/route-certificate.ts';
import { attemptOf, dueAt } from './certificate-step.ts';

export const routeCertificateViewSchema = z.object({
  name: z.string(),
  /** The route hostnames that use it. */
  hosts: z.array(z.string()),
  state: z.enum(['unused', 'pending', 'failed', 'valid', 'expiring', 'expired']),
  /** `own`, `imported`, `internal`, or the URL of an ACME directory. */
  source: z.string(),
  issuer: z.string().optional(),
  notAfter: z.number().optional(),
  /** When Skep will next request a certificate. */
  renewsAt: z.number().optional(),
  /** The problem with the certificate, and a suggested fix. */
  reason: z.string().optional(),
});
export type RouteCertificateView = Readonly<z.infer<typeof routeCertificateViewSchema>>;

export function certificateView(
  certificate: RouteCertificate,
  hosts: string[],
  settings: HttpsSettings,
  now: number,
): RouteCertificateView {
  const { name, held, isKeyLost } = certificate;
  const facts = {
    name,
    hosts,
    source: held?.source ?? sourceFor(name, settings),
    issuer: held?.issuer,
    notAfter: held?.notAfter,
  };
  if (hosts.length === 0) return { ...facts, state: 'unused' };
  const attempt = attemptOf(certificate, settings);
  const state = stateOf({ ...certificate, attempt }, now);
  if (held?.source === 'own') {
    const why = isKeyLost
      ? "the cluster cannot decrypt the certificate's private key"
      : 'Skep cannot renew custom certificates';
    return {
      ...facts,
      state,
      reason: state === 'valid' ? undefined : `${why}. To replace the certificate: skep https add FILE KEY`,
    };
  }
  const due = dueAt(certificate, settings);
  const { retryAt, reason } = attempt;
  return { ...facts, state, renewsAt: Math.max(now, due, retryAt), reason: due <= now ? reason : undefined };
}

function stateOf({ held, attempt, isKeyLost }: RouteCertificate, now: number): RouteCertificateView['state'] {
  if (isKeyLost) return 'failed';
  if (held === undefined) return attempt?.reason === undefined ? 'pending' : 'failed';
  if (now >= held.notAfter) return 'expired';
  return now >= warnsAt(held) ? 'expiring' : 'valid';
}

/** Describes a certificate's state, to complete the sentence "the certificate of NAME ...". */
export function certificateText({ state, notAfter = 0, reason }: RouteCertificateView, now: number): string {
  const text = {
    unused: 'is not used by any route',
    pending: 'is pending',
    failed: 'is missing',
    valid: `is valid for ${roughSpan(notAfter - now)}${reason === undefined ? '' : ', but its renewal failed'}`,
    expiring: `expires in ${roughSpan(notAfter - now)}`,
    expired: `expired ${roughSpan(now - notAfter)} ago`,
  }[state];
  return reason === undefined ? text : `${text}: ${reason}`;
}
