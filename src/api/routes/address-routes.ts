/** Routes for the public addresses that move between edge hosts. */
import { z } from 'zod';
import { interfaceSchema, publicAddressSchema, publicIpSchema } from '../../model/public-address.ts';
import { paths } from '../paths.ts';

const params = z.object({ address: publicIpSchema });

const addressViewSchema = z.object({
  ...publicAddressSchema.shape,
  /** The hosts that report holding the address. There should be exactly one. */
  holders: z.array(z.object({ host: z.string(), interface: z.string().optional() })),
  /** The hosts that can take over the address. */
  standby: z.array(z.string()),
  /** Edge hosts whose agent is offline. Their keepalived may still be running. */
  away: z.array(z.string()),
  problems: z.array(z.string()),
});
export type AddressView = z.infer<typeof addressViewSchema>;

export const addressRoutes = {
  /** Lists floating IPs and their hosts. `removed` lists hosts that still hold a deleted address. */
  listAddresses: {
    ...paths.listAddresses,
    response: z.object({
      rows: z.array(addressViewSchema),
      removed: z.array(z.object({ address: z.string(), host: z.string() })).optional(),
    }),
  },
  /** Adds a floating IP. The edge hosts first check that it is unused, unless `force` is set. */
  addAddress: {
    ...paths.addAddress,
    params,
    body: z.strictObject({
      /** Network interface to use. By default, each host chooses one. */
      interface: interfaceSchema.optional(),
      /** Skips checking that the address is unused. */
      force: z.boolean().default(false),
    }),
    response: z.object({ revision: z.number() }),
  },
  /** Removes a floating IP. */
  removeAddress: { ...paths.removeAddress, params, response: z.object({ revision: z.number() }) },
} as const;
