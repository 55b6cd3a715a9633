/** Inspects the storage pool that `skep host storage` set up. It can change while the agent runs. */
import { readFile, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { spaceOf } from '../../api/volumes/storage-pool.ts';
import { poolRecordName, poolRecordSchema } from '../../model/storage-pool.ts';
import type { PoolStatus } from '../../model/volume-disk.ts';

const tryStat = (path: string) => stat(path).catch(() => undefined);

/** Undefined if the host has no readable pool record. Never throws. */
export async function readPoolStatus(dataDir: string): Promise<PoolStatus | undefined> {
  const record = await readFile(join(dataDir, poolRecordName), 'utf8')
    .then((text) => poolRecordSchema.parse(JSON.parse(text)))
    .catch(() => undefined);
  if (record === undefined) return undefined;

  const { uuid, mountPoint, file, device, isActive, originals } = record;
  const [own, parent, ...kept] = await Promise.all(
    [mountPoint, dirname(mountPoint), ...originals].map(tryStat),
  );
  const isMounted = own !== undefined && own.dev !== parent?.dev;
  return {
    state: !isActive ? 'converting' : isMounted ? 'mounted' : 'unmounted',
    source: file ?? device ?? uuid,
    file: file === undefined ? undefined : await inspectLoopFile(file).catch(() => undefined),
    hasOriginals: kept.some(Boolean),
  };
}

async function inspectLoopFile(path: string): Promise<PoolStatus['file']> {
  const [{ size, blocks }, disk] = await Promise.all([stat(path), statfs(path)]);
  return {
    sizeMb: Math.ceil(size / 2 ** 20),
    isPreallocated: blocks * 512 >= size,
    disk: spaceOf({ freeBytes: disk.bavail * disk.bsize, totalBytes: disk.blocks * disk.bsize }),
  };
}
