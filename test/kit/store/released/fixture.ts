/** The layout of `COMMIT.jsonl`, which holds what one release stores. See freeze.ts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Oldest first. The position is the record format that the release introduced. */
export const releaseCommits = ['2c18f6e', '186cbe85', 'ebac42c1', '03816a2f', '748b24ae', 'e526043b1'];

/** The first line. */
export interface Header {
  readonly version: string;
  /** Every record kind in the release's codec. */
  readonly kinds: readonly string[];
}

export interface Entry {
  /** A record kind, or a name from host-files.ts. */
  readonly kind: string;
  /** A record's key in the store. Just the prefix, for most records that bypass the codec. */
  readonly key?: string | undefined;
  /** What the release wrote: JSON, or base64 for binary files. */
  readonly stored: unknown;
  /** What the release read back. Omitted if that is `stored`, apart from the format number. */
  readonly read?: unknown;
}

export const fixturePath = (commit: string): string => join(import.meta.dirname, `${commit}.jsonl`);

export function readFixture(commit: string): Header & { readonly entries: readonly Entry[] } {
  const [header = '', ...lines] = readFileSync(fixturePath(commit), 'utf8').trim().split('\n');
  return { ...(JSON.parse(header) as Header), entries: lines.map((line) => JSON.parse(line) as Entry) };
}
