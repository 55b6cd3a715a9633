/** One passphrase opens the target of the cluster and the secrets in its backups. Servers see it, and store it nowhere. */

import { SkepError } from '../../base/core/errors.ts';
import { repositoryAt, storePath } from '../../model/backup-manifest.ts';
import type { PassphraseLock } from '../../model/keyring.ts';
import type { Put } from '../../store/bbs.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { readKeyring } from '../secrets/keyring.ts';
import type { BackupLock } from '../vault.ts';
import { latestState, putEvent } from '../write.ts';
import { checkOwner, repositoryIn, snapshotsAt, storedTarget, withRepository } from './target.ts';

function locksOf({ backupLock, server }: ApiContext): BackupLock {
  if (backupLock !== undefined) return backupLock;
  throw new SkepError('Unavailable', `server ${server} keeps no secrets`);
}

export const passphraseLine = (context: ApiContext, call: Call, what: 'set' | 'removed'): Put =>
  putEvent(context, call, {
    type: 'auth.rotation',
    subject: 'backups',
    message: `the passphrase of new backups was ${what}`,
  });

/**
 * The lock that the secrets need for a target with this passphrase. Undefined: they have it.
 * @param isProved it has opened the target, so it is no typing error
 */
export async function lockToSet(
  context: ApiContext,
  call: Call,
  passphrase: string | undefined,
  isProved: boolean,
): Promise<PassphraseLock | undefined> {
  if (passphrase === undefined) return undefined;
  const { passphrase: old } = await readKeyring(context, call);
  const lock = await locksOf(context).lockFor(passphrase, old?.salt);
  if (lock.publicKey === old?.publicKey) return undefined;
  if (old === undefined || isProved) return lock;
  throw new SkepError('InvalidRequest', 'this is not the passphrase of this cluster: nothing was changed', {
    field: 'passphrase',
    hint: 'if it is lost, set a new one first: skep backup passphrase',
  });
}

export const setBackupPassphrase: Handler<'setBackupPassphrase'> = async (context, { body }, call) => {
  const { lock, passphrase } = body;
  const setLock = () =>
    locksOf(context).setPassphrase(
      lock ?? undefined,
      passphraseLine(context, call, lock === null ? 'removed' : 'set'),
      call,
    );
  const target = (await latestState(context, call.signal)).clusterBackup?.value.target;
  if (target === undefined) await setLock();
  else if (lock === null)
    throw new SkepError(
      'InvalidStateTransition',
      `only the passphrase opens the backups in ${target} when all hosts are lost`,
      {
        hint: 'end these backups first: skep backup off',
      },
    );
  else if (
    passphrase === undefined ||
    (await locksOf(context).lockFor(passphrase, lock.salt)).publicKey !== lock.publicKey
  )
    throw new SkepError(
      'InvalidRequest',
      `the passphrase also opens ${target}, so the server needs the one that fits the lock`,
      {
        field: 'passphrase',
      },
    );
  else await replaceKey(context, call, passphrase, setLock);
  return {};
};

/** The old keys go last, so a passphrase opens the target wherever this is interrupted. */
async function replaceKey(context: ApiContext, call: Call, passphrase: string, setLock: () => Promise<void>) {
  const { signal } = call;
  const target = await storedTarget(context, signal);
  await checkOwner(context, call, target);
  await withRepository(context, repositoryIn(target, storePath), signal, async (store) => {
    const oldKeys = await store.otherKeys();
    await store.addPassword(passphrase);
    await snapshotsAt(context, repositoryAt(target.target, storePath, target.login, passphrase), signal);
    await setLock();
    for (const id of oldKeys) await store.removeKey(id);
  });
}
