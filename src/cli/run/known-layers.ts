/** Caches the hashes and sizes of layers this user has pushed. Without the cache, a push just reads more data. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { KnownLayers } from '../../agent/docker/archive-files.ts';
import { readJson } from '../../base/core/read-json.ts';
import { digestSchema } from '../../model/image-content.ts';

const keptMax = 2_000;
const schema = z.array(
  z.tuple([
    digestSchema,
    z.object({ digest: digestSchema, bytes: z.number().int().min(0), head: z.string().optional() }),
  ]),
);

const path = (): string =>
  join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'skep', 'layers.json');

export async function readKnownLayers(): Promise<KnownLayers> {
  try {
    return new Map(readJson(schema, await readFile(path(), 'utf8')));
  } catch {
    return new Map();
  }
}

export async function keepKnownLayers(known: KnownLayers): Promise<void> {
  try {
    await mkdir(dirname(path()), { recursive: true, mode: 0o700 });
    await writeFile(path(), JSON.stringify([...known].slice(-keptMax)));
  } catch {
    // A CI job may have no home directory.
  }
}
