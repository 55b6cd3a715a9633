/** The messages that servers and hosts exchange about PostgreSQL mirrors. */
import { z } from 'zod';
import { domainNameSchema } from '../../model/ids.ts';
import { drawnIdSchema, volumeNameSchema } from '../../model/volume.ts';
import { mirrorCertificateSchema, mirroredDatabaseSchema, walMarkSchema } from '../../model/volume-mirror.ts';

/** A follower that has commits that the primary lacks (`diverged`), or that cannot be compared with it (`unknown`). */
export const exclusionSchema = z.object({ follower: z.string(), history: z.enum(['diverged', 'unknown']) });
export type Exclusion = Readonly<z.infer<typeof exclusionSchema>>;

const mirrorRequestSchema = z.discriminatedUnion('kind', [
  /** Asks which follower a starting server must wait for. */
  z.object({ kind: z.literal('start') }),
  /** Asks for permission to confirm commits without a follower. */
  z.object({ kind: z.literal('unpair') }),
  z.object({ kind: z.literal('pair'), follower: z.string(), term: z.number() }),
  /** Announces a write to the volume that bypasses replication, or a follower that must be given up. */
  z.object({ kind: z.literal('reset'), excluded: exclusionSchema.optional() }),
]);
export type MirrorRequest = z.infer<typeof mirrorRequestSchema>;

/** A request from the primary's host. Only a quorum can grant it. */
export const changeMirrorRequest = {
  params: z.object({
    domain: domainNameSchema,
    name: volumeNameSchema,
    epoch: z.number(),
    data: drawnIdSchema,
    request: mirrorRequestSchema,
  }),
  result: z.object({ pairedWith: z.string().optional() }),
};

const ofFollower = { volumeId: drawnIdSchema, follower: drawnIdSchema };

export const mirrorAskSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('primary'), volumeId: drawnIdSchema, isFresh: z.boolean().optional() }),
  z.object({ action: z.literal('shutdown'), volumeId: drawnIdSchema }),
  z.object({ action: z.literal('epoch'), volumeId: drawnIdSchema }),
  z.object({ action: z.literal('follower'), ...ofFollower, configHash: z.string().optional() }),
  z.object({ action: z.literal('probe'), ...ofFollower }),
  z.object({ action: z.literal('seal'), ...ofFollower }),
]);
export type MirrorAsk = z.infer<typeof mirrorAskSchema>;

const sentence = z.string().max(1_024);

export const primaryStatusSchema = z.object({
  /** `absent`: the volume holds no PostgreSQL database. `unprepared`: it must restart with Skep's settings. */
  state: z.enum(['absent', 'stopped', 'unresponsive', 'unsupported', 'unprepared', 'running']),
  /** Why the server is unresponsive or unsupported, what blocks replication, or why the host did not look for one. */
  reason: sentence.optional(),
  database: mirroredDatabaseSchema.optional(),
  certificate: mirrorCertificateSchema.optional(),
  configHash: z.string().optional(),
  hasUnloggedTables: z.boolean().optional(),
  /** Some of the files in the volume that do not belong to the database. */
  otherFiles: z.array(sentence).max(8).optional(),
  /** A file in the data directory that PostgreSQL cannot read, relative to that directory. */
  unreadableFile: sentence.optional(),
  /** An error in the configuration files that would keep a server from starting. */
  configError: sentence.optional(),
  /** Why the mirror is blocking clients. */
  outage: sentence.optional(),
  /** The last point that each follower was seen to replay, by its ID. */
  marks: z.record(z.string(), walMarkSchema).optional(),
  /** Whether the directory still holds the database and history of the retired follower. */
  hasRetiredHistory: z.boolean().optional(),
  /** The followers that are connected. */
  streams: z.array(z.object({ id: z.string(), lagBytes: z.number() })).optional(),
});
export type PrimaryStatus = z.infer<typeof primaryStatusSchema>;

export const followerStatusSchema = z.object({
  phase: z.enum(['cloning', 'following', 'sealed']),
  percent: z.number().optional(),
  /** Whether the follower itself has failed, as opposed to being unable to reach the primary. */
  isDown: z.boolean().optional(),
  error: sentence.optional(),
  /** Its directory was emptied, replaced or rolled back. */
  isAltered: z.boolean().optional(),
  /** The primary rejects the follower because the follower's log is ahead of its own. */
  isAhead: z.boolean().optional(),
  certificate: mirrorCertificateSchema.optional(),
  /** Identifies the configuration files that it last copied from the primary. */
  configHash: z.string().optional(),
});
export type FollowerStatus = z.infer<typeof followerStatusSchema>;

/** The highest layer that responded when a follower's host probed the primary. */
export const primaryProbeSchema = z.enum(['database', 'kernel', 'nothing']);
export type PrimaryProbe = z.infer<typeof primaryProbeSchema>;

/** A position in the write-ahead log. Null if there is none to report. */
export const logPositionSchema = z.object({ timeline: z.number(), lsn: z.number() }).nullable();
export type WalPosition = z.infer<typeof logPositionSchema>;
