/** The file that stores a sink's progress on a cell. */
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDurably } from '../../base/durable.ts';
import { unlessMissing } from '../logs/log-files.ts';

export interface PositionFile {
  /** Returns undefined if the file does not exist. */
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

/**
 * Files of unlisted sinks are kept this long: a restore can bring a sink back, and a stale server may omit a new one.
 */
const keptMs = 30 * 86_400_000;

export function positionFile(directory: string, id: string): PositionFile {
  const path = join(directory, `${id}.json`);
  return {
    read: () => readFile(path, 'utf8').catch(unlessMissing),
    async write(text) {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await writeDurably(path, text);
    },
  };
}

/** Removes the files of long-deleted sinks. Never throws, since leftovers are harmless. */
export async function removeOldFiles(directory: string, sinks: readonly { id: string }[], now: number) {
  const removeIfOld = async (path: string): Promise<void> => {
    if (now - (await stat(path)).mtimeMs > keptMs) await rm(path);
  };
  const names = await readdir(directory).catch(() => []);
  const others = names.filter((name) => !sinks.some(({ id }) => name === `${id}.json`));
  await Promise.allSettled(others.map((name) => removeIfOld(join(directory, name))));
}
