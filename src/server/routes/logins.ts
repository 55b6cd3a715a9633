/** Restricts which forward auth services an application may use. */

import { SkepError } from '../../base/core/errors.ts';
import { withPort } from '../../model/address.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { coversPath, type ForwardAuth, isGuarded, type RouteSpec, routeName } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isLiving } from './list.ts';
import { containerPortsOf } from './ports.ts';

const placeOf = (login: ForwardAuth | undefined): string =>
  login === undefined ? '' : `${withPort(login.guid, login.port)}${login.path}`;

/** Whether the auth endpoint is already reachable through a public route. */
function isPublic({ edge }: ClusterState, { guid, port, path }: ForwardAuth): boolean {
  const leadsThere = (route: RouteSpec): boolean =>
    route.targets.some((one) => one.guid === guid && one.port === port && one.weight > 0) &&
    route.redirect === undefined &&
    !isGuarded(route) &&
    coversPath(route.path, `${path.split('?')[0]}$`);
  return [...(edge.routesTo.get(guid) ?? [])]
    .flatMap((name) => edge.routes.get(name)?.value ?? [])
    .some(leadsThere);
}

/**
 * Clients see an auth service's responses, so a Compose file may use only one that it can already reach: its own, one
 * on a shared network or one with a public route. Settings made with `skep route` stay allowed.
 */
export function refuseForeignLogins(state: ClusterState, spec: ApplicationSpec): void {
  const networks = spec.services.flatMap(({ lrp }) => lrp.networks?.map(({ name }) => name) ?? []);
  for (const route of spec.routes) {
    const [name, login] = [routeName(route), route.forwardAuth];
    if (login === undefined || spec.services.some(({ lrp }) => lrp.guid === login.guid)) continue;
    if (placeOf(state.edge.routes.get(name)?.value.forwardAuth) === placeOf(login)) continue;
    const { guid, port } = login;
    const refusal = (why: string, hint: string): SkepError =>
      new SkepError('InvalidRequest', `route ${name} uses the forward auth service ${guid}, ${why}`, {
        hint,
      });
    const lrp = state.desired.get(guid)?.value;
    if (lrp === undefined || !isLiving(state, guid))
      throw refusal('which is not running', "start the service first, or check its name with 'skep ps'");
    if (!containerPortsOf(state, lrp).all.includes(port))
      throw refusal(
        `which does not expose port ${port}`,
        `use another port, or add this one to the Compose file for ${guid}: expose: [${port}]`,
      );
    if (lrp.networks?.some((one) => networks.includes(one.name)) || isPublic(state, login)) continue;
    throw refusal(
      `which is not accessible from ${spec.name}`,
      `join a network that the auth service shares, or add a route for its login page: skep route add HOST ${withPort(guid, port)}`,
    );
  }
}
