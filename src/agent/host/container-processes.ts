/** Finds the processes of containers in /proc, without asking Docker. */
import { readdir, readFile, realpath } from 'node:fs/promises';
import { ignoreErrno } from '../../base/core/errno.ts';
import { locate, mountsAny, parseMounts } from '../core/mount-table.ts';

/** Control groups reveal sidecars without the volume. Mounts reveal containers that Docker started but never reported. */
export async function hasProcesses(
  containerIds: readonly string[],
  directories: readonly string[],
): Promise<boolean> {
  const ownMounts = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
  const paths = await Promise.all(directories.map((path) => realpath(path)));
  const located = paths.flatMap((path) => locate(ownMounts, path));

  for (const pid of await listProcesses()) {
    const { cgroup = '', mountinfo = '' } = (await readLiveThread(pid)) ?? {};
    if (containerIds.some((id) => cgroup.includes(id)) || mountsAny(parseMounts(mountinfo), located))
      return true;
  }
  return false;
}

/** Returns /proc/PID/maps for each process of the containers. Throws if any is unreadable. */
export async function readMappings(containerIds: readonly string[]): Promise<Map<number, string>> {
  const mappings = new Map<number, string>();
  for (const pid of await listProcesses()) {
    const cgroup = await readFile(`/proc/${pid}/cgroup`, 'utf8').catch(ignoreExited);
    if (!containerIds.some((id) => cgroup?.includes(id))) continue;

    // A main thread that has exited shows no mappings.
    for (const thread of (await readdir(`/proc/${pid}/task`).catch(ignoreExited)) ?? []) {
      const maps = await readFile(`/proc/${pid}/task/${thread}/maps`, 'latin1').catch(ignoreExited);
      if (!maps) continue;
      mappings.set(Number(pid), maps);
      break;
    }
  }
  return mappings;
}

const listProcesses = async (): Promise<string[]> =>
  (await readdir('/proc')).filter((name) => /^\d+$/.test(name));

/** Undefined for a zombie. A process whose main thread has exited looks like one, but has other threads. */
async function readLiveThread(pid: string): Promise<{ cgroup: string; mountinfo: string } | undefined> {
  for (const thread of (await readdir(`/proc/${pid}/task`).catch(ignoreExited)) ?? []) {
    const read = (name: string) =>
      readFile(`/proc/${pid}/task/${thread}/${name}`, 'utf8').catch(ignoreExited);
    const [cgroup, mountinfo] = await Promise.all([read('cgroup'), read('mountinfo')]);
    if (cgroup !== undefined && mountinfo !== undefined) return { cgroup, mountinfo };
  }
  return undefined;
}

const ignoreExited = ignoreErrno('ENOENT', 'ESRCH', 'EINVAL');
