/** Asks the server whether it would accept a request. */

import type { CheckableRoute } from '../../api/checkable-routes.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import type { ImportQuery } from '../../api/volumes/backup-routes.ts';
import { isUnknownRoute } from '../../client/request.ts';
import { queryString } from '../../client/urls.ts';
import type { Cli } from './cli-parts.ts';

/** Generous, because a check may test a backup target. */
const deadlineMs = 10 * 60_000;

/** Throws the server's rejection. Returns false if the server cannot check the request. */
export async function checkRequest<N extends CheckableRoute | 'volumeImport'>(
  { client, signal }: Pick<Cli, 'client' | 'signal'>,
  route: N,
  input: N extends CheckableRoute ? RouteInput<N> : { readonly query: ImportQuery },
): Promise<boolean> {
  const { query = {}, ...rest } = input as { query?: object };
  const body = { route, ...rest, query: Object.fromEntries(new URLSearchParams(queryString(query))) };
  try {
    await client.call('checkRequest', { body }, { signal, deadlineMs });
    return true;
  } catch (error) {
    if (isUnknownRoute(error)) return false;
    throw error;
  }
}
