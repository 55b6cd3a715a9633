/** The configuration that servers send to edge hosts, and the traffic reports that they get back. */

import { z } from 'zod';
import { networkRangeSchema } from '../../model/ip.ts';
import { addressDutySchema } from '../../model/public-address.ts';
import { frontSchema, type RouteSpec, routeHostSchema, routeSpecSchema } from '../../model/route.ts';

const listedRouteSchema = routeSpecSchema.extend({
  /** A 0.5.0 server sends the target weights here for some routes, and zeroes in `targets`. */
  weights: z.array(z.number().int().min(0).max(256)).optional(),
});
type ListedRoute = Readonly<z.infer<typeof listedRouteSchema>>;

export const reopened = ({ weights, ...route }: ListedRoute): RouteSpec => ({
  ...route,
  targets: route.targets.map((one, at) => ({ ...one, weight: weights?.[at] ?? one.weight })),
});

/** Always sent in full. Target addresses and instances come from the service list. */
export const edgeListSchema = z.object({
  /** Empty unless the recipient is an edge host. */
  routes: z.array(listedRouteSchema),
  /** Excludes private keys. The host requests each certificate whose `serial` it does not have. */
  certificates: z.array(z.object({ name: z.string(), hosts: z.array(routeHostSchema), serial: z.string() })),
  /** Thumbprint of the ACME account key, which lets any edge host answer any challenge. */
  acmeThumbprint: z
    .string()
    .regex(/^[\w-]{43}$/)
    .optional(),
  /** Hostnames whose certificates Skep orders through ACME. */
  acmeHosts: z.array(routeHostSchema).optional(),
  /** Load balancers in front of the edge hosts. Their connections begin with the PROXY protocol. */
  proxyFrom: z.array(networkRangeSchema),
  addresses: z.array(addressDutySchema).optional(),
  front: frontSchema.optional(),
});
export type EdgeList = Readonly<z.infer<typeof edgeListSchema>>;

export const needsProxy = ({ routes, front }: EdgeList): boolean => routes.length > 0 || front !== undefined;

export const trafficShape = {
  /** Requests per second over the last few seconds. For TCP, new connections per second. */
  rate: z.number().min(0),
  /** Requests per second that returned 5xx or found no instance. */
  errorRate: z.number().min(0),
  /** Mean time to the start of the response. */
  latencyMs: z.number().min(0),
  /** In-flight requests, including those waiting for an instance. */
  open: z.number().int().min(0),
};

/** One row for each route and target that has clients. */
export const edgeTrafficSchema = z.array(
  z.object({
    route: z.string(),
    guid: z.string(),
    ...trafficShape,
    /** Only for routes with `perInstance` or `sticky`. */
    instances: z.array(z.object({ index: z.number().int(), ...trafficShape })).optional(),
  }),
);
export type EdgeTraffic = Readonly<z.infer<typeof edgeTrafficSchema>>;

/**
 * A part of its configuration that an edge host is not serving. Without `route`, `port` or `certificate`, applies to
 * all of it.
 */
export const edgeGapSchema = z.object({
  route: z.string().max(600).optional(),
  port: z.number().int().optional(),
  certificate: z.string().max(253).optional(),
  reason: z.string().max(500),
  /** True if the host is still applying the change and nothing has failed. */
  isUnderWay: z.boolean().optional(),
});
export type EdgeGap = Readonly<z.infer<typeof edgeGapSchema>>;
/** The maximum number of gaps reported. Certificate gaps come last, in list order. */
export const edgeGapsMax = 500;

export const notShownYet = (name: string): string => `HAProxy has not loaded certificate ${name} yet`;

/** Identifies a version of the list. `epoch` is the time of the last restore, which resets revisions. */
const markSchema = z.object({ epoch: z.number(), revision: z.number(), digest: z.string().max(64) });
export type ListMark = Readonly<z.infer<typeof markSchema>>;

type Place = Omit<ListMark, 'digest'>;

export const isNewerList = (one: Place, other: Place | undefined): boolean =>
  other === undefined || (one.epoch - other.epoch || one.revision - other.revision) > 0;

/** Sent only to hosts that have sent `traffic` on this connection, because other hosts would disconnect. */
export const edgeMessageSchema = z.object({
  type: z.literal('edge'),
  mark: markSchema,
  list: edgeListSchema,
});
export type EdgeMessage = Readonly<z.infer<typeof edgeMessageSchema>>;

export const trafficMessageSchema = z.object({
  type: z.literal('traffic'),
  /** The list that the host serves. It may be loading a newer one. */
  holds: markSchema.optional(),
  rows: edgeTrafficSchema,
  /** Why the proxy does not work. */
  problem: z.string().max(500).optional(),
  /** Gaps in the list being served. */
  gaps: z.array(edgeGapSchema).max(edgeGapsMax).optional(),
});
export type TrafficMessage = Readonly<z.infer<typeof trafficMessageSchema>>;
