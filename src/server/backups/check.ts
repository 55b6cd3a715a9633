/** Compares the cluster backups with what the target really holds, and records the faults. */

import { z } from 'zod';
import type { ClusterBackupRow } from '../../api/backups/cluster-backup-routes.ts';
import { asDamage, reportsDamage } from '../../api/backups/damage.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readBytes } from '../../base/file-repository.ts';
import type { Manifest, ManifestVolume, Tagged } from '../../model/backup-manifest.ts';
import {
  backupsIn,
  directoryText,
  imagesPath,
  repositoryAt,
  repositoryOfVolume,
  storeFile,
  storePath,
} from '../../model/backup-manifest.ts';
import type { BackupFault, TargetContents } from '../../model/restorable.ts';
import { faultsAffecting, isDamaged, partOfEntry, partsIn, restorableFrom } from '../../model/restorable.ts';
import type { Backup } from '../../model/volume-backup.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { backupMagic } from '../../store/core/backup-format.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { rowOf } from './core/manifest.ts';
import { changeFaults, knownFaults, recordDamage } from './faults.ts';
import { syncLock, unconfirmedLock } from './passphrase.ts';
import type { Target } from './target.ts';
import {
  allManifests,
  checkOwner,
  openTarget,
  readManifest,
  repositoryIn,
  snapshotsAt,
  withRepository,
} from './target.ts';
import { readerFor } from './volumes/points.ts';
import { listing } from './volumes/repository.ts';

/** Lists the volume and image repositories. Outside the store repository, it relies only on the manifests. */
export async function readContents(
  context: ApiContext,
  call: Call,
  { target, login }: Target,
  manifests: readonly Manifest[],
  snapshots: readonly Tagged[],
): Promise<TargetContents> {
  const volumes = new Map<string, Backup[] | string>();
  for (const entry of manifests.flatMap((manifest) => manifest.volumes)) {
    if (volumes.has(partOfEntry(entry))) continue;
    const repository = repositoryOfVolume(target, login, entry);
    const list = async () =>
      (await listing(context, readerFor(context.replica.state, entry.home), repository, call)).backups;
    volumes.set(partOfEntry(entry), await list().catch(messageOf));
  }

  const password = manifests.find(({ images }) => images.length > 0)?.imagesPassword;
  const images =
    password === undefined
      ? []
      : await snapshotsAt(context, repositoryAt(target, imagesPath, login, password), call.signal).then(
          (all) => all.map(({ id }) => id),
          messageOf,
        );
  const directories = new Map<string, string[]>();
  for (const entry of manifests.flatMap((manifest) => manifest.directories ?? [])) {
    if (directories.has(entry.repository.path)) continue;
    const listed = await snapshotsAt(context, repositoryOfVolume(target, login, entry), call.signal).catch(
      () => [],
    );
    directories.set(
      entry.repository.path,
      listed.map(({ id }) => id),
    );
  }
  call.signal.throwIfAborted();
  return { volumes, images, directories, faults: knownFaults(context, snapshots) };
}

/**
 * Records which backups have lost data.
 * @param repaired parts that have just passed a full read. A repair often drops snapshots, so both change together
 */
export async function recordMissing(
  context: ApiContext,
  call: Call,
  repaired: readonly string[],
): Promise<void> {
  const { target, snapshots } = await openTarget(context, call.signal);
  const manifests = await allManifests(context, target, snapshots, call.signal);
  const contents = await readContents(context, call, target, manifests, snapshots);

  const missing = new Map<string, BackupFault>();
  for (const manifest of manifests)
    for (const { part, text } of restorableFrom(manifest, contents).missing) {
      const earlier = missing.get(part);
      missing.set(part, {
        part,
        text: earlier?.text ?? clipReason(text),
        backups: [...(earlier?.backups ?? []), manifest.id],
      });
    }

  await changeFaults(context, call, (faults) => [
    ...faults.filter(({ part, backups }) => backups === undefined && !repaired.includes(part)),
    ...missing.values(),
  ]);
}

/** Volumes are skipped here, because each volume's job reads part of its data every week. */
const readPercent = { store: 100, sample: 10, volume: 0 };
/** Limits the recorded faults to keep the record small. */
const faultsMax = 20;

/** Returns why a restore of the latest backup would fail. */
export async function checkBackups(context: ApiContext, call: Call, target: Target): Promise<string[]> {
  const { signal } = call;
  const record = () => context.replica.state.clusterBackup?.value;
  const failures: { part: string | undefined; text: string }[] = [];
  const repaired: string[] = [];

  const attempt = <T>(what: string, work: () => Promise<T>, part?: string): Promise<T | undefined> =>
    work().catch(async (error: unknown) => {
      signal.throwIfAborted();
      const text = clipReason(`${what}: ${messageOf(error)}`);
      if (part !== undefined && reportsDamage(error)) await recordDamage(context, call, part, text);
      else failures.push({ part, text });
      return undefined;
    });
  const verify = (what: string, part: string, percent: number) =>
    attempt(
      what,
      async () => {
        await withRepository(context, repositoryIn(target, part), signal, (open) =>
          open.check(percent).catch((error: unknown) => {
            throw asDamage(error);
          }),
        );
        if (percent === 100) repaired.push(part);
      },
      part,
    );

  const snapshots = await checkOwner(context, call, target);
  await verify('the cluster state', storePath, readPercent.store);
  const manifest = await attempt('the cluster state', () => openNewest(context, target, snapshots, signal));
  await attempt('the secrets', async () => {
    if (!(await syncLock(context, call, target, snapshots)))
      throw new SkepError('InvalidStateTransition', unconfirmedLock);
  });

  const sample = (what: string, part: string) =>
    verify(what, part, isDamaged(record()?.faults, part) ? 100 : readPercent.sample);
  await sample('the images', imagesPath);
  for (const entry of manifest?.directories ?? [])
    await sample(`bind mount ${directoryText(entry)}`, entry.repository.path);
  for (const entry of manifest?.volumes ?? []) {
    const [what, part] = [`volume ${volumeText(entry)}`, partOfEntry(entry)];
    if ('path' in entry.repository && volumeOf(context.replica.state, entry)?.job?.kind !== 'backup')
      await verify(what, part, readPercent.volume);
    else await attempt(what, () => checkOnHost(context, target, entry, signal), part);
  }
  await attempt('the manifests', () => recordMissing(context, call, repaired));

  const { faults, last } = record() ?? {};
  const known = last ? faultsAffecting(faults, last) : [];
  const others = failures.filter(({ part }) => !known.some((fault) => fault.part === part));
  return [...known, ...others].map(({ text }) => text).slice(0, faultsMax);
}

/** Only a volume's host may reach its own target. The host also waits for pruning, which would look like damage. */
async function checkOnHost(
  context: ApiContext,
  { target, login }: Target,
  entry: ManifestVolume,
  signal: AbortSignal,
): Promise<void> {
  const { state } = context.replica;
  const cellId = readerFor(state, entry.home);
  const repository = repositoryOfVolume(target, login, entry);
  await askAboutBackups({ context, signal }, cellId, { action: 'checkBackups', repository }, z.unknown());
}

async function openNewest(
  context: ApiContext,
  target: Target,
  snapshots: readonly Tagged[],
  signal: AbortSignal,
): Promise<Manifest> {
  const repository = repositoryIn(target, storePath);
  const [newest] = backupsIn(snapshots);
  if (newest === undefined) throw new SkepError('ResourceNotFound', `${repository.target} has no backups`);

  await withRepository(context, repository, signal, async (store) => {
    if ((await store.otherKeys()).length === 0)
      throw new SkepError(
        'ResourceNotFound',
        'the repository has no key for the passphrase. Set the passphrase again: skep backup passphrase',
      );
    const head = (await readBytes(store, newest.id, storeFile)).subarray(0, backupMagic.length).toString();
    if (head !== backupMagic)
      throw new SkepError('InvalidRequest', `${storeFile} is not a cluster state backup`);
  });
  return await readManifest(context, target, newest.id, signal);
}

/** The backups in the target, newest first, with their known faults. */
export async function backupRows(
  context: ApiContext,
  target: Target,
  snapshots: readonly Tagged[],
  signal: AbortSignal,
): Promise<ClusterBackupRow[]> {
  const faults = knownFaults(context, snapshots);
  const manifests =
    faults.length === 0 ? [] : await allManifests(context, target, snapshots, signal).catch(() => []);

  return backupsIn(snapshots)
    .map(rowOf)
    .map((row) => {
      const manifest = manifests.find(({ id }) => id === row.id);
      const own = faultsAffecting(faults, { id: row.id, parts: manifest && partsIn(manifest) });
      return own.length === 0
        ? row
        : { ...row, failures: row.failures + own.length, faults: own.map(({ text }) => text) };
    });
}
