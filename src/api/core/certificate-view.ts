/** The state of a route's certificate, for programs and in words. */
import { z } from 'zod';
import { type RouteCertificate, renewsAt, warnsAt } from '../../model/route-certificate.ts';
import { roughSpan } from './words.ts';

export const routeCertificateViewSchema = z.object({
  name: z.string(),
  /** The hosts of routes that use it. */
  hosts: z.array(z.string()),
  state: z.enum(['unused', 'pending', 'failed', 'valid', 'expiring', 'expired']),
  /** `own`, `internal`, or the URL of an ACME directory. */
  source: z.string(),
  issuer: z.string().optional(),
  notAfter: z.number().optional(),
  /** When Skep next asks for one. */
  renewsAt: z.number().optional(),
  /** What is wrong, and what to do. */
  reason: z.string().optional(),
});
export type RouteCertificateView = Readonly<z.infer<typeof routeCertificateViewSchema>>;

/** @param source who is to sign the next one */
export function certificateView(
  certificate: RouteCertificate,
  hosts: string[],
  source: string,
  now: number,
): RouteCertificateView {
  const { name, held, attempt, isKeyLost, renew } = certificate;
  const facts = {
    name,
    hosts,
    source: held?.source ?? source,
    issuer: held?.issuer,
    notAfter: held?.notAfter,
  };
  if (hosts.length === 0) return { ...facts, state: 'unused' };
  const state = stateOf(certificate, now);
  if (held?.source === 'own') {
    const why = isKeyLost ? 'the cluster cannot decrypt its key' : 'Skep cannot renew your own certificate';
    return {
      ...facts,
      state,
      reason: state === 'valid' ? undefined : `${why}. Replace it: skep https add FILE KEY`,
    };
  }
  const isDue = held === undefined || renew || isKeyLost || held.source !== source;
  return {
    ...facts,
    state,
    renewsAt: attempt?.retryAt ?? (isDue ? now : renewsAt(held)),
    reason: attempt?.reason,
  };
}

function stateOf({ held, attempt, isKeyLost }: RouteCertificate, now: number): RouteCertificateView['state'] {
  if (isKeyLost) return 'failed';
  if (held === undefined) return attempt?.reason === undefined ? 'pending' : 'failed';
  if (now >= held.notAfter) return 'expired';
  return now >= warnsAt(held) ? 'expiring' : 'valid';
}

/** Follows "the certificate of NAME". */
export function certificateText({ state, notAfter = 0, reason }: RouteCertificateView, now: number): string {
  const text = {
    unused: 'serves no route',
    pending: 'is on its way',
    failed: 'is missing',
    valid: `is valid for ${roughSpan(notAfter - now)}${reason === undefined ? '' : ', but its renewal failed'}`,
    expiring: `expires in ${roughSpan(notAfter - now)}`,
    expired: `expired ${roughSpan(now - notAfter)} ago`,
  }[state];
  return reason === undefined ? text : `${text}: ${reason}`;
}
