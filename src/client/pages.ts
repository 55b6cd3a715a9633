/** Paginated lists. */

import type { CellView } from '../api/endpoints.ts';
import type { Asking } from './console-sessions.ts';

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

/** Lists the connected hosts. */
export const allHosts = ({ client, signal }: Pick<Asking, 'client' | 'signal'>): Promise<CellView[]> =>
  allPages((after) => client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }));
