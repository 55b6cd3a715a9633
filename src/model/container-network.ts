/** Optional container settings for DNS and networking. */

import { z } from 'zod';
import { isIp } from './ip.ts';
import { serviceNameSchema } from './service.ts';

export const hostNamePattern = /^[a-z\d_][\w-]*(\.[\w-]+)*$/i;
const hostName = z.string().max(253).regex(hostNamePattern, 'must be a hostname, such as example.org');

/** Used as a single label in hostnames, where case and dots are not significant. */
export const networkNameSchema = z
  .string()
  .max(62, 'must be at most 62 characters')
  .regex(
    /^[a-zA-Z0-9][\w.-]*$/,
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

export const containerNetworkShape = {
  /** `host` uses the host's network and requires `cell.allowOptions`. `none` disables networking. */
  networkMode: z.enum(['host', 'none']).optional(),
  /** Networks shared with other applications. Members can reach each other by name. */
  networks: z
    .array(
      z.strictObject({
        /** Name of the network. */
        name: networkNameSchema,
        /** Additional DNS names on this network. */
        aliases: z.array(serviceNameSchema).max(16).optional(),
      }),
    )
    // Old resolvers support six search domains, and the application uses one.
    .max(5)
    .optional(),
  /** Networks within the application. If set, it can reach only the application's services on these networks. */
  innerNetworks: z
    .array(
      z.string().regex(/^[\w.-]{1,128}$/, 'may only contain up to 128 letters, digits, ".", "_" and "-"'),
    )
    .max(32)
    .optional(),
  /** The container's domain name. */
  domainname: hostName.max(64).optional(),
  /** Extra `/etc/hosts` entries. */
  extraHosts: z
    .array(
      z.strictObject({
        /** A host name. */
        name: hostName,
        /** An IP address, `host-gateway` for its host, or `self` for the container itself. */
        address: z
          .string()
          .refine(
            (text) => text === 'host-gateway' || text === 'self' || isIp(text),
            'is not an IP address, host-gateway or self',
          ),
      }),
    )
    .max(256)
    .optional(),
  /** DNS servers for external names, replacing the host's. Only the first two are used. */
  dns: z.array(z.string().refine(isIp, 'is not an IP address')).min(1).max(3).optional(),
  /** DNS search domains, replacing the host's. */
  dnsSearch: z.array(hostName).max(5).optional(),
  /** Resolver options, such as `ndots:2`. */
  dnsOptions: z
    .array(z.string().regex(/^[a-z\d-]{1,32}(:\d{1,3})?$/, 'must be a DNS option, such as ndots:2'))
    .max(16)
    .optional(),
};
