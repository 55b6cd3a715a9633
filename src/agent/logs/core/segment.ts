/** File naming within a log directory. */

export const noteName = 'log.json';

/** One file of a log. A position is an entry's zero-based index in the log, and never changes. */
export interface Segment {
  /** The position of its first entry. */
  readonly first: number;
  /** Earliest and latest timestamps. Undefined while the file is open. */
  readonly times?: { readonly from: number; readonly to: number } | undefined;
}

export function segmentName({ first, times }: Segment): string {
  return `${String(first).padStart(12, '0')}${times ? `-${times.from}-${times.to}` : ''}.zst`;
}

/** Returns a log's segments in order. A file that is being closed has two names; the closed name wins. */
export function segmentsOf(names: readonly string[]): Segment[] {
  const found = new Map<number, Segment>();
  for (const name of names) {
    const [, first, from, to] = /^(\d{12,})(?:-(\d+)-(\d+))?\.zst$/.exec(name) ?? [];
    if (first === undefined || found.get(Number(first))?.times !== undefined) continue;
    const times = from === undefined ? undefined : { from: Number(from), to: Number(to) };
    found.set(Number(first), { first: Number(first), times });
  }
  return [...found.values()].sort((a, b) => a.first - b.first);
}
