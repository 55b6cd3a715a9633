/** Keeps the original services of a migration running until Skep can serve their routes. */

import type { RouteList } from '../../api/routes/edge-routes.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { routeName } from '../../model/route.ts';
import { follow, whenChanged } from '../progress/follow.ts';
import { settleEdge } from '../progress/in-force.ts';
import type { Cli } from '../session/cli.ts';

const certificateMs = 120_000;

/** The old proxy serves HTTPS for a name until Skep has its certificate. Returns whether Skep is ready. */
export async function waitForRoutes(cli: Cli, { routes }: ApplicationSpec): Promise<boolean> {
  const names = routes.map(routeName);
  if (names.length === 0) return true;
  if (obstacleOf(names, await settleEdge(cli, () => ({}))) === '') return true;
  const obstacle = await follow(
    { ...cli, note: cli.warn },
    {
      what: 'route setup',
      howToWatch: 'skep routes',
      everyMs: 1_000,
      ask: async () =>
        obstacleOf(names, await cli.client.call('listRoutes', { query: {} }, { signal: cli.signal })),
      isDone: (why, waitedMs) => why === '' || waitedMs > certificateMs,
      news: whenChanged(
        (why: string) => why && `The original Docker services are still running because ${why}`,
      ),
    },
  );
  if (obstacle !== '') return false;
  // The servers have the certificate before the edge hosts do.
  await settleEdge(cli, () => ({ certificates: routes.flatMap(({ host }) => host ?? []) }));
  return true;
}

/** Returns why Skep cannot serve these routes yet, or an empty string if it can. */
function obstacleOf(names: readonly string[], { rows, edge }: RouteList): string {
  const host = edge.hosts.find(({ address, problem }) => address !== undefined && problem !== undefined);
  if (edge.front === undefined && host === undefined) return '';
  const bare = rows.find(
    ({ name, certificate }) => names.includes(name) && certificate && certificate.notAfter === undefined,
  );
  if (bare !== undefined) return `${bare.name} has no certificate yet. To check its status: skep https ls`;
  return host === undefined ? '' : `edge host ${host.cellId}: ${host.problem}`;
}
