/** The options of a container that are about names and networks. All may be absent. */

import { z } from 'zod';
import { isIp } from './ip.ts';
import { serviceNameSchema } from './service.ts';

export const hostNamePattern = /^[a-z\d_][\w-]*(\.[\w-]+)*$/i;
const hostName = z.string().max(253).regex(hostNamePattern, 'must be a hostname, such as example.org');

/** It becomes one word of host names, so capitals and dots make no difference there. */
export const networkNameSchema = z
  .string()
  .max(62, 'must be at most 62 characters')
  .regex(
    /^[a-zA-Z0-9][\w.-]*$/,
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

export const containerNetworkShape = {
  /** `host`: it uses the network of its host, which needs the setting `cell.allowOptions`. `none`: it has no network. */
  networkMode: z.enum(['host', 'none']).optional(),
  /** Networks that it shares with other applications. All who are on one find and reach each other. */
  networks: z
    .array(
      z.strictObject({
        /** Name of the network. */
        name: networkNameSchema,
        /** More names that it has there. */
        aliases: z.array(serviceNameSchema).max(16).optional(),
      }),
    )
    // Old resolvers search six domains, and the application is one.
    .max(5)
    .optional(),
  /** Networks inside its application. With this field, it reaches only the LRPs of the application that are on one of them. */
  innerNetworks: z
    .array(
      z.string().regex(/^[\w.-]{1,128}$/, 'may only contain up to 128 letters, digits, ".", "_" and "-"'),
    )
    .max(32)
    .optional(),
  /** The domain of its host name. */
  domainname: hostName.max(64).optional(),
  /** Lines for its `/etc/hosts`. */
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
  /** Name servers for all names but those of services, in the place of the host's. Only the first two are asked. */
  dns: z.array(z.string().refine(isIp, 'is not an IP address')).min(1).max(3).optional(),
  /** Domains to search, in the place of those of the host. */
  dnsSearch: z.array(hostName).max(5).optional(),
  /** Options of its resolver, such as `ndots:2`. */
  dnsOptions: z
    .array(z.string().regex(/^[a-z\d-]{1,32}(:\d{1,3})?$/, 'must be a DNS option, such as ndots:2'))
    .max(16)
    .optional(),
};
