/** Builds listings from `PATH INODE CTIME` entries, in `find` order. Directory paths end with a slash. */
import { Lister } from '../../../src/agent/volumes/core/lister.ts';
import type { Listing } from '../../../src/agent/volumes/core/listing.ts';

interface Options {
  readonly before?: Listing;
  /** Files with an older ctime, in seconds, print only their inode. */
  readonly since?: number;
  readonly mapped?: ReadonlySet<string>;
  /** Transforms each complete line. */
  readonly edit?: (line: string) => string;
}

export function tryListing(
  entries: readonly string[],
  { before, since = 0, mapped, edit = String }: Options = {},
) {
  const lister = new Lister(before, mapped);
  const parts = entries.map((entry) => entry.split(' '));
  for (const [path = '', inode, ctime, mtime = '5'] of parts) {
    const names = path.split('/').filter(Boolean);
    const kind = path.endsWith('/') ? 'd' : 'f';
    const links = parts.filter((other) => other[1] === inode).length;
    const record = `${inode} ${links} 8 ${ctime}.5 ${kind} 9 ${mtime}.5 644,0:0 ${names.at(-1) ?? 'data'}/`;
    lister.add(edit(`${names.length} ${kind === 'f' && Number(ctime) < since ? inode : record}`));
  }
  return lister.finish();
}

export const listingOf = (...all: Parameters<typeof tryListing>): Listing => tryListing(...all) as Listing;
