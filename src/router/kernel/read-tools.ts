/** Reads what `ip`, `nft`, `conntrack` and `ss` print. */
import { z } from 'zod';
import type { ArrivedTry } from '../../api/status/port-tries.ts';
import type { Claim } from '../core/binding.ts';
import type { Route } from '../core/foreign-routes.ts';
import type { Chain } from '../core/network-doctor.ts';
import { triesKeptMs } from '../core/rules.ts';
import type { Listener } from '../kernel-port.ts';

const routesSchema = z.array(
  z.object({ dst: z.string(), dev: z.string().optional(), gateway: z.string().optional() }),
);

/** Parses the output of `ip -json route show table all`. */
export const readRoutes = (text: string): readonly Route[] => routesSchema.parse(JSON.parse(text || '[]'));

const chainsSchema = z.object({
  nftables: z.array(
    z.object({
      chain: z
        .object({
          family: z.string(),
          table: z.string(),
          name: z.string(),
          hook: z.string().optional(),
          policy: z.string().optional(),
        })
        .optional(),
    }),
  ),
});

/**
 * Parses `nft -j list chains` for input and forward chains with a drop policy. Skips the iptables table, where
 * network.sh adds its own rules.
 */
export const readDroppingChains = (text: string): readonly Chain[] =>
  chainsSchema.parse(JSON.parse(text)).nftables.flatMap(({ chain }) => {
    if (chain?.policy !== 'drop' || !['input', 'forward'].includes(chain.hook ?? '')) return [];
    const { family, table, name } = chain;
    const isIptables = family === 'ip' && ['filter', 'skep'].includes(table);
    return isIptables || !['ip', 'inet'].includes(family) ? [] : [{ family, table, name }];
  });

/** Parses `conntrack -L`. The second `src` on a line is the responding address. */
export function readConnections(text: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const [, address = ''] of text.matchAll(/^.*? src=\S+ .*? src=(\S+)/gm))
    counts.set(address, (counts.get(address) ?? 0) + 1);
  return counts;
}

/** Parses `conntrack -L` for the distinct destinations before NAT. */
export function readDestinations(text: string): { readonly address: string; readonly port: number }[] {
  const all = [...text.matchAll(/^.*? dst=(\S+) sport=\d+ dport=(\d+)/gm)];
  const places = all.map(
    ([, address = '', port]) => [`${address} ${port}`, { address, port: Number(port) }] as const,
  );
  return [...new Map(places).values()];
}

/** Parses the output of `nft list set bridge skep claims`. */
export const readClaims = (text: string): Claim[] =>
  [...text.matchAll(/"([^"]+)" \. ([\da-f:]{17})/g)].map(([, port = '', mac = '']) => ({ port, mac }));

/** Parses the output of `nft --numeric-protocol list set ip skep tries`. */
export function readTries(text: string): ArrivedTry[] {
  const elements = text.matchAll(/([\d.]+) \. (6|17) \. (\d+) .*?expires (?:(\d+)s)?(?:(\d+)ms)?/g);
  return [...elements].map(([, address = '', protocol, port, seconds = 0, ms = 0]) => ({
    address,
    protocol: protocol === '6' ? 'tcp' : 'udp',
    port: Number(port),
    ageMs: triesKeptMs - Number(seconds) * 1_000 - Number(ms),
  }));
}

const line = /^(tcp|udp)\s+\S+\s+\d+\s+\d+\s+(\S+):(\d+)\s+\S+(?:\s+users:\(\("([^"]*)")?/;

/** Parses the output of `ss -Hltunp`. */
export const readListeners = (text: string): readonly Listener[] =>
  text.split('\n').flatMap((one) => {
    const [, protocol, address, port, program = ''] = line.exec(one) ?? [];
    if (address === undefined) return [];
    return [{ protocol: protocol as Listener['protocol'], address, port: Number(port), program }];
  });
