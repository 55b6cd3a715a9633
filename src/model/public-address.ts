/** A public address is on one edge host at a time, and moves to another one when that host fails or leaves. */

import { z } from 'zod';
import { isIpv4, isIpv6 } from './ip.ts';

export const publicAddressesMax = 32;

export const publicIpSchema = z.string().refine(isIpv4, {
  error: ({ input }) =>
    isIpv6(String(input))
      ? 'is an IPv6 address, but floating IPs must be IPv4'
      : 'must be a single IPv4 address, such as 203.0.113.10',
});

export const interfaceSchema = z
  .string()
  .regex(/^\w[\w.-]{0,14}$/, 'must be a network interface, such as eth0');

export const wantedAddressSchema = z.object({
  address: publicIpSchema,
  /** Absent: each host takes the interface on the network of the address, or else that of its default route. */
  interface: interfaceSchema.optional(),
});
export type WantedAddress = Readonly<z.infer<typeof wantedAddressSchema>>;

/** VRRP tells addresses apart by this number. */
const routerId = z.number().int().min(1).max(255);

export const publicAddressSchema = z.object({
  ...wantedAddressSchema.shape,
  routerId,
  at: z.number(),
  by: z.string(),
});
export type PublicAddress = Readonly<z.infer<typeof publicAddressSchema>>;

/** One record holds all, because no two may have the same `routerId`. */
export const publicAddressesSchema = z.object({ v: z.literal(1), all: z.array(publicAddressSchema) });
export type PublicAddresses = Readonly<z.infer<typeof publicAddressesSchema>>;

/** What the servers ask of one host. */
export const addressDutySchema = z.object({
  ...wantedAddressSchema.shape,
  routerId,
  /** The highest one takes an address that nobody holds. Absent: this host must not hold it. */
  priority: z.number().int().min(1).max(254).optional(),
  /** The `via` of the host that gives the address up. It gets the packets of the connections that it has begun. */
  relayTo: publicIpSchema.optional(),
  /** `true`: this is no edge host any more, but it serves its last routes until another host holds the address. */
  keepsRoutes: z.boolean().optional(),
});
export type AddressDuty = Readonly<z.infer<typeof addressDutySchema>>;

/** What one host says in its presence. */
export const addressReportSchema = z.object({
  address: publicIpSchema,
  holds: z.boolean(),
  /** Its keepalived would take the address. */
  isReady: z.boolean(),
  /** It gave the address up a short time ago, and may still have connections. */
  isFinishing: z.boolean(),
  /** Why it cannot do its duty. */
  problem: z.string().max(256).optional(),
  interface: z.string().max(15).optional(),
  /** Its own address on that interface. */
  via: publicIpSchema.optional(),
  /** The `relayTo` of its duty, once it has acted on it. */
  relayTo: publicIpSchema.optional(),
});
export type AddressReport = Readonly<z.infer<typeof addressReportSchema>>;
