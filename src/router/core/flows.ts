/** Finds the conntrack entries to delete after a change, because they would still point to a removed instance. */
import type { Differences } from './elements.ts';

interface Endpoint {
  readonly address: string;
  readonly port: number;
}

export interface ServiceFlows {
  /** Without an address: a published port, at any address of this host. */
  readonly service: { readonly address: string | undefined; readonly port: number };
  readonly instance: Endpoint;
}

/**
 * Returns UDP flows to instances that were removed from their service. A UDP client keeps its port, so its packets
 * would go there forever.
 */
export function endedUdpFlows(differences: Differences): ServiceFlows[] {
  const kept = new Set<string>();
  const left = new Map<string, ServiceFlows>();
  for (const [key, { after }] of differences) {
    const service = serviceOf(key);
    if (service !== undefined && after !== undefined) kept.add(`${service} ${after}`);
  }
  for (const [key, { before }] of differences) {
    const service = serviceOf(key);
    if (service === undefined || before === undefined || kept.has(`${service} ${before}`)) continue;
    const parts = service.split(' . ');
    const [address = '', port] = before.split(' . ');
    left.set(`${service} ${before}`, {
      service: { address: parts.length === 2 ? parts[0] : undefined, port: Number(parts.at(-1)) },
      instance: { address, port: Number(port) },
    });
  }
  return [...left.values()];
}

/**
 * Returns published UDP ports that just got their first instance. Stale conntrack entries would keep earlier clients
 * from reaching it.
 */
export const openedUdpPorts = (differences: Differences): number[] =>
  udpPorts(
    [...differences].flatMap(([key, { before }]) => (before === undefined ? [key] : [])),
    'host-services ',
  );

/** The UDP ports among keys such as `udp . 53`. */
export const udpPorts = (keys: Iterable<string>, set = ''): number[] =>
  [...keys].flatMap((key) => (key.startsWith(`${set}udp . `) ? [Number(key.split(' ').at(-1))] : []));

/**
 * Extracts `198.19.1.5 . 53` from `udp-endpoints 198.19.1.5 . 53 . 2`. The slot is dropped, because slots shift when an
 * instance is removed.
 */
const serviceOf = (key: string): string | undefined => /^udp-(?:host-)?endpoints (.+) \. \d+$/.exec(key)?.[1];
