/** Host ports that operators cannot publish. */
import { defaultPorts } from './defaults.ts';
import { defaultMeshPort } from './mesh.ts';
import { frontPorts } from './route.ts';

/** Host ports that Skep assigns to containers automatically. */
export const chosenPorts = { from: 20_000, to: 32_767 } as const;
/** Other hosts probe this TCP port to check that the host is up. Firewall rules respond with a reset. */
export const alivePort = 7_454;
/**
 * The doctor probes these as samples of the assigned range: the last engine-published port and the last exposed port.
 */
export const triedPorts = [
  { port: 29_999, protocol: 'tcp' },
  { port: 32_767, protocol: 'tcp' },
  { port: 32_767, protocol: 'udp' },
] as const;
/** Volume copies are sent directly to this port on a cell. */
export const copyPort = 7404;
/** PostgreSQL mirrors connect to this port on the primary's host. */
export const mirrorPort = 7405;
/** Skep's DNS servers listen here, which leaves port 53 to the host. Firewall rules redirect queries to it. */
export const namePort = 7453;

const ownPorts: ReadonlySet<number> = new Set([
  ...Object.values(defaultPorts),
  defaultMeshPort,
  copyPort,
  mirrorPort,
  namePort,
  alivePort,
  ...Object.values(frontPorts),
]);

export const isChosen = (port: number): boolean => port >= chosenPorts.from && port <= chosenPorts.to;

/**
 * Returns why a host port is reserved, or undefined if it can be used.
 *
 * @param hostOnly binds only 127.0.0.1, which cannot conflict with assigned ports on the host's address
 */
export function whyReserved(port: number, hostOnly = false): string | undefined {
  if (isChosen(port) && !hostOnly)
    return `Skep reserves ports ${chosenPorts.from} to ${chosenPorts.to} for containers`;
  return ownPorts.has(port) ? 'it is reserved for Skep' : undefined;
}
