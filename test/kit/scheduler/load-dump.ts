/**
 * Loads the output of `GET /v1/debug/state` into an in-memory store, so that a simulation or test can start from a real
 * cluster's state. A file may hold several pages, one JSON object per line.
 */
import { parseKey } from '../../../src/store/core/keys.ts';
import type { MemoryStore } from '../store/memory/memory-store.ts';

export interface DumpPage {
  readonly v: number;
  /** When the dump was taken, by the server's clock. */
  readonly at: number;
  readonly rows: readonly { readonly key: string; readonly value: unknown }[];
}

export interface LoadDumpOptions {
  /**
   * Also load leased records (presences and the leader), without expiry. By default they are omitted, as after a long
   * shutdown.
   */
  readonly withLeased?: boolean;
}

/** Writes the dump's records to the store and returns their count. Throws unless it is a version 1 dump. */
export function loadDump(
  store: MemoryStore,
  text: string,
  { withLeased = false }: LoadDumpOptions = {},
): number {
  let count = 0;
  for (const { rows } of dumpPages(text)) {
    for (const { key, value } of rows) {
      const kind = parseKey(key)?.kind;
      if (kind === undefined) throw new Error(`the dump holds ${key}, which is no key of this version`);
      if (!withLeased && (kind === 'presence' || kind === 'leader')) continue;
      store.commit([{ compare: [], puts: [{ key, value: JSON.stringify(value) }] }], undefined);
      count += 1;
    }
  }
  return count;
}

/** Parses one page per line. Throws unless the text is a version 1 dump. */
export function dumpPages(text: string): DumpPage[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return lines.map((line, place) => {
    const page = JSON.parse(line) as DumpPage;
    if (page.v === 1 && Array.isArray(page.rows)) return page;
    throw new Error(`line ${place + 1} is no page of a dump of version 1`);
  });
}
