/** Formats a service's ports for lists. */

import type { ListedService } from '../../api/networking/service-list.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { PublishedPort } from '../../model/service.ts';

const published = ({ hostPort, containerPort, protocol, hostOnly, allowFrom }: PublishedPort): string =>
  [
    `${hostOnly === true ? '127.0.0.1:' : ''}${hostPort}->${containerPort}${protocol === 'udp' ? '/udp' : ''}`,
    ...(allowFrom === undefined ? [] : [`from ${allowFrom.join(' ')}`]),
  ].join(' ');

/** Formats ports as `8080->80, 9090, 53/udp`, with published ports first. */
export function portsText({
  publish = [],
  instances,
}: {
  readonly publish?: readonly PublishedPort[] | undefined;
  readonly instances: ListedService['instances'];
}): string {
  const shown = new Set(publish.map((port) => `${port.containerPort}/${port.protocol}`));
  const others = instances
    .flatMap((one) => one.ports.map((port) => `${port.containerPort}/${port.protocol}`))
    .filter((port) => !shown.has(port));
  return [...publish.map(published), ...[...new Set(others)].map((port) => port.replace('/tcp', ''))].join(
    ', ',
  );
}

/** All ports that an LRP requests, in the same format as `portsText`. */
export function wantedPorts({ service, fixedPorts, ports, expose = [] }: DesiredLrp): string[] {
  return [
    ...(service?.publish ?? []).map((port) => published({ ...port, allowFrom: undefined })),
    ...fixedPorts.map((port) => published({ ...port, protocol: port.protocol ?? 'tcp' })),
    ...ports.filter((port) => !fixedPorts.some(({ containerPort }) => containerPort === port)).map(String),
    ...expose.map(({ port, protocol }) => (protocol === 'tcp' ? `${port}` : `${port}/${protocol}`)),
  ];
}
