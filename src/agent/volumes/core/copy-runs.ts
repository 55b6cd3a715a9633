/** Plans the runs of the copy program for each pass, and the number of passes before the pause. */
import type { Changes } from './changes.ts';
import { type Content, hasHoles } from './copy-content.ts';
import { filesOf, type Listing, type Totals, totalsOf } from './listing.ts';

/** One invocation of the copier. */
export interface CopyRun {
  /** Files and directories to copy. A trailing slash includes a directory's entries. Defaults to everything. */
  readonly paths?: readonly string[] | undefined;
  /** If false, files with the same size and mtime are skipped. */
  readonly byContent: boolean;
  /** If true, changed files are replaced, because writing in place would also change their other hard links. */
  readonly hasLinks: boolean;
  readonly isLive: boolean;
  /** A profile of the files, if known. */
  readonly content?: Content | undefined;
  /** Larger files are skipped. */
  readonly maxBytes?: number | undefined;
  /** If set, the run only deletes the entries of `paths` that are not in this listing. */
  readonly keeps?: Listing | undefined;
}

export type PlannedRun = Pick<CopyRun, 'paths' | 'byContent' | 'content' | 'maxBytes' | 'keeps'>;

/** The maximum length of a file list. Longer lists would use too much memory for little gain. */
const listMax = 100_000;
/** Files up to this size are cheap to read twice. */
const smallFileBytes = 2 ** 20;

const withEntries = (directory: string): string => (directory === '' ? './' : `${directory}/`);

/**
 * Preserving holes rewrites each file in full, so non-sparse files get a separate run that writes only the differences.
 */
function fileRuns(files: Listing, content: Content, directories: readonly string[] = []): PlannedRun[] {
  const [solid, sparse]: [string[], string[]] = [[...directories], []];
  for (const directory of files.values())
    for (const { path, size, diskBytes } of filesOf(directory))
      (hasHoles(size, diskBytes) ? sparse : solid).push(path);
  return [
    { paths: sparse, byContent: true, content },
    { paths: solid, byContent: true, content: { ...content, hasHoles: false } },
  ];
}

/**
 * Sends the files first, then deletes removed entries. Large files that changed again are left to the next pass.
 * @param target `unknown` if it could contain anything, or `earlier` if it may have entries that are not in any listing
 */
export function runsFor(
  { files, busy }: Changes,
  content: Content,
  target: 'unknown' | 'earlier' | 'listed',
): PlannedRun[] {
  if (target === 'unknown' || totalsOf(files).entries > listMax) return [{ byContent: true, content }];
  const runs = [
    ...fileRuns(files, content),
    {
      paths: target === 'earlier' ? undefined : busy.map(withEntries),
      byContent: false,
      maxBytes: smallFileBytes,
    },
  ];
  return runs.filter(({ paths }) => paths?.length !== 0);
}

/** Plans runs from a directory that holds only the changes, so the listing determines what to keep. */
export function runsFromClones({ files, busy }: Changes, content: Content, source: Listing): PlannedRun[] {
  const directories = [...files.keys()].map((path) => path || './');
  const runs = [
    { paths: busy.map(withEntries), byContent: false, keeps: source },
    ...fileRuns(files, content, directories),
  ];
  return runs.filter(({ paths }) => paths?.length !== 0);
}

/** Each clone lengthens the pause. */
export const clonesMax = 500;

/** Changed files above this size are cloned during the pause, so live passes can skip them. */
export function cloneLimit(changedSizes: readonly number[]): number {
  const large = changedSizes.filter((size) => size > smallFileBytes).sort((a, b) => b - a);
  return large[clonesMax] ?? smallFileBytes;
}

export interface LivePass {
  readonly tookMs: number;
  /** The part of `tookMs` that the final pass would also need. */
  readonly copiedMs: number;
  readonly sentBytes: number;
  /** The time span of the changes that the pass sent. Undefined for a full pass. */
  readonly periodMs: number | undefined;
}

const livePassesMax = 8;
const shortPassMs = 500;
/** Even a slow connection can send this much during a pause. */
const fewBytes = 2 ** 20;

const isShrinking = ([last, before]: readonly LivePass[]): boolean =>
  last === undefined || before === undefined || last.tookMs < before.tookMs * 0.8;

/** Whether another live pass would shorten the final one. */
export function isWorthAnotherPass(passes: readonly LivePass[]): boolean {
  const last = passes.at(-1);
  if (last === undefined) return true;
  const writtenMeanwhile = last.sentBytes * Math.min(1, last.tookMs / (last.periodMs ?? last.tookMs));
  const leavesMuch = last.tookMs > shortPassMs && writtenMeanwhile > fewBytes;
  return passes.length < livePassesMax && leavesMuch && isShrinking(passes.toReversed());
}

/** A live pass is slower than a paused one, so a near miss is still worth trying. */
export const cannotFit = (passMs: number, limitMs: number): boolean => passMs > 1.5 * limitMs;

/**
 * Chooses the next step when changed files must be read during the pause. The first pass is a poor estimate, because it
 * includes older changes.
 */
export function afterPasses(passes: readonly LivePass[], limitMs: number): 'pause' | 'pass' | 'give up' {
  if (!cannotFit(passes.at(-1)?.copiedMs ?? 0, limitMs)) return 'pause';
  return passes.length < livePassesMax && isShrinking(passes.toReversed()) ? 'pass' : 'give up';
}

/**
 * Whether to copy the volumes before a backup on a disk without snapshots. restic takes ten times as long per file as
 * `find`, and would otherwise scan during the pause. Copying large files every night would be too expensive.
 */
export function isWorthACopy(
  volumes: readonly Pick<Totals, 'entries' | 'diskBytes'>[],
  { freeBytes, freeInodes }: { readonly freeBytes: number; readonly freeInodes: number },
): boolean {
  const entries = volumes.reduce((sum, volume) => sum + volume.entries, 0);
  const bytes = volumes.reduce((sum, volume) => sum + volume.diskBytes, 0);
  const fitsWell = bytes <= freeBytes / 4 && entries <= freeInodes / 4;
  return entries >= 20_000 && bytes <= entries * 32 * 1_024 && fitsWell;
}
