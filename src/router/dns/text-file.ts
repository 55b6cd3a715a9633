/** Files that name servers and containers read. Their modes are set by hand, because the agent creates private files. */

import { chmod, mkdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { writeDurably } from '../../base/durable.ts';

/** Writes take turns, so that each compares with what the one before it wrote. */
let turn: Promise<unknown> = Promise.resolve();

/** Replaces a file in one step, unless it has this text already. Returns whether it did. */
export function putText(path: string, text: string): Promise<boolean> {
  const written = turn.then(() => replace(path, text));
  turn = written.catch(() => undefined);
  return written;
}

async function replace(path: string, text: string): Promise<boolean> {
  if ((await readText(path)) === text) return false;
  // Name servers pass over files that begin with a dot.
  const draft = join(dirname(path), `.${basename(path)}.new`);
  await writeDurably(path, text, { mode: 0o644, draft });
  return true;
}

/** Undefined when there is no such file. */
export async function readText(path: string): Promise<string | undefined> {
  return await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
}

/** Makes a directory that everybody may read. */
export async function openDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await chmod(path, 0o755);
}

/** Lets other users pass through a directory. They still cannot list it. */
export async function allowTraversal(path: string): Promise<void> {
  const { mode } = await stat(path);
  if ((mode & 0o011) !== 0o011) await chmod(path, (mode & 0o7777) | 0o011);
}
