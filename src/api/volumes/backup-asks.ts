/**
 * Server requests to a cell for backups, restores, exports and imports. `stderr` frames report progress. `stdout`
 * frames carry the response, which is complete only after the `exit` frame.
 */

import { z } from 'zod';
import { isErrorCode, SkepError } from '../../base/core/errors.ts';
import { hostnamesSchema } from '../../model/hostname.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import { postgresUpgradeSchema } from '../../model/postgres-upgrade.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import {
  backupIdSchema,
  backupSchema,
  repositorySchema,
  retentionSchema,
  volumePathSchema,
  writerSchema,
} from '../../model/volume-backup.ts';
import { type Control, controlSchema, unpackFrame } from '../cells/stream-frames.ts';

const names = { domain: z.string(), name: z.string(), epoch: z.number().int() };
/** A volume and its active copy. */
const volume = z.object({ id: drawnIdSchema, data: drawnIdSchema, ...names });
/** A set that does not exist yet. */
const set = z.object({ id: drawnIdSchema, volumeId: drawnIdSchema, ...names });
const repository = repositorySchema;
/** Subdirectories that hold an image `VOLUME`. The cell reports those missing from the set in `lacks`. */
const joined = z.array(z.string()).optional();

const partSchema = z.object({
  volume,
  repository,
  mayCreate: z.boolean(),
  /** The volume's backup settings, encrypted by the server, to store with the backup. */
  settings: z.string().optional(),
  ...backupSchema.pick({ group: true, exclude: true }).shape,
  writers: z.array(writerSchema),
  hostnames: hostnamesSchema.optional(),
  commands: z
    .object({
      instanceGuid: z.string(),
      sidecar: z.string().optional(),
      before: z.string().optional(),
      after: z.string().optional(),
    })
    .optional(),
});
/** One volume of a backup. */
export type BackupPart = z.infer<typeof partSchema>;

const pauseLimits = {
  pauseLimitMs: z.number(),
  /** Set if `pauseLimitMs` is only the default: the longest pause if nothing else gets a backup. */
  lastResortMs: z.number().optional(),
};

/** `setId` may also be the ID of a restore point. */
const copySource = z.object({ volumeId: drawnIdSchema, setId: drawnIdSchema });
const source = z.union([z.object({ repository, backupId: backupIdSchema }), copySource]);
/** A backup, or a complete copy on the host's disk. */
export type FileSource = z.infer<typeof source>;

export const backupAskSchema = z.discriminatedUnion('action', [
  /** Responds with `fileListSchema`. `changedSince` applies only to a copy. */
  z.object({
    action: z.literal('listFiles'),
    source,
    path: volumePathSchema,
    changedSince: z.number().optional(),
  }),
  /** Responds with a `DownloadHeader`, followed by the data. */
  z.object({
    action: z.literal('download'),
    source,
    path: volumePathSchema,
    /** Limits a copy's directory to these entries and their parents. */
    only: z.array(z.string()).optional(),
  }),
  /** Responds with `listingSchema`. */
  z.object({ action: z.literal('listBackups'), repository }),
  /** Responds with `madeSchema`. */
  z.object({ action: z.literal('backUp'), ...partSchema.shape, ...pauseLimits }),
  /** Backs up several volumes in one pause. Responds with a list of `madeSchema`. */
  z.object({ action: z.literal('backUpTogether'), parts: z.array(partSchema), ...pauseLimits }),
  /** Failed liveness checks do not count on this host until the stream is closed. */
  z.object({ action: z.literal('holdChecks') }),
  /** Responds with a list of `directoryFactsSchema`. Sizes are measured for up to `measureMs`. */
  z.object({
    action: z.literal('inspectDirectories'),
    paths: z.array(dataDirectorySchema),
    measureMs: z.number().optional(),
  }),
  /** Backs up bind-mounted directories in one pause of `writers`. Responds with a list of `madeSchema`. */
  z.object({
    action: z.literal('backUpDirectories'),
    directories: z.array(
      z.object({ id: drawnIdSchema, path: dataDirectorySchema, repository, omit: z.array(z.string()) }),
    ),
    /** The names of services and tasks. */
    writers: z.array(z.string()),
    ...pauseLimits,
  }),
  /** Fails if the directory has files, or a container can write to it. */
  z.object({
    action: z.literal('restoreDirectory'),
    path: dataDirectorySchema,
    repository,
    backupId: backupIdSchema,
  }),
  /** Backs up a local image to `TARGET/images`. `names` are stored in the archive. */
  z.object({
    action: z.literal('backUpImage'),
    repository,
    image: z.string(),
    id: z.string(),
    names: z.array(z.string()),
  }),
  /** Checks the repository's structure without reading file contents. */
  z.object({ action: z.literal('checkBackups'), repository }),
  /** Applies the retention policy. With `verifyPercent`, also frees space and verifies the repository. */
  z.object({
    action: z.literal('tidyBackups'),
    volume,
    repository,
    keep: retentionSchema,
    /** Set to the current time if `keep` is the default, which also keeps recent backups and those before a loss. */
    safeguardsAt: z.number().optional(),
    verifyPercent: z.number().optional(),
    /** Backups exempt from retention, such as those that a cluster backup references. */
    spared: z.array(backupIdSchema).optional(),
  }),
  /** Fills the set but leaves it marked incomplete, so the cell deletes it automatically if the job never resumes. */
  z.object({
    action: z.literal('fetchBackup'),
    set,
    repository,
    backupId: backupIdSchema,
    joined,
    /** The backup's size, so that the host need not list the repository. */
    bytes: z.number().optional(),
  }),
  /** Like `fetchBackup`, but reads the data from `stdin` frames until `endInput`. */
  z.object({ action: z.literal('import'), set, hostPath: z.string().optional() }),
  /** Copies a Compose project's mount in passes: a live one for each `stdin` frame, and the final one at `endInput`. */
  z.object({
    action: z.literal('importProject'),
    set,
    project: z.string(),
    source: z.string(),
    container: z.string().optional(),
  }),
  /**
   * Marks the set as complete if no local container uses the volume. With `mustBeWhole`, also requires all `joined`
   * directories.
   */
  z.object({ action: z.literal('completeSet'), set, joined, mustBeWhole: z.boolean().optional() }),
  /** Responds with `measuredSchema`. */
  z.object({ action: z.literal('measure'), volumes: z.array(volume) }),
  /** Fills each set from its volume in a single pause, and leaves them incomplete. Responds with `copiedSchema`. */
  z.object({
    action: z.literal('copyVolumes'),
    copies: z.array(z.object({ volume, set })),
    pauseLimitMs: z.number(),
  }),
  /** Responds with `foundPostgresSchema`. `subpaths` are checked in addition to the top of the volume. */
  z.object({
    action: z.literal('findPostgres'),
    volume,
    subpaths: z.array(postgresUpgradeSchema.shape.from.shape.subpath),
  }),
  /** Fills and completes the set, and responds with `upgradedPostgresSchema`. Without a set, only checks. */
  z.object({
    action: z.literal('upgradePostgres'),
    volume,
    upgrade: postgresUpgradeSchema,
    set: set.optional(),
  }),
  /** Fills each set from an inactive copy, and leaves them incomplete. */
  z.object({ action: z.literal('cloneCopies'), copies: z.array(z.object({ source: copySource, set })) }),
  /** Responds with a tar archive of an inactive copy, including all metadata. */
  z.object({ action: z.literal('exportCopy'), source: copySource }),
  /** Loads an image from `TARGET/images` into the engine. */
  z.object({
    action: z.literal('restoreImage'),
    repository,
    snapshot: backupIdSchema,
    id: z.string(),
    names: z.array(z.string()),
  }),
  /** Responds with a tar archive. */
  z.object({ action: z.literal('export'), volume, pauseLimitMs: z.number() }),
]);
export type BackupAsk = z.infer<typeof backupAskSchema>;
export type AskOf<A extends BackupAsk['action']> = Extract<BackupAsk, { action: A }>;

export const listingSchema = z.object({
  /** False if the target is reachable but has no repository. */
  exists: z.boolean(),
  /** True if the target is on the same host. */
  isLocal: z.boolean(),
  /** The repository's backups, newest first. */
  backups: z.array(backupSchema),
  /** The encrypted settings that were stored with the latest backup. */
  settings: z.string().optional(),
});
export type Listing = z.infer<typeof listingSchema>;

export const madeSchema = z.object({
  backup: backupSchema.extend({ addedBytes: z.number(), pauseMs: z.number() }),
  isLocal: z.boolean(),
  /** Why the post-backup command failed. */
  afterFailure: z.string().optional(),
  /** Why the backup is partial. */
  dumpFailure: z.string().optional(),
  warnings: z.array(z.string()).optional(),
});
export type Made = z.infer<typeof madeSchema>;

export const directoryFactsSchema = z.object({
  /** `forbidden`: the host's settings do not let containers write to it. */
  kind: z.enum(['directory', 'missing', 'file', 'network', 'system', 'forbidden']),
  /** The path without symbolic links. */
  realPath: z.string(),
  hasFiles: z.boolean().optional(),
  /** The running containers that can write to it. */
  writers: z.array(z.string()).optional(),
  bytes: z.number().optional(),
});
export type DirectoryFacts = z.infer<typeof directoryFactsSchema>;

export const measuredSchema = z.object({
  /** In request order. */
  sets: z.array(z.object({ bytes: z.number(), canSnapshot: z.boolean() })),
  freeBytes: z.number(),
  totalBytes: z.number(),
});
export type Measured = z.infer<typeof measuredSchema>;

/** `snapshots`: the sets that share their blocks with the volume. */
export const copiedSchema = z.object({ pauseMs: z.number(), snapshots: z.array(z.string()) });
export type Copied = z.infer<typeof copiedSchema>;

/** A host's progress while a pause lasts long enough to affect other services. */
export const longPauseText = 'copying the most recent changes while containers are paused';

/** How often a busy cell sends a frame, so that the caller can tell it is alive. */
export const heartbeatMs = 10_000;
export const silenceMaxMs = 9 * heartbeatMs;

/** The peer disconnected without sending a result. */
export class LostStream extends SkepError {}

/** The socket wrapper from base/incoming.ts. */
interface Incoming {
  readonly peer: string;
  next(): Promise<string | Uint8Array | undefined>;
  text(bytes: Uint8Array): string;
}

/** Yields a stream's data. Rethrows the peer's error, or throws `LostStream` if the stream is cut off. */
export async function* dataOf(
  from: Incoming,
  onProgress?: (text: string) => void,
): AsyncGenerator<Uint8Array> {
  const { peer } = from;
  for (let message = await from.next(); message !== undefined; message = await from.next()) {
    const frame = typeof message === 'string' ? undefined : unpackFrame(message);
    if (frame === undefined)
      throw new SkepError('InvalidRequest', `received an invalid protocol frame from ${peer}`);
    if (frame.channel === 'stderr') onProgress?.(from.text(frame.payload));
    else if (frame.channel !== 'control') yield frame.payload;
    else if (isEnd(from.text(frame.payload), peer)) return;
  }
  throw new LostStream('Unavailable', `the connection to ${peer} was lost`);
}

function isEnd(json: string, peer: string): boolean {
  let control: Control;
  try {
    control = controlSchema.parse(JSON.parse(json));
  } catch {
    throw new SkepError('InvalidRequest', `${peer} sent a malformed frame`);
  }
  if (control.kind !== 'error') return control.kind === 'exit' || control.kind === 'endInput';
  throw new SkepError(isErrorCode(control.code) ? control.code : 'Unavailable', control.message, {
    hint: control.hint,
    field: control.field,
  });
}
