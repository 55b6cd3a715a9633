/**
 * Spools incoming layers to disk, one file per layer, named by its hash. Each piece stays compressed in a fixed-size
 * slot that starts with its length. The rest of the slot is a hole, which uses no disk or memory.
 */
import { constants, mkdir, open, readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { formatBytes } from '../../base/core/text.ts';
import { packedMaxBytes } from '../../base/image-wire.ts';
import { type Layer, pieceBytes } from '../../model/image-content.ts';
import { StartError } from '../core/start-error.ts';
import type { LayerSpool, SpooledLayer } from '../images/ports.ts';

const mebibyte = 1_048_576;
/** A server's store shares this disk, and grows by 64 MiB at a time. */
const reserveBytes = 128 * mebibyte;

const lengthBytes = 4;
/** Rounded up to whole disk blocks. */
const slotBytes = Math.ceil((lengthBytes + packedMaxBytes) / 4_096) * 4_096;

const diskFull = (said: string) => new StartError('InsufficientResources', said, { code: 'disk-full', said });

export function layerSpool(folder: string, clock: Pick<Clock, 'now'>): LayerSpool {
  return {
    async open(layer) {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      return await openLayer(join(folder, `${layer.digest.replace(':', '-')}.pieces`), layer);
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

/** The file stays open, so another transfer can safely delete it. */
async function openLayer(path: string, { digest, bytes }: Layer): Promise<SpooledLayer> {
  const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  /** Saves a read for each piece that this transfer wrote. */
  const lengths = new Map<number, number>();
  const readAt = async (at: number, length: number): Promise<Buffer> => {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, at);
    return buffer.fill(0, bytesRead);
  };
  const lengthIn = async (slot: number): Promise<number> =>
    Math.min((await readAt(slot * slotBytes, lengthBytes)).readUInt32BE(), packedMaxBytes);
  return {
    digest,
    bytes,
    async size() {
      const { size } = await file.stat();
      const last = Math.floor(size / slotBytes);
      const isWhole = last * slotBytes + lengthBytes + (await lengthIn(last)) <= size;
      return Math.min(bytes, (last + Number(isWhole)) * pieceBytes);
    },
    async write({ at }, packed) {
      const [slot, length] = [at / pieceBytes, Buffer.alloc(lengthBytes)];
      length.writeUInt32BE(packed.length);
      const full = () => diskFull(`the disk containing ${dirname(path)} is full; free up some space`);
      const { bytesWritten } = await file
        .writev([length, packed], slot * slotBytes)
        .catch((error: unknown) => {
          throw errnoOf(error) === 'ENOSPC' ? full() : error;
        });
      if (bytesWritten < lengthBytes + packed.length) throw full();
      lengths.set(slot, packed.length);
    },
    async read({ at }) {
      const slot = at / pieceBytes;
      return await readAt(slot * slotBytes + lengthBytes, lengths.get(slot) ?? (await lengthIn(slot)));
    },
    async empty() {
      lengths.clear();
      await file.truncate();
    },
    async close(keep) {
      await file.close();
      if (!keep) await rm(path, { force: true });
    },
  };
}
