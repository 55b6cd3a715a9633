/** Keeps the known faults of the backups in the target, and a copy in the cluster's record for the status. */

import { reportsDamage } from '../../api/backups/damage.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { FileRepository } from '../../base/file-repository.ts';
import type { Tagged } from '../../model/backup-manifest.ts';
import { backupsIn, storePath } from '../../model/backup-manifest.ts';
import type { BackupFault } from '../../model/restorable.ts';
import { faultsNote } from '../../model/restorable.ts';
import type { Repository } from '../../model/volume-backup.ts';
import { clipReason } from '../../model/workload.ts';
import type { ApiContext, Call } from '../context.ts';
import { summaryOf } from './core/manifest.ts';
import { noteIn, writeNote } from './notes.ts';
import type { Target } from './target.ts';
import {
  changeClusterBackup,
  checkOwner,
  readManifest,
  repositoryIn,
  storedTarget,
  withRepository,
} from './target.ts';

/** Serialises note changes, because replacing a note locks the repository. */
const turns = new WeakMap<ApiContext['replica'], Promise<unknown>>();

/** Opens the store for a change of notes, one change at a time. */
export function withNotes(
  context: ApiContext,
  call: Call,
  change: (store: FileRepository, snapshots: Tagged[]) => Promise<void>,
): Promise<void> {
  const turn = (turns.get(context.replica) ?? Promise.resolve()).then(async () => {
    const target = await storedTarget(context, call.signal);
    const snapshots = await checkOwner(context, call, target);
    await withRepository(context, repositoryIn(target, storePath), call.signal, (store) =>
      change(store, snapshots),
    );
  });
  turns.set(
    context.replica,
    turn.catch(() => undefined),
  );
  return turn;
}

/**
 * Merges the faults in the record and the target. The record may be stale after a restore, and the target if it was not
 * writable.
 */
export function knownFaults({ replica }: ApiContext, snapshots: readonly Tagged[]): BackupFault[] {
  const all = [
    ...(replica.state.clusterBackup?.value.faults ?? []),
    ...(noteIn(faultsNote, snapshots) ?? []),
  ];
  return [...new Map(all.map((fault) => [`${fault.part} ${fault.backups?.join()}`, fault])).values()];
}

export function changeFaults(
  context: ApiContext,
  call: Call,
  change: (faults: BackupFault[]) => BackupFault[],
): Promise<void> {
  return withNotes(context, call, async (store, snapshots) => {
    const before = knownFaults(context, snapshots);
    const faults = change(before);
    if (before.length + faults.length === 0) return;
    await changeClusterBackup(context, call, (backup) => ({ ...backup, faults }));
    await writeNote(store, faultsNote, faults, snapshots);
  });
}

export const withoutDamage = (faults: readonly BackupFault[], part: string): BackupFault[] =>
  faults.filter((fault) => fault.part !== part || fault.backups !== undefined);

export async function recordDamage(
  context: ApiContext,
  call: Call,
  part: string,
  text: string,
): Promise<void> {
  if (context.replica.state.clusterBackup === undefined) return;
  const add = (faults: readonly BackupFault[] = []) => [
    ...withoutDamage(faults, part),
    { part, text: clipReason(text) },
  ];
  await changeClusterBackup(context, call, (backup) => ({ ...backup, faults: add(backup.faults) }));
  await changeFaults(context, call, add).catch((error: unknown) =>
    context.log.warn('backup.damage_not_noted', { reason: messageOf(error) }),
  );
}

/** Catches up with the target, which is ahead of a restored cluster state and of a cluster that has just attached it. */
export async function refreshStatus(
  context: ApiContext,
  call: Call,
  target: Target,
  snapshots: readonly Tagged[],
): Promise<void> {
  const stored = context.replica.state.clusterBackup?.value;
  if (knownFaults(context, snapshots).length !== (stored?.faults?.length ?? 0))
    await changeFaults(context, call, (faults) => faults);

  const [newest] = backupsIn(snapshots);
  if (newest === undefined || (newest.id === stored?.last?.id && stored.last.parts !== undefined)) return;
  // An unreadable manifest must not prevent the next backup.
  const manifest = await readManifest(context, target, newest.id, call.signal).catch(() => undefined);
  if (manifest?.clusterId !== context.clusterId) return;
  await changeClusterBackup(context, call, (backup) =>
    backup.since === stored?.since ? { ...backup, last: summaryOf(newest.id, manifest) } : backup,
  );
}

/** A restore or a drill reads data too, and what it finds counts like a failed verification. */
export async function recordReadFailure(
  context: ApiContext,
  call: Call,
  { target }: Repository,
  volume: string,
  error: unknown,
): Promise<void> {
  const part = target.replace(`${context.replica.state.clusterBackup?.value.target}/`, '');
  if (reportsDamage(error)) await recordDamage(context, call, part, `volume ${volume}: ${messageOf(error)}`);
}
