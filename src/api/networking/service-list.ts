/**
 * The service list that servers send to every cell: names, addresses and instance locations. Cells build their kernel
 * rules from it. It is sent in parts and applies only after the last one, because a partial list would cut off clients.
 */
import { z } from 'zod';
import { cellIdSchema, domainNameSchema, processGuidSchema } from '../../model/ids.ts';
import { protocolSchema, publishedPortSchema } from '../../model/service.ts';

const portNumber = z.number().int().min(1).max(65_535);

export const listedInstanceSchema = z.object({
  index: z.number().int().min(0),
  instanceGuid: z.string(),
  cell: cellIdSchema,
  /** Whether the instance can receive new connections. */
  ready: z.boolean(),
  /** The instance's own address, if `nameInstances` is set. */
  address: z.string().optional(),
  ports: z.array(
    z.object({
      containerPort: portNumber,
      hostPort: portNumber,
      protocol: protocolSchema,
      /** The port that the instance actually listens on, while an update changes `containerPort`. */
      targetPort: portNumber.optional(),
    }),
  ),
});
export type ListedInstance = Readonly<z.infer<typeof listedInstanceSchema>>;

export const listedServiceSchema = z.object({
  guid: processGuidSchema,
  /** The service's application. */
  application: domainNameSchema,
  address: z.string(),
  /** Its names within the application, primary name first. */
  names: z.array(z.string()),
  /** True if the names were set explicitly. They take precedence over derived names. */
  named: z.boolean().optional(),
  /** True if its names resolve to the addresses of its ready instances. */
  dnsrr: z.boolean().optional(),
  /** The networks that it shares with other applications, and its aliases there. */
  networks: z.array(z.object({ name: z.string(), aliases: z.array(z.string()).optional() })).optional(),
  /** The service's creation time, set with `networks`. On a shared network, the oldest service wins a name conflict. */
  since: z.number().optional(),
  /** The application networks that the service is attached to. */
  innerNetworks: z.array(z.string()).optional(),
  publish: z.array(publishedPortSchema).optional(),
  /** Running instances, ordered by index. */
  instances: z.array(listedInstanceSchema),
});
export type ListedService = Readonly<z.infer<typeof listedServiceSchema>>;

export const listedCellSchema = z.object({
  cell: cellIdSchema,
  /** The address at which its host ports are reachable. */
  address: z.string(),
  /** The host is unresponsive, so it gets no new connections. */
  silent: z.boolean().optional(),
  /** The agent is offline, but its instances may still be running. */
  lost: z.boolean().optional(),
});
export type ListedCell = Readonly<z.infer<typeof listedCellSchema>>;

/** An incremental update to a known service's instances. An LRP may have thousands, and few change at a time. */
export const changedInstancesSchema = z.object({
  guid: processGuidSchema,
  /** New and changed instances. */
  instances: z.array(listedInstanceSchema),
  /** The GUIDs of instances that have ended. */
  gone: z.array(z.string()),
});
export type ChangedInstances = Readonly<z.infer<typeof changedInstancesSchema>>;

/** A service list update that a server sends to a host. */
export const servicesMessageSchema = z.object({
  type: z.literal('services'),
  /** The store revision that the list reflects after this message. */
  revision: z.number(),
  /** Time of the last store restore. See `assignments`. */
  epoch: z.number().optional(),
  /** True if this message starts a new list. */
  full: z.boolean(),
  /** False if more parts follow, in which case the new list must not be applied yet. */
  last: z.boolean(),
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  range: z.string(),
  /** New and changed cells. */
  cells: z.array(listedCellSchema).optional(),
  /** Hosts that were removed from the list. */
  goneCells: z.array(cellIdSchema).optional(),
  /** New services, and those whose names or published ports changed, with their instances. */
  services: z.array(listedServiceSchema),
  /** Instance changes. Applied after `services`, and may refer to one of them. */
  changes: z.array(changedInstancesSchema).optional(),
  /** Services that were removed from the list. */
  gone: z.array(processGuidSchema),
});
export type ServicesMessage = Readonly<z.infer<typeof servicesMessageSchema>>;

/**
 * Cell → server. The first message on a connection requests the list. Sent only to servers that advertise `services` in
 * their welcome, because others would disconnect.
 */
export const routingMessageSchema = z.object({
  type: z.literal('routing'),
  /** The list revision that this host's rules reflect, or 0 if it has no rules yet. */
  revision: z.number(),
  /** The `epoch` of that list. */
  epoch: z.number().optional(),
  /** Unresponsive neighbouring hosts. */
  silent: z.array(cellIdSchema).max(16),
});
export type RoutingMessage = Readonly<z.infer<typeof routingMessageSchema>>;
export type Routing = Omit<RoutingMessage, 'type'>;
