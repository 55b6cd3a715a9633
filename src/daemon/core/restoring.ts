/** Validation and store changes for `skep backup restore` and `skep server recover`. */
import { SkepError } from '../../base/core/errors.ts';
import { andMore } from '../../base/core/text.ts';
import { keepUnknownMs, type Restored } from '../../model/restored.ts';
import { encode } from '../../store/core/codec.ts';
import { parseKey, restoredKey } from '../../store/core/keys.ts';
import { OldCluster } from '../../store/core/old-cluster.ts';
import type { Put } from '../../store/core/records.ts';
import { restoredValue } from '../../store/core/restored-orders.ts';

export interface BackupFacts {
  readonly path: string;
  readonly header: { readonly clusterId: string };
  /** Records that cannot be read. */
  readonly corrupt: readonly { readonly key: string; readonly reason: string }[];
}

export interface RestoreOptions {
  /** Restore even if the data directory belongs to another cluster. */
  readonly force: boolean;
  /** Leave out records that cannot be read. */
  readonly skipCorrupt: boolean;
}

/**
 * Throws if the backup must not be restored on this host.
 * @param known this host's cluster ID, if it has one
 */
export function checkBackup(
  { path, header, corrupt }: BackupFacts,
  known: string | undefined,
  { force, skipCorrupt }: RestoreOptions,
): void {
  const [first] = corrupt;
  if (first !== undefined && !skipCorrupt) {
    const others = andMore(corrupt.length - 1);
    throw new SkepError(
      'InvalidRequest',
      `${path} contains unreadable records: ${first.key} (${first.reason})${others}`,
      {
        field: 'file',
        hint: 'use --skip-corrupt to restore without the corrupt records. To list them: skep backup verify FILE',
      },
    );
  }
  if (known === undefined || known === header.clusterId || force) return;
  throw new SkepError(
    'ResourceConflict',
    `${path} is a backup of cluster ${header.clusterId}, but this host belongs to ${known}`,
    { hint: "check that you are on the right host. Use --anyway to move this host to the backup's cluster" },
  );
}

/** Builds the record that tells cells that the store was restored. */
export function restoredRecord(
  from: Restored['from'],
  { asOf, revision }: Pick<Restored, 'asOf' | 'revision'>,
  at: number,
): Restored {
  return { v: 1, from, at, asOf, revision, keepUntil: at + keepUnknownMs };
}

/** Formats a time for a directory name, such as `2026-11-21T224000Z`. */
export const stampOf = (at: number): string =>
  `${new Date(at).toISOString().slice(0, 19).replaceAll(':', '')}Z`;

export interface RecoveryPlan {
  readonly puts: readonly Put[];
  /** Keys to delete after all puts are written. */
  readonly deletes: readonly string[];
  /** Servers that no longer belong to the cluster. */
  readonly dropped: readonly string[];
}

/**
 * Plans the store changes on the sole surviving server. Lost servers are removed, as are all cells until they register
 * again. The store is marked as restored, so cells accept it even if it lacks the latest changes.
 * @param revision the store's revision
 */
export function recoveryPlan(
  records: readonly Put[],
  { server, revision, at }: { readonly server: string; readonly revision: number; readonly at: number },
): RecoveryPlan {
  const old = new OldCluster();
  for (const { key, value } of records) old.see(key, value);
  const restored = restoredRecord('survivor', { asOf: 0, revision }, at);
  const puts = [
    ...old.heritage(server, at),
    ...stoppedOrders(records, at),
    { key: restoredKey, value: encode('restored', restored) },
  ];
  const written = new Set(puts.map(({ key }) => key));
  const deletes = records.flatMap(({ key }) => (isOver(key) && !written.has(key) ? [key] : []));
  return { puts, deletes, dropped: old.servers.filter((name) => name !== server) };
}

/** True for liveness records and leftovers from earlier restores. */
function isOver(key: string): boolean {
  const kind = parseKey(key)?.kind;
  return kind === 'server' || kind === 'presence' || kind === 'strays' || kind === 'strayEnd';
}

/** Stops pending operations, which the lost servers may already have carried out. */
function stoppedOrders(records: readonly Put[], at: number): Put[] {
  return records.flatMap(({ key, value }) => {
    const now = restoredValue(key, value, at);
    return now === value ? [] : [{ key, value: now }];
  });
}
