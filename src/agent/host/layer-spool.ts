/** Layers that are on their way to this host: one file for each, named by its hash. */
import { constants, mkdir, open, readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { formatBytes } from '../../base/core/text.ts';
import type { Layer } from '../../model/image-content.ts';
import { StartError } from '../core/start-error.ts';
import type { LayerSpool, SpooledLayer } from '../images/ports.ts';

const mebibyte = 1_048_576;
/** The store of a server is on the same disk, and grows by 64 MiB at a time. */
const reserveBytes = 128 * mebibyte;

const diskFull = (said: string) => new StartError('InsufficientResources', said, { code: 'disk-full', said });

export function layerSpool(folder: string, clock: Pick<Clock, 'now'>): LayerSpool {
  return {
    async open(layer) {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      return await openLayer(join(folder, layer.digest.replace(':', '-')), layer);
    },
    async needRoom(bytes) {
      const { bavail, bsize } = await statfs(folder);
      if (bavail * bsize >= bytes + reserveBytes) return;
      const [free, needed, reserve] = [bavail * bsize, bytes, reserveBytes].map(formatBytes);
      throw diskFull(
        `${folder} has ${free} free, but the image needs ${needed}, and ${reserve} must stay free`,
      );
    },
    async sweep(ageMs) {
      const names = await readdir(folder).catch(() => []);
      await Promise.allSettled(
        names.map(async (name) => {
          const path = join(folder, name);
          if (clock.now() - (await stat(path)).mtimeMs > ageMs) await rm(path);
        }),
      );
    },
  };
}

/** The file stays open, so it does no harm when another transfer deletes it. */
async function openLayer(path: string, { digest, bytes }: Layer): Promise<SpooledLayer> {
  const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  return {
    digest,
    bytes,
    size: async () => (await file.stat()).size,
    async write(data, at) {
      await file.write(data, 0, data.length, at).catch((error: unknown) => {
        throw errnoOf(error) === 'ENOSPC'
          ? diskFull(`the disk of ${dirname(path)} is full; make room there`)
          : error;
      });
    },
    async *read() {
      for (let at = 0; at < bytes; at += mebibyte) {
        const data = Buffer.alloc(Math.min(mebibyte, bytes - at));
        yield (await file.read(data, 0, data.length, at)).buffer;
      }
    },
    empty: () => file.truncate(),
    async close(keep) {
      await file.close();
      if (!keep) await rm(path, { force: true });
    },
  };
}
