/**
 * The list of services that servers send to every cell: names, addresses, and where the instances are. A cell makes the
 * rules of its kernel from it. It comes in parts, and only the last part makes it valid: a list that lacks services
 * would cut off their clients.
 */
import { z } from 'zod';
import { cellIdSchema, domainNameSchema, processGuidSchema } from '../../model/ids.ts';
import { protocolSchema, publishedPortSchema } from '../../model/service.ts';

const portNumber = z.number().int().min(1).max(65_535);

export const listedInstanceSchema = z.object({
  index: z.number().int().min(0),
  instanceGuid: z.string(),
  cell: cellIdSchema,
  /** New connections may go to it. */
  ready: z.boolean(),
  /** Its own address, with `nameInstances`. */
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
  /** Its domain. */
  application: domainNameSchema,
  address: z.string(),
  /** In its application, the main one first. */
  names: z.array(z.string()),
  /** `true`: the names are its own choice. They win over those that were made from the names of LRPs. */
  named: z.boolean().optional(),
  /** `true`: its names have the addresses of its ready instances. */
  dnsrr: z.boolean().optional(),
  /** The networks that it shares with other applications, and its aliases there. */
  networks: z.array(z.object({ name: z.string(), aliases: z.array(z.string()).optional() })).optional(),
  /** With `networks`: when its LRP was created. There the oldest service gets a name that several have. */
  since: z.number().optional(),
  /** The networks inside its application that it is on. */
  innerNetworks: z.array(z.string()).optional(),
  publish: z.array(publishedPortSchema).optional(),
  /** Those that run, by index. */
  instances: z.array(listedInstanceSchema),
});
export type ListedService = Readonly<z.infer<typeof listedServiceSchema>>;

export const listedCellSchema = z.object({
  cell: cellIdSchema,
  /** Where its host ports are. */
  address: z.string(),
  /** Its host does not answer, so no new connection goes there. */
  silent: z.boolean().optional(),
  /** Its agent is away. Instances that it left may still run. */
  lost: z.boolean().optional(),
});
export type ListedCell = Readonly<z.infer<typeof listedCellSchema>>;

/** Some instances of a service that the cell knows already. An LRP may have thousands, and few change at a time. */
export const changedInstancesSchema = z.object({
  guid: processGuidSchema,
  /** New and changed ones. */
  instances: z.array(listedInstanceSchema),
  /** The instance guids of those that ended. */
  gone: z.array(z.string()),
});
export type ChangedInstances = Readonly<z.infer<typeof changedInstancesSchema>>;

/** Server → cell. */
export const servicesMessageSchema = z.object({
  type: z.literal('services'),
  /** The revision of the store that the list equals after this message. */
  revision: z.number(),
  /** When the store was restored last: see `assignments`. */
  epoch: z.number().optional(),
  /** `true`: a new list begins. */
  full: z.boolean(),
  /** `false`: more parts follow, and nothing of the new list is valid yet. */
  last: z.boolean(),
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  range: z.string(),
  /** New and changed cells. */
  cells: z.array(listedCellSchema).optional(),
  /** Cells that are no longer there. */
  goneCells: z.array(cellIdSchema).optional(),
  /** New services, and those whose names or published ports changed, with their instances. */
  services: z.array(listedServiceSchema),
  /** What changed in other services. It comes after `services`, and may be about one of them. */
  changes: z.array(changedInstancesSchema).optional(),
  /** Services that are no longer there. */
  gone: z.array(processGuidSchema),
});
export type ServicesMessage = Readonly<z.infer<typeof servicesMessageSchema>>;

/**
 * Cell → server. The first one on a connection asks for the list. Only servers that say `services` in their welcome get
 * it, because others disconnect.
 */
export const routingMessageSchema = z.object({
  type: z.literal('routing'),
  /** The rules of this host are those of this revision of the list. 0: there are none yet. */
  revision: z.number(),
  /** The `epoch` of that list. */
  epoch: z.number().optional(),
  /** Neighbours that do not answer. */
  silent: z.array(cellIdSchema).max(16),
});
export type RoutingMessage = Readonly<z.infer<typeof routingMessageSchema>>;
export type Routing = Omit<RoutingMessage, 'type'>;
