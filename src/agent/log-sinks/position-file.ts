/** The file in which a cell saves how far a sink has got. */
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDurably } from '../../base/durable.ts';
import { unlessMissing } from '../logs/log-files.ts';

export interface PositionFile {
  /** Undefined: there is none. */
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

/** A restore can bring a removed sink back, and a server with an old copy may not list a new one. */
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

/** Removes the files of sinks that are long gone. A file that stays does no harm, so it never throws. */
export async function removeOldFiles(directory: string, sinks: readonly { id: string }[], now: number) {
  const removeIfOld = async (path: string): Promise<void> => {
    if (now - (await stat(path)).mtimeMs > keptMs) await rm(path);
  };
  const names = await readdir(directory).catch(() => []);
  const others = names.filter((name) => !sinks.some(({ id }) => name === `${id}.json`));
  await Promise.allSettled(others.map((name) => removeIfOld(join(directory, name))));
}
