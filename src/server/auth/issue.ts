/** Signs certificates and builds their records. */

import type { IssuedHost } from '../../api/auth/auth-shapes.ts';
import { type CertificateMaker, type Issued, validityFrom } from '../../base/certificates.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type CaSet, type CertificateRecord, lifeMs } from '../../model/auth.ts';
import type { Role } from '../../model/identity.ts';
import { identityUri } from '../../model/identity.ts';
import type { CellId } from '../../model/ids.ts';
import { recoveryMark } from '../../model/recovery.ts';
import type { ApiContext, Call } from '../context.ts';
import { trustedText } from './core/rotation.ts';

export interface Wanted {
  readonly name: CellId;
  readonly roles: readonly Role[];
  readonly application?: string | undefined;
  readonly addresses: readonly string[];
  readonly request: string;
  readonly lifeMs: number;
  readonly by: string;
}

/** Issues one certificate and builds its record. */
export async function issueCertificate(
  { clock }: Pick<ApiContext, 'clock'>,
  maker: CertificateMaker,
  authorities: CaSet,
  wanted: Wanted,
): Promise<{ readonly certificate: string; readonly record: CertificateRecord }> {
  const now = clock.now();
  const { name, roles, application, addresses, request } = wanted;
  const validity = validityFrom(now, wanted.lifeMs);
  const uri = identityUri({ clusterId: authorities.clusterId, roles, name, application });
  const { recoveredAt } = authorities;
  const hostNames = recoveredAt === undefined ? [] : [recoveryMark(recoveredAt)];
  const subject = { name, uri, addresses, hostNames };
  const { certificate, serial }: Issued = await maker.issue(authorities.cluster, request, subject, validity);
  const record: CertificateRecord = {
    v: 1,
    serial,
    name,
    ...(application === undefined || roles[0] === undefined
      ? { roles: [...roles] }
      : { roles: [], limit: { role: roles[0], application } }),
    notAfter: validity.notAfter,
    issuedAt: now,
    issuedBy: wanted.by,
    keyHash: await maker.keyHash(request),
    authority: Buffer.from(maker.certificateHash(authorities.cluster.certificate)).toString('hex'),
  };
  return { certificate, record };
}

export interface HostWanted {
  readonly name: CellId;
  readonly roles: readonly Role[];
  readonly addresses: readonly string[];
  readonly request: string;
  readonly storeRequest: string | undefined;
  readonly by: string;
}

/** The certificates of a host. A server also gets one for etcd. */
export async function issueHost(
  context: Pick<ApiContext, 'clock'>,
  maker: CertificateMaker,
  authorities: CaSet,
  wanted: HostWanted,
): Promise<{ readonly answer: IssuedHost; readonly record: CertificateRecord }> {
  const { addresses, storeRequest } = wanted;
  const { certificate, record } = await issueCertificate(context, maker, authorities, {
    ...wanted,
    lifeMs: lifeMs.host,
  });
  const { clusterId, store, trust } = authorities;
  const ca = trustedText(authorities, 'cluster');
  const answer = { clusterId, ca, certificate, ...(trust === undefined ? {} : { trust }) };
  if (!wanted.roles.includes('server')) return { answer, record };
  if (storeRequest === undefined) {
    throw new SkepError('InvalidRequest', 'a server also requires an etcd certificate', {
      field: 'storeRequest',
    });
  }
  const subject = { name: wanted.name, addresses, hostNames: ['localhost'] };
  const validity = validityFrom(context.clock.now(), lifeMs.host);
  const signed = await maker.issue(store, storeRequest, subject, validity);
  return {
    answer: { ...answer, store: { ca: trustedText(authorities, 'store'), certificate: signed.certificate } },
    record: { ...record, storeSerial: signed.serial },
  };
}

/** The response for a user: the certificate, the CAs to trust, the servers and the expiry time. */
export function personal(
  authorities: CaSet,
  { certificate, record }: { readonly certificate: string; readonly record: CertificateRecord },
  { servers, renews }: { readonly servers: string[]; readonly renews: boolean },
) {
  const { clusterId, trust } = authorities;
  const { issuedAt, notAfter } = record;
  return {
    clusterId,
    ca: trustedText(authorities, 'cluster'),
    certificate,
    servers,
    ...(trust === undefined ? {} : { trust }),
    endsAt: notAfter,
    ...(renews ? { renewAt: issuedAt + ((notAfter - issuedAt) * 2) / 3 } : {}),
  };
}

/** Returns the certificate maker. Throws if TLS is disabled. */
export function makerOf({ certificates }: ApiContext): CertificateMaker {
  if (certificates !== undefined) return certificates;
  throw new SkepError('InvalidRequest', 'this server cannot issue certificates because TLS is disabled', {
    hint: 'to use TLS, create a cluster without "insecure: true"',
  });
}

/** The caller as shown in records, such as `uid 0 (unix socket)`. */
export const byOf = (call: Call): string => call.actor;
