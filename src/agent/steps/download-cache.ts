/** Caches downloaded archives on the cell. Readers hold hard links, so entries can be evicted at any time. */
import { hash } from 'node:crypto';
import { link, readdir, readFile, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { writeDurably } from '../../base/durable.ts';

const validatorsSchema = z.object({ 'if-none-match': z.string(), 'if-modified-since': z.string() }).partial();

/** Conditional request headers for revalidating a cached archive. */
export type Validators = Readonly<Record<string, string>>;

export const unusedMaxMs = 7 * 86_400_000;
const filesMax = 1_000;

export class DownloadCache {
  readonly #directory: string;
  readonly #maxBytes: number;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(directory: string, maxBytes: number, clock: Pick<Clock, 'now'>) {
    this.#directory = directory;
    this.#maxBytes = maxBytes;
    this.#clock = clock;
  }

  /** Hashed, so that file names do not reveal URLs. */
  static keyOf = (application: string, url: string, checksum = ''): string =>
    hash('sha256', JSON.stringify([application, url, checksum.toLowerCase()]));

  /** Hard-links the cached archive to `file`. Returns undefined on a cache miss. */
  async take(key: string, file: string): Promise<Validators | undefined> {
    const path = join(this.#directory, key);
    try {
      const validators = validatorsSchema.parse(JSON.parse(await readFile(`${path}.json`, 'utf8')));
      await this.#touch(path);
      await link(path, file);
      return validators as Validators;
    } catch {
      return undefined;
    }
  }

  /** @param file must already be synced to disk */
  async put(key: string, file: string, validators: Validators): Promise<void> {
    const path = join(this.#directory, key);
    await this.remove(key);
    if ((await stat(file)).size > this.#maxBytes) return;
    await link(file, path);
    await this.#touch(path);
    await writeDurably(`${path}.json`, JSON.stringify(validators));
    await this.trim();
  }

  async remove(key: string): Promise<void> {
    for (const name of [`${key}.json`, key]) await rm(join(this.#directory, name), { force: true });
  }

  /** Evicts the least recently used archives. */
  async trim(maxBytes = this.#maxBytes): Promise<void> {
    const keys = (await readdir(this.#directory)).filter((name) => !name.includes('.'));
    const found = await Promise.all(
      keys.map(async (key) => {
        const { size = 0, mtimeMs = 0 } =
          (await stat(join(this.#directory, key)).catch(() => undefined)) ?? {};
        return { key, size, mtimeMs };
      }),
    );
    let bytes = 0;
    for (const [at, { key, size, mtimeMs }] of found.sort((a, b) => b.mtimeMs - a.mtimeMs).entries()) {
      bytes += size;
      if (bytes > maxBytes || at >= filesMax || this.#clock.now() - mtimeMs > unusedMaxMs)
        await this.remove(key);
    }
  }

  #touch(path: string): Promise<void> {
    const now = new Date(this.#clock.now());
    return utimes(path, now, now);
  }
}
