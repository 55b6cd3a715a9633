/** Writes the records of a backup into an empty store. */
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Move } from '../model/recovery.ts';
import type { Restored } from '../model/restored.ts';
import type { BackupFile } from './backup-file.ts';
import { readBackup } from './backup-file.ts';
import type { Bbs, Mutation, Put, ReadPages } from './bbs.ts';
import { encode } from './core/codec.ts';
import { clusterBackupKey, restoredKey } from './core/keys.ts';
import { onNewHosts, recordsOfMove } from './core/new-hosts.ts';
import { OldCluster } from './core/old-cluster.ts';
import { treatmentOf } from './core/restore-plan.ts';
import { restoredValue } from './core/restored-orders.ts';

export interface RestoreOptions {
  readonly bbs: Bbs & { readonly pages: ReadPages };
  readonly file: BackupFile;
  /** Keys to leave out, because their records cannot be read. */
  readonly skip: ReadonlySet<string>;
  readonly restored: Restored;
  /** The only server of the new store. */
  readonly server: string;
  /** Present when all hosts of the backup are lost. */
  readonly move?: Move | undefined;
  /** A final transform for each record in the backup. Returning undefined drops the record. */
  readonly admit?: ((put: Put) => Put | undefined) | undefined;
  readonly signal: AbortSignal;
  /** Called after each batch with the number of records written so far. */
  onProgress?(records: number): void;
}

/** How many puts go into one mutation. The store packs mutations into transactions of up to a megabyte. */
const putsPerMutation = 100;
const mutationMaxChars = 200_000;
/** How many records a restore holds in memory. */
const portionRecords = 20_000;

export interface RestoredRecords {
  /** Number of backup records in the new store, including regenerated ones. */
  readonly records: number;
  /** How many records were left out on purpose, by kind. */
  readonly leftOut: Readonly<Record<string, number>>;
  /** The servers of the old cluster. */
  readonly servers: readonly string[];
}

/**
 * Writes all records that belong in a restored store. The record that marks the store as restored comes last.
 * @throws SkepError when the store or the file fails; the new store is useless then
 */
export async function restoreRecords(options: RestoreOptions): Promise<RestoredRecords> {
  const { bbs, file, skip, restored, server, move, admit = (put) => put, signal, onProgress } = options;
  const old = new OldCluster();
  const leftOut: Record<string, number> = {};
  let renewed = 0;
  let waiting: Put[] = [];
  let written = 0;
  let awaitsRevocations: true | undefined;
  const flush = async (): Promise<void> => {
    await commitAll(bbs, waiting, signal);
    written += waiting.length;
    waiting = [];
    onProgress?.(written);
  };
  for await (const portion of readBackup(file)) {
    for (const { key, value } of portion) {
      if (skip.has(key)) continue;
      old.see(key, value);
      if (key === clusterBackupKey && move === undefined) awaitsRevocations = true;
      const treatment = treatmentOf(key);
      if (treatment === 'renew') renewed += 1;
      else if (treatment !== 'put') leftOut[treatment.leaveOut] = (leftOut[treatment.leaveOut] ?? 0) + 1;
      else {
        const put = { key, value: restoredValue(key, value, restored.at) };
        const moved = move === undefined ? put : onNewHosts(put, move, restored.at);
        const next = moved && admit(moved);
        if (next !== undefined) waiting.push(next);
      }
    }
    if (waiting.length >= portionRecords) await flush();
  }

  await flush();
  const own = [
    ...(move === undefined ? old.heritage(server, restored.at) : recordsOfMove(move, restored)),
    {
      key: restoredKey,
      value: encode('restored', { ...restored, userSerials: old.userSerials, awaitsRevocations }),
    },
  ];
  await commitAll(bbs, own, signal);
  await proveCount(bbs.pages, written + own.length, signal);
  return { records: written + renewed, leftOut, servers: old.servers };
}

async function commitAll(bbs: Bbs, puts: readonly Put[], signal: AbortSignal): Promise<void> {
  const mutations: Mutation[] = [];
  let open: Put[] = [];
  let chars = 0;
  for (const put of puts) {
    if (open.length > 0 && (open.length >= putsPerMutation || chars + put.value.length > mutationMaxChars)) {
      mutations.push({ compare: [], puts: open });
      open = [];
      chars = 0;
    }
    open.push(put);
    chars += put.value.length;
  }

  if (open.length > 0) mutations.push({ compare: [], puts: open });
  if (mutations.length === 0) return;
  try {
    await bbs.commit(mutations, { signal });
  } catch (error) {
    signal.throwIfAborted();
    throw new SkepError('Unavailable', `etcd rejected the restored records: ${messageOf(error)}`, {
      hint: "nothing was changed; check the disk's free space and I/O performance, then try again",
      cause: error,
    });
  }
}

/** Checks that all records arrived, because no agent may start with fewer. */
async function proveCount(pages: ReadPages, wanted: number, signal: AbortSignal): Promise<void> {
  let found = 0;
  for await (const { records } of pages({ signal })) found += records.length;
  if (found === wanted) return;
  throw new SkepError('Internal', `the restored etcd has ${found} records instead of ${wanted}`);
}
