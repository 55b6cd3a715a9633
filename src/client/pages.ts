/** Paginated lists. */

interface Page<T> {
  readonly rows: readonly T[];
  readonly next?: string | undefined;
}

/** Reads all pages of a list. */
export async function allPages<T>(page: (after: string | undefined) => Promise<Page<T>>): Promise<T[]> {
  const rows: T[] = [];
  let after: string | undefined;
  do {
    const { rows: more, next } = await page(after);
    rows.push(...more);
    after = next;
  } while (after !== undefined);
  return rows;
}
