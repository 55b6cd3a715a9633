/** Inspects the storage pool that `skep host storage` set up. It can change while the agent runs. */
import { readdir, readFile, stat, statfs } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { type PoolRecord, poolPaths, poolRecordName, poolRecordSchema } from '../../model/storage-pool.ts';
import type { PoolStatus } from '../../model/volume-disk.ts';
import { spaceOf } from '../../wording/volumes/storage-pool.ts';

const tryStat = (path: string) => stat(path).catch(() => undefined);

/** Undefined if the host has no pool. Never throws. */
export async function readPoolStatus(dataDir: string, volumeDir: string): Promise<PoolStatus | undefined> {
  const record = await readFile(join(dataDir, poolRecordName), 'utf8')
    .then((text) => poolRecordSchema.parse(JSON.parse(text)))
    .catch(() => inferPoolRecord(resolve(volumeDir)));
  if (record === undefined) return undefined;

  const { mountPoint, file, device, isActive, originals } = record;
  const kept = await Promise.all(originals.map(tryStat));
  return {
    state: !isActive ? 'converting' : (await isMounted(mountPoint)) ? 'mounted' : 'unmounted',
    source: file ?? device ?? mountPoint,
    file: file === undefined ? undefined : await inspectLoopFile(file).catch(() => undefined),
    hasOriginals: kept.some(Boolean),
  };
}

/** Describes the pool from its files, for when the record is damaged or has been deleted. */
export async function inferPoolRecord(mountPoint: string): Promise<Omit<PoolRecord, 'uuid'> | undefined> {
  const { directory, file, originals } = poolPaths(mountPoint);
  if ((await tryStat(directory)) === undefined) return undefined;

  // Until the volumes have moved in, their directory holds at least its marker.
  const isActive = (await isMounted(mountPoint)) || (await readdir(mountPoint).catch(() => [])).length === 0;
  return { mountPoint, file: (await tryStat(file)) && file, isActive, originals: [originals] };
}

async function isMounted(path: string): Promise<boolean> {
  const [own, parent] = await Promise.all([path, dirname(path)].map(tryStat));
  return own !== undefined && own.dev !== parent?.dev;
}

async function inspectLoopFile(path: string): Promise<PoolStatus['file']> {
  const [{ size, blocks }, disk] = await Promise.all([stat(path), statfs(path)]);
  return {
    sizeMb: Math.ceil(size / 2 ** 20),
    isPreallocated: blocks * 512 >= size,
    disk: spaceOf({ freeBytes: disk.bavail * disk.bsize, totalBytes: disk.blocks * disk.bsize }),
  };
}
