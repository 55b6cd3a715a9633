/** The rules that fence containers. On the bridge, they also cover traffic between containers on one host. */

import { ipv4Number } from '../../model/ipv4-range.ts';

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

/** A network interface, as `ip -json address show` lists it. */
export interface Link {
  readonly ifindex: number;
  readonly ifname: string;
  readonly master?: string;
  readonly addr_info?: readonly {
    readonly family: string;
    readonly local: string;
    readonly prefixlen: number;
  }[];
}

/** Each fence has its own tc priority, so they open and close independently. */
const priorities = { 'skep-fence': 7401, 'skep-gate': 7402 } as const;
export type FenceTable = keyof typeof priorities;

const isOnLink = ({ addr_info: own = [] }: Link, address: string): boolean =>
  own.some(
    ({ family, local, prefixlen }) =>
      family === 'inet' && (ipv4Number(local) ^ ipv4Number(address)) >>> (32 - prefixlen) === 0,
  );

/** Classic BPF that drops IPv4 frames from or to the addresses. Unlike u32 or flower, it needs no action module. */
function dropProgram(addresses: readonly string[]): string {
  const [source, destination] = [26, 30];
  const load = (offset: number) => `32 0 0 ${offset}`;
  const skipUnless = (address: string) => `21 0 1 ${ipv4Number(address)}`;
  const [drop, pass] = ['6 0 0 2', `6 0 0 ${2 ** 32 - 1}`];

  const checks = addresses.flatMap((address) => [skipUnless(address), drop]);
  const program = [load(source), ...checks, load(destination), ...checks, pass];
  return [program.length, ...program].join(',');
}

/**
 * The tc commands that repeat a fence on its bridges and all their ports, and those that remove it. Filtering the
 * neighbours' ports also covers a container whose own port does not exist yet.
 */
export function fenceFilters(
  addresses: readonly string[],
  table: FenceTable,
  links: readonly Link[],
): { add: string[]; remove: string[] } {
  const [add, remove]: [string[], string[]] = [[], []];

  for (const bridge of links.filter(({ ifname }) => ifname.startsWith('skep-'))) {
    const fenced = addresses.filter((address) => isOnLink(bridge, address));
    if (fenced.length === 0) continue;

    for (const { ifname, ifindex } of [bridge, ...links.filter(({ master }) => master === bridge.ifname)]) {
      // The index makes the text differ for a new interface with the same name.
      add.push(`qdisc replace dev ${ifname} clsact # ${ifindex}`);
      for (const direction of ['ingress', 'egress']) {
        const filter = `dev ${ifname} ${direction} protocol ip pref ${priorities[table]}`;
        add.push(`filter replace ${filter} handle 1 bpf direct-action bytecode "${dropProgram(fenced)}"`);
        remove.push(`filter delete ${filter}`);
      }
    }
  }
  return { add, remove };
}
