/** Keeps the revoked user certificates in the backup target, and revokes them again in a restored cluster. */

import { pause } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Revocation } from '../../model/auth.ts';
import { ownerIn } from '../../model/backup-manifest.ts';
import { mergeRevocations, revocationsNote, revokedAmong } from '../../model/saved-revocations.ts';
import { restoredKey, revokedKey } from '../../store/core/keys.ts';
import { allCertificates, userKey } from '../auth/records.ts';
import { userCertificatesOf } from '../auth/revoke.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { withNotes } from './faults.ts';
import { noteIn, writeNote } from './notes.ts';
import { openTarget } from './target.ts';

const retryBackoff = { firstMs: 5_000, maxMs: 600_000 };

/** Runs until the term ends, apart from the backup loop, so that a revocation does not wait for a long backup. */
export function followRevocations(context: ApiContext, call: Call): void {
  const { replica, clock, rng, log } = context;
  let isRunning = false;
  let synced = '';

  const wanted = (): string => {
    const { clusterBackup, revoked, restored } = replica.state;
    if (clusterBackup === undefined || (revoked.size === 0 && restored === undefined)) return synced;
    return [clusterBackup.value.since, ...revoked.keys()].join();
  };

  async function catchUp(): Promise<void> {
    if (isRunning) return;
    isRunning = true;
    for (let failures = 0; wanted() !== synced && !call.signal.aborted; ) {
      const next = wanted();
      try {
        await syncRevocations(context, call);
        synced = next;
      } catch (error) {
        if (!call.signal.aborted) log.warn('backup.revocations_not_synced', { reason: messageOf(error) });
        await pause(clock, backoffMs(retryBackoff, ++failures, rng), call.signal);
      }
    }
    isRunning = false;
  }

  const unsubscribe = replica.subscribe(({ all, revoked, clusterBackup }) => {
    if (all || revoked || clusterBackup) void catchUp();
  });
  call.signal.addEventListener('abort', unsubscribe, { once: true });
  void catchUp();
}

async function syncRevocations(context: ApiContext, call: Call): Promise<void> {
  const { snapshots } = await openTarget(context, call.signal);
  const noted = noteIn(revocationsNote, snapshots) ?? [];
  const certificates = userCertificatesOf(await allCertificates(context, call.signal));
  const { revoked, clusterBackup } = context.replica.state;

  const { revocations, users } = revokedAmong(certificates, noted, context.clock.now());
  for (const [name, own] of Map.groupBy(revocations, (revocation) => revocation.name))
    if (own.some(({ serial }) => !revoked.has(serial)))
      await revokeAgain(context, call, name, own, users.includes(name));
  if (context.replica.state.restored?.value.awaitsRevocations) await admitRestoredUsers(context, call);

  const current = certificates.flatMap(({ serial }) => revoked.get(serial)?.value ?? []);
  const isNoted = current.every(({ serial }) => noted.some((entry) => entry.serial === serial));
  if (isNoted || ownerIn(snapshots)?.id !== clusterBackup?.value.owner) return;
  await withNotes(context, call, (store, latest) =>
    writeNote(
      store,
      revocationsNote,
      mergeRevocations(noteIn(revocationsNote, latest) ?? [], current),
      latest,
    ),
  );
}

async function admitRestoredUsers(context: ApiContext, call: Call): Promise<void> {
  await write(context, call, [restoredKey], ([record]) => {
    const restored = decodeRecord('restored', record);
    const puts = restored ? [put(restoredKey, { ...restored, awaitsRevocations: undefined })] : [];
    return { puts, result: undefined };
  });
}

async function revokeAgain(
  context: ApiContext,
  call: Call,
  name: string,
  revocations: readonly Revocation[],
  isUserGone: boolean,
): Promise<void> {
  const message = `revoked ${name} again, as before the cluster state was restored`;
  await write(context, call, [userKey(name)], () => ({
    puts: [
      ...revocations.map((revocation) => put(revokedKey(revocation.serial), revocation)),
      putEvent(context, call, { type: 'auth.user', subject: name, message }),
    ],
    deletes: isUserGone ? [userKey(name)] : [],
    result: undefined,
  }));
}
