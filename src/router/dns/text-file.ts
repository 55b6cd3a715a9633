/**
 * Writes files that name servers and containers read. Modes are set explicitly, because the agent's files are private
 * by default.
 */

import { chmod, mkdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ignoreMissing } from '../../base/core/errno.ts';
import { writeDurably } from '../../base/durable.ts';
import { serialQueue } from '../../base/serial-queue.ts';

/** Serializes writes, so each compares against the previous one's result. */
const inTurn = serialQueue();

/** Atomically replaces a file if its content differs. Returns whether it was written. */
export function putText(path: string, text: string): Promise<boolean> {
  return inTurn(() => replace(path, text));
}

async function replace(path: string, text: string): Promise<boolean> {
  if ((await readText(path)) === text) return false;
  // dnsmasq ignores dotfiles.
  const draft = join(dirname(path), `.${basename(path)}.new`);
  await writeDurably(path, text, { mode: 0o644, draft });
  return true;
}

/** Undefined when there is no such file. */
export async function readText(path: string): Promise<string | undefined> {
  return await readFile(path, 'utf8').catch(ignoreMissing);
}

/** Creates a world-readable directory. */
export async function openDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await chmod(path, 0o755);
}

/** Lets other users pass through a directory. They still cannot list it. */
export async function allowTraversal(path: string): Promise<void> {
  const { mode } = await stat(path);
  if ((mode & 0o011) !== 0o011) await chmod(path, (mode & 0o7777) | 0o011);
}
