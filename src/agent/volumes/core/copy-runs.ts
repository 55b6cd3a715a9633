/** Decides which runs of the copying program bring the changes of a pass, and how many passes come before the pause. */
import type { Changes } from './changes.ts';
import { type Content, hasHoles } from './copy-content.ts';
import { filesOf, type Listing, type Totals, totalsOf } from './listing.ts';

/** One run of the copying program. */
export interface CopyRun {
  /** Files, and directories. One that ends with a slash brings its entries too. Absent: everything. */
  readonly paths?: readonly string[] | undefined;
  /** `false`: a file with the same size and mtime is skipped. */
  readonly byContent: boolean;
  /** `true`: changed files are written anew. A write in place would also change the other names of a file. */
  readonly hasLinks: boolean;
  readonly isLive: boolean;
  /** Absent: nothing is known about its files. */
  readonly content?: Content | undefined;
  /** Larger files are skipped. */
  readonly maxBytes?: number | undefined;
  /** The run only deletes: the entries of `paths` that this listing lacks. */
  readonly keeps?: Listing | undefined;
}

export type PlannedRun = Pick<CopyRun, 'paths' | 'byContent' | 'content' | 'maxBytes' | 'keeps'>;

/** Longer lists would take too much memory, and save little. */
const listMax = 100_000;
/** To read a file of this size twice costs little. */
const smallFileBytes = 2 ** 20;

const withEntries = (directory: string): string => (directory === '' ? './' : `${directory}/`);

/** A run that keeps holes writes each file anew. So the other files get a run of their own, which writes only what differs. */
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
 * The files go first. The second run deletes what is gone. It leaves a large file that has changed again to the next pass.
 * @param target `unknown`: it may have any content. `earlier`: it may have entries that no listing shows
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

/** From a directory that has only the changes. So the listing says what stays. */
export function runsFromClones({ files, busy }: Changes, content: Content, source: Listing): PlannedRun[] {
  const directories = [...files.keys()].map((path) => path || './');
  const runs = [
    { paths: busy.map(withEntries), byContent: false, keeps: source },
    ...fileRuns(files, content, directories),
  ];
  return runs.filter(({ paths }) => paths?.length !== 0);
}

/** Each clone takes a part of the pause. */
export const clonesMax = 500;

/** The pause clones the changed files above this size, so the passes before it need not read them. */
export function cloneLimit(changedSizes: readonly number[]): number {
  const large = changedSizes.filter((size) => size > smallFileBytes).sort((a, b) => b - a);
  return large[clonesMax] ?? smallFileBytes;
}

export interface LivePass {
  readonly tookMs: number;
  /** The part of that time which the last pass would need too. */
  readonly copiedMs: number;
  readonly sentBytes: number;
  /** It has brought the changes of so long a time. Absent: it has brought everything. */
  readonly periodMs: number | undefined;
}

const livePassesMax = 8;
const shortPassMs = 500;
/** Even a bad line carries so much in a pause. */
const fewBytes = 2 ** 20;

const isShrinking = ([last, before]: readonly LivePass[]): boolean =>
  last === undefined || before === undefined || last.tookMs < before.tookMs * 0.8;

/** Whether another pass beside the running programs would make the last one shorter. */
export function isWorthAnotherPass(passes: readonly LivePass[]): boolean {
  const last = passes.at(-1);
  if (last === undefined) return true;
  const writtenMeanwhile = last.sentBytes * Math.min(1, last.tookMs / (last.periodMs ?? last.tookMs));
  const leavesMuch = last.tookMs > shortPassMs && writtenMeanwhile > fewBytes;
  return passes.length < livePassesMax && leavesMuch && isShrinking(passes.toReversed());
}

/** A pass beside busy programs is slower than one in a pause, so a near miss still gets its try. */
export const cannotFit = (passMs: number, limitMs: number): boolean => passMs > 1.5 * limitMs;

/**
 * What follows the live passes when the pause must read the changed files. A first pass says little, because it has
 * brought older changes too.
 */
export function afterPasses(passes: readonly LivePass[], limitMs: number): 'pause' | 'pass' | 'give up' {
  if (!cannotFit(passes.at(-1)?.copiedMs ?? 0, limitMs)) return 'pause';
  return passes.length < livePassesMax && isShrinking(passes.toReversed()) ? 'pass' : 'give up';
}

/**
 * Whether a backup on a disk without snapshots first copies the volumes. restic looks at a file ten times as long as
 * `find` does, and in place it does that in the pause. A copy of large files would cost too much every night.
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
