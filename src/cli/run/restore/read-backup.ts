/** Opens a backup for `skep host add --restore` and checks that every part it references exists. */

import { createWriteStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { limit } from '../../../agent/limit.ts';
import { backupsAmong, snapshotsIn, taggedIn } from '../../../agent/volumes/core/restic-text.ts';
import { parseManifest } from '../../../api/backups/parse-manifest.ts';
import { isNotFound, messageOf, SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { someOf } from '../../../base/core/text.ts';
import { idOfKey, keyIdIn, openValue, publicKeyOf, unwrapKey } from '../../../base/node/sealing.ts';
import { systemClock } from '../../../base/node/system-clock.ts';
import { type BackupSecrets, secretsIn, unlock } from '../../../daemon/backup-secrets.ts';
import { closedNames } from '../../../daemon/core/sealed-values.ts';
import {
  backupsIn,
  imagesPath,
  type Manifest,
  manifestFile,
  repositoryAt,
  repositoryOfVolume,
  storeFile,
  storePath,
  type Tagged,
} from '../../../model/backup-manifest.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { BackupFault } from '../../../model/restorable.ts';
import { faultsNote, partOfEntry, restorableFrom } from '../../../model/restorable.ts';
import { revocationsNote, type SavedRevocation } from '../../../model/saved-revocations.ts';
import type { Volume } from '../../../model/volume.ts';
import { type Backup, type Repository, repositorySchema } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { noteIn } from '../../../server/backups/notes.ts';
import { inspectBackup } from '../../../store/backup-file.ts';
import { backupKeysKey } from '../../../store/core/keys.ts';
import { momentText } from '../../hosts/restore/core/prose.ts';
import type { Moment, Saved, SavedVolume, Source } from '../../hosts/restore/core/saved.ts';
import type { Backups, OpenedBackup, Reading } from '../../hosts/restore/ports.ts';
import { answering, listening } from './answering.ts';
import { type RemoteRestic, withRemoteRestic } from './remote-restic.ts';
import { factsIn, lostImagesOf, SavedRecords, serversIn, volumesIn } from './saved-records.ts';

/** The only directory in which a new host reads backups. */
const backupFolder = '/var/backups/skep';
/** sshd drops connections when more than ten logins are pending. */
const listingsAtOnce = 4;

type Target = Extract<Source, { target: string }>;
/** Encryption keys by ID. */
type Keys = ReadonlyMap<string, string>;

interface Contents {
  readonly records: SavedRecords;
  readonly keys: Keys;
  readonly snapshot: string | undefined;
  readonly newer: number;
  readonly revocations?: SavedRevocation[] | undefined;
  /** Lists the repositories. */
  find(): Promise<
    Pick<Saved, 'images' | 'directories' | 'damage'> & { dataOf(volume: Volume): SavedVolume['data'] }
  >;
}

export const backups: Backups = {
  answering,
  listening,
  open: (reading) =>
    withRemoteRestic(reading.host, async (restic) => {
      const { source } = reading;
      const contents = await ('file' in source
        ? ofFile(source.file, reading, restic)
        : ofTarget(source, reading, restic));
      return await opened(contents, reading.signal);
    }),
};

async function opened(contents: Contents, signal: AbortSignal): Promise<OpenedBackup> {
  const { records, keys, snapshot, newer, revocations } = contents;
  const { images, directories, damage, dataOf } = await contents.find();
  signal.throwIfAborted();
  const facts = factsIn(records, systemClock.now(), { directories, revocations });
  const volumes = volumesIn(records).map((volume) => {
    const { domain, name, home, isOfHost } = volume;
    return { domain, name, home, isOfHost, data: dataOf(volume) };
  });
  const saved: Saved = {
    ...facts,
    snapshot,
    newer,
    images,
    directories,
    damage,
    volumes: volumes.sort((a, b) => (volumeText(a) < volumeText(b) ? -1 : 1)),
    lostImages: lostImagesOf(records, facts.work, images),
    closedSecrets: closedNames((await secretsIn(records.file))?.values ?? [], keys),
  };
  return { saved, file: records.file.path, keys: [...keys.values()] };
}

async function readStore(path: string, { onStore, signal }: Reading): Promise<SavedRecords> {
  const records = await SavedRecords.read(path, signal);
  onStore({ clusterId: records.file.header.clusterId, servers: serversIn(records) });
  return records;
}

const isOutside = (target: string): boolean => target.startsWith('/') && !isWithin(target, backupFolder);

/** Maps each key to its repository's backups, or to an error message. */
async function listAll(
  repositories: readonly (readonly [string, Repository])[],
  restic: RemoteRestic,
  signal: AbortSignal,
) {
  const turns = limit(listingsAtOnce);
  const list = async (from: Repository): Promise<Backup[] | string> => {
    if (isOutside(from.target)) return `its backups are in ${from.target}, which is outside ${backupFolder}`;
    try {
      return backupsAmong(snapshotsIn(await turns.run(() => restic.snapshots(from), signal)));
    } catch (error) {
      return isNotFound(error) ? `${from.target} does not contain a repository` : messageOf(error);
    }
  };
  return new Map(
    await Promise.all(repositories.map(async ([key, from]) => [key, await list(from)] as const)),
  );
}

const dataIn = (from: Repository, backup: Backup, skipped: readonly Backup[]): SavedVolume['data'] => ({
  from,
  backup,
  ...(skipped.length > 0 && { skipped }),
});

/** @throws SkepError if the passphrase is incorrect */
function keysIn(secrets: BackupSecrets | undefined, passphrase: string | undefined): Keys {
  if (secrets?.ring.passphrase === undefined || passphrase === undefined) return new Map();
  const own = unlock(secrets, passphrase);
  const keys = secrets.ring.keys.flatMap(({ wraps }) => unwrapKey(wraps[publicKeyOf(own)] ?? '', own) ?? []);
  return new Map(keys.map((key) => [idOfKey(key), key]));
}

/** Returns the volume's own repository, or a message explaining why it is unavailable. */
function ownRepository(records: SavedRecords, keys: Keys, volume: Volume): Repository | string {
  if (volume.backup === undefined) return 'it has no backup';
  const key = backupKeysKey('backup', volume);
  const sealed = records.sealed(key);
  if (sealed === undefined)
    return 'it is included in the cluster backups: restore from the backup target instead of this file';
  const opener = keys.get(keyIdIn(sealed) ?? '');
  return (
    (opener && readJson(repositorySchema, `${openValue(opener, key, sealed)}`)) ||
    'its backup password cannot be decrypted'
  );
}

async function ofFile(path: string, reading: Reading, restic: RemoteRestic): Promise<Contents> {
  const { moment, passphrase } = reading;
  if (moment !== undefined && 'id' in moment)
    throw new SkepError(
      'InvalidRequest',
      'when restoring from a file, --at only selects which volume backups to restore, so it must be a time',
    );
  const records = await readStore(path, reading);
  const secrets = await secretsIn(records.file);
  const keys = keysIn(secrets, secrets?.ring.passphrase && (await passphrase()));
  return {
    records,
    keys,
    snapshot: undefined,
    newer: 0,
    async find() {
      const places = volumesIn(records).flatMap((volume) => {
        const from = ownRepository(records, keys, volume);
        return typeof from === 'string' ? [] : [[volume.id, from] as const];
      });
      const listed = await listAll(places, restic, reading.signal);

      const dataOf = (volume: Volume): SavedVolume['data'] => {
        const [from, all = []] = [ownRepository(records, keys, volume), listed.get(volume.id)];
        if (typeof from === 'string') return { lack: from };
        if (typeof all === 'string') return { lack: all };
        const own = all.filter((one) => one.volume === volumeText(volume.backedUpAs ?? volume));
        const backup = own.find(({ at }) => at <= (moment?.until ?? Infinity));
        return backup
          ? dataIn(from, backup, own.slice(0, own.indexOf(backup)))
          : { lack: `its backup is not in ${from.target}` };
      };
      return { images: [], dataOf };
    },
  };
}

async function ofTarget(source: Target, reading: Reading, restic: RemoteRestic): Promise<Contents> {
  const { target } = source;
  const { moment, scratch, signal } = reading;
  const store = await storeOf(source, reading);
  const { all, faults, revocations } = await backupsAt(target, store, restic);
  const { id: snapshot } = chosen(all, moment);
  const fetch = async (id: string, file: string): Promise<string> => {
    const path = join(scratch, `${id}-${file}`);
    await restic.dump(store, id, file, createWriteStream(path, { mode: 0o600 })).catch((error: unknown) => {
      signal.throwIfAborted();
      throw new SkepError('InvalidRequest', `backup ${id} cannot be read: ${messageOf(error)}`, {
        hint: choices(all),
      });
    });
    return path;
  };
  const [manifestPath, path] = await Promise.all([fetch(snapshot, manifestFile), fetch(snapshot, storeFile)]);
  const manifest = parseManifest(readFileSync(manifestPath, 'utf8'));
  // The host lists the repositories while this machine reads the store and derives its keys.
  const until = cutoffOf(moment, snapshot === all[0]?.id);
  const found = findInTarget(source, manifest, restic, { faults, until, signal });
  found.catch(() => undefined);
  const records = await readStore(path, reading);
  if (records.file.header.clusterId !== manifest.clusterId)
    throw new SkepError('InvalidRequest', `backup ${snapshot} contains parts from different clusters`, {
      hint: choices(all),
    });
  // The passphrase may have changed since this backup. The newest backup also contains the older keys.
  const newest = all[0]?.id ?? snapshot;
  const rings = [await secretsIn(records.file)];
  if (newest !== snapshot) rings.push(await secretsIn(await inspectBackup(await fetch(newest, storeFile))));
  const passphrases = [store.keys.password, reading.oldPassphrase];
  const keys = new Map(rings.flatMap((ring) => passphrases.flatMap((one) => [...keysIfUnlocked(ring, one)])));
  return {
    records,
    keys,
    snapshot,
    newer: all.findIndex(({ id }) => id === snapshot),
    revocations,
    find: () => found,
  };
}

async function findInTarget(
  { target, login }: Target,
  manifest: Manifest,
  restic: RemoteRestic,
  { faults, until, signal }: { faults: BackupFault[]; until: number; signal: AbortSignal },
): ReturnType<Contents['find']> {
  const from = repositoryAt(target, imagesPath, login, manifest.imagesPassword);
  const [volumes, images] = await Promise.all([
    listAll(
      manifest.volumes.map((entry) => [partOfEntry(entry), repositoryOfVolume(target, login, entry)]),
      restic,
      signal,
    ),
    manifest.images.length === 0
      ? []
      : restic.snapshots(from).then((json) => taggedIn(json).map(({ id }) => id), messageOf),
  ]);
  const restorable = restorableFrom(manifest, { volumes, images, faults }, until);

  return {
    images: restorable.images.map((image) => ({ ...image, from })),
    directories: manifest.directories?.map((entry) => ({
      ...entry,
      from: repositoryOfVolume(target, login, entry),
    })),
    damage: [
      ...restorable.damaged.map(({ text }) => text),
      ...(typeof images === 'string' ? [`the images: their repository cannot be read: ${images}`] : []),
    ],
    dataOf(volume) {
      const own = restorable.volumes.find(({ entry }) => entry.id === volume.id);
      const gap = manifest.gaps.find(({ name }) => name === volumeText(volume));
      if (own === undefined)
        return { lack: gap?.kind === 'off' ? 'its backups were disabled' : 'it has no backup' };
      return 'lack' in own
        ? { lack: own.lack }
        : dataIn(repositoryOfVolume(target, login, own.entry), own.backup, own.skipped);
    },
  };
}

/** The time of the newest volume backup that the restore may use. */
function cutoffOf(moment: Moment | undefined, isNewest: boolean): number {
  if (moment === undefined) return Infinity;
  // --at has one-second resolution.
  if ('until' in moment) return moment.until + 999;
  return moment.isResumed === true && isNewest ? Infinity : -Infinity;
}

/** The passphrase already unlocked the target, so a keyring with a different one is not fatal. */
function keysIfUnlocked(ring: BackupSecrets | undefined, passphrase: string | undefined): Keys {
  try {
    return keysIn(ring, passphrase);
  } catch (error) {
    if (error instanceof SkepError) return new Map();
    throw error;
  }
}

async function storeOf({ target, login }: Target, reading: Reading): Promise<Repository> {
  if (isOutside(target))
    throw new SkepError(
      'InvalidRequest',
      `new hosts can only read backups under ${backupFolder}, not in ${target}`,
      {
        hint: `mount the backup directory at ${backupFolder}/NAME on each host, and specify that path`,
      },
    );
  const passphrase = await reading.passphrase();
  if (passphrase) return repositoryAt(target, storePath, login, passphrase.normalize('NFC'));
  throw new SkepError('InvalidRequest', 'this backup requires a passphrase', {
    hint: 'run the command in a terminal, or add --passphrase-file FILE',
  });
}

/** Lists the target's backups, newest first. */
async function backupsAt(target: string, store: Repository, restic: RemoteRestic) {
  const listed = await restic.snapshots(store).catch((error: unknown) => {
    const code = error instanceof SkepError ? error.code : undefined;
    if (code === 'ResourceExists')
      throw new SkepError('InvalidRequest', `incorrect passphrase for ${target}`);
    if (code !== 'ResourceNotFound') throw error;
    throw new SkepError('ResourceNotFound', `no cluster backups found in ${target}`, {
      hint: 'specify the same target you passed to \'skep backup to\'. It contains a directory named "store"',
    });
  });
  const snapshots = taggedIn(listed);
  const all = backupsIn(snapshots);
  if (all.length > 0)
    return {
      all,
      faults: noteIn(faultsNote, snapshots) ?? [],
      revocations: noteIn(revocationsNote, snapshots),
    };
  throw new SkepError(
    'ResourceNotFound',
    `${target} has no complete backup because the first backup did not finish`,
    {
      hint: "if you have a file from 'skep backup save', specify that instead",
    },
  );
}

const choices = (all: readonly Tagged[]): string =>
  `choose one with --at: ${someOf(
    all.map(({ id, at }) => `${id} (${momentText(at)})`),
    20,
  )}`;

function chosen(all: readonly Tagged[], moment: Moment | undefined): Tagged {
  // Compare whole seconds, since that is what users see and type.
  const found = all.find(
    ({ id, at }) => !moment || ('id' in moment ? id === moment.id : at - (at % 1_000) <= moment.until),
  );
  if (found !== undefined) return found;
  throw new SkepError('ResourceNotFound', 'backup not found in the backup target', {
    field: '--at',
    hint: choices(all),
  });
}
