/** The routes under `x-skep` of the services. */
import { refuseHash, refuseLargeHeaders, refuseUseless } from '../../../api/core/route-change.ts';
import {
  anyHost,
  applicationRouteSchema,
  imagePort,
  type RouteSpec,
  routeName,
} from '../../../model/route.ts';
import { refuseIssue } from './extension.ts';
import type { Member } from './job.ts';
import type { Ports } from './ports.ts';
import { distinct } from './spot.ts';

const nameForm = /^(?:https?:\/\/)?([^:/]*)(?::(\d+)|(\/.*))?$/;

/** Two services with the same route share its requests. The ports that routes name are added to `expose`. */
export function routesOf(
  services: readonly { readonly member: Member; readonly ports: Ports }[],
): RouteSpec[] {
  const routes = new Map<string, RouteSpec>();
  for (const { member, ports } of services) {
    const tcp = [...ports.expose, ...ports.publish, ...ports.fixedPorts].filter(
      ({ protocol }) => protocol !== 'udp',
    );
    const known = distinct([
      ...ports.ports,
      ...tcp.map((one) => ('port' in one ? one.port : one.containerPort)),
    ]);
    for (const [at, { name, port: given, weight, ...settings }] of member.extension.routes.entries()) {
      const spot = member.spot.at('x-skep', 'routes', at);
      const port = given ?? (known.length > 1 ? undefined : (known[0] ?? imagePort));
      const [, host, listen, path = ''] = nameForm.exec(name) ?? [];
      if (host === undefined || (host === '' && listen === undefined)) {
        spot.refuse('Write shop.example.com or shop.example.com/api. For TCP: :5432 or db.example.com:443.');
        continue;
      }
      if (port === undefined) {
        spot.refuse(
          `The service has ${known.length} ports, so the route must name one: {name: ${name}, port: ${known[0]}}.`,
        );
        continue;
      }
      const { data: route, error } = applicationRouteSchema.safeParse({
        ...(listen !== undefined && { protocol: 'tcp', listen: Number(listen), https: 'off' }),
        ...(host === anyHost && { https: 'off' }),
        ...settings,
        ...(host !== '' && { host: host.toLowerCase() }),
        path: path.replace(/\/+$/, ''),
        targets: [{ guid: member.guid, port, weight }],
      });
      for (const issue of error?.issues ?? []) refuseIssue(spot, issue);
      if (route === undefined) continue;
      spot.check(() => refuseUseless(route));
      spot.check(() => refuseLargeHeaders(route));
      spot.check(() => route.users?.forEach(refuseHash));
      if (port !== imagePort) ports.expose.push({ port, protocol: 'tcp' });
      const { targets: others, ...before } = routes.get(routeName(route)) ?? route;
      const { targets, ...now } = route;
      if (others === targets) routes.set(routeName(route), route);
      else if (
        JSON.stringify(before) !== JSON.stringify(now) ||
        others.some(({ guid }) => guid === member.guid)
      )
        spot.refuse(
          `${others[0]?.guid} has this route too. Two services share a route only with the same settings.`,
        );
      else routes.set(routeName(route), { ...route, targets: [...others, ...targets] });
    }
  }
  return [...routes.values()];
}
