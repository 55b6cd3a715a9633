/** Creates a new cluster's CAs, and the certificates that a server issues to itself. */

import { type ShownCertificate, validityFrom } from '../base/certificates.ts';
import { SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { type CaSet, type CertificateRecord, caSetSchema, lifeMs } from '../model/auth.ts';
import { issueCertificate, issueHost } from '../server/auth/issue.ts';
import { certificateKey, putJson, recordPuts } from '../server/auth/records.ts';
import type { Bbs } from '../store/bbs.ts';
import { caSetKey } from '../store/core/keys.ts';
import type { BaseContext } from './context.ts';
import { hostAddresses } from './host-certificates.ts';
import type { HostPki, PkiDirectory } from './pki-files.ts';

/** Creates two CAs. etcd has its own, so no other certificate grants access to the store. */
export async function newCaSet(context: Pick<BaseContext, 'clock'>, clusterId: string): Promise<CaSet> {
  const now = context.clock.now();
  const validity = validityFrom(now, lifeMs.authority);
  return {
    v: 1,
    clusterId,
    cluster: await x509Maker.authority(`Skep cluster ${clusterId}`, validity),
    store: await x509Maker.authority(`Skep store ${clusterId}`, validity),
    at: now,
  };
}

/** Keeps the new CAs on disk until they are in the store, so the agent can resume after a crash. */
export async function foundingCaSet(context: BaseContext, folder: PkiDirectory): Promise<CaSet> {
  const begun = folder.readFounding();
  if (begun !== undefined) return begun;
  const authorities = await newCaSet(context, `skep-${randomName(context.rng, 10)}`);
  folder.writeFounding(authorities);
  return authorities;
}

/** Creates a server's keys and certificates, and their store records. */
export async function selfSigned(context: Pick<BaseContext, 'config' | 'clock'>, authorities: CaSet) {
  const { config } = context;
  const [cluster, store] = [await x509Maker.request(config.name), await x509Maker.request(config.name)];
  const { answer, record } = await issueHost(context, x509Maker, authorities, {
    name: config.name,
    roles: ['server', 'cell'],
    addresses: hostAddresses(config),
    request: cluster.request,
    storeRequest: store.request,
    by: `server ${config.name}`,
  });
  if (answer.store === undefined)
    throw new SkepError('Internal', 'no etcd certificate was issued for this server');
  const older = await olderLeaf(context, authorities, cluster);
  const host: HostPki = {
    v: 1,
    clusterId: answer.clusterId,
    ...(answer.trust === undefined ? {} : { trust: answer.trust }),
    ...(older === undefined
      ? {}
      : { shown: [older.shown, newest(authorities, answer.certificate, cluster.key)] }),
    cluster: { ca: answer.ca, certificate: answer.certificate, key: cluster.key },
    store: { ...answer.store, key: store.key },
    storeAuthority: authorities.store,
  };
  const puts = older === undefined ? [] : [putJson(certificateKey(older.record.serial), older.record)];
  return { host, puts: [...recordPuts(record), ...puts] };
}

const newest = ({ cluster }: CaSet, certificate: string, key: string): ShownCertificate => ({
  certificate,
  key,
  authority: cluster.certificate,
});

/**
 * During a CA rotation, a server also presents a certificate from the old CA, for clients that do not trust the new one
 * yet.
 */
async function olderLeaf(
  { config, clock }: Pick<BaseContext, 'config' | 'clock'>,
  { other, otherIsOlder, ...authorities }: CaSet,
  { key, request }: { readonly key: string; readonly request: string },
): Promise<{ readonly shown: ShownCertificate; readonly record: CertificateRecord } | undefined> {
  if (other === undefined || otherIsOlder !== true) return undefined;
  const signer = { ...authorities, cluster: other.cluster };
  const { certificate, record } = await issueCertificate({ clock }, x509Maker, signer, {
    name: config.name,
    roles: ['server', 'cell'],
    addresses: hostAddresses(config),
    request,
    lifeMs: lifeMs.host,
    by: `server ${config.name}`,
  });
  return { shown: { certificate, key, authority: other.cluster.certificate }, record };
}

/** Returns the CAs in the store, first saving `offered` if there are none. */
export async function agreeOnCaSet(
  bbs: Bbs,
  offered: CaSet | undefined,
  signal: AbortSignal,
): Promise<CaSet> {
  if (offered !== undefined) {
    await bbs.commit(
      [
        {
          compare: [{ key: caSetKey, revision: 0 }],
          puts: [{ key: caSetKey, value: JSON.stringify(offered) }],
        },
      ],
      { signal },
    );
  }
  const { records } = await bbs.read([caSetKey], { signal });
  const parsed = caSetSchema.safeParse(JSON.parse(records[0]?.value ?? 'null'));
  if (parsed.success) return parsed.data;
  throw new SkepError('InvalidConfig', 'the cluster stored in this etcd was created without TLS', {
    field: 'insecure',
    hint: 'set "insecure: true", or create a new cluster in another data directory',
  });
}
