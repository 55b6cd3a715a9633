/**
 * How an LRP is reached: its names, its address, and its ports. Each LRP with ports is a service. Its address stays the
 * same for as long as the LRP exists, and routes to a ready instance on every host.
 */

import { z } from 'zod';
import { domainNameSchema, processGuidSchema } from './ids.ts';
import { networkRange, networkRangeSchema } from './ip.ts';
import { ipv4Number, ipv4Range, ipv4Text } from './ipv4-range.ts';

export const protocolSchema = z.enum(['tcp', 'udp'], { error: 'must be tcp or udp' });
export type Protocol = z.infer<typeof protocolSchema>;

const portNumber = z.number().int().min(1).max(65_535);

/** A container port that is reachable through the service address, but not from outside the cluster. */
export const exposedPortSchema = z.strictObject({
  /** Container port. */
  port: portNumber,
  /** `tcp` or `udp`. */
  protocol: protocolSchema.default('tcp'),
});
export type ExposedPort = Readonly<z.infer<typeof exposedPortSchema>>;
export const exposedPortsSchema = z.array(exposedPortSchema).max(256);

/** A DNS name such as `db`, `my_db` or `db.local`. Lowercase, because names are case-insensitive. */
export const serviceNameSchema = z
  .string()
  .max(63, 'must be at most 63 characters')
  .regex(
    /^[a-z0-9][a-z0-9_-]*(\.[a-z0-9_-]+)*$/,
    'may only contain lowercase letters, digits, "_", "-" and separating dots, and must start with a letter or digit',
  );

export const publishedPortSchema = z.strictObject({
  /** Port to publish on every host. */
  hostPort: portNumber,
  /** Target container port. */
  containerPort: portNumber,
  /** `tcp` or `udp`. */
  protocol: protocolSchema.default('tcp'),
  /** Publishes the port only on 127.0.0.1. */
  hostOnly: z.boolean().optional(),
  /**
   * `ingress`, the default, accepts outside connections on every host. `local` accepts them only on hosts that have a
   * ready instance.
   */
  mode: z.enum(['ingress', 'local']).optional(),
  /** Allowed client addresses. Unrestricted by default. */
  allowFrom: z.array(networkRangeSchema).min(1).max(64).optional(),
});
export type PublishedPort = Readonly<z.infer<typeof publishedPortSchema>>;

/** A Diego-style egress rule: destinations outside the cluster that a service's containers can connect to. */
export const egressRuleSchema = z
  .strictObject({
    /** `tcp`, `udp`, `icmp` or `all`. */
    protocol: z.enum(['tcp', 'udp', 'icmp', 'all'], { error: 'must be tcp, udp, icmp or all' }),
    /** IP ranges, such as `10.0.0.0/8`. */
    destinations: z.array(networkRangeSchema).min(1).max(64),
    /** Allowed port ranges. Defaults to all ports. */
    ports: z
      .array(
        z
          .strictObject({
            /** First port. */
            from: portNumber,
            /** Last port. */
            to: portNumber,
          })
          .refine(({ from, to }) => from <= to, 'must list the lower port of the range first'),
      )
      .min(1)
      .max(64)
      .optional(),
  })
  .refine(({ protocol, ports }) => ports === undefined || protocol === 'tcp' || protocol === 'udp', {
    path: ['ports'],
    message: 'ports can only be specified when the protocol is tcp or udp',
  });
export type EgressRule = Readonly<z.infer<typeof egressRuleSchema>>;

/** Changing these fields does not replace instances. */
export const serviceSettingsSchema = z.strictObject({
  /** DNS name within the application. Defaults to the service name in lowercase. */
  name: serviceNameSchema.optional(),
  /** Additional DNS names. */
  aliases: z.array(serviceNameSchema).max(64).optional(),
  /** Gives each instance a DNS name such as `0.db`, and resolves `tasks.db` to all ready instances. */
  nameInstances: z.boolean().optional(),
  /** With `nameInstances`, also resolves the service name to all ready instances. */
  dnsrr: z.boolean().optional(),
  /** Ports published on every host, wherever the instances run. */
  publish: z.array(publishedPortSchema).max(256).optional(),
  /** Other applications whose services the containers of this application may reach. */
  mayReach: z.array(domainNameSchema).max(64).optional(),
  /** Allowed destinations outside the cluster. Omit to allow all, or leave empty to allow none. */
  egress: z.array(egressRuleSchema).max(64).optional(),
});
export type ServiceSettings = Readonly<z.infer<typeof serviceSettingsSchema>>;

/** The addresses of a service. The brain chooses them, and frees them when the LRP is gone. */
export const serviceSchema = z.object({
  v: z.literal(1),
  guid: processGuidSchema,
  address: z.string(),
  /** With `nameInstances`: an address for each index. */
  instances: z.array(z.string()).optional(),
});
export type Service = Readonly<z.infer<typeof serviceSchema>>;

/**
 * Reserved for benchmarking by RFC 2544, so unlikely to conflict. The lower half is for services, the upper for
 * containers.
 */
export const defaultServiceRange = '198.19.0.0/16';
export const serviceZone = 'skep.internal';

/** The first offset available to services (198.19.1.0). Lower offsets are reserved for Skep. */
export const firstServicePlace = 256;
export const servicePlaces = 32_768 - firstServicePlace;
/** Maximum per-instance addresses for one LRP, so that it cannot exhaust the range. */
const namedInstancesMax = 1_000;

/** A message to append to an LRP's name. */
export const noAddressLeft = `has no address, because all ${servicePlaces} service addresses are in use: remove unused services`;

/** Returns the address at an offset in the range. */
export const addressAt = (range: string, place: number): string => ipv4Text(ipv4Range(range).first + place);

/** Returns the address's offset, or undefined if it is outside the range. */
export function placeOf(range: string, address: string): number | undefined {
  const place = ipv4Number(address) - ipv4Range(range).first;
  return place >= 0 && place < 65_536 ? place : undefined;
}

const privateRange = /^(10\.\d+|172\.(1[6-9]|2\d|3[01])|192\.168|198\.1[89])\./;

/** Returns why a service range is invalid, or undefined if it is valid. */
function rangeProblem(text: string): string | undefined {
  const [address = '', bits] = text.split('/');
  if (networkRange(text) === undefined || bits !== '16')
    return 'must be a /16 range (65,536 addresses), such as 198.19.0.0/16';
  if (!privateRange.test(address))
    return 'must be a private range (in 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16) or in 198.18.0.0/15, to avoid conflicts with public addresses';
  return address.endsWith('.0.0') ? undefined : `must begin with ${addressAt(text, 0)}`;
}

export const serviceRangeSchema = z
  .string()
  .overwrite((text) => networkRange(text) ?? text)
  .superRefine((text, { addIssue }) => {
    const message = rangeProblem(text);
    if (message !== undefined) addIssue({ code: 'custom', message });
  });

export interface Named {
  readonly guid: string;
  readonly service?: ServiceSettings | undefined;
}

/** All names of a service in its application, the main one first. */
export function serviceNames({ guid, service }: Named): string[] {
  return [...new Set([service?.name ?? guid.toLowerCase(), ...(service?.aliases ?? [])])];
}

/** An application's name as it appears in hostnames. */
export const applicationZone = (domain: string): string => domain.toLowerCase();

/** The fully qualified name, which resolves from every container and host. */
export const fullName = (name: string, zone: string): string => `${name}.${zone}.${serviceZone}`;

const hostNamePattern = /^(?:[a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$/;

/** Whether the text is a valid DNS name. */
export const isHostName = (text: string): boolean => text.length <= 253 && hostNamePattern.test(text);

/** The DNS zone of a shared network. The `_` prefix cannot collide with an application name. */
export const networkZone = (name: string): string => `_${name.toLowerCase()}`;

/** Identifies an application's inner network in access rules. The `/` cannot collide with an application name. */
export const innerGroup = (application: string, network: string): string => `${application}/${network}`;

/** The LRP fields that determine its addresses. */
interface Reached {
  readonly ports: readonly unknown[];
  readonly fixedPorts: readonly unknown[];
  readonly expose?: readonly unknown[] | undefined;
  readonly service?: ServiceSettings | undefined;
  readonly networks?: readonly unknown[] | undefined;
}

/** Whether the LRP declares any ports. Ports that only its image exposes are recorded on its instances. */
export const hasPorts = ({ ports, fixedPorts, expose = [], service }: Reached): boolean =>
  ports.length + fixedPorts.length + expose.length + (service?.publish?.length ?? 0) > 0;

/** Programs resolve their peers before connecting, so an explicit name resolves even without ports. */
export const needsAddress = (lrp: Reached): boolean =>
  hasPorts(lrp) || lrp.service?.name !== undefined || lrp.networks !== undefined;

interface Declared {
  readonly ports?: readonly number[] | undefined;
  readonly fixedPorts?:
    | readonly { readonly containerPort: number; readonly protocol?: Protocol | undefined }[]
    | undefined;
  readonly expose?: readonly ExposedPort[] | undefined;
  readonly service?: ServiceSettings | undefined;
}

/** Returns the TCP ports served at the service address, except those that only the image exposes. */
export function tcpPortsOf({ ports = [], fixedPorts = [], expose = [], service }: Declared): number[] {
  const isTcp = ({ protocol }: { readonly protocol?: Protocol | undefined }): boolean => protocol !== 'udp';
  const behind = [...fixedPorts, ...(service?.publish ?? [])]
    .filter(isTcp)
    .map((published) => published.containerPort);
  return [...new Set([...ports, ...behind, ...expose.filter(isTcp).map(({ port }) => port)])];
}

interface Scaled extends Reached {
  readonly guid: string;
  readonly instances: number;
  readonly everyCell?: boolean | undefined;
  readonly cells?: readonly unknown[] | undefined;
}

/** Returns the number of instances that get their own address. */
export function namedCount({ service, everyCell, cells = [], instances }: Scaled): number {
  if (service?.nameInstances !== true) return 0;
  return Math.min(everyCell === true ? cells.length : instances, namedInstancesMax);
}

/** Whether a service lacks an address because none is left. */
export function isShortOfAddresses(
  lrp: Scaled,
  services: ReadonlyMap<string, { readonly value: Service }>,
): boolean {
  const own = services.get(lrp.guid)?.value;
  const isComplete = own === undefined ? !needsAddress(lrp) : (own.instances?.length ?? 0) >= namedCount(lrp);
  if (isComplete) return false;
  let taken = 0;
  for (const { value } of services.values()) taken += 1 + (value.instances?.length ?? 0);
  return taken >= servicePlaces;
}
