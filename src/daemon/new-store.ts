/**
 * Opens a stopped agent's store for a repair or restore. It locks the data directory so that no agent can start, and
 * stops any etcd left running.
 */

import type { Server } from 'node:net';
import { join } from 'node:path';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { silentLog } from '../base/log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import { withPort } from '../model/address.ts';
import { type CaSet, caSetSchema } from '../model/auth.ts';
import { putJson } from '../server/auth/records.ts';
import { type BackupFile, readBackup } from '../store/backup-file.ts';
import type { Put } from '../store/bbs.ts';
import type { EtcdMemberConfig } from '../store/core/etcd-args.ts';
import { caSetKey, trustKey } from '../store/core/keys.ts';
import { type EtcdBbs, etcdBbs } from '../store/etcd/etcd-bbs.ts';
import { etcdMembers } from '../store/etcd/etcd-members.ts';
import { endEtcd, findEtcd } from '../store/etcd/etcd-process.ts';
import { startEtcd } from '../store/etcd/supervisor.ts';
import { renewStore } from './certificates.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { restoredTrust, type TrustNote } from './core/restored-trust.ts';
import { lockDataDirectory, prepareDataDirectory } from './data-directory.ts';
import { etcdProgram } from './etcd-program.ts';
import { newCaSet, selfSigned } from './found.ts';
import { HostCertificates } from './host-certificates.ts';
import { type HostPki, PkiDirectory } from './pki-files.ts';
import { defaultEtcd } from './script-path.ts';

/** The host's certificates; undefined without TLS. Renews expired ones. */
async function repairCertificates(config: AgentConfig): Promise<HostCertificates | undefined> {
  if (config.insecure) return undefined;
  const folder = new PkiDirectory(config.dataDir);
  const host = folder.readHost();
  if (host?.store === undefined) {
    throw new SkepError('InvalidRequest', `no etcd certificate found in ${folder.path}`, {
      hint: 'only a host that has been a server has cluster state to repair. If the cluster does not use TLS, set "insecure: true"',
    });
  }
  const certificates = new HostCertificates(folder, host);
  const context = { config, clock: systemClock, log: silentLog };
  if (certificates.isDue(systemClock.now())) await renewStore(context, certificates);
  return certificates;
}

export interface Adoption {
  /** Signed by the CAs of the backup. Absent without TLS. */
  readonly signed?: HostPki;
  /** True if the host's current certificates do not match the backup. */
  readonly isNeeded?: boolean;
  /** The related records to write to the store. */
  readonly puts: readonly Put[];
  readonly note?: TrustNote | undefined;
  /** Filters or rewrites records. By default, all of the backup's records are restored. */
  readonly admit?: (put: Put) => Put | undefined;
}

/**
 * Plans how this host becomes a server of the backup's cluster, without writing anything.
 * @param recoveredAt set when restoring onto new hosts
 */
export async function planAdoption(
  config: AgentConfig,
  file: BackupFile,
  recoveredAt: number | undefined,
): Promise<Adoption> {
  if (config.insecure) return { puts: [] };
  const saved = await caSetIn(file);
  if (saved === undefined) {
    throw new SkepError('InvalidRequest', `${file.path} is a backup of a cluster without TLS`, {
      field: 'insecure',
      hint: 'set "insecure: true" in this host\'s configuration',
    });
  }
  if (recoveredAt !== undefined) return await withNewStoreCa(config, { ...saved, recoveredAt });
  const known = new PkiDirectory(config.dataDir).readHost();
  const own = known && { clusterId: known.clusterId, epoch: known.trust ?? 0, ca: known.cluster.ca };
  const { authorities, trust, note } = restoredTrust(saved, own, systemClock.now());
  const newer = trust === undefined ? [] : [putJson(caSetKey, authorities), putJson(trustKey, trust)];
  const isNeeded = known?.store === undefined || known.cluster.ca !== authorities.cluster.certificate;
  const { host: signed, puts } = await selfSigned({ config, clock: systemClock }, authorities);
  return { signed, isNeeded, puts: isNeeded ? [...newer, ...puts] : newer, note };
}

/** Replaces the etcd CA to lock out the old servers. The API CA is kept, because it signed the users' certificates. */
async function withNewStoreCa(config: AgentConfig, saved: CaSet): Promise<Adoption> {
  const context = { config, clock: systemClock };
  const { store } = await newCaSet(context, saved.clusterId);
  const authorities = { ...saved, store, ...(saved.other && { other: { ...saved.other, store } }) };
  const { host: signed, puts } = await selfSigned(context, authorities);
  return { signed, isNeeded: true, puts: [putJson(caSetKey, authorities), ...puts] };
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
    const why = config.server ? 'uses an external etcd' : 'is not a server';
    throw new SkepError('InvalidRequest', `${config.name} ${why}, so it has no cluster state to ${verb}`, {
      hint: 'run this on a host configured with "server: true" and no "etcdEndpoints". Note that serving.json in the data directory overrides "server"',
    });
  }
  prepareDataDirectory(config.dataDir);
  try {
    return await lockDataDirectory(config.dataDir);
  } catch (error) {
    if (!(error instanceof SkepError) || error.code !== 'ResourceConflict') throw error;
    throw new SkepError('ResourceConflict', `the agent is still running on this host: ${error.message}`, {
      hint: 'stop the agent first (containers keep running): systemctl stop skep',
      cause: error,
    });
  }
}

export const etcdDirectoryOf = (config: AgentConfig): string => join(config.dataDir, 'etcd');

/** Stops an etcd that outlived its agent. Returns whether there was one. */
export async function endLeftEtcd(config: AgentConfig, folder: string): Promise<boolean> {
  const living = await findEtcd(config.etcdBinary ?? defaultEtcd(), folder);
  if (living === undefined) return false;
  await endEtcd(living, systemClock);
  return true;
}

/** Runs a single etcd on a directory while `work` runs. When this resolves, etcd has exited. */
export async function withEtcd<T>(
  config: AgentConfig,
  how: Pick<EtcdMemberConfig, 'dataDir' | 'initialClusterState' | 'clusterToken' | 'forceNewCluster'> & {
    readonly binary?: string;
  },
  signal: AbortSignal,
  work: (bbs: EtcdBbs) => Promise<T>,
): Promise<T> {
  const { name, ports } = config;
  const binary = how.binary ?? (await etcdProgram(config, silentLog)).binary;
  // A host gets its address in the mesh only when its new store is complete.
  const address =
    config.mesh === undefined || how.initialClusterState === 'existing' ? config.address : '127.0.0.1';
  const certificates = await repairCertificates(config);
  const scheme = certificates === undefined ? 'http' : 'https';
  const clientUrl = `${scheme}://${withPort(address, ports.etcdClient)}`;
  const peerUrl = `${scheme}://${withPort(address, ports.etcdPeer)}`;
  const credentials = certificates?.storeCredentials;
  const tls = certificates?.storeFiles;
  const common = { clock: systemClock, rng: systemRng, log: silentLog, credentials };
  const member = { name, clientUrl, peerUrl, binary, initialCluster: `${name}=${peerUrl}` };
  const etcd = await startEtcd({ ...member, ...how, ...common, tls, signal: new AbortController().signal });
  const bbs = etcdBbs({ endpoints: [withPort(address, ports.etcdClient)], ...common });
  try {
    await etcd.ready(readyDeadlineMs, signal);
    if (address !== config.address) {
      const members = etcdMembers({ clientUrl, ...common });
      const later = `${scheme}://${withPort(config.address, ports.etcdPeer)}`;
      await members.updatePeerUrl(name, later, { signal }).finally(() => members.close());
    }
    return await work(bbs);
  } finally {
    bbs.close();
    await etcd.stop();
  }
}

/** Wraps an error that occurred partway through. Keeps its code and hint, and adds the state the host was left in. */
export function unfinished(cause: unknown, state: string, next: string): SkepError {
  const known = cause instanceof SkepError ? cause : undefined;
  const hint = `${known?.hint ?? 'fix the cause'}. ${next}`;
  return new SkepError(known?.code ?? 'Internal', `${state}: ${messageOf(cause)}`, {
    ...known?.toBody(),
    hint,
    cause,
  });
}
