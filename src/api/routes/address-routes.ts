/** Routes for the public addresses that move between edge hosts. */
import { z } from 'zod';
import { interfaceSchema, publicAddressSchema, publicIpSchema } from '../../model/public-address.ts';
import { paths } from '../paths.ts';

const params = z.object({ address: publicIpSchema });

const addressViewSchema = z.object({
  ...publicAddressSchema.shape,
  /** The hosts that say they hold it. It should be one. */
  holders: z.array(z.object({ host: z.string(), interface: z.string().optional() })),
  /** The hosts that can hold it next. */
  standby: z.array(z.string()),
  /** Edge hosts whose agent is away. Their keepalived may run on. */
  away: z.array(z.string()),
  problems: z.array(z.string()),
});
export type AddressView = z.infer<typeof addressViewSchema>;

export const addressRoutes = {
  /** The public addresses, and which host holds each. `removed`: hosts that still hold an address that was removed. */
  listAddresses: {
    ...paths.listAddresses,
    response: z.object({
      rows: z.array(addressViewSchema),
      removed: z.array(z.object({ address: z.string(), host: z.string() })).optional(),
    }),
  },
  /** Keeps an address on one edge host. Unless `force` is set, the edge hosts first check that it is free. */
  addAddress: {
    ...paths.addAddress,
    params,
    body: z.strictObject({
      /** The network interface that gets it. Absent: each host chooses. */
      interface: interfaceSchema.optional(),
      /** `true`: do not check that it is free. */
      force: z.boolean().default(false),
    }),
    response: z.object({ revision: z.number() }),
  },
  /** Takes the address away from the edge hosts. */
  removeAddress: { ...paths.removeAddress, params, response: z.object({ revision: z.number() }) },
} as const;
