/** Stores this host's metrics history under `metrics` in the data directory. */
import { appendFile, mkdir, readdir, readFile, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { errnoOf } from '../../base/core/errno.ts';
import type { MetricFiles } from '../metrics/files.ts';

const ifGone =
  <T>(value: T) =>
  (error: unknown): T => {
    if (errnoOf(error) === 'ENOENT') return value;
    throw error;
  };

export function metricFiles(dataDir: string): MetricFiles {
  const root = join(dataDir, 'metrics');
  return {
    days: () => readdir(root).catch(ifGone([])),
    async list(day) {
      const top = join(root, day);
      const entries = await readdir(top, { recursive: true, withFileTypes: true }).catch(ifGone([]));
      return entries
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => (parentPath === top ? name : join(relative(top, parentPath), name)));
    },
    read: (day, path) => readFile(join(root, day, path)).catch(ifGone(new Uint8Array())),
    size: (day, path) => stat(join(root, day, path)).then(({ size }) => size, ifGone(0)),
    async append(day, path, bytes) {
      const file = join(root, day, path);
      const write = (): Promise<void> => appendFile(file, bytes, { mode: 0o600 });
      await write().catch(async (error: unknown) => {
        if (errnoOf(error) !== 'ENOENT') throw error;
        await mkdir(dirname(file), { recursive: true, mode: 0o700 });
        await write();
      });
    },
    remove: (day, path = '') => rm(join(root, day, path), { recursive: true, force: true }),
    diskBytes: () => statfs(dataDir).then(({ blocks, bsize }) => blocks * bsize),
  };
}
