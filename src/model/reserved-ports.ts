/** The ports of hosts that operators cannot publish. */

/** Skep gives these ports of hosts to containers by itself. */
export const chosenPorts = { from: 20_000, to: 32_767 } as const;
/** The API, its store, the name servers, the question whether a host is there, and HAProxy in front of an old proxy. */
const ownPorts: ReadonlySet<number> = new Set([7_400, 7_401, 7_402, 7_453, 7_454, 7_455, 7_456]);

export const isChosen = (port: number): boolean => port >= chosenPorts.from && port <= chosenPorts.to;

/** Undefined: operators may use this port of the hosts. */
export function whyReserved(port: number): string | undefined {
  if (isChosen(port))
    return `Skep gives the ports ${chosenPorts.from} to ${chosenPorts.to} to containers by itself`;
  return ownPorts.has(port) ? 'Skep itself uses it' : undefined;
}
