/** The ports of hosts that operators cannot publish. */
import { defaultPorts } from './defaults.ts';
import { defaultMeshPort } from './mesh.ts';
import { frontPorts } from './route.ts';

/** Skep gives these ports of hosts to containers by itself. */
export const chosenPorts = { from: 20_000, to: 32_767 } as const;
/** Other hosts ask this TCP port whether the host is there. The rules answer with a reset. */
export const alivePort = 7_454;
/** The doctor tries these in place of all chosen ports: the last that the engine publishes, and the last exposed one. */
export const triedPorts = [
  { port: 29_999, protocol: 'tcp' },
  { port: 32_767, protocol: 'tcp' },
  { port: 32_767, protocol: 'udp' },
] as const;
/** Copies of volumes go straight to this port of a cell. */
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
 * Undefined: operators may use this port of the hosts.
 *
 * @param hostOnly only at 127.0.0.1. The ports that Skep chooses are at the address of the host, so they are not in the way
 */
export function whyReserved(port: number, hostOnly = false): string | undefined {
  if (isChosen(port) && !hostOnly)
    return `Skep reserves ports ${chosenPorts.from} to ${chosenPorts.to} for containers`;
  return ownPorts.has(port) ? 'it is reserved for Skep' : undefined;
}
