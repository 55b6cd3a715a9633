/** Merges sources by a rank, such as a timestamp. Each source keeps its own order, even where its ranks decrease. */

export interface Batch<T> {
  /** A lower bound on the ranks in this batch. */
  readonly lowest: number;
  /** Called only when the merge reaches this batch. */
  items(): readonly T[];
}

export interface BatchSource<T> {
  /** A lower bound on the source's ranks. The source is opened only when the merge reaches it. */
  readonly lowest: number;
  open(): AsyncIterator<Batch<T>>;
}

interface Cursor<T> {
  readonly batches: AsyncIterator<Batch<T>>;
  rank: number;
  /** Set while `rank` is only its lower bound. */
  unread?: Batch<T> | undefined;
  items: readonly T[];
  at: number;
}

/** Yields merged items before each wait for a source, so it buffers at most one batch per open source. */
export async function* mergeBatches<T>(
  sources: readonly BatchSource<T>[],
  rankOf: (item: T) => number,
): AsyncGenerator<T[]> {
  const closed = sources
    .toSorted((a, b) => (a.lowest < b.lowest ? -1 : Number(a.lowest > b.lowest)))
    .reverse();
  const open: Cursor<T>[] = [];
  let merged: T[] = [];
  try {
    for (;;) {
      let cursor = lowestOf(open);
      const next = closed.at(-1);
      if (next !== undefined && next.lowest <= (cursor?.rank ?? Infinity)) {
        closed.pop();
        cursor = { batches: next.open(), rank: next.lowest, items: [], at: 0 };
        open.push(cursor);
      }
      if (cursor === undefined) return;
      if (cursor.unread !== undefined)
        Object.assign(cursor, { items: cursor.unread.items(), unread: undefined });
      else if (cursor.at < cursor.items.length) merged.push(cursor.items[cursor.at++] as T);
      if (cursor.at < cursor.items.length) {
        cursor.rank = rankOf(cursor.items[cursor.at] as T);
        continue;
      }
      if (merged.length > 0) yield merged;
      merged = [];
      const batch = await cursor.batches.next();
      if (batch.done === true) open.splice(open.indexOf(cursor), 1);
      else Object.assign(cursor, { unread: batch.value, rank: batch.value.lowest, items: [], at: 0 });
    }
  } finally {
    for (const { batches } of open) await batches.return?.();
  }
}

function lowestOf<T>(cursors: readonly Cursor<T>[]): Cursor<T> | undefined {
  let lowest = cursors[0];
  for (const cursor of cursors) if (lowest === undefined || cursor.rank < lowest.rank) lowest = cursor;
  return lowest;
}
