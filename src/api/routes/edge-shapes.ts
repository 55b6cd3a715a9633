/** What servers tell an edge host, and what it tells them about its clients. */

import { z } from 'zod';
import { networkRangeSchema } from '../../model/ip.ts';
import { addressDutySchema } from '../../model/public-address.ts';
import {
  frontSchema,
  hasLaterFields,
  type RouteSpec,
  routeHostSchema,
  routeSpecSchema,
} from '../../model/route.ts';

const listedRouteSchema = routeSpecSchema.extend({
  /** The true weights of the targets: see `closedForOlder`. */
  weights: z.array(z.number().int().min(0).max(256)).optional(),
});
type ListedRoute = Readonly<z.infer<typeof listedRouteSchema>>;

/**
 * A host of an older release drops the fields that it does not know, such as the login. It also drops `weights`, sees no
 * target with a share, and closes the route. That holds whatever the server believes about the host's release.
 */
export const closedForOlder = (route: RouteSpec): ListedRoute =>
  hasLaterFields(route)
    ? {
        ...route,
        targets: route.targets.map((one) => ({ ...one, weight: 0 })),
        weights: route.targets.map(({ weight }) => weight),
      }
    : route;

export const reopened = ({ weights, ...route }: ListedRoute): RouteSpec => ({
  ...route,
  targets: route.targets.map((one, at) => ({ ...one, weight: weights?.[at] ?? one.weight })),
});

/** Always whole. The list of services has the addresses and instances of the targets. */
export const edgeListSchema = z.object({
  /** Empty for a host that is no edge host. */
  routes: z.array(listedRouteSchema),
  /** Without their keys. The host asks for each one whose `serial` it does not have. */
  certificates: z.array(z.object({ name: z.string(), hosts: z.array(routeHostSchema), serial: z.string() })),
  /** Of the key of the ACME account. With it, every edge host can answer every challenge. */
  acmeThumbprint: z
    .string()
    .regex(/^[\w-]{43}$/)
    .optional(),
  /** The names whose certificates Skep orders by ACME. Absent: the server is older. */
  acmeHosts: z.array(routeHostSchema).optional(),
  /** Load balancers in front of the edge hosts. Their connections begin with the PROXY protocol. */
  proxyFrom: z.array(networkRangeSchema),
  addresses: z.array(addressDutySchema).optional(),
  front: frontSchema.optional(),
});
export type EdgeList = Readonly<z.infer<typeof edgeListSchema>>;

export const needsProxy = ({ routes, front }: EdgeList): boolean => routes.length > 0 || front !== undefined;

export const trafficShape = {
  /** Requests a second in the last seconds. For TCP, new connections. */
  rate: z.number().min(0),
  /** Of these, the ones that got a status of 5xx or found no instance. */
  errorRate: z.number().min(0),
  /** Mean time until an answer begins. */
  latencyMs: z.number().min(0),
  /** Requests that are open now, with those that wait for an instance. */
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

/** A part of its list that an edge host does not serve. Without `route`, `port` and `certificate` it is the whole list. */
export const edgeGapSchema = z.object({
  route: z.string().max(600).optional(),
  port: z.number().int().optional(),
  certificate: z.string().max(253).optional(),
  reason: z.string().max(500),
  /** `true`: nothing has failed, and the host is still at it. */
  isUnderWay: z.boolean().optional(),
});
export type EdgeGap = Readonly<z.infer<typeof edgeGapSchema>>;
/** The gaps of certificates come last, in the order of the list. Those beyond this number are left out. */
export const edgeGapsMax = 500;

export const notShownYet = (name: string): string => `HAProxy has not loaded certificate ${name} yet`;

/** Names a list. `epoch` is the time of the last restore, after which revisions began again. */
const markSchema = z.object({ epoch: z.number(), revision: z.number(), digest: z.string().max(64) });
export type ListMark = Readonly<z.infer<typeof markSchema>>;

type Place = Omit<ListMark, 'digest'>;

export const isNewerList = (one: Place, other: Place | undefined): boolean =>
  other === undefined || (one.epoch - other.epoch || one.revision - other.revision) > 0;

/** Only cells that have sent `traffic` on this connection get it, because others disconnect. */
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
  /** Of the list that it holds. Absent: the host has release 0.1.0. */
  gaps: z.array(edgeGapSchema).max(edgeGapsMax).optional(),
});
export type TrafficMessage = Readonly<z.infer<typeof trafficMessageSchema>>;
