/** Decides whether a directory's ctimes can be trusted while its containers keep running. */
import { readFile, realpath, statfs } from 'node:fs/promises';
import { locate, parseMounts } from '../core/mount-table.ts';
import type { Copier } from '../volumes/copier.ts';
import { mappedInodes } from '../volumes/core/changes.ts';
import { inodeOf, recordsOf } from '../volumes/core/listing.ts';
import { readMappings } from './container-processes.ts';

/** These update the ctime at the first write through a mapping after a flush, so a closed mapping leaves a trace. */
const trustedFileSystems = { ext4: 0xef53, xfs: 0x58465342, btrfs: 0x9123683e };

export const mayHideWrites: Copier['mayHideWrites'] = async (path, listing, containers) => {
  try {
    if (!Object.values(trustedFileSystems).includes((await statfs(path)).type)) return true;

    const mounts = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
    const devices = locate(mounts, await realpath(path)).map(({ device }) => device);
    const mappings = await readMappings(containers.map(({ id }) => id));
    if (devices.length === 0 || !containers.every(({ pid }) => mappings.has(pid))) return true;

    const mapped = new Set([...mappings.values()].flatMap((maps) => mappedInodes(maps, devices)));
    const isMapped = (record: string): boolean => mapped.has(inodeOf(record));
    return mapped.size > 0 && [...listing.values()].some((directory) => recordsOf(directory).some(isMapped));
  } catch {
    // A security module or a missing capability can hide a process's mappings.
    return true;
  }
};
