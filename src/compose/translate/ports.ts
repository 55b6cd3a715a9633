/** The ports of a service: published on all hosts, bound to its own host, or open to the application only. */
import { isIpv4 } from '../../model/ip.ts';
import { chosenPorts, isChosen, whyReserved } from '../../model/reserved-ports.ts';
import type { ExposedPort, PublishedPort } from '../../model/service.ts';
import type { Port } from '../read/project.ts';
import type { Fields, Member } from './job.ts';
import { cut, distinct, type Location } from './location.ts';

export interface Ports {
  readonly ports: number[];
  readonly fixedPorts: NonNullable<Fields['fixedPorts']>;
  readonly publish: PublishedPort[];
  readonly expose: ExposedPort[];
}

/** Per-LRP limits for each kind of port. Each port uses one of a few thousand host ports. */
const most: Readonly<Record<keyof Ports, number>> = { ports: 64, fixedPorts: 256, publish: 256, expose: 256 };
const hostWay =
  "Use a smaller port range, or network_mode: host, which exposes all of the service's ports on its host.";

/** Maps a host port, such as `8080/tcp`, to the service that uses it. */
export type Taken = Map<string, { readonly name: string; readonly isEverywhere: boolean }>;

/** @param isInternal all its networks are internal, so Docker would publish nothing */
export function portsOf(member: Member, isInternal: boolean, taken: Taken): Ports {
  const { service, location } = member;
  const all = noPorts();
  for (const [at, text] of (service.expose ?? []).entries())
    all.expose.push(...exposedBy(text, location.at('expose', at)));
  for (const { place, ports } of rangesOf(member)) {
    const protocol = ports[0]?.protocol;
    if (protocol !== 'tcp' && protocol !== 'udp') {
      place.refuse('Only tcp and udp are supported.');
      continue;
    }
    const closed = isInternal
      ? 'The service uses only internal networks, so this port is not published, as with Docker.'
      : service.network_mode === 'host' || service.network_mode === 'none'
        ? `With network_mode ${service.network_mode}, this port is not published, as with Docker.`
        : undefined;
    if (closed !== undefined) place.note(closed);
    // One finding is enough for the rest of a range.
    let isOpen = closed === undefined;
    for (const port of ports) {
      isOpen &&= addPort({ ...port, protocol }, place, member, all, taken) === true;
      if (!isOpen) all.expose.push({ port: port.target, protocol });
    }
  }
  return withinLimits(member, {
    ports: distinct(all.ports),
    fixedPorts: distinct(all.fixedPorts),
    publish: distinct(all.publish),
    expose: distinct(all.expose),
  });
}

type FilePort = Omit<Port, 'mode'> & { readonly mode?: Port['mode'] | undefined };

/** The reader expands a range into one entry per port. This regroups them. */
function rangesOf({ service, location }: Member): { readonly place: Location; readonly ports: FilePort[] }[] {
  const ranges: { readonly place: Location; readonly ports: FilePort[] }[] = [];
  for (const [at, { mode, ...rest }] of (service.ports ?? []).entries()) {
    const place = location.at('ports', at);
    // The default mode depends on the application, so keep only one that the file sets.
    const port = place.at('mode').parts.length > 0 ? { ...rest, mode } : rest;
    const range = ranges.at(-1);
    const last = range?.ports.at(-1);
    const isNext =
      last?.target === port.target - 1 &&
      last.protocol === port.protocol &&
      last.host_ip === port.host_ip &&
      Number(port.published ?? 1) - Number(last.published ?? 0) === 1;
    if (isNext && range?.place.place.line === place.place.line) range.ports.push(port);
    else ranges.push({ place, ports: [port] });
  }
  return ranges;
}

const noPorts = (): Ports => ({ ports: [], fixedPorts: [], publish: [], expose: [] });

function withinLimits({ service, location }: Member, all: Ports): Ports {
  const kind = (Object.keys(most) as (keyof Ports)[]).find((one) => all[one].length > most[one]);
  if (kind === undefined || service.network_mode === 'none') return all;
  const place = location.at(service.ports === undefined ? 'expose' : 'ports');
  if (service.network_mode === 'host') {
    // Leave half for the ports that other services connect to.
    const named = most.expose / 2;
    place.note(
      `All ports are reachable on the host, but only the first ${named} are also reachable by service name.`,
    );
    return { ...all, expose: all.expose.slice(0, named) };
  }
  const what = kind === 'ports' ? 'ports without a host port' : 'ports';
  place.refuse(
    `This defines ${all[kind].length} ${what}, but the limit is ${most[kind]} per service. ${hostWay}`,
  );
  return noPorts();
}

function exposedBy(text: string, location: Location): ExposedPort[] {
  const [, from, to = from, protocol = 'tcp'] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/.exec(text.toLowerCase()) ?? [];
  const count = Number(to) - Number(from) + 1;
  if (!(count >= 1))
    return location.refuse('Expected a port such as 80 or 53/udp, or a range such as 8000-8010.') ?? [];
  if (count > most.expose)
    return (
      location.refuse(
        `This defines ${count} ports, but the limit is ${most.expose} per service. ${hostWay}`,
      ) ?? []
    );
  return Array.from({ length: count }, (_none, at) => ({
    port: Number(from) + at,
    protocol: protocol as 'tcp' | 'udp',
  }));
}

/** Returns whether the port is published. */
function addPort(
  port: FilePort & Pick<ExposedPort, 'protocol'>,
  location: Location,
  { name, service }: Member,
  all: Ports,
  taken: Taken,
): boolean | undefined {
  const { target: containerPort, protocol, published = '', host_ip: address = '', mode } = port;
  const hostOnly = address === '127.0.0.1' || undefined;
  if (address === '::' || address === '::1')
    return location.warn(
      "Ports are published only on IPv4, so this one is ignored. For IPv6, use a TCP route: see 'skep route add'.",
    );
  const [first, last] = cut(published, '-');
  const hostPort = Number(first);
  if (!hostOnly && address !== '' && address !== '0.0.0.0')
    return location.refuse(
      oneAddress(address, { hostPort: hostPort || containerPort, containerPort, protocol }),
    );
  if (hostPort === 0) {
    if (protocol === 'tcp' && !hostOnly) return all.ports.push(containerPort) > 0;
    const line = `${hostOnly ? '127.0.0.1:' : ''}${containerPort}:${containerPort}/${protocol}`;
    return location.warn(
      `This port is not published, because host ports are assigned automatically only for TCP on all interfaces. It is still reachable by service name. To publish it, specify a host port, as in "${line}".`,
    );
  }
  const isSeveral = Number(service.deploy?.replicas ?? service.scale ?? 1) > 1;
  if (last !== undefined && isSeveral)
    location.warn(
      `All instances share port ${hostPort}, the first in the range. For one port per instance, specify only "${containerPort}".`,
    );
  else if (last !== undefined)
    location.note(`The service is published on port ${hostPort}, the first in the range.`);
  if (hostOnly && protocol === 'udp')
    location.warn(
      'UDP ports cannot be published on 127.0.0.1. Processes on the host can connect using the service name instead.',
    );
  // Some software, such as game servers, uses ports in the cells' dynamic range. They still work on a single host, as
  // in Compose.
  const isDrawable = isChosen(hostPort) && mode !== 'host' && !hostOnly;
  if (isDrawable && !all.fixedPorts.some((one) => isChosen(one.hostPort)))
    sayOnlyThere(location, service, isSeveral);
  const isEverywhere = (mode !== 'host' && !isDrawable) || hostOnly === true;
  const reserved = isEverywhere ? whyReserved(hostPort, hostOnly) : undefined;
  if (reserved !== undefined)
    return location.refuse(`Port ${hostPort} cannot be published: ${reserved}. Choose another one.`);
  const other = taken.get(`${hostPort}/${protocol}`);
  if (other !== undefined && other.name !== name && (other.isEverywhere || isEverywhere))
    return location.refuse(
      `Port ${hostPort} is already published by service ${other.name}. Choose another one.`,
    );
  taken.set(`${hostPort}/${protocol}`, { name, isEverywhere });
  if (hostOnly && protocol === 'tcp')
    location.note(
      'On hosts without systemd, the agent proxies this port, so it is unavailable while the agent restarts.',
    );
  if (isEverywhere)
    all.publish.push({ hostPort, containerPort, protocol, hostOnly, ...(mode === 'ingress' && { mode }) });
  else all.fixedPorts.push({ containerPort, hostPort, protocol: protocol === 'udp' ? protocol : undefined });
  return true;
}

/** Compose also publishes a port on only one host, but Swarm stacks and replicated services expect it on all hosts. */
function sayOnlyThere(location: Location, { deploy = {} }: Member['service'], isSeveral: boolean): void {
  const text = `Ports ${chosenPorts.from} to ${chosenPorts.to} are published only on the host running the instance. Each host can run at most one instance.`;
  const isOfStack = deploy.mode !== 'global' && Object.keys(deploy).some((key) => key !== 'resources');
  if (isSeveral || isOfStack)
    location.warn(`${text} Choose another port to publish on all hosts, or set mode: host.`);
  else location.note(text);
}

function oneAddress(address: string, { hostPort, containerPort, protocol }: PublishedPort): string {
  const range = isIpv4(address) ? address.replace(/\d+$/, '0/24') : '192.168.1.0/24';
  const port = `{hostPort: ${hostPort}, containerPort: ${containerPort}, protocol: ${protocol}, allowFrom: [${range}]}`;
  return `Published ports listen on all addresses of every host, not just ${address}. Remove the address, or use 127.0.0.1. To allow only one network, replace this line with x-skep: {lrp: {service: {publish: [${port}]}}}`;
}
