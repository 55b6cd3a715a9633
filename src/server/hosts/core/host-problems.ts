/** Host problems, such as low disk space or memory. They often cause other problems. */

import { diskBadPercent, diskWarnPercent } from '../../../api/cells/host-inspection.ts';
import { type FoundProblem, problem, sharingLine, someNames } from '../../../api/status/problem.ts';
import type { Way } from '../../../base/core/advice.ts';
import { advice, justRun } from '../../../base/core/advice.ts';
import { type HostProblem, type HostProblemCode, hostProblemCodes } from '../../../model/host-problem.ts';
import { hostProblemText, type UnhealthyHost } from '../../../wording/status/status-text.ts';

const network = 'has a network problem';

/** Shown after the host name in the summary line. */
const shortWords: Readonly<Record<HostProblemCode | 'host.other', string>> = {
  'disk.full': 'disk full',
  'disk.files': 'disk full',
  'disk.readonly': 'disk read-only',
  'disk.failing': 'disk failing',
  'disk.slow': 'disk slow',
  'log.lost': 'cannot write its log',
  'logs.unsaved': 'cannot store logs',
  'backup.after': 'has an unfinished backup',
  'files.open': 'has too many open files',
  'memory.low': 'is low on memory',
  'network.off': 'has no service networking',
  'network.names': network,
  'network.port': network,
  'network.route-port': network,
  'network.proxy': network,
  'network.restart': network,
  'network.docker': 'cannot start containers',
  'network.address': 'has lost its address',
  'network.old-address': network,
  'network.firewall-rules': network,
  'host.other': 'needs attention',
};

/** Distinguishes problems with the same host and code. It must not change while the problem lasts. */
function partOf(code: keyof typeof shortWords, problem: HostProblem): string | number | undefined {
  if (code === 'host.other') return problem.code;
  if (code === 'network.port' || code === 'network.route-port') return problem.figure;
  return ['network.restart', 'network.old-address', 'backup.after'].includes(code)
    ? problem.reason
    : problem.path;
}

/** Hosts with the same problem share a PROBLEM line. */
export function hostProblems(hosts: readonly UnhealthyHost[]): FoundProblem[] {
  const all = hosts.flatMap(({ host, troubles }) =>
    troubles.map((trouble) => ({ host, trouble, ...hostProblemText(trouble) })),
  );
  return [...Map.groupBy(all, ({ what, remedy }) => `${what}; ${remedy}`).values()].flatMap((same) => {
    const code = hostProblemCodes.find((known) => known === same[0]?.trouble.code) ?? 'host.other';
    return sharingLine(
      code,
      same,
      ({ host, trouble }) => {
        const part = partOf(code, trouble);
        return {
          subject: part === undefined ? host : `${host}:${part}`,
          short: `${host} ${shortWords[code]}`,
        };
      },
      (some, { host, what, remedy, trouble: { reason = '' } }) => ({
        text: `${someNames(some.map(({ host }) => host))}: ${what}`,
        ...(remedy === `skep restart ${reason}`
          ? justRun('restart it', 'restart', reason)
          : { hint: remedy }),
        ...(code === 'disk.full' && { ways: [showDiskUsage(host), { text: `on that host, ${remedy}` }] }),
      }),
    );
  });
}

export const showDiskUsage = (host: string): Way => ({
  text: 'see what is using the space',
  command: ['host', 'show', host],
  onlyReads: true,
});

const pruneImages = (host: string): Way => ({
  text: 'delete unused images',
  command: ['image', 'prune', '--host', host],
  loses: 'unused images',
});

export const diskName = (mountPoint: string | undefined): string =>
  mountPoint === undefined ? 'the disk that stores its containers' : `the disk at ${mountPoint}`;

interface FullestDisk {
  readonly cellId: string;
  readonly percent: number;
  readonly mountPoint?: string;
  readonly hasImages?: boolean;
}

export function diskProblems(disks: readonly FullestDisk[]): FoundProblem[] {
  return disks
    .filter(({ percent }) => percent >= diskWarnPercent)
    .map(({ cellId, percent, mountPoint, hasImages = true }) => {
      const isBad = percent >= diskBadPercent;
      const draft = {
        subject: cellId,
        severity: isBad ? 'error' : 'warning',
        short: `${cellId} disk ${Math.round(percent)}%`,
        text: `${cellId}: ${diskName(mountPoint)} is ${Math.round(percent)}% full`,
        ...advice(showDiskUsage(cellId), ...(hasImages ? [pruneImages(cellId)] : [])),
      } as const;
      return problem('disk.usage', draft, isBad ? undefined : []);
    });
}
