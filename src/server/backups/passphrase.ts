/**
 * One passphrase unlocks both the cluster's backup target and the secrets in its backups. Servers see it but never
 * store it.
 */

import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import type { FileRepository } from '../../base/file-repository.ts';
import { repositoryAt, storePath, type Tagged } from '../../model/backup-manifest.ts';
import { type PassphraseLock, passphraseLockSchema } from '../../model/keyring.ts';
import type { Put } from '../../store/bbs.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { readKeyring } from '../secrets/keyring.ts';
import { latestState, putEvent } from '../write.ts';
import { noteIn, writeNote } from './notes.ts';
import {
  checkOwner,
  repositoryIn,
  snapshotsAt,
  storedTarget,
  type Target,
  withRepository,
} from './target.ts';

export const passphraseLine = (context: ApiContext, call: Call, what: 'set' | 'removed'): Put =>
  putEvent(context, call, {
    type: 'auth.rotation',
    subject: 'backups',
    message: `the passphrase for new backups was ${what}`,
  });

/**
 * Returns the lock that the secrets need for this passphrase, or undefined if they already have it.
 * @param isProved the passphrase has unlocked the target, so it is not a typo
 */
export async function lockToSet(
  context: ApiContext,
  call: Call,
  passphrase: string | undefined,
  isProved: boolean,
): Promise<PassphraseLock | undefined> {
  if (passphrase === undefined) return undefined;
  const { passphrase: old } = await readKeyring(context, call);
  const lock = await context.backupLock.lockFor(passphrase, old?.salt);
  if (lock.publicKey === old?.publicKey) return undefined;
  if (old === undefined || isProved) return lock;
  throw new SkepError('InvalidRequest', 'incorrect passphrase for this cluster: nothing was changed', {
    field: 'passphrase',
    hint: 'if you have lost the passphrase, set a new one first: skep backup passphrase',
  });
}

export const setBackupPassphrase: Handler<'setBackupPassphrase'> = async (context, { body }, call) => {
  const { lock, passphrase } = body;
  const setLock = () =>
    context.backupLock.setPassphrase(
      lock ?? undefined,
      passphraseLine(context, call, lock === null ? 'removed' : 'set'),
      call,
    );
  const target = (await latestState(context, call.signal)).clusterBackup?.value.target;
  if (target === undefined) await setLock();
  else if (lock === null)
    throw new SkepError(
      'InvalidStateTransition',
      `the passphrase is required to restore the backups in ${target} if all hosts are lost`,
      {
        hint: 'disable cluster backups first: skep backup off',
      },
    );
  else if (
    passphrase === undefined ||
    (await context.backupLock.lockFor(passphrase, lock.salt)).publicKey !== lock.publicKey
  )
    throw new SkepError(
      'InvalidRequest',
      `the passphrase also decrypts the backups in ${target}, so the request must include the matching passphrase`,
      {
        field: 'passphrase',
      },
    );
  else await replaceKey(context, call, { passphrase, lock }, setLock);
  return {};
};

/** Removes the old keys last, so that some passphrase always unlocks the target if this is interrupted. */
async function replaceKey(
  context: ApiContext,
  call: Call,
  { passphrase, lock }: { passphrase: string; lock: PassphraseLock },
  setLock: () => Promise<void>,
) {
  const { signal } = call;
  const target = await storedTarget(context, signal);
  const snapshots = await checkOwner(context, call, target);
  await withRepository(context, repositoryIn(target, storePath), signal, async (store) => {
    const oldKeys = await store.otherKeys();
    await store.addPassword(passphrase);
    await snapshotsAt(context, repositoryAt(target.target, storePath, target.login, passphrase), signal);
    await setLock();
    for (const id of oldKeys) await store.removeKey(id);
    await recordLock(store, lock, snapshots);
  });
}

/** The lock that matches the target's passphrase. It is valid for as long as these restic keys exist. */
const lockNote = {
  tag: 'skep-lock',
  schema: z.object({ lock: passphraseLockSchema, keys: z.array(z.string()) }),
};

export async function recordLock(
  store: FileRepository,
  lock: PassphraseLock,
  snapshots: readonly Tagged[],
): Promise<void> {
  await writeNote(store, lockNote, { lock, keys: (await store.otherKeys()).sort() }, snapshots);
}

export const unconfirmedLock =
  'the cluster state was restored, so the backup passphrase may not decrypt the secrets. Set the passphrase again: skep backup passphrase';

/**
 * A store restore reverts the keyring's lock, but not the target's key. This locks the secrets with the target's
 * passphrase again. Returns false if Skep cannot tell which lock matches it.
 */
export function syncLock(
  context: ApiContext,
  call: Call,
  target: Target,
  snapshots: readonly Tagged[],
): Promise<boolean> {
  return withRepository(context, repositoryIn(target, storePath), call.signal, async (store) => {
    const keys = (await store.otherKeys()).sort();
    const { passphrase: lock } = await readKeyring(context, call);
    const note = noteIn(lockNote, snapshots);
    if (note?.keys.every((id) => keys.includes(id))) {
      if (note.lock.publicKey !== lock?.publicKey)
        await context.backupLock.setPassphrase(note.lock, passphraseLine(context, call, 'set'), call);
      return true;
    }

    // An older release set the passphrase. A restore on new hosts has verified it, but a store restore has not.
    const { restored, recovery } = context.replica.state;
    if (restored !== undefined && restored.value.at !== recovery?.value.at) return false;
    if (lock !== undefined && keys.length > 0) await writeNote(store, lockNote, { lock, keys }, snapshots);
    return true;
  });
}
