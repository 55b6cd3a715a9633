/**
 * Obtains this host's certificates at startup and renews them. The host that creates a cluster issues its own, and
 * joining hosts get theirs from a server.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { validityFrom } from '../base/certificates.ts';
import { isShortage } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { lifeMs } from '../model/auth.ts';
import { isIp } from '../model/ip.ts';
import type { Bbs } from '../store/bbs.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import { caSetKey } from '../store/core/keys.ts';
import { agreeClusterId, persist } from './cluster-records.ts';
import type { BaseContext } from './context.ts';
import { certificateSource } from './core/certificate-source.ts';
import { agreeOnCaSet, foundingCaSet, newCaSet, selfSigned } from './found.ts';
import { HostCertificates, hostAddresses } from './host-certificates.ts';
import { joinCluster } from './joining.ts';
import { outsideCredentials } from './outside-etcd.ts';
import { PkiDirectory } from './pki-files.ts';

/**
 * Prepares the host's certificates, or returns undefined without TLS. A joining host waits for a server. Throws only
 * errors that an operator must fix.
 */
export async function preparePki(
  context: BaseContext,
  signal: AbortSignal,
): Promise<HostCertificates | undefined> {
  const { config } = context;
  const folder = new PkiDirectory(config.dataDir);
  const known = folder.readHost();
  const source = certificateSource(config, {
    folder: folder.path,
    hasCertificates: known !== undefined,
    isFounding: () => folder.readFounding() !== undefined,
    hasOpenStore: hasOpenStore(config.dataDir),
  });
  switch (source) {
    case 'none':
      return undefined;
    case 'disk':
      if (known !== undefined) folder.writeStoreFiles(known);
      return known && (await resume(context, new HostCertificates(folder, known)));
    case 'store':
      return await enrollWithExternalEtcd(context, folder, signal);
    case 'servers':
      return new HostCertificates(folder, await joinCluster(context, folder, signal));
    case 'itself':
      return await found(context, folder);
  }
}

function hasOpenStore(dataDir: string): boolean {
  const member = join(etcdDataDirectory(join(dataDir, 'etcd')), 'member');
  return existsSync(member) && !existsSync(join(dataDir, 'pki'));
}

async function found(context: BaseContext, folder: PkiDirectory): Promise<HostCertificates> {
  const { host } = await selfSigned(context, await foundingCaSet(context, folder));
  folder.writeHost(host);
  context.log.info('agent.founded', { clusterId: host.clusterId });
  return new HostCertificates(folder, host);
}

/**
 * Certificates may expire during long downtime. A server reissues its etcd certificate itself, since nothing starts
 * without it, and also after an address change, which other members verify. A cell starts with its expired certificate
 * and requests readmission while running (renewal.ts).
 */
async function resume(context: BaseContext, certificates: HostCertificates): Promise<HostCertificates> {
  const now = context.clock.now();
  const { storeAuthority, store } = certificates.host;
  const { address } = context.config;
  const hasMoved =
    store !== undefined &&
    isIp(address) &&
    new X509Certificate(store.certificate).checkIP(address) === undefined;
  if (storeAuthority !== undefined && (hasMoved || certificates.isDue(now))) {
    try {
      await renewStore(context, certificates);
    } catch (error) {
      // Not fatal: the certificate is valid for weeks, and the running agent retries.
      if (!isShortage(error)) throw error;
      context.log.error('agent.certificate_not_renewed', { reason: messageOf(error) });
    }
  }
  return certificates;
}

/** Write access to an external etcd already allows signing certificates, so such a host needs no token. */
async function enrollWithExternalEtcd(
  context: BaseContext,
  folder: PkiDirectory,
  signal: AbortSignal,
): Promise<HostCertificates> {
  const { config, clock, log, rng } = context;
  const credentials = outsideCredentials(config, context);
  // Loaded lazily, because non-server hosts do not need the multi-megabyte etcd client.
  const { etcdBbs } = await import('../store/etcd/etcd-bbs.ts');
  const bbs = etcdBbs({ endpoints: config.etcdEndpoints, credentials, clock, log, rng });
  try {
    const clusterId = await agreeClusterId(bbs, context, signal);
    const drawn = await newCaSet(context, clusterId);
    const authorities = await persist(context, signal, () => agreeOnCaSet(bbs, drawn, signal));
    const { host, puts } = await selfSigned(context, authorities);
    await persist(context, signal, () => bbs.commit([{ compare: [], puts }], { signal }));
    folder.writeHost(host);
    return new HostCertificates(folder, host);
  } finally {
    bbs.close();
  }
}

/** Signs a new certificate for etcd, without asking another server. */
export async function renewStore(
  context: Pick<BaseContext, 'config' | 'clock' | 'log'>,
  certificates: HostCertificates,
): Promise<void> {
  const { host } = certificates;
  const { storeAuthority } = host;
  if (storeAuthority === undefined) return;
  const { config, clock, log } = context;
  const { key, request } = await x509Maker.request(config.name);
  const now = clock.now();
  const subject = {
    name: config.name,
    addresses: hostAddresses(config),
    hostNames: ['localhost'],
  };
  const validity = validityFrom(now, lifeMs.host);
  const { certificate } = await x509Maker.issue(storeAuthority, request, subject, validity);
  const ca = host.store?.ca ?? storeAuthority.certificate;
  certificates.replace({ ...host, store: { ca, certificate, key } });
  log.info('agent.store_certificate_renewed', { until: new Date(validity.notAfter).toISOString() });
}

/**
 * Runs once the store is available. The first server writes the CAs to the store, and every server keeps a copy of the
 * etcd CA. Throws `InvalidConfig` if the cluster was created without TLS.
 */
export async function settleTrust(
  context: BaseContext,
  certificates: HostCertificates,
  bbs: Bbs,
  signal: AbortSignal,
): Promise<void> {
  const folder = new PkiDirectory(context.config.dataDir);
  const founding = folder.readFounding();
  const authorities = await persist(context, signal, () => agreeOnCaSet(bbs, founding, signal));
  if (founding !== undefined) {
    await persist(context, signal, async () => {
      const { host, puts } = await selfSigned(context, authorities);
      await bbs.commit([{ compare: [], puts }], { signal });
      certificates.replace(host);
    });
    folder.forget('founding.json');
  }
  const { host } = certificates;
  if (host.storeAuthority === undefined) certificates.replace({ ...host, storeAuthority: authorities.store });
  // A server that joined while the CAs are being replaced also needs a certificate for clients that know only
  // the older one.
  if (authorities.otherIsOlder === true && certificates.host.shown === undefined)
    await persist(context, signal, () => renewServer(context, certificates, bbs, signal));
}

/**
 * Renews a server's certificates, signing them with the CAs in its store. Without quorum, it renews only the etcd
 * certificate.
 */
export async function renewServer(
  context: BaseContext,
  certificates: HostCertificates,
  bbs: Bbs,
  signal: AbortSignal,
): Promise<void> {
  try {
    const { records } = await bbs.read([caSetKey], { signal });
    const { host, puts } = await selfSigned(context, await agreeOnCaSet(bbs, undefined, signal));
    // If the CAs have changed meanwhile, this write fails, and nothing signed by the old ones is kept.
    const compare = [{ key: caSetKey, revision: records[0]?.revision ?? 0 }];
    const [outcome] = await bbs.commit([{ compare, puts }], { signal });
    if (outcome?.committed !== true)
      throw new SkepError('Busy', "the cluster's CA certificates changed during the request");
    certificates.replace(host);
  } catch (error) {
    if (!signal.aborted && certificates.isStoreDue(context.clock.now()))
      await renewStore(context, certificates);
    throw error;
  }
}
