/** Translates the services' `x-skep.routes`. */
import { refuseHash, refuseLargeHeaders, refuseUseless } from '../../api/routes/route-change.ts';
import { anyHost, applicationRouteSchema, imagePort, type RouteSpec, routeName } from '../../model/route.ts';
import { refuseIssue } from './extension.ts';
import type { Member } from './job.ts';
import { distinct, type Location } from './location.ts';
import type { Ports } from './ports.ts';

const nameForm = /^(?:https?:\/\/)?([^:/]*)(?::(\d+)|(\/.*))?$/;

type Services = readonly { readonly member: Member; readonly ports: Ports }[];
type Login = NonNullable<Member['extension']['routes'][number]['forwardAuth']>;

function tcpPorts({ ports, expose, publish, fixedPorts }: Ports): number[] {
  const tcp = [...expose, ...publish, ...fixedPorts].filter(({ protocol }) => protocol !== 'udp');
  return distinct([...ports, ...tcp.map((one) => ('port' in one ? one.port : one.containerPort))]);
}

/** If the forward auth service is in this file, exposes the port that the edge calls. */
function loginOf({ service, ...login }: Login, services: Services, location: Location): object | undefined {
  const own = services.find(({ member }) => member.name === service || member.guid === login.guid);
  own?.ports.expose.push({ port: login.port, protocol: 'tcp' });
  if (own !== undefined || service === undefined) return { guid: own?.member.guid, ...login };
  location
    .at('forwardAuth', 'service')
    .refuse(
      'This service is not defined in the file. To refer to a service defined elsewhere in the cluster, use "guid: NAME".',
    );
  return undefined;
}

/** Two services with the same route share its requests. The ports that routes name are added to `expose`. */
export function routesOf(services: Services): RouteSpec[] {
  const routes = new Map<string, RouteSpec>();
  // Ignore ports added by routes, or the result would depend on the order of the services.
  const declared = services.map((one) => ({ ...one, known: tcpPorts(one.ports) }));
  for (const { member, ports, known } of declared) {
    for (const [at, { name, port: given, weight, ...settings }] of member.extension.routes.entries()) {
      const location = member.location.at('x-skep', 'routes', at);
      const port = given ?? (known.length > 1 ? undefined : (known[0] ?? imagePort));
      const [, host, listen, path = ''] = nameForm.exec(name) ?? [];
      if (host === undefined || (host === '' && listen === undefined)) {
        location.refuse(
          'Expected shop.example.com or shop.example.com/api. For TCP, use :5432 or db.example.com:443.',
        );
        continue;
      }
      if (port === imagePort && member.main !== undefined) {
        location.refuse(
          'The service shares its ports with other services, so the route must specify a port. Add expose: [PORT].',
        );
        continue;
      }
      if (port === undefined) {
        location.refuse(
          `The service has ${known.length} ports, so the route must specify one: {name: ${name}, port: ${known[0]}}.`,
        );
        continue;
      }
      const { data: route, error } = applicationRouteSchema.safeParse({
        ...(listen !== undefined && { protocol: 'tcp', listen: Number(listen), https: 'off' }),
        ...(host === anyHost && { https: 'off' }),
        ...settings,
        ...(settings.forwardAuth && { forwardAuth: loginOf(settings.forwardAuth, services, location) }),
        ...(host !== '' && { host: host.toLowerCase() }),
        path: path.replace(/\/+$/, ''),
        targets: [{ guid: member.guid, port, weight }],
      });
      for (const issue of error?.issues ?? []) refuseIssue(location, issue);
      if (route === undefined) continue;
      location.check(() => refuseUseless(route));
      location.check(() => refuseLargeHeaders(route));
      location.check(() => route.users?.forEach(refuseHash));
      if (port !== imagePort) ports.expose.push({ port, protocol: 'tcp' });
      const { targets: others, ...before } = routes.get(routeName(route)) ?? route;
      const { targets, ...now } = route;
      if (others === targets) routes.set(routeName(route), route);
      else if (
        JSON.stringify(before) !== JSON.stringify(now) ||
        others.some(({ guid }) => guid === member.guid)
      )
        location.refuse(
          `${others[0]?.guid} also uses this route. Services can share a route only if its settings are identical.`,
        );
      else routes.set(routeName(route), { ...route, targets: [...others, ...targets] });
    }
  }
  return [...routes.values()];
}
