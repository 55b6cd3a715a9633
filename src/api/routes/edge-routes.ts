/** The API for routes and edge hosts. Responses never include password hashes. */
import { z } from 'zod';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import {
  edgeSettingsSchema,
  routeShape as field,
  forwardAuthSchema,
  frontSchema,
  routeTargetSchema,
} from '../../model/route.ts';
import { serviceTraceSchema } from '../networking/service-shapes.ts';
import { paths } from '../paths.ts';
import { routeCertificateViewSchema } from './certificate-view.ts';
import { edgeGapSchema, trafficShape } from './edge-shapes.ts';

/** `shop.example.com/api`, or for TCP `:5432` or `db.example.com:443`. */
const name = z.string().min(1).max(2_048);
const port = routeTargetSchema.shape.port.optional();
const weight = routeTargetSchema.shape.weight.unwrap().optional();
/** Target services, each with a `guid` and an optional `port` and `weight`. */
const targets = z
  .array(z.strictObject({ guid: processGuidSchema, port, weight }))
  .min(1)
  .max(16);

const changeSchema = z.strictObject({
  name,
  targets: targets.optional(),
  /** Default port for the targets. */
  port,
  https: field.https.unwrap().optional(),
  stripPath: field.stripPath,
  sticky: field.sticky,
  perInstance: field.perInstance,
  timeoutMs: field.timeoutMs.nullable(),
  maxBodyBytes: field.maxBodyBytes.nullable(),
  rateLimit: field.rateLimit.nullable(),
  users: field.users.unwrap().min(1).nullish(),
  /** Names of users to remove. */
  removeUsers: z.array(z.string().max(64)).max(256).optional(),
  allowFrom: field.allowFrom.unwrap().min(1).nullish(),
  requestHeaders: field.requestHeaders.nullable(),
  responseHeaders: field.responseHeaders.nullable(),
  proxyProtocol: field.proxyProtocol.nullable(),
  http2: field.http2,
  trustedProxies: field.trustedProxies.nullable(),
  rewrite: field.rewrite.nullable(),
  /** Without `guid`, only `headers` changes. */
  forwardAuth: forwardAuthSchema
    .partial()
    .extend({ path: forwardAuthSchema.shape.path.unwrap().optional() })
    .nullish(),
});
export type RouteChange = z.infer<typeof changeSchema>;

const trafficSchema = z.object(trafficShape);
export type Traffic = Readonly<z.infer<typeof trafficSchema>>;

const routeViewSchema = z.object({
  name: z.string(),
  ...field,
  users: z.array(z.string()).optional(),
  targets: z.array(
    z.object({
      ...routeTargetSchema.shape,
      ready: z.number().int(),
      /** Omitted if the service does not exist. */
      wanted: z.number().int().optional(),
      traffic: trafficSchema.optional(),
      instances: z.array(z.object({ index: z.number().int(), ...trafficShape })).optional(),
    }),
  ),
  /** Total across all edge hosts. Omitted if none reports traffic. */
  traffic: trafficSchema.optional(),
  /** Omitted if the route needs no certificate. */
  certificate: routeCertificateViewSchema.optional(),
  /** Why some or all requests are failing. */
  problem: z.string().optional(),
  /** Set if its instances are on hosts that are down, or do not accept connections. */
  isDown: z.boolean().optional(),
  at: z.number(),
  by: z.string(),
});
export type RouteView = Readonly<z.infer<typeof routeViewSchema>>;

const edgeViewSchema = z.object({
  /** A host without `address` is offline. */
  hosts: z.array(
    z.object({
      cellId: cellIdSchema,
      address: z.string().optional(),
      problem: z.string().optional(),
      /** `current`: it serves the newest routes, except for its `gaps`. `unable`: it has no service addresses. */
      state: z.enum(['current', 'behind', 'failed', 'unable', 'away']).optional(),
      gaps: z.array(edgeGapSchema).optional(),
    }),
  ),
  /** True if no edge hosts are configured, so the servers are used. */
  areServers: z.boolean(),
  proxyFrom: z.array(z.string()),
  /** Set if the edge hosts sit in front of an existing proxy, which sees all clients as coming from `source`. */
  front: frontSchema.extend({ source: z.string() }).optional(),
  /** The source addresses of proxied requests, as seen by instances. */
  trust: z.array(z.string()),
  /** Why there is no edge host. */
  problem: z.string().optional(),
});
export type EdgeView = Readonly<z.infer<typeof edgeViewSchema>>;

const listSchema = z.object({
  rows: z.array(routeViewSchema),
  edge: edgeViewSchema,
  /** The state revision of this response. */
  revision: z.number().optional(),
});
export type RouteList = Readonly<z.infer<typeof listSchema>>;

const notes = z.array(z.string());
const saved = z.object({ revision: z.number(), route: routeViewSchema, notes });

export const edgeRoutes = {
  /** Lists routes, their metrics and the edge hosts. Filter by route with `name`, or by service with `guid`. */
  listRoutes: {
    ...paths.listRoutes,
    query: z.object({
      name: name.optional(),
      /** Filters routes by service. */
      guid: processGuidSchema.optional(),
      /** Revision that an edge host must have loaded to be `current`. Defaults to the latest. */
      since: z.coerce.number().int().min(0).optional(),
    }),
    response: listSchema,
  },
  /**
   * Adds a route, or updates its settings if it already targets the same services. Fails with `ResourceExists` if it
   * targets others.
   */
  addRoute: { ...paths.addRoute, body: changeSchema.extend({ targets }), response: saved },
  /**
   * Changes a route. Omitted fields are unchanged, and `null` removes a setting. Users and headers are added or
   * replaced by name.
   */
  changeRoute: { ...paths.changeRoute, body: changeSchema, response: saved },
  /** Removes a route. */
  removeRoute: {
    ...paths.removeRoute,
    query: z.object({ name }),
    response: z.object({ revision: z.number() }),
  },
  /** Validates a route without adding it. The service does not need to exist yet. */
  checkRoute: {
    ...paths.checkRoute,
    query: z.object({
      name,
      /** Service name. */
      guid: processGuidSchema,
    }),
    response: z.object({ name: z.string() }),
  },
  /** Traces a request for a hostname or URL to the instances. */
  traceRoute: {
    ...paths.traceRoute,
    query: z.object({
      name,
      /** Also tests a connection to each edge host from another host. */
      tryPorts: z.stringbool().default(false),
    }),
    response: z.object({ route: routeViewSchema, steps: serviceTraceSchema.shape.steps }),
  },
  /** Sets the edge hosts and upstream load balancers. Use `null` to select the servers. Omitted fields are unchanged. */
  setEdge: {
    ...paths.setEdge,
    body: z.strictObject({
      hosts: edgeSettingsSchema.shape.hosts.nullable(),
      proxyFrom: edgeSettingsSchema.shape.proxyFrom.unwrap().optional(),
      /** Shares ports 80 and 443 with an existing proxy. Use `null` to disable. */
      front: frontSchema.nullish(),
    }),
    response: z.object({ revision: z.number(), notes }),
  },
} as const;
