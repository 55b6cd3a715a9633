/** The cluster state that remains on a host after it was a server. It contains the CA keys. */

import { existsSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../base/durable.ts';
import { oldDataPrefix } from '../store/etcd/data-directory.ts';

/** The directory for a server's own backups. */
export const backupDirectoryOf = (dataDir: string): string => join(dataDir, 'backups');

const entriesOf = (directory: string, isMatch: (name: string) => boolean): string[] =>
  (existsSync(directory) ? readdirSync(directory) : []).filter(isMatch).map((name) => join(directory, name));

/** A current server still uses its state files, its etcd certificate and the copies that a recovery made. */
export function findOldServerState(dataDir: string, isServer: boolean): string[] {
  const oldData = entriesOf(join(dataDir, 'etcd'), (name) => name.startsWith(oldDataPrefix));
  if (isServer) return oldData;

  return [
    ...oldData,
    ...entriesOf(dataDir, (name) => name.startsWith('etcd.before-recover-')),
    ...entriesOf(backupDirectoryOf(dataDir), (name) => name.includes('.skep-backup')),
  ];
}

export async function deleteOldServerState(dataDir: string, isServer: boolean): Promise<string[]> {
  const paths = findOldServerState(dataDir, isServer);
  for (const path of paths) {
    await rm(path, { recursive: true, force: true });
    await syncDirectory(join(path, '..'));
  }
  return paths;
}
