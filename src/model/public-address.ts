/** A floating IP is held by one edge host at a time, and moves when that host fails or leaves. */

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
  /** By default, each host uses the interface on the address's network, or else that of its default route. */
  interface: interfaceSchema.optional(),
});
export type WantedAddress = Readonly<z.infer<typeof wantedAddressSchema>>;

/** The VRRP virtual router ID, which is unique per address. */
const routerId = z.number().int().min(1).max(255);

export const publicAddressSchema = z.object({
  ...wantedAddressSchema.shape,
  routerId,
  at: z.number(),
  by: z.string(),
});
export type PublicAddress = Readonly<z.infer<typeof publicAddressSchema>>;

/** All addresses share one record, so that each `routerId` stays unique. */
export const publicAddressesSchema = z.object({ v: z.literal(1), all: z.array(publicAddressSchema) });
export type PublicAddresses = Readonly<z.infer<typeof publicAddressesSchema>>;

/** A host's assignment for one public address. */
export const addressDutySchema = z.object({
  ...wantedAddressSchema.shape,
  routerId,
  /** The host with the highest priority claims an unassigned address. Omitted if this host must not hold it. */
  priority: z.number().int().min(1).max(254).optional(),
  /**
   * The `via` address of the host that is releasing the address. Packets for its existing connections are relayed
   * there.
   */
  relayTo: publicIpSchema.optional(),
  /** Set on a former edge host, which serves its last routes until another host takes over the address. */
  keepsRoutes: z.boolean().optional(),
});
export type AddressDuty = Readonly<z.infer<typeof addressDutySchema>>;

/** A host's reported status for one public address. */
export const addressReportSchema = z.object({
  address: publicIpSchema,
  holds: z.boolean(),
  /** Whether its keepalived is ready to take over the address. */
  isReady: z.boolean(),
  /** Whether it recently released the address and may still have connections. */
  isFinishing: z.boolean(),
  /** Why it cannot carry out its assignment. */
  problem: z.string().max(256).optional(),
  interface: z.string().max(15).optional(),
  /** The host's own address on that interface. */
  via: publicIpSchema.optional(),
  /** The `relayTo` from its assignment, once applied. */
  relayTo: publicIpSchema.optional(),
});
export type AddressReport = Readonly<z.infer<typeof addressReportSchema>>;
