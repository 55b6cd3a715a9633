/** Lists a directory with GNU find. See core/listing.ts for the format. */
import { readdir, readFile, readlink } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { inLines, runProgram } from '../../base/run-program.ts';
import type { Listed, ListOptions } from '../volumes/copier.ts';
import { mappedInodes } from '../volumes/core/changes.ts';
import { Lister } from '../volumes/core/lister.ts';
import { coarseTickMs, findExpression, type Listing, tickMs } from '../volumes/core/listing.ts';

export async function listDirectory(
  clock: Clock,
  path: string,
  { before, isLive = false, pids = [] }: ListOptions,
  signal: AbortSignal,
): Promise<Listed> {
  const mapped = await mappedBy(pids);
  const begunAt = { now: clock.now(), monotonic: clock.monotonic() };
  const walk = async (since: number | undefined): Promise<Listing | undefined> => {
    const lister = new Lister(before?.listing, mapped);
    const onOutput = inLines((line) => lister.add(line), '\0');
    const end = await runProgram('find', [`${path}/`, ...findExpression(since)], { clock, signal, onOutput });
    const listing = lister.finish();
    if (end.status === 0 || (isLive && listing?.size !== 0 && onlyVanished(end.stderr))) return listing;
    throw new SkepError('Unavailable', end.stderr.trim().split('\n').at(-1) || `cannot read ${path}`);
  };
  const listing = (before && (await walk(quietBefore(before.begunAt, begunAt)))) ?? (await walk(undefined));
  return { listing: listing as Listing, mapped, begunAt };
}

/** Returns the ctime before which files are unchanged since the last listing, even if the clock has been set back. */
function quietBefore(last: Listed['begunAt'], now: Listed['begunAt']): number {
  const byTodaysClock = now.now - (now.monotonic - last.monotonic);
  return Math.floor(Math.min(last.now, byTodaysClock)) - coarseTickMs - tickMs;
}

/** Whether find's only errors were entries that vanished during the walk. Long output is truncated at the start. */
const onlyVanished = (stderr: string): boolean =>
  /^(.*: (No such file or directory|Not a directory)\n)+$/.test(stderr.replace(/^(?!find: ).*\n/, ''));

/** Finds a container's processes by their mount namespace. */
async function mappedBy(pids: readonly number[]): Promise<Set<string>> {
  const mapped = new Set<string>();
  const mountsOf = (pid: number | string) => readlink(`/proc/${pid}/ns/mnt`).catch(() => '');
  const wanted = new Set((await Promise.all(pids.map(mountsOf))).filter((mounts) => mounts !== ''));
  if (wanted.size === 0) return mapped;
  const all = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const mounts = await Promise.all(all.map(mountsOf));
  for (const pid of all.filter((_, place) => wanted.has(mounts[place] ?? ''))) {
    for (const inode of mappedInodes(await readFile(`/proc/${pid}/maps`, 'latin1').catch(() => '')))
      mapped.add(inode);
  }
  return mapped;
}
