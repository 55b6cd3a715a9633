/**
 * Builds etcd's command line, and detects differences that need a restart. etcd 3.4 (Debian 12) to 3.7 support all of
 * these flags.
 */
import { defaults } from '../../model/defaults.ts';

export interface EtcdMemberConfig {
  /** The server's name, which is etcd's `--name`. */
  readonly name: string;
  /** Skep's directory for this member. etcd stores its data in the `data/` subdirectory. */
  readonly dataDir: string;
  /** `http://address:port`, to listen on and to advertise. */
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** `name=peerUrl,…`. etcd reads it only while its data directory is empty. */
  readonly initialCluster: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly clusterToken: string;
  /** Makes this the only member, regardless of its stored membership. Needed once after quorum is lost. */
  readonly forceNewCluster?: boolean;
  /** Without it etcd speaks plain HTTP, which is allowed only on loopback. */
  readonly tls?: EtcdTls | undefined;
}

/** The files of etcd's certificate. etcd reads them again at each handshake, so a renewal needs no restart. */
export interface EtcdTls {
  /** The certificate authority of the store. */
  readonly caFile: string;
  /** Certificate and key in one file, so that both are replaced in one step. */
  readonly pairFile: string;
  /** Revoked certificates (DER). Both ports read the file at each handshake. Absent: there are none. */
  readonly crlFile?: string | undefined;
}

/** etcd's own directory. It is separate, because etcd warns about every file that it does not know. */
export const etcdDataDirectory = (dataDir: string): string => `${dataDir}/data`;

const mib = 1024 * 1024;

const tuning = [
  `--heartbeat-interval=${defaults.etcdHeartbeatMs}`,
  `--election-timeout=${defaults.etcdElectionMs}`,
  // Stops a member that resumes after a pause from deposing a healthy leader.
  '--pre-vote=true',
  '--strict-reconfig-check=true',
  // One commit of the brain carries thousands of placements.
  '--max-txn-ops=20000',
  `--max-request-bytes=${10 * mib}`,
  `--quota-backend-bytes=${8 * 1024 * mib}`,
  // A watch that resumes later than this takes a new snapshot.
  '--auto-compaction-mode=periodic',
  '--auto-compaction-retention=5m',
  // Do not lower --backend-batch-limit. It makes heartbeats cheaper in etcd 3.4. But with a slow disk, etcd then
  // falls behind in a mass start and extends no leases.
  '--logger=zap',
  '--log-outputs=stderr',
];

/** etcd keeps this many entries in memory. Skep's are up to 10 MB each, so this is a tenth of the default. */
const usualStart = ['--snapshot-count=10000'];

/**
 * After a crash, a forced start can drop log entries that the database already has. Taking a snapshot makes new members
 * copy the database. If they replayed the log instead, their state would differ.
 */
const forcedStart = ['--force-new-cluster=true', '--snapshot-count=1'];

/** Returns each flag as a single argument, in a fixed order. */
export function etcdArgs(config: EtcdMemberConfig): string[] {
  return [
    `--name=${config.name}`,
    `--data-dir=${etcdDataDirectory(config.dataDir)}`,
    `--listen-client-urls=${config.clientUrl}`,
    `--advertise-client-urls=${config.clientUrl}`,
    `--listen-peer-urls=${config.peerUrl}`,
    `--initial-advertise-peer-urls=${config.peerUrl}`,
    `--initial-cluster=${config.initialCluster}`,
    `--initial-cluster-state=${config.initialClusterState}`,
    `--initial-cluster-token=${config.clusterToken}`,
    ...tlsArgs(config.tls),
    ...tuning,
    ...(config.forceNewCluster === true ? forcedStart : usualStart),
  ];
}

/**
 * etcd 3.4 cannot disable TLS 1.2, but can restrict its ciphers. This one needs RSA keys and Skep's are elliptic curve,
 * so only TLS 1.3 handshakes succeed. HTTP/2 requires this cipher in the list.
 */
const cipherOfNobody = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';

/** Requires mutual TLS 1.3 with the store's CA on both ports. */
function tlsArgs(tls: EtcdTls | undefined): string[] {
  if (tls === undefined) return [];
  const sides = ['', 'peer-'].flatMap((side) => [
    `--${side}cert-file=${tls.pairFile}`,
    `--${side}key-file=${tls.pairFile}`,
    `--${side}trusted-ca-file=${tls.caFile}`,
    `--${side}client-cert-auth=true`,
    ...(tls.crlFile === undefined ? [] : [`--${side === '' ? 'client-' : side}crl-file=${tls.crlFile}`]),
  ]);
  return [...sides, `--cipher-suites=${cipherOfNobody}`];
}

/** etcd reads these options only when it creates its data directory. */
const onlyAtBirth = ['--initial-cluster=', '--initial-cluster-state=', '--initial-cluster-token='];

/** Releases up to 0.1.0 passed this flag. It is the default, and etcd 3.6 removed it. */
const noLongerGiven = '--enable-v2=false';

/** Returns the flags that differ between the running and desired etcd, and that a restart would change. */
export function argsThatDiffer(living: readonly string[], wanted: readonly string[]): string[] {
  const matters = (arg: string): boolean =>
    arg !== noLongerGiven && !onlyAtBirth.some((prefix) => arg.startsWith(prefix));
  const nameOf = (arg: string): string => arg.split('=', 1)[0] ?? arg;
  const missing = wanted.filter((arg) => matters(arg) && !living.includes(arg));
  const extra = living.filter((arg) => matters(arg) && !wanted.includes(arg));
  return [...new Set([...missing, ...extra].map(nameOf))];
}
