/** The ports of a service: published on all hosts, bound to its own host, or open to the application only. */
import { chosenPorts, isChosen, whyReserved } from '../../../model/reserved-ports.ts';
import type { ExposedPort, PublishedPort } from '../../../model/service.ts';
import type { Port } from '../read/project.ts';
import type { Fields, Member } from './job.ts';
import { cut, distinct, type Spot } from './spot.ts';

export interface Ports {
  readonly ports: number[];
  readonly fixedPorts: NonNullable<Fields['fixedPorts']>;
  readonly publish: PublishedPort[];
  readonly expose: ExposedPort[];
}

/** From here on the rules of each host take the ports. */
const firstExposedPort = 30_000;

/** Which service has which port of the hosts, such as `8080/tcp`. */
export type Taken = Map<string, { readonly name: string; readonly isEverywhere: boolean }>;

/** @param isInternal all its networks are internal, so Docker would publish nothing */
export function portsOf(member: Member, isInternal: boolean, taken: Taken): Ports {
  const { service, spot } = member;
  const all: Ports = { ports: [], fixedPorts: [], publish: [], expose: [] };
  for (const [at, text] of (service.expose ?? []).entries())
    all.expose.push(...exposedBy(text, spot.at('expose', at)));
  for (const [at, port] of (service.ports ?? []).entries()) {
    const place = spot.at('ports', at);
    const { target, protocol } = port;
    if (protocol !== 'tcp' && protocol !== 'udp') {
      place.refuse('Skep carries only tcp and udp.');
      continue;
    }
    const closed = isInternal
      ? 'All networks of the service are internal, so this port is not published, as with Docker.'
      : service.network_mode === 'host' || service.network_mode === 'none'
        ? `With network_mode ${service.network_mode}, this port is not published, as with Docker.`
        : undefined;
    if (closed === undefined && addPort({ ...port, protocol }, place, member.name, all, taken)) continue;
    if (closed !== undefined) place.note(closed);
    all.expose.push({ port: target, protocol });
  }
  return {
    ports: distinct(all.ports),
    fixedPorts: distinct(all.fixedPorts),
    publish: distinct(all.publish),
    expose: all.expose,
  };
}

function exposedBy(text: string, spot: Spot): ExposedPort[] {
  const [, from, to = from, protocol = 'tcp'] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/.exec(text.toLowerCase()) ?? [];
  const count = Number(to) - Number(from) + 1;
  if (!(count >= 1 && count <= 256))
    return spot.refuse('Write a port such as 80 or 53/udp, or a range of at most 256 ports.') ?? [];
  return Array.from({ length: count }, (_none, at) => ({
    port: Number(from) + at,
    protocol: protocol as 'tcp' | 'udp',
  }));
}

/** Returns whether the port answers on the hosts. */
function addPort(
  port: Port & Pick<ExposedPort, 'protocol'>,
  spot: Spot,
  name: string,
  all: Ports,
  taken: Taken,
): boolean | undefined {
  const { target: containerPort, protocol, published = '', host_ip: address = '', mode } = port;
  const hostOnly = address === '127.0.0.1' || undefined;
  if (address === '::' || address === '::1')
    return spot.warn('Skep publishes ports only for IPv4, so it leaves this one out.');
  if (!hostOnly && address !== '' && address !== '0.0.0.0')
    return spot.refuse(
      `A published port answers at all addresses of every host, and not only at ${address}. Remove the address, or write 127.0.0.1.`,
    );
  const [first, last] = cut(published, '-');
  const hostPort = Number(first);
  if (hostPort === 0) {
    if (protocol === 'tcp' && !hostOnly) return all.ports.push(containerPort) > 0;
    return spot.warn(
      'Skep draws free ports only for TCP at all addresses. This one answers only at the name of the service.',
    );
  }
  if (last !== undefined) spot.note(`All instances answer at port ${hostPort}, the first of the range.`);
  // Games and others have their ports in the range from which cells draw. On one host, as in Compose, they still work.
  const isDrawable = isChosen(hostPort) && hostPort < firstExposedPort && mode !== 'host' && !hostOnly;
  if (isDrawable && !all.fixedPorts.some((one) => isChosen(one.hostPort)))
    spot.note(
      `Ports from ${chosenPorts.from} answer only on the host that runs the instance. Each cell runs one at most.`,
    );
  const isEverywhere = (mode !== 'host' && !isDrawable) || hostOnly === true;
  const reserved = isEverywhere ? whyReserved(hostPort) : undefined;
  if (reserved !== undefined)
    return spot.refuse(`Port ${hostPort} cannot be published: ${reserved}. Choose another one.`);
  const other = taken.get(`${hostPort}/${protocol}`);
  if (other !== undefined && other.name !== name && (other.isEverywhere || isEverywhere))
    return spot.refuse(`Service ${other.name} has port ${hostPort} too. Choose another one.`);
  taken.set(`${hostPort}/${protocol}`, { name, isEverywhere });
  if (isEverywhere) all.publish.push({ hostPort, containerPort, protocol, hostOnly });
  else all.fixedPorts.push({ containerPort, hostPort, protocol: protocol === 'udp' ? protocol : undefined });
  return true;
}
