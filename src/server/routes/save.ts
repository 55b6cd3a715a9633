/** Stores and removes routes. Each write reloads HAProxy on all edge hosts, so the routes of one command share one. */

import type { PortsOf, RoutePlace } from '../../api/routes/route-change.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Route, type RouteSpec, routeName } from '../../model/route.ts';
import { routeWithoutValues } from '../../rules/hidden-values.ts';
import type { Put } from '../../store/bbs.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import { routeKey } from '../../store/core/keys.ts';
import { settingsOf, targetsText } from '../../wording/routes/route-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { refuseRemoved } from '../lookup.ts';
import { decodeRecord, put, putEvent, type Written, write } from '../write.ts';
import { containerPortsOf, newPorts, refuseLrpPorts, routedPorts } from './ports.ts';

/** Limits the total size of the routes, because an edge host receives them all in one message. */
export const routesMaxChars = 2_000_000;

export interface RouteRequest {
  readonly place: RoutePlace;
  /** Returns the desired route, or undefined to remove it. Throws a `SkepError` to reject the request. */
  readonly specOf: (before: Route | undefined, portsOf: PortsOf) => RouteSpec | undefined;
}

/** For each request: the route that is stored now, or why the request was refused. */
export type RouteOutcome = Route | undefined | SkepError;

/** A rejected request does not block the others. */
export function saveRoutes(
  context: ApiContext,
  call: Call,
  requests: readonly RouteRequest[],
): Promise<Written<RouteOutcome[]>> {
  const { state } = context.replica;
  const routed = routedPorts(state);
  // Only the first route on a port claims it, so later routes need not be serialized.
  const uniques = requests.flatMap(({ place }) => [
    place.host ?? routeName(place),
    ...newPorts(routed, place).map((port) => `${port}/tcp`),
  ]);
  const keys = requests.map(({ place }) => routeKey(routeName(place)));
  const portsOf: PortsOf = (guid) =>
    containerPortsOf(state, refuseRemoved(state, guid, state.desired.get(guid)?.value));
  return write(context, call, [...keys, ...uniques.map((unique) => ({ unique }))], (records) => {
    const draft = new Draft(context, call);
    const result = requests.map(({ specOf }, at): RouteOutcome => {
      try {
        const before = decodeRecord('route', records[at]);
        const spec = specOf(before, portsOf);
        if (spec !== undefined) return draft.set(spec, before);
        if (before !== undefined) draft.remove(before);
        return undefined;
      } catch (error) {
        if (error instanceof SkepError) return error;
        throw error;
      }
    });
    return { puts: draft.puts, deletes: draft.deletes, result };
  });
}

/** A route's serialized length, including the trailing comma. */
const charsOf = (route: Route | undefined): number => (route ? JSON.stringify(route).length + 1 : 0);

/** Builds one write. Each route is checked against the stored routes and earlier ones in the batch. */
class Draft {
  readonly puts: Put[] = [];
  readonly deletes: string[] = [];
  readonly #context: ApiContext;
  readonly #call: Call;
  readonly #routed: ReadonlyMap<number, string>;
  readonly #routes: Map<string, { readonly value: Route }>;
  #chars = 1;

  constructor(context: ApiContext, call: Call) {
    const { state } = context.replica;
    this.#context = context;
    this.#call = call;
    this.#routed = routedPorts(state);
    this.#routes = new Map(state.edge.routes);
    for (const { value } of this.#routes.values()) this.#chars += charsOf(value);
  }

  set(spec: RouteSpec, before: Route | undefined): Route {
    const { replica, clock } = this.#context;
    const { state } = replica;
    const name = routeName(spec);
    const route: Route = { v: 1, ...spec, at: clock.now(), by: this.#call.actor };
    refuseLrpPorts(state, newPorts(this.#routed, spec), edgeHosts(state));
    refuseSameServerName(this.#routes, route);
    const chars = this.#chars - charsOf(this.#routes.get(name)?.value) + charsOf(route);
    if (chars > routesMaxChars)
      throw new SkepError(
        'InvalidRequest',
        `the total route configuration would exceed ${routesMaxChars / 1e6} MB`,
        {
          hint: 'remove unused routes, or use a wildcard such as *.example.com',
        },
      );
    const line = { type: 'route.set', subject: name, message: changeText(spec, before) } as const;
    this.puts.push(put(routeKey(name), route), putEvent(this.#context, this.#call, line));
    this.#routes.set(name, { value: route });
    this.#chars = chars;
    return route;
  }

  remove(route: Route): void {
    const name = routeName(route);
    const line = {
      type: 'route.removed',
      subject: name,
      message: `previously routed to ${targetsText(route)}`,
    } as const;
    this.puts.push(putEvent(this.#context, this.#call, line));
    this.deletes.push(routeKey(name));
    this.#chars -= charsOf(this.#routes.get(name)?.value);
    this.#routes.delete(name);
  }
}

function changeText(spec: RouteSpec, before: Route | undefined): string {
  const settings = settingsOf({ ...routeWithoutValues(spec), users: spec.users?.map((user) => user.name) });
  const was =
    before === undefined || targetsText(before) === targetsText(spec)
      ? ''
      : ` (before: ${targetsText(before)})`;
  return [`routes to ${targetsText(spec)}${was}`, ...settings].join('; ');
}

/** On port 443, the edge hosts either terminate TLS for a name or pass it through, never both. */
export function refuseSameServerName(
  routes: ReadonlyMap<string, { readonly value: Route }>,
  route: RoutePlace & Pick<RouteSpec, 'https'>,
): void {
  const hasTls = ({ listen, https }: typeof route): boolean =>
    listen === undefined ? https !== 'off' : listen === 443;
  for (const { value: other } of hasTls(route) ? routes.values() : []) {
    if (other.host !== route.host || other.protocol === route.protocol || !hasTls(other)) continue;
    throw new SkepError(
      'ResourceExists',
      `port 443 of ${route.host} is already in use by route ${routeName(other)}`,
      {
        field: 'name',
        hint: "remove that route, or set '--https off' on the HTTP route",
      },
    );
  }
}
