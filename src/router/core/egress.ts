/**
 * Translates Diego's egress rules into nftables rules. Each container has its own chain, named after its address and
 * written before it starts.
 */
import type { EgressRule } from '../../model/service.ts';
import { addressRange, addressText, mergeRanges } from './ranges.ts';

const lastAddress = 2 ** 32 - 1;

/** Returns the rules of a container's chain. Unmatched traffic is rejected. */
export function egressChain(rules: readonly EgressRule[]): string[] {
  return [
    // Published ports are open to all containers of the cluster.
    'ip daddr @cells meta l4proto . th dport @published accept',
    ...rules.flatMap((rule) => chainRule(rule) ?? []),
    'goto refuse',
  ];
}

/** Converts an egress rule to an nftables rule. Undefined if it allows nothing. */
function chainRule({ protocol, destinations, ports }: EgressRule): string | undefined {
  const ranges = mergeRanges(destinations.flatMap((one) => addressRange(one) ?? []));
  const allowed = protocolMatch(protocol, ports);
  if (ranges.length === 0 || allowed === undefined) return undefined;
  const isAll = ranges.some(({ from, to }) => from === 0 && to === lastAddress);
  const to = isAll ? '' : `ip daddr { ${ranges.map(addressText).join(', ')} } `;
  return `${to}${allowed}accept`;
}

function protocolMatch(protocol: EgressRule['protocol'], ports: EgressRule['ports']): string | undefined {
  if (protocol === 'icmp') return 'meta l4proto icmp ';
  if (ports === undefined) return protocol === 'all' ? '' : `meta l4proto ${protocol} `;
  const ranges = mergeRanges(ports.filter(({ from, to }) => from <= to));
  if (ranges.length === 0) return undefined;
  const list = ranges.map(({ from, to }) => (from === to ? from : `${from}-${to}`)).join(', ');
  return `meta l4proto ${protocol === 'all' ? '{ tcp, udp }' : protocol} th dport { ${list} } `;
}
