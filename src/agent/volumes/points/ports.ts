/** The interface to restore points on disk. agent/host/point-directories.ts implements it. */
import { z } from 'zod';
import { hostPointSchema, pointVolumeSchema } from '../../../model/restore-point.ts';
import { fingerprintSchema } from '../../../model/volume-fingerprint.ts';
import type { CopyFiles } from '../copier.ts';
import type { Listing } from '../core/listing.ts';
import type { LocalCopy } from '../directories.ts';

const storedVolumeSchema = pointVolumeSchema.extend({
  fingerprint: fingerprintSchema,
  /** The checksum of all its files, as the sync verified them. A snapshot of live data has none. */
  proof: z.string().optional(),
  /** The space that it took when it was made. */
  addedBytes: z.number(),
});
export type StoredVolume = Readonly<z.infer<typeof storedVolumeSchema>>;

export const pointLabelSchema = hostPointSchema.extend({
  volumes: z.array(storedVolumeSchema),
  /** When its files were complete, in ms since 1970. */
  madeAt: z.number(),
});
export type PointLabel = Readonly<z.infer<typeof pointLabelSchema>>;

/** One volume of a point. */
export interface PointPart {
  readonly pointId: string;
  readonly volumeId: string;
}

/** A copy of an inactive directory that has been prepared, but not written yet. */
export interface Capture {
  readonly proof: string;
  /** The source's latest ctime. */
  readonly changedAt: number;
  /** The space that `write` needs. */
  readonly neededBytes: number;
  /** Returns the listing of the new files. */
  write(): Promise<Listing>;
}

export interface CaptureOptions {
  readonly isClone: boolean;
  /** An earlier point or draft, with which unchanged files are shared if they cannot be cloned. */
  readonly baseId: string | undefined;
  readonly signal: AbortSignal;
}

export interface PointDirectories {
  /** A draft is a directory without a label: a point that is being made or deleted, or was interrupted. */
  list(): Promise<{ readonly points: PointLabel[]; readonly drafts: string[] }>;
  read(id: string): Promise<PointLabel | undefined>;
  pathOf(part: PointPart): string;
  /** The result never shares an inode with the source. */
  capture(from: CopyFiles, to: PointPart, options: CaptureOptions): Promise<Capture>;
  /** Starts a copy of a directory that is in use. */
  captureLive(from: string, to: PointPart, isClone: boolean): Promise<LocalCopy>;
  /** Flushes a draft's files to disk. */
  flush(id: string, signal: AbortSignal): Promise<void>;
  writeLabel(label: PointLabel): Promise<void>;
  scan(part: PointPart, signal: AbortSignal): Promise<Listing>;
  /** Reads every file, and returns their checksum. */
  prove(part: PointPart, listing: Listing, signal: AbortSignal): Promise<string>;
  /** Copies the files into an empty directory, which shares no inode with the point. */
  copyOut(part: PointPart, to: string, isClone: boolean, signal: AbortSignal): Promise<void>;
  /** Keeps later points from sharing this one's files. */
  stopSharing(part: PointPart): Promise<void>;
  /** Deletes the label first, so that an interrupted removal leaves a draft. */
  remove(id: string, signal: AbortSignal): Promise<void>;
  removePart(part: PointPart, signal: AbortSignal): Promise<void>;
}
