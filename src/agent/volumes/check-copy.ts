/** Checks an inactive copy against its fingerprint. Only metadata is read. */
import { type CheckAsk, type CopyCheck, scanTimeoutMs } from '../../api/volumes/copy-checks.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { changeSinceCompletion, Fingerprinter, mismatchOf } from './core/fingerprinter.ts';
import { type Listing, totalsOf } from './core/listing.ts';
import type { SetLabel } from './core/set-label.ts';
import type { VolumeDirectories } from './directories.ts';
import { eachDirectory } from './each-directory.ts';

export interface Scanning {
  readonly folders: VolumeDirectories;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

type Copy = Omit<CheckAsk, 'action'>;

export async function requireComplete(
  folders: VolumeDirectories,
  { volumeId, setId }: Copy,
): Promise<SetLabel> {
  const label = await folders.read(setId);
  if (label?.volumeId === volumeId && label.isComplete) return label;

  throw new SkepError('ResourceNotFound', `${folders.pathOf(setId)} is missing or incomplete`);
}

export async function fingerprintListing(
  { clock, signal }: Omit<Scanning, 'folders'>,
  listing: Listing,
  earlierSample?: readonly number[],
) {
  const result = new Fingerprinter(earlierSample);
  for await (const directory of eachDirectory(listing, clock, signal)) result.add(directory);
  return { fingerprint: result.fingerprint, missingSamples: result.missing.size };
}

/** Throws if the copy is not on this disk. A copy that exists but cannot be read fails the check. */
export async function checkCopy(scanning: Scanning, copy: Copy): Promise<CopyCheck> {
  const { folders, clock, signal } = scanning;
  const label = await requireComplete(folders, copy);
  const late = () =>
    new SkepError('Timeout', `its files could not be listed within ${spanOf(scanTimeoutMs)}`);

  let listing: Listing;
  try {
    listing = await withDeadline(clock, scanTimeoutMs, signal, late, (inner) =>
      folders.scan(label.id, { signal: inner }),
    );
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof SkepError)) throw error;

    // The error may name a file, and viewers can read the result.
    return { damage: error.code === 'Timeout' ? error.message : 'some of its files cannot be read' };
  }

  const { fingerprint } = await fingerprintListing(scanning, listing);
  const damage =
    copy.expected === undefined
      ? changeSinceCompletion(label, totalsOf(listing).changedAt)
      : mismatchOf(fingerprint, copy.expected);
  return damage === undefined ? { fingerprint } : { damage };
}
