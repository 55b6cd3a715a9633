/** What a restore would recover from a cluster backup. The status, checks, retention and restore plans all use this. */

import { z } from 'zod';
import type { Manifest, ManifestImage, ManifestVolume } from './backup-manifest.ts';
import { directoryText, imagesPath, storePath, volumePath } from './backup-manifest.ts';
import type { Volume } from './volume.ts';
import type { Backup } from './volume-backup.ts';
import { volumeText } from './volume-use.ts';

export const backupFaultSchema = z.object({
  /** The repository: a path in the cluster's target, or a volume's own target. */
  part: z.string(),
  text: z.string(),
  /**
   * Cluster backups whose data is missing from the repository. If omitted, it is damaged, which affects every backup
   * that uses it.
   */
  backups: z.array(z.string()).optional(),
});
export type BackupFault = Readonly<z.infer<typeof backupFaultSchema>>;

/** The target keeps the faults, so that they survive the cluster. */
export const faultsNote = { tag: 'skep-faults', schema: z.array(backupFaultSchema) };

export const isDamaged = (faults: readonly BackupFault[] | undefined, part: string): boolean =>
  faults?.some((fault) => fault.part === part && fault.backups === undefined) === true;

export const partOfEntry = ({ repository }: ManifestVolume): string =>
  'path' in repository ? repository.path : repository.target;

export const partOfVolume = ({ id, backup }: Volume): string =>
  backup && backup.ofCluster === undefined ? backup.target : volumePath(id);

export const partsIn = ({
  volumes,
  images,
  directories = [],
}: Pick<Manifest, 'volumes' | 'images' | 'directories'>): string[] => [
  storePath,
  ...(images.length > 0 ? [imagesPath] : []),
  ...volumes.map(partOfEntry),
  ...directories.map(({ repository }) => repository.path),
];

/** Older releases did not record `parts`, so any damage is assumed to affect their backups. */
export const faultsAffecting = (
  faults: readonly BackupFault[] | undefined,
  { id, parts }: { readonly id: string; readonly parts?: readonly string[] | undefined },
): BackupFault[] =>
  (faults ?? []).filter(({ part, backups }) => backups?.includes(id) ?? parts?.includes(part) ?? true);

export interface TargetContents {
  /** By part: a volume's backups, newest first, or why they cannot be listed. */
  readonly volumes: ReadonlyMap<string, readonly Backup[] | string>;
  /** Snapshot IDs, or why they cannot be listed. */
  readonly images: readonly string[] | string;
  /** By part: the snapshot IDs of a bind mount. Omitted if they were not listed. */
  readonly directories?: ReadonlyMap<string, readonly string[]>;
  readonly faults: readonly BackupFault[];
}

export type RestorableVolume = { readonly entry: ManifestVolume } & (
  | { readonly backup: Backup; readonly skipped: readonly Backup[]; readonly earlier: readonly Backup[] }
  | { readonly lack: string }
);

export interface Restorable {
  readonly volumes: readonly RestorableVolume[];
  readonly images: readonly ManifestImage[];
  /** Data that the manifest lists but the target does not have. */
  readonly missing: readonly BackupFault[];
  readonly damaged: readonly BackupFault[];
}

/** @param until volumes may use other backups than the manifest's, up to this time */
export function restorableFrom(manifest: Manifest, contents: TargetContents, until = -Infinity): Restorable {
  const volumes = manifest.volumes.map((entry) => chooseBackup(manifest, entry, contents, until));
  const listed = contents.images;
  const imageLack = typeof listed === 'string' ? `cannot be read: ${listed}` : 'is missing from the target';
  const images = manifest.images.filter(
    ({ snapshot }) => typeof listed !== 'string' && listed.some((id) => snapshot.startsWith(id)),
  );

  const missing = [
    ...volumes.flatMap((entry) =>
      'lack' in entry
        ? { part: partOfEntry(entry.entry), text: `volume ${volumeText(entry.entry)}: ${entry.lack}` }
        : [],
    ),
    ...(manifest.directories ?? [])
      .filter(
        ({ repository, backup }) => contents.directories?.get(repository.path)?.includes(backup.id) === false,
      )
      .map((entry) => ({
        part: entry.repository.path,
        text: `bind mount ${directoryText(entry)}: its backup is missing from the repository`,
      })),
    ...manifest.images
      .filter((image) => !images.includes(image))
      .map(({ names }) => ({
        part: imagesPath,
        text: `image ${names[0]?.replace(/@.*/, '')} ${imageLack}`,
      })),
  ];
  const damaged = contents.faults.filter(
    ({ part, backups }) => backups === undefined && partsIn(manifest).includes(part),
  );
  return { volumes, images, missing, damaged };
}

/** The volumes that are mounted together with this one, or were backed up in the same pause. Includes the entry itself. */
export const restoredTogether = (
  { volumes }: Pick<Manifest, 'volumes'>,
  entry: ManifestVolume,
): ManifestVolume[] =>
  volumes.filter(
    (candidate) =>
      candidate === entry ||
      (candidate.domain === entry.domain && entry.mountedWith.includes(candidate.name)) ||
      (candidate.backup.group !== undefined && candidate.backup.group === entry.backup.group),
  );

/** Chooses a volume's backup. Volumes restored together get their latest backups from a common pause. */
function chooseBackup(
  manifest: Manifest,
  entry: ManifestVolume,
  contents: TargetContents,
  until: number,
): RestorableVolume {
  const listed = contents.volumes.get(partOfEntry(entry));
  if (typeof listed === 'string') return { entry, lack: listed };

  const backupsOf = (member: ManifestVolume): Backup[] => {
    const all = contents.volumes.get(partOfEntry(member));
    return typeof all === 'object' ? all.filter(({ volume }) => volume === member.backup.volume) : [];
  };
  const namedOf = (member: ManifestVolume) => backupsOf(member).find(({ id }) => id === member.backup.id);
  const members = restoredTogether(manifest, entry);
  const [lead = entry] = members;

  const moments = backupsOf(lead).map(({ id, group }) => {
    if (id === lead.backup.id) return members.map(namedOf);
    return members.map((member) =>
      backupsOf(member).find(
        (backup) =>
          backup.at <= until &&
          (member === lead ? backup.id === id : group !== undefined && backup.group === group),
      ),
    );
  });
  const backup = moments.find((moment) => moment.every(Boolean))?.[members.indexOf(entry)] ?? namedOf(entry);

  if (backup === undefined) return { entry, lack: 'its backup is missing from the repository' };
  const own = backupsOf(entry);
  const place = own.indexOf(backup);
  return { entry, backup, skipped: own.slice(0, place), earlier: own.slice(place + 1) };
}
