/** The names of the files of a log. */

export const noteName = 'log.json';

/** One file of a log. A position counts the entries of a log from 0, and never changes. */
export interface Segment {
  /** The position of its first entry. */
  readonly first: number;
  /** The lowest and the highest time in it. Absent: the file is still open. */
  readonly times?: { readonly from: number; readonly to: number } | undefined;
}

export function segmentName({ first, times }: Segment): string {
  return `${String(first).padStart(12, '0')}${times ? `-${times.from}-${times.to}` : ''}.zst`;
}

/** The files of a log in order. While a file is being closed it has two names, and the closed one counts. */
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
