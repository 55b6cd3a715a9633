/** `pki/alerts.json`: a server's encrypted copy of the alert channels. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreMissing } from '../base/core/errno.ts';
import { writeDurably } from '../base/durable.ts';
import type { CopyFile } from '../server/alerts/copy.ts';
import { PkiDirectory } from './pki-files.ts';

export function alertCopyFile(dataDir: string): CopyFile {
  const folder = new PkiDirectory(dataDir);
  const path = join(folder.path, 'alerts.json');
  return {
    read: () => readFile(path, 'utf8').catch(ignoreMissing),
    write: async (text) =>
      text === undefined ? folder.forget('alerts.json') : await writeDurably(path, text),
  };
}
