/** Selects the services affected by `stop`, `start` and `restart` on a whole application. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isTool } from '../../model/tool.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { findLrp, listLrps } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';

/**
 * Returns the services in dependency order, omitting completed one-shot services so that they do not run again. Throws
 * if the application is down or being deployed.
 */
export async function servicesOf(
  cli: Cli,
  { name, state, services, watchedUntil }: ApplicationView,
): Promise<DesiredLrp[]> {
  if (state === 'down')
    throw new SkepError('InvalidStateTransition', `${name} is down`, { hint: 'to start it again: skep up' });
  if ((state === 'changing' && watchedUntil === undefined) || state === 'stopping')
    throw new SkepError('InvalidStateTransition', `${name} has a deployment in progress`, {
      hint: `specify individual services, or wait for the deployment to finish. To check its progress: skep apps ${name}`,
    });
  const listed = (await listLrps(cli, name)).filter(({ desired }) => !isTool(desired));
  const lrps = new Map(listed.map(({ desired }) => [desired.guid, desired]));
  return services.flatMap(({ guid, wanted, completed }) =>
    completed > 0 && completed >= wanted ? [] : (lrps.get(guid) ?? []),
  );
}

/**
 * Returns a service's stopped dependencies, including transitive ones. Empty if the application is down or being
 * deployed.
 */
export async function stoppedNeeds(cli: Cli, { guid, domain }: DesiredLrp): Promise<DesiredLrp[]> {
  const view = await applicationIfAny(cli, domain);
  const own = view?.services.find((one) => one.guid === guid);
  if (view === undefined || own === undefined || (view.state !== 'up' && view.state !== 'failed')) return [];
  // Iterating over a Set also visits items added during the loop.
  const needed = new Set([own.name]);
  for (const name of needed)
    for (const { kind, from, to } of view.connections)
      if (kind === 'depends' && from === name) needed.add(to);
  const services = view.services.filter((one) => one !== own && needed.has(one.name));
  return (await servicesOf(cli, { ...view, services })).filter(({ instances }) => instances === 0);
}

/** Adds the running services that depend on the named ones with `depends_on.restart`. */
export async function withRestartingDependants(cli: Cli, names: readonly string[]): Promise<string[]> {
  // Iterating a Set also visits entries added along the way. A name that selects a single instance has no dependants.
  const all = new Set(names);
  for (const typed of all) {
    if (/[/:]/.test(typed)) continue;
    const { guid, domain } = (await findLrp(cli, typed)).desired;
    const { services = [], connections = [] } = (await applicationIfAny(cli, domain)) ?? {};
    const own = services.find((one) => one.guid === guid)?.name;

    for (const { name, guid: dependant, wanted, completed } of services) {
      const follows = connections.some(({ restart, from, to }) => restart && from === name && to === own);
      if (!follows || wanted <= completed || all.has(dependant)) continue;
      cli.note(`${dependant} also restarts because of depends_on.restart. To skip it, add --no-deps.`);
      all.add(dependant);
    }
  }
  return [...all];
}
