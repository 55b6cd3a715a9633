/** Warns about data left behind when a volume moves to another host. */
import type { RouteOutput } from '../../api/endpoints.ts';
import { besideText } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import type { Cli } from '../session/cli.ts';

type Beside = RouteOutput<'listDataBeside'>;

/** Returns the entries it warned about. */
export async function warnOfDataBeside(
  cli: Cli,
  params: VolumeId,
  to: string,
  alone = false,
): Promise<Beside['rows']> {
  const { home, rows } = await cli.client
    .call('listDataBeside', { params, query: alone ? { alone: 'true' } : {} }, { signal: cli.signal })
    .catch((error: unknown): Beside => {
      // The volume is new.
      if (error instanceof SkepError && error.code === 'ResourceNotFound') return { rows: [] };
      throw error;
    });
  if (home === to) return [];
  for (const row of rows) cli.warn(`Warning: ${besideText(row)}`);
  return rows;
}
