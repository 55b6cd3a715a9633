/**
 * The layout of a `skep backup to` target. Each part is a restic repository:
 * - TARGET/store: unlocked by the passphrase, with one snapshot per backup, owner and note
 * - TARGET/volumes/ID: one repository per volume
 * - TARGET/directories/ID: one repository per bind-mounted directory and host
 * - TARGET/images: one snapshot per image, with a tar for `docker load`
 *
 * A backup is the snapshot with the store and manifest. It is written last, so it only refers to data that exists.
 */
import { z } from 'zod';
import { backupTargetSchema } from './backup-target.ts';
import { currentFormat } from './release.ts';
import { type BackupKeys, backupKeysSchema, backupSchema, type Repository } from './volume-backup.ts';

export const storePath = 'store';
export const imagesPath = 'images';
/** Uses the ID, because a name can change or be reused for different data. */
export const volumePath = (volumeId: string): string => `volumes/${volumeId}`;

/** The files in the snapshot of a backup. */
export const storeFile = 'cluster.skep-backup';
export const manifestFile = 'manifest.json';
/** The name of the image archive inside its restic snapshot. */
export const imageFile = 'image.tar';

/** Credentials for the target's server. */
export const targetLoginSchema = backupKeysSchema.omit({ password: true });
export type TargetLogin = Omit<BackupKeys, 'password'>;

/** Returns a repository under the target. */
export const repositoryAt = (
  target: string,
  path: string,
  { s3, ssh }: TargetLogin,
  password: string,
): Repository => ({ target: `${target}/${path}`, keys: { password, s3, ssh } });

export const manifestFormat = 1;

const placeSchema = z.union([
  /** Relative to the target's current location. */
  z.object({ path: z.string().regex(/^volumes\/[a-zA-Z0-9-]+$/), password: z.string() }),
  /** The volume has its own backup target. */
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
  /** Why this run did not back up the volume. If set, `backup` is from an earlier run. */
  failure: z.string().optional(),
});
export type ManifestVolume = Readonly<z.infer<typeof volumeSchema>>;

const directorySchema = z.object({
  host: z.string(),
  path: z.string(),
  /** The services and schedules that write to it. */
  users: z.array(z.string()),
  repository: z.object({ path: z.string().regex(/^directories\/[0-9a-f]+$/), password: z.string() }),
  backup: backupSchema,
});
export type ManifestDirectory = Readonly<z.infer<typeof directorySchema>>;

export const directoryText = ({ host, path }: { readonly host: string; readonly path: string }): string =>
  `${path} on ${host}`;

const imageSchema = z.object({
  id: z.string(),
  /** References used in definitions, such as `shop/app:2@sha256:…`. */
  names: z.array(z.string()),
  /** The image's platform, such as `linux/x64`. */
  platform: z.string(),
  bytes: z.number(),
  snapshot: z.string(),
});
export type ManifestImage = Readonly<z.infer<typeof imageSchema>>;

export const gapSchema = z.object({
  /**
   * `off`: backups are disabled for the volume. `empty`: it has no data yet. `volume`, `image`: the backup of a
   * volume, bind mount or image failed. `host`: a bind mount is left out. Skep never backs up a volume with a `driver`, or
   * an `unmounted` image `VOLUME`.
   */
  kind: z.enum(['off', 'empty', 'volume', 'image', 'driver', 'host', 'unmounted']),
  /** A volume name, image or path. */
  name: z.string(),
  /** A full sentence that includes the name. */
  text: z.string(),
});
const manifestGapSchema = gapSchema.extend({
  /** The services and schedules that use a `host` or `unmounted` directory. */
  users: z.array(z.string()).optional(),
});
/** Data that is not included in a backup. */
export type Gap = Readonly<z.infer<typeof manifestGapSchema>>;

export const manifestSchema = z.object({
  format: z.literal(manifestFormat),
  /** The release that wrote the backup, and the newest record format that it supports. */
  release: z.string(),
  storeFormat: z.number().int(),
  clusterId: z.string(),
  /** When the store was read. */
  at: z.number(),
  hasMesh: z.boolean(),
  hosts: z.array(
    z.object({
      name: z.string(),
      /** Such as `linux/x64`. Omitted if the host was offline or does not run workloads. */
      platform: z.string().optional(),
      zone: z.string().optional(),
      labels: z.record(z.string(), z.string()),
      /** `host:port` of its API, if it is a server. */
      apiAddress: z.string().optional(),
    }),
  ),
  volumes: z.array(volumeSchema),
  /** Omitted if the cluster did not back up bind mounts. */
  directories: z.array(directorySchema).optional(),
  imagesPassword: z.string(),
  images: z.array(imageSchema),
  gaps: z.array(manifestGapSchema),
});
export type Manifest = Readonly<z.infer<typeof manifestSchema>>;

export const manifestText = (manifest: Omit<Manifest, 'format' | 'storeFormat'>): string =>
  `${JSON.stringify({ format: manifestFormat, storeFormat: currentFormat, ...manifest }, undefined, 2)}\n`;

export const repositoryOfVolume = (
  target: string,
  login: TargetLogin,
  { repository }: Pick<ManifestVolume, 'repository'>,
): Repository =>
  'path' in repository ? repositoryAt(target, repository.path, login, repository.password) : repository;

/** True if the gap results from a failure instead of an expected exclusion. */
export const isFailure = ({ kind }: Gap): boolean => kind === 'volume' || kind === 'image';

/** A snapshot, as restic lists it. */
export interface Tagged {
  readonly id: string;
  readonly at: number;
  readonly tags: readonly string[];
}

export const tagValue = ({ tags }: Tagged, name: string): string | undefined =>
  tags.find((tag) => tag.startsWith(`${name}=`))?.slice(name.length + 1);

/**
 * The sort key for backups. It tracks the clock, to stay comparable with backups from older releases, but never
 * decreases.
 */
export const orderOf = (snapshot: Tagged): number => Number(tagValue(snapshot, 'order')) || snapshot.at;
export const nextOrder = (now: number, latest = 0): number => Math.max(now, latest + 1);

export const clusterTag = 'skep-cluster';
export const imageTag = 'skep-image';
const ownerTag = 'skep-owner';

/** Returns the backups in `TARGET/store`, newest first. `at` is when the store was read, not restic's timestamp. */
export const backupsIn = (snapshots: readonly Tagged[]): Tagged[] =>
  snapshots
    .filter(({ tags }) => tags.includes(clusterTag))
    .map((snapshot) => ({ ...snapshot, at: Number(tagValue(snapshot, 'at')) || snapshot.at }))
    .sort((a, b) => orderOf(b) - orderOf(a));

/**
 * The cluster allowed to write to a target. A restored cluster keeps its cluster ID, so each owner gets a random `id`.
 */
export interface Owner {
  readonly id: string;
  readonly clusterId: string;
  /** The highest generation wins, so ownership does not depend on clocks. */
  readonly generation: number;
}

export const ownerTags = ({ id, clusterId, generation }: Owner): string[] => [
  ownerTag,
  `owner=${id}`,
  `cluster=${clusterId}`,
  `generation=${generation}`,
];

/** Returns the target's owner, if any, from the snapshots in `TARGET/store`. */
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
