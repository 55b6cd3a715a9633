/**
 * Hands Raft's leadership to another member before this one stops, and keeps etcd's log file short. etcd would hand
 * over too, but only after up to seven seconds in which there is no leader.
 */
import { watch } from 'node:fs';
import { copyFile, open, rm, stat, truncate } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { ignoreMissing, isShortage } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { StoreCredentials } from './grpc.ts';
import { memberClient } from './member-client.ts';
import { cluster, maintenance } from './messages.ts';

const deadlineMs = 2_000;

/** Failures are only logged, because etcd then transfers leadership itself. */
export async function handOver(options: {
  readonly clientUrl: string;
  readonly credentials?: StoreCredentials | undefined;
  readonly clock: Clock;
  readonly log: Log;
}): Promise<void> {
  const client = memberClient(options.clientUrl, options.credentials);
  const call = {
    clock: options.clock,
    signal: new AbortController().signal,
    deadlineMs,
    what: `transferring Raft leadership at ${options.clientUrl}`,
  };
  try {
    const { header, leaderId } = await client.call(maintenance.status, {}, call);
    if (leaderId !== header.memberId) return;
    const { members } = await client.call(cluster.list, {}, call);
    for (const { id, learner, server } of members) {
      if (id === leaderId || learner || server === '') continue;
      if (await moves(id, server)) return;
    }
  } catch (error) {
    options.log.warn('etcd.hand_over_failed', { reason: messageOf(error) });
  } finally {
    client.close();
  }

  async function moves(id: string, server: string): Promise<boolean> {
    try {
      await client.call(maintenance.moveLeader, { id }, call);
      options.log.info('etcd.handed_over', { server, memberId: id });
      return true;
    } catch (error) {
      options.log.warn('etcd.hand_over_refused', { server, reason: messageOf(error) });
      return false;
    }
  }
}

// The log is `etcd.log` in the data directory, with one older file beside it.

export const etcdLogPath = (dataDir: string): string => `${dataDir}/etcd.log`;

/** Calls `written` when etcd logs something. If the system cannot watch the directory, it only logs that. */
export function watchLog(dataDir: string, log: Log, written: () => void, signal: AbortSignal): void {
  const failed = (error: unknown): void => log.warn('etcd.log_not_watched', { reason: messageOf(error) });
  try {
    watch(dataDir, { signal, persistent: false }, written).on('error', failed);
  } catch (error) {
    failed(error);
  }
}

/** The size of the log in bytes. 0 when there is none yet. */
export async function logSize(dataDir: string): Promise<number> {
  return (await stat(etcdLogPath(dataDir)).catch(ignoreMissing))?.size ?? 0;
}

/**
 * Copies a log over `maxBytes` to a second file and then empties it, because etcd keeps the file open. Lines written in
 * between are lost. Without space for the copy, the content is deleted: etcd needs the space more.
 * @returns whether the log was emptied
 */
export async function rotateLog(dataDir: string, maxBytes: number): Promise<boolean> {
  if ((await logSize(dataDir)) <= maxBytes) return false;
  const path = etcdLogPath(dataDir);
  try {
    await copyFile(path, `${path}.1`);
  } catch (error) {
    if (!isShortage(error)) throw error;
    await rm(`${path}.1`, { force: true });
  }
  await truncate(path, 0);
  return true;
}

const tailBytes = 64 * 1024;

/** The last lines of the log, at most 64 KiB, and nothing before `fromByte` unless the log was emptied since. */
export async function logTail(dataDir: string, fromByte: number): Promise<string> {
  const size = await logSize(dataDir);
  const start = Math.max(size < fromByte ? 0 : fromByte, size - tailBytes);
  if (size <= start) return '';

  const file = await open(etcdLogPath(dataDir), 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(size - start), 0, size - start, start);
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await file.close();
  }
}
