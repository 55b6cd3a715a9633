/**
 * The layout of the target of `skep backup to`. Each part is a restic repository:
 *
 *     TARGET/store        the passphrase opens it. One snapshot for each backup, owner and note
 *     TARGET/volumes/ID   one for each volume
 *     TARGET/images       one snapshot for each image, with a tar for `docker load`
 *
 * A backup is the snapshot with the store and the manifest. It is written last, so it names only what is there.
 */
import { z } from 'zod';
import { backupTargetSchema } from './backup-target.ts';
import { newestFormat } from './capabilities.ts';
import { type BackupKeys, backupKeysSchema, backupSchema, type Repository } from './volume-backup.ts';

export const storePath = 'store';
export const imagesPath = 'images';
/** By id, because a name may change, or come back with other data. */
export const volumePath = (volumeId: string): string => `volumes/${volumeId}`;

/** The files in the snapshot of a backup. */
export const storeFile = 'cluster.skep-backup';
export const manifestFile = 'manifest.json';
/** The file in the snapshot of an image. */
export const imageFile = 'image.tar';

/** What the server of a target asks for. */
export const targetLoginSchema = backupKeysSchema.omit({ password: true });
export type TargetLogin = Omit<BackupKeys, 'password'>;

/** A repository below the target. */
export const repositoryAt = (
  target: string,
  path: string,
  { s3, ssh }: TargetLogin,
  password: string,
): Repository => ({ target: `${target}/${path}`, keys: { password, s3, ssh } });

export const manifestFormat = 1;

const placeSchema = z.union([
  /** Below the target, wherever that is now. */
  z.object({ path: z.string().regex(/^volumes\/[a-zA-Z0-9-]+$/), password: z.string() }),
  /** The volume has a target of its own. */
  z.object({ target: backupTargetSchema, keys: backupKeysSchema }),
]);

const volumeSchema = z.object({
  id: z.string(),
  domain: z.string(),
  name: z.string(),
  home: z.string(),
  repository: placeSchema,
  backup: backupSchema,
  /** The names of the other volumes of its application that are mounted together with it. */
  mountedWith: z.array(z.string()),
  /** Why this run made no backup of it. Then `backup` is an earlier one. */
  failure: z.string().optional(),
});
export type ManifestVolume = Readonly<z.infer<typeof volumeSchema>>;

const imageSchema = z.object({
  id: z.string(),
  /** As definitions name it, such as `shop/app:2@sha256:…`. */
  names: z.array(z.string()),
  /** Such as `linux/x64`. */
  platform: z.string(),
  bytes: z.number(),
  snapshot: z.string(),
});
export type ManifestImage = Readonly<z.infer<typeof imageSchema>>;

export const gapSchema = z.object({
  /**
   * `off`: the volume says so. `empty`: it holds no data yet. `volume`, `image`: its backup has failed. Skep never
   * covers a volume with a `driver`, a `host` directory, or a `VOLUME` of an image that is `unmounted`.
   */
  kind: z.enum(['off', 'empty', 'volume', 'image', 'driver', 'host', 'unmounted']),
  /** A volume as people type it, an image, or a path. */
  name: z.string(),
  /** A whole sentence, with the name. */
  text: z.string(),
});
const manifestGapSchema = gapSchema.extend({
  /** The services and schedules that use a `host` or `unmounted` directory. */
  users: z.array(z.string()).optional(),
});
/** Something that a backup does not hold. */
export type Gap = Readonly<z.infer<typeof manifestGapSchema>>;

export const manifestSchema = z.object({
  format: z.literal(manifestFormat),
  /** The release that wrote it, and the newest format of records that this release reads. */
  release: z.string(),
  storeFormat: z.number().int(),
  clusterId: z.string(),
  /** When the store was read. */
  at: z.number(),
  hasMesh: z.boolean(),
  hosts: z.array(
    z.object({
      name: z.string(),
      /** Such as `linux/x64`. Absent: the host was away, or is no cell. */
      platform: z.string().optional(),
      zone: z.string().optional(),
      labels: z.record(z.string(), z.string()),
      /** `host:port` of its API, if it is a server. */
      apiAddress: z.string().optional(),
    }),
  ),
  volumes: z.array(volumeSchema),
  imagesPassword: z.string(),
  images: z.array(imageSchema),
  gaps: z.array(manifestGapSchema),
});
export type Manifest = Readonly<z.infer<typeof manifestSchema>>;

export const manifestText = (manifest: Omit<Manifest, 'format' | 'storeFormat'>): string =>
  `${JSON.stringify({ format: manifestFormat, storeFormat: newestFormat, ...manifest }, undefined, 2)}\n`;

export const repositoryOfVolume = (
  target: string,
  login: TargetLogin,
  { repository }: ManifestVolume,
): Repository =>
  'path' in repository ? repositoryAt(target, repository.path, login, repository.password) : repository;

/** The gap should not be there. */
export const isFailure = ({ kind }: Gap): boolean => kind === 'volume' || kind === 'image';

/** A snapshot, as restic lists it. */
export interface Tagged {
  readonly id: string;
  readonly at: number;
  readonly tags: readonly string[];
}

export const tagValue = ({ tags }: Tagged, name: string): string | undefined =>
  tags.find((tag) => tag.startsWith(`${name}=`))?.slice(name.length + 1);

/** Backups sort by this number. It follows the clock, so that those of older releases fit in, but never goes back. */
export const orderOf = (snapshot: Tagged): number => Number(tagValue(snapshot, 'order')) || snapshot.at;
export const nextOrder = (now: number, latest = 0): number => Math.max(now, latest + 1);

export const clusterTag = 'skep-cluster';
export const imageTag = 'skep-image';
const ownerTag = 'skep-owner';

/** The backups in `TARGET/store`, the newest first. Each has the time at which its store was read, and not that of restic. */
export const backupsIn = (snapshots: readonly Tagged[]): Tagged[] =>
  snapshots
    .filter(({ tags }) => tags.includes(clusterTag))
    .map((snapshot) => ({ ...snapshot, at: Number(tagValue(snapshot, 'at')) || snapshot.at }))
    .sort((a, b) => orderOf(b) - orderOf(a));

/** Who may write to a target. A restored cluster has the id of the old one, so `id` is drawn for each owner. */
export interface Owner {
  readonly id: string;
  readonly clusterId: string;
  /** The highest one counts, so no clock decides. */
  readonly generation: number;
}

export const ownerTags = ({ id, clusterId, generation }: Owner): string[] => [
  ownerTag,
  `owner=${id}`,
  `cluster=${clusterId}`,
  `generation=${generation}`,
];

/** The owner of a target, from the snapshots in `TARGET/store`. Undefined: it has none yet. */
export function ownerIn(snapshots: readonly Tagged[]): (Owner & { readonly since: number }) | undefined {
  return snapshots
    .filter(({ tags }) => tags.includes(ownerTag))
    .map((snapshot) => ({
      id: tagValue(snapshot, 'owner') ?? '',
      clusterId: tagValue(snapshot, 'cluster') ?? '',
      generation: Number(tagValue(snapshot, 'generation')) || 0,
      since: snapshot.at,
    }))
    .sort((a, b) => b.generation - a.generation || (a.id < b.id ? -1 : 1))[0];
}
