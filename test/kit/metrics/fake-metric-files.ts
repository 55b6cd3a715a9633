/** In-memory metric history files. */
import type { MetricFiles } from '../../../src/agent/metrics/files.ts';

export interface FakeMetricFiles extends MetricFiles {
  /** The file contents, by `DAY/PATH`. */
  readonly all: Map<string, Uint8Array>;
  /** With `full`, a write stores half of its bytes and fails. With `hangs`, it never completes. */
  disk: 'well' | 'full' | 'hangs';
}

export function fakeMetricFiles(): FakeMetricFiles {
  const all = new Map<string, Uint8Array>();
  const below = (day: string): string[] => [...all.keys()].filter((key) => key.startsWith(`${day}/`));
  const content = (day: string, path: string): Uint8Array => all.get(`${day}/${path}`) ?? new Uint8Array();
  const files: FakeMetricFiles = {
    all,
    disk: 'well',
    days: async () => [...new Set([...all.keys()].map((key) => key.slice(0, key.indexOf('/'))))],
    list: async (day) => below(day).map((key) => key.slice(day.length + 1)),
    read: async (day, path) => content(day, path),
    size: async (day, path) => content(day, path).length,
    async append(day, path, bytes) {
      if (files.disk === 'hangs') await Promise.withResolvers().promise;
      const stored = files.disk === 'full' ? bytes.slice(0, bytes.length / 2 + 1) : bytes;
      all.set(`${day}/${path}`, Buffer.concat([content(day, path), stored]));
      if (files.disk === 'full') throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
    },
    async remove(day, path) {
      for (const key of path === undefined ? below(day) : [`${day}/${path}`]) all.delete(key);
    },
    diskBytes: async () => 2 ** 30,
  };
  return files;
}
