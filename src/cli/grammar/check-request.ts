/** Asks the server whether it would accept a request. */

import type { CheckableRoute } from '../../api/checkable-routes.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { limitOf } from '../../api/paths.ts';
import { messageOf } from '../../base/core/errors.ts';
import { isUnknownRoute } from '../../client/request.ts';
import { queryString } from '../../client/urls.ts';
import type { Cli } from '../cli-parts.ts';

/** A check may test a backup target. */
const deadlineMs = 10 * 60_000;

/** Throws the server's rejection. Returns false if the server cannot check the request. */
export async function checkRequest<N extends CheckableRoute>(
  { client, signal }: Pick<Cli, 'client' | 'signal'>,
  route: N,
  input: RouteInput<N>,
): Promise<boolean> {
  const { query = {}, ...rest } = input as { query?: object };
  const body = { route, ...rest, query: Object.fromEntries(new URLSearchParams(queryString(query))) };
  try {
    await client.call('checkRequest', { body }, { signal, deadlineMs });
    return true;
  } catch (error) {
    // A user who is limited to one application may use this route, but not the check.
    const isLimited = limitOf(route) !== undefined && messageOf(error).includes(' is restricted to ');
    if (isLimited || isUnknownRoute(error)) return false;
    throw error;
  }
}
