/** Manages etcd's data directory: creates it, checks that it is writable, and moves unusable data aside. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { access, constants, mkdir, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreMissing, isShortage } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { renameDurably, renameDurablySync, syncDirectory, writeDurably } from '../../base/durable.ts';
import { type EtcdMemberConfig, etcdDataDirectory } from '../core/etcd-args.ts';
import { hasNoVoters } from '../core/etcd-output.ts';
import { logTail } from './hand-over.ts';

export const oldDataPrefix = 'data.left-';

/**
 * Moves etcd's data aside so that the next member starts empty. Only the latest such directory is retained.
 * @returns the new path, or undefined if there was no data
 */
export function keepAsOldData(etcdFolder: string, now: number): string | undefined {
  const data = etcdDataDirectory(etcdFolder);
  if (!existsSync(data)) return undefined;
  for (const name of readdirSync(etcdFolder)) {
    if (name.startsWith(oldDataPrefix)) rmSync(join(etcdFolder, name), { recursive: true, force: true });
  }
  const aside = join(etcdFolder, `${oldDataPrefix}${now}`);
  renameDurablySync(data, aside);
  return aside;
}

// If etcd 3.4 is killed between creating its log and writing the first entry, it never serves again. This marker is
// written before the first start and removed before etcd is reported as ready. Marked data was never acknowledged and
// can be replaced. Unmarked data is never touched.

const markerOf = (dataDir: string): string => `${dataDir}/never-served`;

const text = `etcd has not yet served requests from this directory. The agent removes this file once it has.
While this file exists, if etcd fails to start, its data is moved aside and reinitialized.
`;

/** Marks the first member of a new cluster before its first start. Does nothing for other members. */
export async function markFirstStart(config: EtcdMemberConfig): Promise<void> {
  if (!isFounder(config) || (await readdir(etcdDataDirectory(config.dataDir))).length > 0) return;
  await writeDurably(markerOf(config.dataDir), text);
}

/** Durably removes the marker. Await this before reporting the member as ready. */
export async function markServed(dataDir: string): Promise<void> {
  // Without a marker there is nothing to remove, so a read-only disk does no harm here.
  if (await isMarked(dataDir)) await rm(markerOf(dataDir), { force: true });
  await syncDirectory(dataDir);
}

/** Whether this etcd never served and is not a member of any cluster. Its log begins at `logStart`. */
export async function hasNeverServed(config: EtcdMemberConfig, logStart: number): Promise<boolean> {
  if (!isFounder(config) || !(await isMarked(config.dataDir))) return false;
  return hasNoVoters(await logTail(config.dataDir, logStart));
}

/** Renames etcd's data directory, so that the next start creates a new one. Returns the new path. */
export async function renameToOld(dataDir: string, now: number): Promise<string> {
  const aside = `${dataDir}/data.never-served-${now}`;
  await renameDurably(etcdDataDirectory(dataDir), aside);
  return aside;
}

/** Whether this is the first member of a new cluster, in which case no other server can hold acknowledged data. */
function isFounder({ initialCluster, initialClusterState }: EtcdMemberConfig): boolean {
  return initialClusterState === 'new' && !initialCluster.includes(',');
}

async function isMarked(dataDir: string): Promise<boolean> {
  return (await access(markerOf(dataDir)).then(() => true, ignoreMissing)) ?? false;
}

/** The size of the test write, which is more than etcd writes before it starts serving. */
const probeBytes = 1_048_576;

/**
 * Tries to write to the disk. Returns the error for the operator; undefined when writing works, or when the disk is not
 * the cause.
 */
export async function probeDiskWrite(dataDir: string): Promise<SkepError | undefined> {
  const path = `${dataDir}/.room`;
  try {
    const file = await open(path, 'w', 0o600);
    try {
      await file.writeFile(Buffer.alloc(probeBytes));
      await file.datasync();
    } finally {
      await file.close();
      await rm(path, { force: true });
    }
    return undefined;
  } catch (error) {
    if (!isShortage(error)) return undefined;
    return new SkepError(
      'Unavailable',
      `cannot write to etcd's data directory ${dataDir}: ${messageOf(error)}`,
      {
        hint: `free up disk space (check with 'df -h ${dataDir}') or make the directory writable; etcd restarts automatically`,
        cause: error,
      },
    );
  }
}

/**
 * Creates the directories, with access only for the agent's user. Throws `InvalidConfig` when the agent is not allowed to
 * write to them.
 */
export async function prepareDirectory(dataDir: string): Promise<void> {
  try {
    await mkdir(etcdDataDirectory(dataDir), { recursive: true, mode: 0o700 });
    await access(dataDir, constants.W_OK | constants.X_OK);
    await access(etcdDataDirectory(dataDir), constants.W_OK | constants.X_OK);
  } catch (cause) {
    throw new SkepError(
      isShortage(cause) ? 'Unavailable' : 'InvalidConfig',
      `etcd's data directory ${dataDir} cannot be written: ${messageOf(cause)}`,
      {
        field: 'dataDir',
        hint: "make sure that it is a directory, writable by the agent's user, on a writable file system",
        cause,
      },
    );
  }
}
