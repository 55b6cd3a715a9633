/**
 * A client that is waiting for a dead server sends nothing, so it can hang for hours. A SYN on its connection makes it
 * send an ACK (RFC 5961), which gets a reset if the server is gone. A working connection is unaffected.
 */

export interface TcpFlow {
  readonly client: string;
  readonly clientPort: number;
  /** The server address as the client sees it, before NAT. */
  readonly server: string;
  readonly serverPort: number;
}

/** Reads the output of `conntrack`. */
export const establishedFlows = (text: string): TcpFlow[] =>
  [...text.matchAll(/ ESTABLISHED src=([\d.]+) dst=([\d.]+) sport=(\d+) dport=(\d+)/g)].map(
    ([, client = '', server = '', clientPort, serverPort]) => ({
      client,
      clientPort: Number(clientPort),
      server,
      serverPort: Number(serverPort),
    }),
  );

/** Rules that make this host's SYN to each client appear to come from that client's server. */
export function nudgeText(flows: readonly TcpFlow[]): string {
  const reset = 'table ip skep-nudge\ndelete table ip skep-nudge\n';
  if (flows.length === 0) return reset;

  const rules = flows.map(
    ({ client, clientPort, server, serverPort }) =>
      `ip daddr ${client} tcp dport ${clientPort} notrack ip saddr set ${server} tcp sport set ${serverPort} accept`,
  );
  return `${reset}table ip skep-nudge {
  chain output {
    type filter hook output priority raw
    tcp flags != syn accept
    ${rules.join('\n    ')}
  }
}
`;
}
