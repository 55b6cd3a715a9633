/** Compose files for tests: in-memory files, and real third-party files from ../shared. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readText } from '../../../src/base/read-text.ts';
import { readProject } from '../../../src/compose/read/read-project.ts';
import type { Reading, ReadRequest, ReadResult } from '../../../src/compose/read/reading.ts';

export const sharedCompose = fileURLToPath(new URL('../../../../shared/compose', import.meta.url));
export const noSharedCompose = existsSync(sharedCompose)
  ? undefined
  : 'the Compose files of other projects are not in ../shared/compose';

export type Texts = string | Readonly<Record<string, string>>;

/** A single string is treated as compose.yml. */
export function readTexts(texts: Texts, more: Partial<ReadRequest> = {}): ReadResult {
  const files = new Map(Object.entries(typeof texts === 'string' ? { 'compose.yml': texts } : texts));
  return readProject({
    files: ['compose.yml'],
    read: (path) => files.get(path),
    shell: {},
    folderName: 'shop',
    ...more,
  });
}

export function readingOf({ reading, findings }: ReadResult): Reading {
  if (!reading) throw new Error(JSON.stringify(findings, null, 1));
  return reading;
}

export const readFromDisk = (path: string): string | undefined =>
  existsSync(path) ? readText(path) : undefined;

/** Reads a file from a directory in ../shared/compose, using that directory's `env` file. */
export function readShared(folder: string, file: string, more: Partial<ReadRequest> = {}): ReadResult {
  return readProject({
    files: [join(sharedCompose, folder, file)],
    envFiles: [join(sharedCompose, folder, 'env')],
    read: readFromDisk,
    shell: {},
    folderName: basename(dirname(file)),
    ...more,
  });
}

export function expectedOf<T>(folder: string): T[] {
  if (noSharedCompose !== undefined) return [];
  const lines = readFileSync(join(sharedCompose, folder, 'expected.jsonl'), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as T);
}
