/** The ports of hosts that operators cannot publish. */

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
/** The API, etcd (two ports), the mesh, volume copies, DNS, the liveness probe, and HAProxy in front of an old proxy. */
const ownPorts: ReadonlySet<number> = new Set([
  7_400,
  7_401,
  7_402,
  7_403,
  7_404,
  7_453,
  alivePort,
  7_455,
  7_456,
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
