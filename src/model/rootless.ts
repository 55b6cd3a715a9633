/** Rootless cells, whose agent and engine run as an unprivileged user. They run only tasks that do not need root. */
import type { CellPresence } from './cell.ts';
import { usesOf } from './secret-use.ts';
import type { Task } from './task.ts';

/** The cgroup controllers that enforce limits. */
export const controllers = ['memory', 'cpu', 'pids'] as const;
export type Controller = (typeof controllers)[number];

export type Rootless = NonNullable<CellPresence['rootless']>;

/** Rootless hosts of 0.5.0 and earlier report this as a required tag. */
const rootlessTag =
  'none: this cell runs without root, and an older release does not know what it cannot do, so it gets no work until all servers are upgraded';

/** Returns the tags that the operator requires. */
export const requiredTagsOf = (cell: {
  readonly requiredTags: readonly string[];
  readonly rootless?: Rootless | undefined;
}): readonly string[] =>
  cell.rootless === undefined ? cell.requiredTags : cell.requiredTags.filter((tag) => tag !== rootlessTag);

const needs = {
  lrp: { what: 'services', without: 'run the workload as a task' },
  memory: { what: 'memory limits', without: 'use -m 0' },
  cpu: { what: 'CPU limits', without: 'remove --cpus and --cpu-weight' },
  pids: { what: 'process limits', without: 'use --pids 0' },
  volumes: { what: 'volumes', without: 'use a bind mount instead of the volume' },
  network: { what: 'service networking and firewall rules', without: 'run the task outside an application' },
  owners: { what: 'ownership of secrets and files', without: 'remove uid and gid' },
  privileged: { what: 'privileged containers', without: 'remove --privileged' },
} as const;
export type RootNeed = keyof typeof needs;

export const lrpNeeds: readonly RootNeed[] = ['lrp'];

/** Returns the task's requirements that a rootless cell may not meet. */
export function rootNeedsOf(task: Task): readonly RootNeed[] {
  const asks: Readonly<Record<RootNeed, boolean>> = {
    lrp: false,
    memory: task.memoryMb > 0,
    cpu: task.cpuMilli > 0 || task.cpuWeight < 100,
    pids: task.maxPids > 0,
    volumes: task.mounts?.some(({ kind }) => kind !== 'host') === true,
    network: (task.service ?? task.networks ?? task.innerNetworks) !== undefined,
    owners: usesOf(task).some(({ uid = 0, gid = 0 }) => uid > 0 || gid > 0),
    privileged: task.privileged,
  };
  return allNeeds.filter((need) => asks[need]);
}

const allNeeds = Object.keys(needs) as RootNeed[];

/** Returns the requirements that this cell cannot meet. */
export const lackedBy = ({ unlimited }: Rootless, asked: readonly RootNeed[] = allNeeds): RootNeed[] =>
  asked.filter((need) => unlimited.includes(need) || !(controllers as readonly string[]).includes(need));

export const needsText = (lacked: readonly RootNeed[]): string =>
  lacked.map((need) => needs[need].what).join(', ');

export const withoutText = (lacked: readonly RootNeed[]): string =>
  lacked.map((need) => needs[need].without).join(', and ');

/** Summarizes a rootless cell's limitations for the host table. */
export function rootlessText({ unlimited }: Rootless): string {
  const limits = unlimited.length === 0 ? '' : `, no ${unlimited.join(', ')} limits`;
  return `rootless: tasks only, no volumes or service networking${limits}`;
}
