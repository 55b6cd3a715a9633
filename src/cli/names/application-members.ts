/** Determines what belongs to an application, for `--app` on lists whose rows do not include it. */
import { lrpNameOf } from '../../model/application-names.ts';
import type { Cli } from '../session/cli.ts';
import { findApplication } from './find-application.ts';
import { listLrps, listTasks } from './lookup.ts';

/**
 * Returns a predicate for whether an LRP, task, route, volume or schedule belongs to the application. Removed objects
 * are matched by name prefix. Throws `ResourceNotFound` for an unknown application.
 */
export async function membersOf(
  cli: Cli,
  application: string | undefined,
): Promise<(name: string) => boolean> {
  if (application === undefined) return () => true;
  const [lrps, tasks, routes] = await Promise.all([
    listLrps(cli),
    listTasks(cli),
    cli.client.call('listRoutes', { query: {} }, cli),
  ]);
  const isOwn = new Map<string, boolean>(
    [...tasks, ...lrps.map(({ desired }) => desired)].map(({ guid, domain }) => [
      guid,
      domain === application,
    ]),
  );
  if (![...isOwn.values()].includes(true)) await findApplication(cli, application);
  for (const { name, targets } of routes.rows)
    isOwn.set(
      name,
      targets.some(({ guid }) => isOwn.get(guid)),
    );
  return (name) =>
    isOwn.get(name) ?? (name.split('/')[0] === application || name.startsWith(lrpNameOf(application, '')));
}
