/** The mesh: a WireGuard interface on each host, whose address is the host's address in the cluster. */
import { z } from 'zod';
import { splitPort } from './address.ts';
import { cellIdSchema } from './ids.ts';
import { ipAddress } from './ip.ts';

/**
 * Has no hyphen, because the network rules treat any `skep-…` interface as a container bridge. Also used in
 * packaging/mesh.sh.
 */
export const meshInterface = 'skepwg';
/** The UDP port of WireGuard. */
export const defaultMeshPort = 7403;
export const defaultMeshRange = '198.18.0.0/16';
/** The interface MTU. WireGuard adds up to 80 bytes. */
export const meshMtu = 1280;

/** A WireGuard public key: 32 bytes in base64. */
export const meshKeySchema = z
  .string()
  .regex(/^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/, 'must be a WireGuard public key');

/** Strictly an IP address and port, because it is written into the WireGuard configuration. */
export const meshEndpointSchema = z
  .string()
  .max(64)
  .regex(/^[0-9a-f.:[\]]+$/, 'must be an IP address with a port')
  .refine((text) => {
    const { host = '', port = 0 } = splitPort(text) ?? {};
    return ipAddress(host) === host && port >= 1 && port <= 65_535;
  }, 'must be an IP address with a port');

export const meshRangeSchema = z.cidrv4({ error: 'must be a range such as 198.18.0.0/16' });

/** A host of the mesh. A cluster without such records has no mesh. */
export const meshHostSchema = z.object({
  v: z.literal(1),
  name: cellIdSchema,
  publicKey: meshKeySchema,
  /** The host's address in the cluster. */
  address: z.ipv4(),
  /** The mesh's IP range, which is the same for all hosts. */
  range: meshRangeSchema,
  /** Its WireGuard endpoint, such as `203.0.113.5:7403`. Omitted if it is behind NAT. */
  endpoint: meshEndpointSchema.optional(),
  /** Whether an admin has requested a new key that the host has not generated yet. */
  needsNewKey: z.boolean().optional(),
});
export type MeshHost = z.infer<typeof meshHostSchema>;
