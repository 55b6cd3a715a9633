/** A page's loading message: what it is waiting for, from which server, and any known cause of the delay. */
import { formatClock } from './columns-format.ts';
import type { PageContext } from './page.ts';

/**
 * @param what such as `the routes`
 * @param problem the error from the last attempt
 */
export function waitingText({ connection, settings }: PageContext, what: string, problem = ''): string {
  const { server = 'the cluster', state, since = 0, reason = '' } = connection ?? {};
  if (state === 'lost')
    return `waiting for ${what}: no server has responded since ${formatClock(since, settings.times)}`;
  const why = problem || reason;
  return why === '' ? `loading ${what} from ${server}` : `waiting for ${what} from ${server}: ${why}`;
}

/** How long a notice about a finished update or a log connection is shown. */
export const noticeMs = 30_000;
