/**
 * Opens the store of a host whose agent is stopped, to repair or restore it. It locks the data directory, so that no
 * agent starts meanwhile, and ends an etcd that the agent left running.
 */

import type { Server } from 'node:net';
import { join } from 'node:path';
import { SkepError } from '../base/core/errors.ts';
import { silentLog } from '../base/log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import { withPort } from '../model/address.ts';
import { caSetSchema } from '../model/auth.ts';
import { putJson } from '../server/auth/records.ts';
import { type BackupFile, readBackup } from '../store/backup-file.ts';
import type { Put } from '../store/bbs.ts';
import type { EtcdMemberConfig } from '../store/core/etcd-args.ts';
import { caSetKey, trustKey } from '../store/core/keys.ts';
import { type EtcdBbs, etcdBbs } from '../store/etcd/etcd-bbs.ts';
import { endEtcd, findEtcd } from '../store/etcd/etcd-process.ts';
import { startEtcd } from '../store/etcd/supervisor.ts';
import { renewStore } from './certificates.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { restoredTrust, type TrustNote } from './core/restored-trust.ts';
import { lockDataDirectory, prepareDataDirectory } from './data-directory.ts';
import { selfSigned } from './found.ts';
import { HostCertificates } from './host-certificates.ts';
import { PkiDirectory } from './pki-files.ts';

/** The host's certificates; undefined without TLS. Renews expired ones. */
async function repairCertificates(config: AgentConfig): Promise<HostCertificates | undefined> {
  if (config.insecure) return undefined;
  const folder = new PkiDirectory(config.dataDir);
  const host = folder.readHost();
  if (host?.store === undefined) {
    throw new SkepError('InvalidRequest', `this host has no certificate for a store in ${folder.path}`, {
      hint: 'a host that never was a server has no store to repair; without TLS set "insecure: true"',
    });
  }
  const certificates = new HostCertificates(folder, host);
  const context = { config, clock: systemClock, log: silentLog };
  if (certificates.isDue(systemClock.now())) await renewStore(context, certificates);
  return certificates;
}

interface Adoption {
  readonly puts: readonly Put[];
  readonly note?: TrustNote | undefined;
}

/**
 * Makes this host a server of the cluster in the backup. It signs its own certificates with the CAs in the
 * backup. Returns what to write to the store about that.
 */
export async function adoptCaSet(config: AgentConfig, file: BackupFile): Promise<Adoption> {
  if (config.insecure) return { puts: [] };
  const saved = await caSetIn(file);
  if (saved === undefined) {
    throw new SkepError('InvalidRequest', `${file.path} is of a cluster without TLS`, {
      field: 'insecure',
      hint: 'set "insecure: true" in the settings of this host',
    });
  }
  const folder = new PkiDirectory(config.dataDir);
  const known = folder.readHost();
  const own = known && { clusterId: known.clusterId, epoch: known.trust ?? 0, ca: known.cluster.ca };
  const { authorities, trust, note } = restoredTrust(saved, own, systemClock.now());
  const newer = trust === undefined ? [] : [putJson(caSetKey, authorities), putJson(trustKey, trust)];
  if (known?.store !== undefined && known.cluster.ca === authorities.cluster.certificate)
    return { puts: newer, note };
  const { host, puts } = await selfSigned({ config, clock: systemClock }, authorities);
  folder.writeHost(host);
  return { puts: [...newer, ...puts], note };
}

async function caSetIn(file: BackupFile) {
  for await (const portion of readBackup(file)) {
    const found = portion.find(({ key }) => key === caSetKey);
    if (found !== undefined) return caSetSchema.parse(JSON.parse(found.value));
  }
  return undefined;
}

const readyDeadlineMs = 60_000;

/**
 * Locks the data directory of a stopped agent. The caller closes the lock.
 * @throws SkepError `ResourceConflict` while an agent runs, `InvalidRequest` on a host without a store of its own
 */
export async function holdServer(config: AgentConfig, verb: string): Promise<Server> {
  if (!config.server || config.etcdEndpoints.length > 0) {
    const why = config.server ? 'uses an external etcd' : 'is only a cell';
    throw new SkepError('InvalidRequest', `${config.name} ${why}: there is no store here to ${verb}`, {
      hint: 'run it on a host whose configuration has "server: true" and no "etcdEndpoints", and whose data directory has no serving.json that says otherwise',
    });
  }
  prepareDataDirectory(config.dataDir);
  try {
    return await lockDataDirectory(config.dataDir);
  } catch (error) {
    if (!(error instanceof SkepError) || error.code !== 'ResourceConflict') throw error;
    throw new SkepError('ResourceConflict', `the agent of this host runs: ${error.message}`, {
      hint: 'stop it first: systemctl stop skep; its containers run on',
      cause: error,
    });
  }
}

export const etcdDirectoryOf = (config: AgentConfig): string => join(config.dataDir, 'etcd');

/** Ends an etcd that outlived its agent. Returns whether there was one. */
export async function endLeftEtcd(config: AgentConfig, folder: string): Promise<boolean> {
  const living = await findEtcd(config.etcdBinary ?? 'etcd', folder);
  if (living === undefined) return false;
  await endEtcd(living, systemClock);
  return true;
}

/** Runs a single etcd on a directory while `work` runs. When this resolves, etcd has ended cleanly. */
export async function withEtcd<T>(
  config: AgentConfig,
  how: Pick<EtcdMemberConfig, 'dataDir' | 'initialClusterState' | 'clusterToken' | 'forceNewCluster'>,
  signal: AbortSignal,
  work: (bbs: EtcdBbs) => Promise<T>,
): Promise<T> {
  const { name, address, ports, etcdBinary = 'etcd' } = config;
  const certificates = await repairCertificates(config);
  const scheme = certificates === undefined ? 'http' : 'https';
  const clientUrl = `${scheme}://${withPort(address, ports.etcdClient)}`;
  const peerUrl = `${scheme}://${withPort(address, ports.etcdPeer)}`;
  const credentials = certificates?.storeCredentials;
  const tls = certificates?.storeFiles;
  const common = { clock: systemClock, rng: systemRng, log: silentLog, credentials };
  const member = { name, clientUrl, peerUrl, binary: etcdBinary, initialCluster: `${name}=${peerUrl}` };
  const etcd = await startEtcd({ ...member, ...how, ...common, tls, signal: new AbortController().signal });
  const bbs = etcdBbs({ endpoints: [withPort(address, ports.etcdClient)], ...common });
  try {
    await etcd.ready(readyDeadlineMs, signal);
    return await work(bbs);
  } finally {
    bbs.close();
    await etcd.stop();
  }
}
