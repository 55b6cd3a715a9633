/** Iterates over a listing, periodically yielding to the event loop. */
import type { Clock } from '../../base/clock.ts';
import { type Content, ContentTally } from './core/copy-content.ts';
import { type Directory, filesOf, type Listing } from './core/listing.ts';

const sliceMs = 20;

export async function* eachDirectory(
  listing: Listing,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Directory> {
  let yieldAt = clock.monotonic() + sliceMs;
  for (const directory of listing.values()) {
    yield directory;
    if (clock.monotonic() < yieldAt) continue;
    await clock.sleep(0, signal);
    yieldAt = clock.monotonic() + sliceMs;
  }
}

export async function tallyContent(files: Listing, clock: Clock, signal: AbortSignal): Promise<Content> {
  const tally = new ContentTally();
  for await (const directory of eachDirectory(files, clock, signal))
    for (const { path, inode, size, diskBytes } of filesOf(directory))
      tally.add(path, inode, size, diskBytes);
  return tally;
}
