/**
 * What a server asks of a cell for backups, restores, exports and imports, and how the answers travel. Frames of
 * `stderr` say what the cell is doing. Frames of `stdout` are the answer, and it is complete only with the frame `exit`.
 */

import { z } from 'zod';
import { isErrorCode, SkepError } from '../../base/core/errors.ts';
import { hostnamesSchema } from '../../model/hostname.ts';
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
/** With the active copy. */
const volume = z.object({ id: drawnIdSchema, data: drawnIdSchema, ...names });
/** A set that does not exist yet. */
const set = z.object({ id: drawnIdSchema, volumeId: drawnIdSchema, ...names });
const repository = repositorySchema;
/** Directories below the data in which an image has a `VOLUME`. The cell answers which of them the set `lacks`. */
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

const copySource = z.object({ volumeId: drawnIdSchema, setId: drawnIdSchema });
const source = z.union([z.object({ repository, backupId: backupIdSchema }), copySource]);
/** A backup, or a complete copy on the host's disk. */
export type FileSource = z.infer<typeof source>;

export const backupAskSchema = z.discriminatedUnion('action', [
  /** Answers `fileListSchema`. `changedSince` applies only to a copy. */
  z.object({
    action: z.literal('listFiles'),
    source,
    path: volumePathSchema,
    changedSince: z.number().optional(),
  }),
  /** Answers a `DownloadHeader`, and then the data. */
  z.object({
    action: z.literal('download'),
    source,
    path: volumePathSchema,
    /** Limits a copy's directory to these entries and their parents. */
    only: z.array(z.string()).optional(),
  }),
  /** Answers `listingSchema`. */
  z.object({ action: z.literal('listBackups'), repository }),
  /** Answers `madeSchema`. */
  z.object({ action: z.literal('backUp'), ...partSchema.shape, pauseLimitMs: z.number() }),
  /** The same for several volumes in one pause. Answers a list of `madeSchema`. */
  z.object({ action: z.literal('backUpTogether'), parts: z.array(partSchema), pauseLimitMs: z.number() }),
  /** Writes an image of the engine into `TARGET/images`. `names` get into the tar. */
  z.object({
    action: z.literal('backUpImage'),
    repository,
    image: z.string(),
    id: z.string(),
    names: z.array(z.string()),
  }),
  /** Checks the repository's structure without reading file contents. */
  z.object({ action: z.literal('checkBackups'), repository }),
  /** Applies the rule of retention. With `verifyPercent` it frees space and verifies the repository. */
  z.object({
    action: z.literal('tidyBackups'),
    volume,
    repository,
    keep: retentionSchema,
    verifyPercent: z.number().optional(),
    /** These stay, because a backup of the cluster names them. */
    spared: z.array(backupIdSchema).optional(),
  }),
  /** Fills the set, and leaves it incomplete. So the cell deletes it by itself if the job never resumes. */
  z.object({
    action: z.literal('fetchBackup'),
    set,
    repository,
    backupId: backupIdSchema,
    joined,
    /** Its size, which saves the host a listing. */
    bytes: z.number().optional(),
  }),
  /** The same from the frames of `stdin`, which end with `endInput`. */
  z.object({ action: z.literal('import'), set, hostPath: z.string().optional() }),
  /** Marks the set as complete, if no container here uses the volume. With `mustBeWhole`, only if it lacks nothing. */
  z.object({ action: z.literal('completeSet'), set, joined, mustBeWhole: z.boolean().optional() }),
  /** Answers `measuredSchema`. */
  z.object({ action: z.literal('measure'), volumes: z.array(volume) }),
  /** Fills each set from its volume, all in one pause, and leaves them incomplete. Answers `copiedSchema`. */
  z.object({
    action: z.literal('copyVolumes'),
    copies: z.array(z.object({ volume, set })),
    pauseLimitMs: z.number(),
  }),
  /** Fills each set from an inactive copy, and leaves them incomplete. */
  z.object({ action: z.literal('cloneCopies'), copies: z.array(z.object({ source: copySource, set })) }),
  /** Answers a tar of an inactive copy, with all metadata. */
  z.object({ action: z.literal('exportCopy'), source: copySource }),
  /** Loads an image from `TARGET/images` into the engine. */
  z.object({
    action: z.literal('restoreImage'),
    repository,
    snapshot: backupIdSchema,
    id: z.string(),
    names: z.array(z.string()),
  }),
  /** Answers a tar. */
  z.object({ action: z.literal('export'), volume, pauseLimitMs: z.number() }),
]);
export type BackupAsk = z.infer<typeof backupAskSchema>;
export type AskOf<A extends BackupAsk['action']> = Extract<BackupAsk, { action: A }>;

export const listingSchema = z.object({
  /** `false`: the target answers, but holds no repository. */
  exists: z.boolean(),
  /** The target is on the host of the cell. */
  isLocal: z.boolean(),
  /** The newest first. */
  backups: z.array(backupSchema),
  /** The encrypted settings that were stored with the latest backup. */
  settings: z.string().optional(),
});
export type Listing = z.infer<typeof listingSchema>;

export const madeSchema = z.object({
  backup: backupSchema.extend({ addedBytes: z.number(), pauseMs: z.number() }),
  isLocal: z.boolean(),
  /** Why the command after the backup failed. */
  afterFailure: z.string().optional(),
  /** Why the backup is partial. */
  dumpFailure: z.string().optional(),
  warnings: z.array(z.string()).optional(),
});
export type Made = z.infer<typeof madeSchema>;

export const measuredSchema = z.object({
  /** In the order of the question. */
  sets: z.array(z.object({ bytes: z.number(), canSnapshot: z.boolean() })),
  freeBytes: z.number(),
  totalBytes: z.number(),
});
export type Measured = z.infer<typeof measuredSchema>;

/** `snapshots`: the sets that share their blocks with the volume. */
export const copiedSchema = z.object({ pauseMs: z.number(), snapshots: z.array(z.string()) });
export type Copied = z.infer<typeof copiedSchema>;

/** A cell says something this often, so whoever waits can tell it from a dead one. */
export const heartbeatMs = 10_000;
export const silenceMaxMs = 9 * heartbeatMs;

/** The other end has left without a word. */
export class LostStream extends SkepError {}

/** What base/incoming.ts makes of a socket. */
interface Incoming {
  readonly peer: string;
  next(): Promise<string | Uint8Array | undefined>;
  text(bytes: Uint8Array): string;
}

/** The data of a stream. Throws the error of the other end, and `LostStream` when the stream is cut off. */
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
