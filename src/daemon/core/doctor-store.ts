/** The doctor's checks of a server's etcd member, backups and connections to other servers. */

import { atMost, type Check, check } from '../../api/status/doctor-shapes.ts';
import { spanOf } from '../../base/core/words.ts';
import { splitPort } from '../../model/address.ts';
import { isEndOfLife, missingCorruptionFix, missingStaleReadFix } from '../../model/etcd-version.ts';

/** Duplicates the type in store/members.ts, which this layer must not import. */
export interface StoreMetrics {
  readonly unhealthy: string;
  readonly version: string;
  readonly hasLeader: boolean;
  readonly dbBytes: number;
  readonly dbBytesInUse: number;
  readonly quotaBytes: number;
  readonly fsyncP99Ms: number | undefined;
  readonly alarms: readonly string[];
}

const mib = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

/** The checks of one member. */
export function etcdChecks(metrics: StoreMetrics, etcdBinary?: string): Check[] {
  const { unhealthy, version, hasLeader, dbBytes, dbBytesInUse, quotaBytes, fsyncP99Ms, alarms } = metrics;
  const isWell = unhealthy === '' && hasLeader;
  const why = hasLeader ? unhealthy : 'etcd has no leader: most servers are down or unreachable';
  const filled = quotaBytes === 0 ? 0 : (dbBytes / quotaBytes) * 100;
  const size = `${mib(dbBytes)} of ${mib(quotaBytes)}, ${mib(dbBytesInUse)} in use`;
  return [
    check(
      'etcd',
      isWell ? 'ok' : 'bad',
      isWell ? `healthy, version ${version}` : why,
      'skep status   # shows which servers are up; if quorum is permanently lost: skep server recover --help',
    ),
    versionCheck(version, etcdBinary),
    check(
      'etcd.size',
      atMost(filled, { warn: 60, bad: 85 }),
      size,
      'skep server defrag   # runs on one server at a time',
    ),
    fsyncCheck(fsyncP99Ms),
    check(
      'etcd.alarms',
      alarms.length > 0 ? 'bad' : isWell ? 'ok' : 'unknown',
      alarms.join(', ') || (isWell ? 'none' : 'cannot be checked without quorum'),
      alarms.includes('CORRUPT')
        ? "a server's etcd data is inconsistent with the others. Every server reports this alarm, so check etcd.log to find the affected one. Then run 'skep server rm HOST' and 'skep server add HOST'"
        : 'remove unused resources, wait five minutes, then run: skep server defrag',
    ),
  ];
}

/** At most a warning, so that the doctor's exit status does not change as etcd ages. */
function versionCheck(version: string, etcdBinary: string | undefined): Check {
  const running = etcdBinary === undefined ? version : `${version} (etcdBinary: ${etcdBinary})`;
  const first = etcdBinary === undefined ? '' : 'remove etcdBinary from /etc/skep/agent.yaml, then run: ';

  const minimum = missingCorruptionFix(version);
  if (minimum !== undefined) {
    const remedy = `${first}skep upgrade --etcd apt   # or replace apt with the path to a release archive of etcd ${minimum} or later`;
    return check('etcd.version', 'warn', `${running} has known data corruption bugs`, remedy);
  }

  // Debian 13's package lacks this fix, so it is mentioned without a warning.
  const fix = missingStaleReadFix(version);
  const note = fix === undefined ? '' : `; ${fix} fixes stale reads after a process pause`;
  if (!isEndOfLife(version)) return check('etcd.version', 'ok', running + note);

  return check(
    'etcd.version',
    'warn',
    `${running} no longer receives security updates`,
    `${first}skep upgrade --etcd apt --etcd-minor 3.5   # without a Debian 13 server, replace apt with the path to an etcd 3.5 release archive`,
  );
}

/** etcd's histogram buckets double: 8 ms, 16 ms, 32 ms. Above the one-second election timeout, nothing works. */
function fsyncCheck(p99Ms: number | undefined): Check {
  if (p99Ms === undefined) return check('etcd.fsync', 'ok', 'not enough writes yet to measure disk latency');
  const value = `p99 fsync latency is ${p99Ms.toFixed(0)} ms`;
  return check(
    'etcd.fsync',
    atMost(p99Ms, { warn: 33, bad: 260 }),
    value,
    'move the data directory to a faster disk, or reduce other I/O on it: iostat -x 5',
  );
}

export interface BackupFacts {
  readonly folder: string;
  /** The backup interval, or 0 if automatic backups are disabled. */
  readonly everyMs: number;
  readonly newestAt: number | undefined;
  readonly count: number;
  /** Names of files that cannot be restored. */
  readonly broken: readonly string[];
}

/**
 * Warns when there was no backup for more than two periods. The first one is made some minutes after the server starts.
 */
export function backupChecks(
  { folder, everyMs, newestAt, count, broken }: BackupFacts,
  now: number,
): Check[] {
  const isOff = everyMs === 0;
  const remedy = isOff
    ? 'set backups.everyMinutes in /etc/skep/agent.yaml'
    : 'skep backup save; skep events   # shows why backups are missing';
  const isLate = newestAt === undefined || (!isOff && now - newestAt > 2.5 * everyMs);
  const value =
    newestAt === undefined
      ? `none in ${folder}`
      : `${count} in ${folder}, latest ${spanOf(now - newestAt)} ago${isOff ? '; automatic backups are disabled' : ''}`;
  const checks = [check('backups', isLate || isOff ? 'warn' : 'ok', value, remedy)];
  if (broken.length > 0) {
    checks.push(check('backups.broken', 'warn', broken.join(', '), `skep backup rm ${broken[0] ?? ''}`));
  }
  return checks;
}

export interface Reach {
  /** The host and its port, such as `host-b api`. */
  readonly what: string;
  readonly address: string;
  /** Why the address is unreachable. Empty if it is reachable. */
  readonly problem: string;
}

/** One check for all connections that work, and one for each that does not. */
export function reachChecks(ways: readonly Reach[]): Check[] {
  const bad = ways.filter(({ problem }) => problem !== '');
  if (bad.length === 0) {
    const value =
      ways.length === 0 ? 'no other hosts to check' : `${ways.length} of ${ways.length} reachable`;
    return [check('ports', 'ok', value)];
  }
  return bad.map(({ what, address, problem }) => {
    const { host, port } = splitPort(address) ?? { host: address, port: '' };
    return check(
      'ports',
      'bad',
      `${what} at ${address}: ${problem}`,
      `check that the host is running and that the firewall allows port ${port}: nc -vz ${host} ${port}`,
    );
  });
}
