/** What a page says until its first answer: what it waits for, from whom, and what is known about the delay. */
import { formatClock } from './columns-format.ts';
import type { PageContext } from './page.ts';

/**
 * @param what such as `the routes`
 * @param problem why the last try has failed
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
