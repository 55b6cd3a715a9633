/** The settings of the mesh. The comment above a field is its description in docs/reference/settings.md. */
import { z } from 'zod';
import { networkRange } from '../../../model/ip.ts';
import { ipv4Overlaps, ipv4Range, ipv4RangeText } from '../../../model/ipv4-range.ts';
import { defaultMeshPort, defaultMeshRange } from '../../../model/mesh.ts';
import { endpointOf } from '../../../model/mesh-range.ts';
import { defaultServiceRange } from '../../../model/service.ts';

function isUsable(text: string): boolean {
  if (networkRange(text) !== text) return false;
  const range = ipv4Range(text);
  return ipv4RangeText(range) === text && range.bits >= 8 && range.bits <= 24;
}

const reserved = [defaultServiceRange, '0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'];

export const meshSettingsSchema = z.strictObject({
  /** IP address that other hosts connect to, with an optional forwarded UDP port. Omit it for a host behind NAT. */
  endpoint: z
    .string()
    .refine(
      (text) => endpointOf(text, defaultMeshPort) !== undefined,
      'must be an IP address that other hosts can reach, such as 203.0.113.5 or 203.0.113.5:7403',
    )
    .optional(),
  /** WireGuard UDP port. */
  port: z
    .number()
    .int()
    .min(1, 'must be between 1 and 65535')
    .max(65_535, 'must be between 1 and 65535')
    .default(defaultMeshPort),
  /** IP range for the mesh. Used only by the host that creates the cluster. */
  range: z
    .string()
    .refine(isUsable, { message: 'must be a range from /8 to /24, such as 10.213.0.0/16', abort: true })
    .refine(
      (text) => !reserved.some((one) => ipv4Overlaps(ipv4Range(one), ipv4Range(text))),
      `must not overlap the service range (${defaultServiceRange}) or the loopback, link-local or multicast ranges`,
    )
    .default(defaultMeshRange),
});

interface Settings {
  readonly mesh?: unknown;
  readonly address: string;
  readonly insecure: boolean;
  readonly etcdEndpoints: readonly string[];
}

/** Finds settings that are incompatible with a mesh. */
export function meshProblems({ mesh, address, insecure, etcdEndpoints }: Settings) {
  if (mesh === undefined) return [];
  const all = [
    [address !== '127.0.0.1', 'address', "the cluster assigns the host's address"],
    [insecure, 'insecure', 'hosts need certificates to register their WireGuard keys'],
    [etcdEndpoints.length > 0, 'etcdEndpoints', 'addresses are assigned when hosts join through a server'],
  ] as const;
  return all
    .filter(([isSet]) => isSet)
    .map(([, name, why]) => ({ path: [name], reason: `cannot be used with "mesh": ${why}` }));
}
