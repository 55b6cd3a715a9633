/** The synchronous mirror of a volume that holds a PostgreSQL database. See docs/internals/mirror.md. */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

const pathSchema = z.string().max(1_024);
export const mirrorCertificateSchema = z.string().max(4_096);

/** The primary's properties that a follower needs. */
export const mirroredDatabaseSchema = z.object({
  /** Changes when the data directory is initialised again. */
  systemId: z.string().max(32),
  /** The data directory, as the container sees it. */
  directory: pathSchema,
  /** The same directory, relative to the root of the volume. */
  subpath: pathSchema.refine((path) => !path.split('/').includes('..')),
  superuser: z.string().max(64),
  uid: z.number().int().min(0),
  gid: z.number().int().min(0),
  port: z.number().int(),
  /** The settings that replay depends on, as `NAME=VALUE`. */
  settings: z.array(z.string().regex(/^\w{1,64}=\w{1,32}$/)).max(16),
});
export type MirroredDatabase = Readonly<z.infer<typeof mirroredDatabaseSchema>>;

/** Identifies a point in a database's history. A position alone does not, since a restored copy reuses positions. */
export const walMarkSchema = z.object({
  lsn: z.number(),
  /** The same position, as a file in pg_wal and an offset. */
  file: z.string().regex(/^[0-9A-F]{24}$/),
  offset: z.number().int().min(0),
  /** A hash of the log just before that position. */
  hash: z.string().max(64),
});
export type WalMark = Readonly<z.infer<typeof walMarkSchema>>;

/** A copy of the volume that replays the primary's write-ahead log. */
const followerSchema = z.object({
  id: z.string().regex(/^[a-z0-9]{1,32}$/),
  cellId: cellIdSchema,
  /** Its host's certificate for the replication tunnel. */
  certificate: mirrorCertificateSchema.optional(),
  /** The previous primary's copy, which replaces the clone after a clean switchover. */
  seed: z.string().optional(),
  /** When it was last paired or unpaired. It has every commit that was confirmed before then. */
  syncedUntil: z.number().optional(),
  /** A recent point that it has replayed. Its directory and the primary's must both still contain it. */
  mark: walMarkSchema.extend({ savedAt: z.number() }).optional(),
});
export type MirrorFollower = Readonly<z.infer<typeof followerSchema>>;

const containerSchema = z.object({ image: z.string(), memoryMb: z.number() });

/** A former follower, with what is needed to seal it. */
const retiredSchema = followerSchema.extend({
  database: mirroredDatabaseSchema.optional(),
  container: containerSchema.optional(),
  /** This copy may have commits that the primary lacks, so it is never deleted automatically. */
  isLastCopy: z.boolean().optional(),
});

export const mirrorSchema = z.object({
  /** Incremented for every request granted to the primary, which invalidates any still in transit. */
  term: z.number().int(),
  /** The ID of the follower that has every confirmed commit. */
  pairedWith: z.string().optional(),
  /** The followers, at most two. The first is kept until the second is in sync. */
  followers: z.array(followerSchema),
  /** The last in-sync follower from before all followers were dropped. It is kept until another is in sync. */
  retired: retiredSchema.optional(),
  /** The cluster state was restored, and may have forgotten a failover to one of the followers. */
  isInDoubt: z.boolean().optional(),
  /** The old copy that the last failover left behind. */
  failedCopy: z.string().optional(),
  /** Skep has restarted the database to enable replication, and will not do so again. */
  hasRestarted: z.boolean().optional(),
  /** Absent for a database that 0.4.0 left unprotected, until a plan has announced the pauses and fencing of copies. */
  mayFallBack: z.boolean().optional(),
  database: mirroredDatabaseSchema.optional(),
  primary: z.object({ address: z.string(), certificate: mirrorCertificateSchema }).optional(),
  /** The image and memory limit for follower containers. */
  container: containerSchema.optional(),
  /** No service uses the volume, so followers are stopped. */
  isUnused: z.boolean().optional(),
  /** An upper bound on the log that the paired follower has yet to replay. */
  lagMb: z.number().optional(),
  /** Data in the volume that replication does not cover. */
  notMirrored: z.array(z.string()).optional(),
  /** Why the mirror has blocked the database's clients for longer than it should. */
  outage: z.string().optional(),
  /** A file in the data directory that PostgreSQL cannot read, which would make the next clone fail. */
  unreadableFile: z.string().optional(),
});
export type Mirror = Readonly<z.infer<typeof mirrorSchema>>;

/** A database that gets periodic copies, because it cannot be mirrored. */
export const fallbackSchema = z.object({
  reason: z.string(),
  /** The volume's epoch when it lost its mirror. Absent if it never had one. */
  mirroredEpoch: z.number().int().optional(),
  /** The last follower that was in sync. It is kept until a copy is verified and paired. */
  retired: retiredSchema.optional(),
  /** Why commits still wait for that follower. */
  outage: z.string().optional(),
});

export const newMirror: Mirror = { term: 0, followers: [], mayFallBack: true };

export const pairedFollower = (mirror: Mirror | undefined): MirrorFollower | undefined =>
  mirror?.followers.find(({ id }) => id === mirror.pairedWith);

/** The mirror of a volume whose active copy has been replaced. */
export const withoutFollowers = ({ term, mayFallBack, database, container }: Mirror): Mirror => ({
  term: term + 1,
  followers: [],
  mayFallBack,
  database,
  container,
});

export function asUnpaired(mirror: Mirror, now: number): Mirror {
  const followers = mirror.followers.map((follower) =>
    follower.id === mirror.pairedWith ? { ...follower, syncedUntil: now } : follower,
  );
  return { ...mirror, followers, pairedWith: undefined, lagMb: undefined };
}

/** The best copy that an unpaired mirror has, in case the primary is lost. */
export const outdatedFollower = (mirror: Mirror | undefined): MirrorFollower | undefined =>
  mirror?.followers.findLast(({ syncedUntil }) => syncedUntil !== undefined) ?? mirror?.retired;

/** Gives up the followers, because they may lack something that replication cannot carry. */
export function withFollowersRetired(mirror: Mirror, now: number): Mirror {
  const { database, container } = mirror;
  const last = outdatedFollower(asUnpaired(mirror, now));
  return { ...withoutFollowers(mirror), retired: last && { database, container, ...last } };
}

/** Drops the followers, but keeps the last in-sync copy until an operator deletes it. */
export function withLastCopyKept(mirror: Mirror, now: number): Mirror {
  const { retired, ...next } = withFollowersRetired(mirror, now);
  return { ...next, retired: retired && { ...retired, isLastCopy: true } };
}

export const withoutFollower = (mirror: Mirror, id: string): Mirror => ({
  ...mirror,
  ...(mirror.pairedWith === id && { pairedWith: undefined, lagMb: undefined }),
  term: mirror.term + 1,
  followers: mirror.followers.filter((follower) => follower.id !== id),
  retired: mirror.retired?.id === id ? undefined : mirror.retired,
});

export const mirrorAfterRestore = (mirror: Mirror): Mirror => ({
  ...mirror,
  pairedWith: undefined,
  isInDoubt: true,
});

/** Whether the path is PostgreSQL's socket directory, which Skep mounts over to connect the tunnel. */
export const isSocketDirectory = (path: string): boolean => /^(\/var)?\/run\/postgresql\/?$/.test(path);

export const isServerCommand = (word = ''): boolean => /(^|\/)postgres$/.test(word);
export const wrongCommandText = 'its command must be "postgres", followed only by options';
