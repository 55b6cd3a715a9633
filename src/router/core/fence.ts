/** The nftables rules that fence containers. On the bridge, they also cover traffic between containers on one host. */

/** Replaces the fence in one transaction. It has its own table, so it survives reloads of the service rules. */
export function fenceText(addresses: readonly string[], table: string): string {
  const reset = `table bridge ${table}\ndelete table bridge ${table}\n`;
  if (addresses.length === 0) return reset;

  return `${reset}table bridge ${table} {
  set fenced { type ipv4_addr; elements = { ${addresses.join(', ')} } }
  chain sent { type filter hook prerouting priority -290; ip saddr @fenced drop; }
  chain received { type filter hook postrouting priority -290; ip daddr @fenced drop; }
}
`;
}
