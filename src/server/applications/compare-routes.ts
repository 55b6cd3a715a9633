/** Compares the routes of an application with those that the edge hosts serve. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { changedRoute, type PortsOf, refuseUseless } from '../../api/routes/route-change.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import { type RouteSpec, routeName, routeSpecSchema } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { settingsOf, targetsText } from '../../wording/routes/route-text.ts';
import { isOwnRoute } from '../records/applications.ts';
import { hostPortsOf } from '../routes/ports.ts';
import { withKnownPorts } from './image-ports.ts';

export type RouteChange = ApplicationPlan['routes'][number] & { readonly isFirst?: boolean };

/** Returns the route as `skep route add` would store it, and throws the same errors. */
export function checkedRoute(route: RouteSpec, portsOf?: PortsOf): RouteSpec {
  const { protocol, host, path, listen, forwardAuth, ...settings } = route;
  // `imagePort` is not a valid port, so substitute one for validation.
  const targets = route.targets.map((one) => ({ ...one, port: Math.max(one.port, 1) }));
  // Ports that only the image exposes are unknown until its instances run.
  const all = targets.map(({ port }) => port);
  const change = {
    ...settings,
    targets,
    name: routeName(route),
    ...(protocol === 'tcp' && { https: 'off' as const }),
  };
  const place = { protocol, host, path, listen };
  const checked = changedRoute(place, undefined, change, portsOf ?? (() => ({ declared: all, all })));
  // The plan validates the auth service. The route does not wait for it, and denies all requests until it responds.
  const whole = { ...checked, targets: route.targets, ...(forwardAuth && { forwardAuth }) };
  refuseUseless(whole);
  return whole;
}

/** The application's routes that are no longer in its file. */
export function goneRoutes(
  state: ClusterState,
  application: Application | undefined,
  wanted: readonly RouteSpec[],
): RouteSpec[] {
  const guids = new Set<string>(application?.services.map(({ guid }) => guid));
  const names = new Set(wanted.map(routeName));
  return (application?.routes ?? []).flatMap((name) => {
    const route = names.has(name) ? undefined : state.edge.routes.get(name)?.value;
    return route !== undefined && isOwnRoute(route, true, guids) ? [route] : [];
  });
}

export function compareRoutes(
  state: ClusterState,
  application: Application | undefined,
  target: Revision,
): RouteChange[] {
  const changes = target.routes.flatMap((requested): RouteChange[] => {
    const route = withKnownPorts(state, target, requested);
    const name = routeName(route);
    const before = state.edge.routes.get(name)?.value;
    if (before === undefined) {
      const settings =
        settingsText(route) === plain ? [] : [{ field: 'settings', after: settingsText(route) }];
      return [
        {
          name,
          action: 'create',
          differences: [{ field: 'leads to', after: targetsText(route) }, ...settings],
        },
      ];
    }
    const differences = routeDifferences(sorted(routeSpecSchema.parse(before)), sorted(route));
    return differences.length === 0 ? [] : [{ name, action: 'update', differences }];
  });
  const ports = new Set(
    target.services.flatMap(({ lrp }) =>
      [...(lrp.service?.publish ?? []), ...lrp.fixedPorts].map(({ hostPort }) => hostPort),
    ),
  );
  const gone = goneRoutes(state, application, target.routes).map((route): RouteChange => {
    const isFirst =
      hostPortsOf(route).some((port) => ports.has(port)) ||
      target.routes.some(({ host, protocol }) => host === route.host && protocol !== route.protocol);
    return { name: routeName(route), action: 'remove', differences: [], ...(isFirst && { isFirst }) };
  });
  return [...changes, ...gone];
}

const sorted = (route: RouteSpec): RouteSpec => ({
  ...route,
  targets: route.targets.toSorted((a, b) => (a.guid < b.guid ? -1 : 1)),
});

const plain = 'default';

const settingsText = (route: RouteSpec): string =>
  settingsOf({ ...route, users: route.users?.map(({ name }) => name) }).join(', ') || plain;

/** Never includes password hashes or header values. */
function routeDifferences(before: RouteSpec, after: RouteSpec): Difference[] {
  const told = [
    { field: 'leads to', before: targetsText(before), after: targetsText(after) },
    { field: 'settings', before: settingsText(before), after: settingsText(after) },
  ].filter((one) => one.before !== one.after);
  if (told.length > 0) return told;
  const fields = Object.keys({ ...before, ...after }) as (keyof RouteSpec)[];
  return fields
    .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
    .map((field) => ({ field, before: 'as stored', after: 'changed' }));
}
