/** Parses the log and metrics of etcd 3.4 to 3.7, including its exit reason and voter list. */
import type { ErrorCode } from '../../base/core/errors.ts';

/**
 * Whether etcd's newest list of voters is empty. Such a member never elects a leader. etcd 3.4 prints an empty list at
 * every start, and the true one after it has read its first entry.
 */
export function hasNoVoters(log: string): boolean {
  const voters = [...log.matchAll(/switched to configuration voters=\(([^)]*)\)/g)].at(-1);
  return voters?.[1] === '';
}

export interface EtcdExit {
  /** The exit code. Undefined if etcd was killed, or was not started by this agent. */
  readonly code: number | undefined;
  /** The signal that killed the process, such as `SIGKILL`. */
  readonly killedBy: string | undefined;
}

interface ExitReason {
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint: string;
  /** The cluster has removed this member, so its data are useless. */
  readonly isRemoved?: boolean;
}

interface Known {
  readonly pattern: RegExp;
  readonly code: ErrorCode;
  readonly says: string;
  readonly hint: string;
  readonly isRemoved?: boolean;
}

const joinAgain =
  'stop this agent, remove this server from the cluster, empty the data directory except for volumes/, and rejoin';

const known: readonly Known[] = [
  {
    pattern: /address already in use/,
    code: 'Unavailable',
    says: 'an etcd port is already in use',
    hint: 'stop the process that is using the port, or configure different etcd ports',
  },
  {
    pattern: /cannot assign requested address/,
    code: 'InvalidConfig',
    says: "etcd's listen address is not assigned to this host",
    hint: "fix the addresses in the configuration; list this host's addresses with 'ip address'",
  },
  {
    pattern: /permission denied/i,
    code: 'InvalidConfig',
    says: 'etcd is not allowed to write to its data directory',
    hint: 'make the data directory writable for the user that runs the agent',
  },
  {
    pattern: /read-only file system|input\/output error/i,
    code: 'Unavailable',
    says: 'the disk containing the data directory is not writable',
    hint: 'check the kernel log for disk errors (dmesg | tail); etcd restarts automatically',
  },
  {
    pattern: /no space left on device|disk quota exceeded/i,
    code: 'Unavailable',
    says: 'the disk containing the data directory is full',
    hint: 'free up some space; etcd restarts automatically',
  },
  {
    pattern: /permanently removed from the cluster/,
    code: 'InvalidConfig',
    says: 'this server was removed from the cluster',
    hint: 'to make this host a server again, empty the data directory and rejoin the cluster. Otherwise, run the agent without the server role (--server=false)',
    isRemoved: true,
  },
  {
    pattern: /could not retrieve cluster information|cannot fetch cluster info/,
    code: 'Unavailable',
    says: 'cannot join the cluster, because no other server is responding',
    hint: 'check that the other servers are running, and that no firewall blocks the etcd peer port (7402 by default)',
  },
  {
    pattern:
      /cluster ID mismatch|has already been bootstrapped|member count is unequal|unmatched member|couldn't find local name|--initial-cluster|error validating peerURLs/i,
    code: 'InvalidConfig',
    says: 'the data directory or the configuration belongs to another member or another cluster',
    hint: joinAgain,
  },
  {
    pattern:
      /crc mismatch|wal: |snap: |freepages|invalid database|page \d+|failed to (?:open|read|recover).*(?:wal|db|snapshot|database)|unexpected fault|segmentation|SIGSEGV|SIGBUS|file not found.*wal|slice bounds out of range/i,
    code: 'Unavailable',
    says: "etcd's data on this server is corrupt",
    hint: `if other servers are running, ${joinAgain}. If this is the only server, restore its backup`,
  },
];

/** @param logTail the end of etcd.log, from the start of the process that ended */
export function explainExit(logTail: string, exit: EtcdExit): ExitReason {
  const complaint = lastComplaint(logTail);
  const how = exit.killedBy
    ? `killed by ${exit.killedBy}`
    : exit.code === undefined
      ? ''
      : `exit ${exit.code}`;
  const ended = how === '' ? 'etcd exited' : `etcd exited (${how})`;
  if (complaint === undefined) {
    return { code: 'Unavailable', message: ended, hint: 'see etcd.log in the data directory for details' };
  }

  const match = known.find(({ pattern }) => pattern.test(complaint));
  if (match) {
    const { code, hint, isRemoved = false } = match;
    return {
      code,
      message: `${ended}: ${match.says}: ${complaint}`,
      hint,
      ...(isRemoved ? { isRemoved } : {}),
    };
  }

  return {
    code: 'Unavailable',
    message: `${ended}: ${complaint}`,
    hint: 'see etcd.log in the data directory for details',
  };
}

const maxComplaintChars = 400;

/** Returns the last log line that explains the exit, if any. */
function lastComplaint(logTail: string): string | undefined {
  for (const line of logTail.split('\n').toReversed()) {
    const found = complaintOf(line.trim());
    if (found !== undefined) return found.slice(0, maxComplaintChars);
  }
  return undefined;
}

function complaintOf(line: string): string | undefined {
  if (/^(?:panic: |fatal error: |unexpected fault)/.test(line)) return line;
  if (/permanently removed from the cluster/.test(line)) return messageIn(line);
  // From 3.5 on, etcd logs options and values that it refuses as a warning.
  if (/"msg":"failed to verify flags"/.test(line)) return messageIn(line);
  if (/^\{"level":"(?:fatal|panic)"/.test(line)) return messageIn(line);
  // Errors before its logger works: `error verifying flags, …`, `[FATAL] …`.
  if (/^(?:error |conflicting|flag provided|.*\berror verifying flags)/i.test(line)) return line;
  return undefined;
}

function messageIn(line: string): string {
  const field = (name: string): string | undefined =>
    new RegExp(`"${name}":"((?:[^"\\\\]|\\\\.)*)"`).exec(line)?.[1]?.replaceAll('\\"', '"');
  const message = field('msg');
  const error = field('error');
  // etcd reports every failed start as a failure of discovery, which is misleading.
  if (error !== undefined && (message === undefined || message === 'discovery failed')) return error;
  return [message, error].filter((part) => part !== undefined).join(': ') || line;
}

/** The value of a metric without labels. Undefined when the metric is missing. */
export function metricValue(text: string, name: string): number | undefined {
  const found = new RegExp(`^${name}(?:\\{\\})? ([0-9.eE+-]+)$`, 'm').exec(text)?.[1];
  return found === undefined ? undefined : Number(found);
}

/**
 * Returns a quantile of an unlabelled histogram, or the highest finite bound if it falls in the last bucket. Undefined
 * with fewer than 100 observations.
 */
export function histogramQuantile(text: string, name: string, share: number): number | undefined {
  const pattern = new RegExp(`^${name}_bucket\\{le="([^"]+)"\\} ([0-9.eE+-]+)$`, 'gm');
  const buckets = [...text.matchAll(pattern)].map(([, bound, count]) => ({
    bound: bound === '+Inf' ? Infinity : Number(bound),
    count: Number(count),
  }));
  const total = buckets.at(-1)?.count ?? 0;
  if (total < 100) return undefined;

  const hit = buckets.find(({ count }) => count >= total * share);
  const highest = buckets.filter(({ bound }) => bound < Infinity).at(-1)?.bound;
  return hit === undefined || hit.bound === Infinity ? highest : hit.bound;
}

/** The value of a label of the first metric of that name: `etcd_server_version{server_version="3.4.23"} 1`. */
export function metricLabel(text: string, name: string, label: string): string | undefined {
  return new RegExp(`^${name}\\{[^}]*${label}="([^"]*)"`, 'm').exec(text)?.[1];
}
