/** Describes changes to an LRP's service names and published ports. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import type { EgressRule, PublishedPort, ServiceSettings } from '../../model/service.ts';

export function serviceDifferences(
  before: ServiceSettings | undefined,
  after: ServiceSettings | undefined,
): Difference[] {
  const old = factsOf(before);
  const inOneOrder = (text = ''): string => text.split(', ').sort().join();
  return Object.entries(factsOf(after)).flatMap(([field, text]) =>
    inOneOrder(old[field]) === inOneOrder(text) ? [] : [{ field, before: old[field] ?? '', after: text }],
  );
}

function factsOf(service: ServiceSettings = {}): Readonly<Record<string, string>> {
  const { name, aliases = [], nameInstances, publish = [], mayReach = [], egress } = service;
  return {
    'service name': name ?? 'default',
    aliases: listText(aliases),
    'names of instances': nameInstances === true ? 'yes' : 'no',
    'address of the name': service.dnsrr === true ? 'one per ready instance' : 'one virtual IP',
    'published ports': listText(publish.map(publishedText)),
    'may reach': listText(mayReach),
    egress: egress === undefined ? 'everywhere' : listText(egress.map(egressText)),
  };
}

const listText = (items: readonly string[]): string => (items.length === 0 ? 'none' : items.join(', '));

/** Formats a published port in the syntax of `skep run -p`. */
function publishedText({
  hostPort,
  containerPort,
  protocol,
  hostOnly,
  allowFrom,
  mode,
}: PublishedPort): string {
  const port = `${hostOnly === true ? '127.0.0.1:' : ''}${hostPort}:${containerPort}${protocol === 'udp' ? '/udp' : ''}`;
  const hosts = mode === 'local' ? " on the service's hosts" : mode === 'ingress' ? ' on every host' : '';
  return `${port}${hosts}${allowFrom === undefined ? '' : ` from ${allowFrom.join(' and ')}`}`;
}

/** Formats an egress rule in the syntax of `skep run --egress`. */
function egressText({ protocol, destinations, ports }: EgressRule): string {
  const ranges = (ports ?? []).map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`));
  return [protocol, destinations.join(','), ...(ports === undefined ? [] : [ranges.join(',')])].join(':');
}
