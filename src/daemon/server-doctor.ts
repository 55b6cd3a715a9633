/**
 * Checks a server or a cell for `skep doctor`: its host, certificates, etcd, backups, and the connections to other
 * servers.
 */

import { X509Certificate } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type HostProbe, hostChecks } from '../agent/core/host-doctor.ts';
import { findEngine } from '../agent/docker/engine.ts';
import { probeHost } from '../agent/host/host-probe.ts';
import { type Check, check, type Doctor } from '../api/status/doctor-shapes.ts';
import { messageOf } from '../base/core/errors.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { tcpProblem } from '../base/node/tcp-probe.ts';
import { certificateFacts, certificatesIn } from '../base/node/x509-facts.ts';
import { withPort } from '../model/address.ts';
import type { Router } from '../router/ports.ts';
import { lossChecks } from '../server/backups/core/problems.ts';
import type { Backups } from '../store/backup-keeper.ts';
import type { EtcdMetrics } from '../store/members.ts';
import type { Replica } from '../store/replica.ts';
import type { AgentContext } from './context.ts';
import type { AgentConfig } from './core/agent-config.ts';
import {
  type CertificateFact,
  certificateChecks,
  type HostCertificateFacts,
  trustChecks,
} from './core/doctor-certificate.ts';
import { backupChecks, etcdChecks, type Reach, reachChecks } from './core/doctor-store.ts';
import { releaseAgeCheck } from './core/release-age.ts';
import type { StoreAccess } from './etcd-member.ts';
import { hostCertificates } from './host-certificates.ts';
import { backupDirectoryOf } from './old-server-state.ts';
import { isOrdinaryUser } from './ordinary-user.ts';
import { type HostPki, PkiDirectory } from './pki-files.ts';
import { networkDoctor } from './router.ts';
import type { ServerVault } from './vault.ts';

/**
 * Describes the certificates in the data directory. Returns undefined without TLS or before this host has joined, and
 * throws if the files cannot be read.
 */
function hostCertificateFacts(config: AgentConfig): HostCertificateFacts | undefined {
  if (config.insecure) return undefined;
  const folder = new PkiDirectory(config.dataDir);
  const host = folder.readHost();
  if (host === undefined) return undefined;
  return {
    certificates: everyOne(host),
    name: config.name,
    certifiedName: certificateFacts(host.cluster.certificate).identity?.name,
    missingAddress: missing(host, config.address),
    looseFiles: looseFiles(folder.path),
  };
}

function everyOne({ cluster, store, shown }: HostPki): CertificateFact[] {
  const one = (what: string, pem: string): CertificateFact => {
    const { notBefore, notAfter } = certificateFacts(pem);
    return { what, isAuthority: false, notBefore, notAfter };
  };
  const authorities = (what: string, pem: string): CertificateFact[] =>
    certificatesIn(pem).map(({ validFromDate, validToDate }) => ({
      what,
      isAuthority: true,
      notBefore: validFromDate.getTime(),
      notAfter: validToDate.getTime(),
    }));
  return [
    one('api', cluster.certificate),
    ...(store === undefined ? [] : [one('etcd', store.certificate)]),
    ...(shown ?? []).slice(0, 1).map(({ certificate }) => one('shown', certificate)),
    ...authorities('authority', cluster.ca),
    ...(store === undefined ? [] : authorities('etcd-authority', store.ca)),
  ];
}

/** Returns the address if the etcd certificate lacks it. Only etcd members verify addresses against certificates. */
function missing({ store }: HostPki, address: string): string | undefined {
  if (store === undefined) return undefined;
  return new X509Certificate(store.certificate).checkIP(address) === undefined ? address : undefined;
}

function looseFiles(folder: string): { file: string; mode: string }[] {
  const paths = [folder, ...readdirSync(folder).map((name) => join(folder, name))];
  return paths.flatMap((file) => {
    const mode = statSync(file).mode & 0o777;
    return (mode & 0o077) === 0 ? [] : [{ file, mode: `0${mode.toString(8)}` }];
  });
}

interface ServerDoctorOptions {
  readonly context: AgentContext;
  readonly store: StoreAccess;
  readonly replica: Replica;
  readonly backups: Backups;
  readonly vault: ServerVault;
}

/** Concurrent callers share one run, because the checks write to disk. */
function onceAtATime<T>(look: () => Promise<T>): () => Promise<T> {
  let looking: Promise<T> | undefined;
  return async () => {
    looking ??= look().finally(() => {
      looking = undefined;
    });
    return await looking;
  };
}

/** Ignores callers' abort signals, since they share one run. Each check has its own deadline. */
export function serverDoctor(options: ServerDoctorOptions): () => Promise<Doctor> {
  return onceAtATime(() => examine(options, new AbortController().signal));
}

/**
 * Creates the handler for a cell's `doctor` stream.
 * @param router undefined if the host has no service addresses
 */
export function cellDoctor(
  { config, lacks }: Pick<AgentContext, 'config' | 'lacks'>,
  router: Router | undefined,
): () => Promise<readonly Check[]> {
  const { signal } = new AbortController();
  return onceAtATime(async () => {
    const [host, network] = await Promise.all([
      probeThisHost(config, process.pid, signal),
      networkDoctor(config, router, signal),
    ]);
    return [
      releaseAgeCheck(systemClock.now()),
      ...ownCertificates(config),
      ...hostChecks(host, lacks.troubles),
      ...network,
    ];
  });
}

function ownCertificates(config: AgentConfig): Check[] {
  try {
    return certificateChecks(hostCertificateFacts(config), systemClock.now());
  } catch (error) {
    const remedy = `check the certificate files in ${config.dataDir}/pki. Restore that directory, or rename it and rejoin with a token`;
    return [check('certificate.files', 'bad', messageOf(error), remedy)];
  }
}

async function examine(options: ServerDoctorOptions, signal: AbortSignal): Promise<Doctor> {
  const { config, version, clock, lacks } = options.context;
  const [host, etcd, backups, keys, ways] = await Promise.all([
    probeThisHost(config, process.pid, signal).then((probe) => hostChecks(probe, lacks.troubles)),
    config.etcdEndpoints.length > 0 ? [] : memberChecks(config, signal),
    keptChecks(options),
    vaultChecks(options, signal),
    waysToOthers(options, signal),
  ]);
  const trust = trustChecks(options.replica.state.trust?.value, clock.now());
  const checks = [
    ...etcd,
    ...backups,
    ...lossChecks(options.replica.state, clock.now()),
    ...keys,
    ...ownCertificates(config),
    ...trust,
    ...reachChecks(ways),
    ...host,
    releaseAgeCheck(clock.now()),
  ];
  return { server: config.name, version, now: clock.now(), checks };
}

/** @param agentPid the process whose limits to check. Defaults to this process */
export function probeThisHost(
  { name, dataDir, dockerHost, cell, address: own }: AgentConfig,
  agentPid: number | undefined,
  signal: AbortSignal,
): Promise<HostProbe> {
  const address = findEngine(dockerHost);
  const engine =
    address.kind === 'socket' ? { socketPath: address.path } : { host: address.host, port: address.port };
  return probeHost({
    name,
    dataDir,
    engine,
    agentPid,
    isOrdinaryUser: isOrdinaryUser({ address: own }),
    runsContainers: cell.enabled,
    volumeDir: cell.volumeDir,
    clock: systemClock,
    signal,
  });
}

/** The metrics of the etcd on this host. Throws `Unavailable` when it does not answer. */
export async function ownEtcdMetrics(config: AgentConfig, signal: AbortSignal): Promise<EtcdMetrics> {
  const { address, ports } = config;
  const credentials = hostCertificates(config)?.storeCredentials;
  const clientUrl = `${credentials === undefined ? 'http' : 'https'}://${withPort(address, ports.etcdClient)}`;
  // Loaded lazily, because non-server hosts do not need the multi-megabyte etcd client.
  const { probeEtcd } = await import('../store/etcd/etcd-probe.ts');
  return await probeEtcd({ clientUrl, credentials, clock: systemClock, signal });
}

/** Checks this host's etcd, which may still be running while the agent is down. */
export async function memberChecks(config: AgentConfig, signal: AbortSignal): Promise<Check[]> {
  try {
    return etcdChecks(await ownEtcdMetrics(config, signal), config.etcdBinary);
  } catch (error) {
    signal.throwIfAborted();
    const remedy = 'tail -n 50 /var/lib/skep/etcd/etcd.log; systemctl restart skep';
    return [check('etcd', 'bad', messageOf(error), remedy)];
  }
}

async function keptChecks({ context, backups }: ServerDoctorOptions): Promise<Check[]> {
  const { config, clock } = context;
  try {
    const kept = await backups.list();
    const whole = kept.filter(({ header }) => header !== undefined);
    const facts = {
      folder: backupDirectoryOf(config.dataDir),
      everyMs: config.backups.everyMinutes * 60_000,
      newestAt: whole[0]?.header?.at,
      count: whole.length,
      broken: kept.filter(({ header }) => header === undefined).map(({ name }) => name),
    };
    return backupChecks(facts, clock.now());
  } catch (error) {
    return [check('backups', 'bad', messageOf(error), `ls -l ${backupDirectoryOf(config.dataDir)}`)];
  }
}

async function vaultChecks({ vault, replica }: ServerDoctorOptions, signal: AbortSignal): Promise<Check[]> {
  const unknown = (reason: unknown): Check[] => [check('secrets.key', 'unknown', messageOf(reason))];
  // Do not wait for the store, because the doctor is needed most when quorum is lost.
  return replica.staleReason ? unknown(replica.staleReason) : await vault.checks({ signal }).catch(unknown);
}

async function waysToOthers(
  { context, store, replica }: ServerDoctorOptions,
  signal: AbortSignal,
): Promise<Reach[]> {
  const { name } = context.config;
  const ways: Omit<Reach, 'problem'>[] = [];
  for (const { value } of replica.state.servers.values()) {
    if (value.server !== name) ways.push({ what: `${value.server} api`, address: value.apiAddress });
  }
  const members = await (store.members?.list({ signal }) ?? Promise.resolve([])).catch(() => []);
  for (const { server, peerUrls, clientUrls } of members) {
    for (const [kind, [url]] of Object.entries({ peer: peerUrls, client: clientUrls })) {
      if (server !== name && url !== undefined)
        ways.push({ what: `${server} etcd ${kind}`, address: new URL(url).host });
    }
  }
  return await Promise.all(ways.map(async (way) => ({ ...way, problem: await tcpProblem(way.address) })));
}
