/** The flags for an LRP's inbound and outbound networking. */

import { SkepError } from '../../base/core/errors.ts';
import type { PublishedPort } from '../../model/service.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';
import { parseEgress, parseExposed, parsePort, parsePublished } from './service-flag.ts';

export interface ServiceFlags {
  readonly port?: readonly string[];
  readonly allowFrom?: readonly string[];
  readonly expose?: readonly string[];
  readonly service?: string;
  readonly alias?: readonly string[];
  readonly nameInstances?: boolean;
  readonly mayReach?: readonly string[] | undefined;
  readonly egress?: readonly string[] | undefined;
}

export function withServiceFlags(command: Command): Command {
  command
    .option(
      '-p, --port <port>',
      "publish a container port; 8080:80 uses port 8080 on every host, and 80 uses a free port on the instance's host (repeatable)",
      collect,
    )
    .option(
      '--allow-from <range>',
      'restrict ports published on every host (-p 8080:80) to these source addresses (repeatable)',
      collect,
    )
    .option(
      '--expose <port>',
      'expose a port within the cluster only, such as 5432 or 53/udp (repeatable)',
      collect,
    )
    .option('--service <name>', 'DNS name that other containers use to reach the service (default: NAME)')
    .option('--alias <name>', 'additional DNS name (repeatable)', collect)
    .option('--name-instances', 'give each instance its own DNS name, such as 0.NAME');
  return withReachFlags(command);
}

export function withReachFlags(command: Command): Command {
  return command
    .option('--may-reach <app>', 'allow connections to another application (repeatable)', collect)
    .option(
      '--egress <rule>',
      "allow outbound traffic to this destination outside the cluster, such as tcp:10.0.0.0/8:443, or 'none' (repeatable)",
      collect,
    );
}

/** Maps flags to API fields, omitting flags that were not given. */
export function serviceFieldsOf(flags: ServiceFlags) {
  const { port, expose, service: name, alias: aliases, nameInstances, mayReach, egress } = flags;
  const ports = port?.filter((text) => !text.includes(':')).map(parsePort);
  const publish = publishedOf(flags);
  const given = {
    name,
    aliases,
    nameInstances,
    publish,
    mayReach,
    egress: egress && parseEgress(egress),
  };
  const service = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  return {
    // `-p 8080:80` alone leaves bare ports such as `-p 80` unchanged.
    ...(ports === undefined || (ports.length === 0 && publish !== undefined) ? {} : { ports }),
    ...(expose === undefined ? {} : { expose: expose.map(parseExposed) }),
    ...(Object.keys(service).length === 0 ? {} : { service }),
  };
}

function publishedOf({ port = [], allowFrom }: ServiceFlags): PublishedPort[] | undefined {
  const publish = port.filter((text) => text.includes(':')).map(parsePublished);
  if (allowFrom !== undefined && !publish.some(({ hostOnly }) => hostOnly !== true)) {
    throw new SkepError('InvalidRequest', '--allow-from requires a published port in the same command', {
      field: '--allow-from',
      hint: 'add a published port, such as -p 8080:80. Ports published with -p 80 or --host-port accept connections from any address',
    });
  }
  if (publish.length === 0) return undefined;
  const ranges = (allowFrom ?? []).flatMap((text) => text.split(',')).map((range) => range.trim());
  return publish.map((one) =>
    allowFrom === undefined || one.hostOnly === true ? one : { ...one, allowFrom: ranges },
  );
}
