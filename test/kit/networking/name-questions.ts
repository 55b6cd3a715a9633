/** DNS queries from a container, bypassing the search list. */
import type { NetworkEndpoint, Spots } from './spots.ts';

/** A length-prefixed DNS query for the address of `db`. */
const question = String.raw`\0\24\0\1\1\0\0\1\0\0\0\0\0\0\2db\0\0\1\0\1`;

/** Resolves `db` over UDP and TCP. Each result is an address or `NXDOMAIN`. */
export async function dbAt(spots: Spots, spot: NetworkEndpoint, server: string): Promise<string[]> {
  const udp = (await spots.at(spot, `nslookup -type=a db. ${server}`)).stdout;
  const tcp = await spots.at(
    spot,
    `(printf '${question}'; sleep 1) | timeout 20 nc ${server} 53 | od -An -v -tu1`,
  );
  const bytes = tcp.stdout.trim().split(/\s+/);
  // The sixth byte has the status, and an answer ends with the address.
  const overTcp = Number(bytes[5]) % 16 === 3 ? 'NXDOMAIN' : bytes.slice(-4).join('.');
  return [/NXDOMAIN|(?<=Name:.*\nAddress: )\S+/.exec(udp)?.[0] ?? udp, overTcp];
}
