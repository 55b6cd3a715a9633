/** Decides whether a cluster is quiet: no warnings, no restarted programs and no problems without a cause. */
import type { ProblemCode } from '../../../src/api/status/problem-codes.ts';
import type { Problem } from '../../../src/api/status/status-shapes.ts';

/** Longer than the maximum delay before an agent restarts a program. */
export const quietMs = 65_000;

export interface Snapshot {
  readonly name: string;
  readonly address: string;
  /** The time on the host's clock. */
  readonly at: number;
  readonly log: readonly string[];
  readonly processes: readonly { readonly ageMs: number; readonly command: string }[];
  /** Undefined if a server did not report its status. */
  readonly problems: readonly Pick<Problem, 'code' | 'subject' | 'text' | 'causedBy'>[] | undefined;
}

/** These report a setting or a past event, and stay until an operator acts or a fixed period ends. */
const lastingProblems: ReadonlySet<string> = new Set<ProblemCode>([
  'backup.local',
  'follow.paused',
  'image.rollback',
  'route.errors',
  'server.keys',
  'server.old-state',
  'sink.missed',
  'task.failed',
  'update.failed',
  'volume.backup-settings',
  'volume.backup-target',
  'volume.changed',
  'volume.failed-over',
  'volume.retained',
]);

export const agentCommand = /^(\S*node .*(?:skep\.mjs|main\.ts)) agent\b/;
const daemonCommand = /^(\S*\/)?(etcd|dnsmasq|haproxy|keepalived|wireguard-go|(nft|ip) .*monitor)( |$)/;
const startEvents = new Set(['agent.starting', 'etcd.started', 'names.server_started']);
const warningLevel = 40;

export const runsAgent = ({ processes }: Snapshot): boolean =>
  processes.some(({ command }) => agentCommand.test(command));

/** The time between two snapshots of the same hosts, by their own clocks. A VM's clock runs slower than real time. */
export const elapsedMs = (before: readonly Snapshot[], after: readonly Snapshot[]): number =>
  Math.max(0, ...after.map(({ at }, index) => at - (before[index]?.at ?? at)).filter(Number.isFinite));

/** Returns everything that a quiet cluster would not do. Reports about a host without a running agent have a cause. */
export function findNoise(hosts: readonly Snapshot[]): string[] {
  const stopped = new Set(hosts.flatMap((host) => (runsAgent(host) ? [] : [host.name, host.address])));

  return hosts.flatMap((host) => {
    const hasCause = (text: string): boolean =>
      runsAgent(host) && (text.match(/[\d.]{7,}\b|\w+/g) ?? []).some((word) => stopped.has(word));

    const problems = host.problems
      ?.filter((problem) => !lastingProblems.has(problem.code) && !hasCause(JSON.stringify(problem)))
      .map(({ code, text }) => `reports ${code}: ${text}`);

    return [
      ...noiseInLog(host, hasCause),
      ...recentStarts(host),
      ...(problems ?? ['does not report its status']),
    ].map((text) => `${host.name} ${text}`);
  });
}

/** Includes the starts that the agent logs, because a program that exits immediately is rarely in the process list. */
function noiseInLog({ log, at }: Snapshot, hasCause: (line: string) => boolean): string[] {
  const latest = new Map<string, string>();

  for (const line of log) {
    const [, level, time = '', event = ''] =
      /^\{"level":(\d+),"time":"(.+?)".*"msg":"(.+?)"/.exec(line) ?? [];
    const isRecent = Math.abs(at - Date.parse(time)) < quietMs;
    const isNoise = startEvents.has(event) || (Number(level) >= warningLevel && !hasCause(line));
    if (isRecent && isNoise) latest.set(event, `logs ${event}: ${line.slice(0, 400)}`);
  }
  return [...latest.values()];
}

const recentStarts = ({ processes }: Snapshot): string[] =>
  processes
    .filter(({ ageMs, command }) => ageMs < quietMs && daemonCommand.test(command))
    .map(({ command }) => `started ${command.slice(0, 80)}`);
