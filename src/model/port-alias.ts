/** While an update changes a service's port, each instance receives traffic on the port of its own definition. */

import { z } from 'zod';
import { imagePort } from './route.ts';
import type { ServiceSettings } from './service.ts';

/** Instances of `definition` receive the traffic for TCP port `port` on `target`. */
export const portAliasSchema = z.object({
  definition: z.number().int(),
  port: z.number().int(),
  /** The target port. 0 selects the only TCP port that the image exposes. */
  target: z.number().int(),
});
export type PortAlias = Readonly<z.infer<typeof portAliasSchema>>;

interface Mapping {
  readonly containerPort: number;
  readonly protocol?: string | undefined;
}

export function tcpMappingOf<T extends Mapping>(mappings: readonly T[], port: number): T | undefined {
  const tcp = mappings.filter(({ protocol }) => protocol !== 'udp');
  if (port === imagePort) return tcp.length === 1 ? tcp[0] : undefined;
  return tcp.find(({ containerPort }) => containerPort === port);
}

/** The port on which instances of `definition` receive the traffic for `port`. */
export const aliasTarget = (aliases: readonly PortAlias[], definition: number, port: number): number =>
  aliases.find((alias) => alias.definition === definition && alias.port === port)?.target ?? port;

/** Published ports are not part of a definition, so a rollback must point them back at the old container ports. */
export function withPublishedPortsOf<T extends { readonly service?: ServiceSettings | undefined }>(
  lrp: T,
  definition: number,
  aliases: readonly PortAlias[] | undefined,
): T {
  if (aliases === undefined || lrp.service?.publish === undefined) return lrp;
  const publish = lrp.service.publish.map((published) => {
    const target = aliasTarget(aliases, definition, published.containerPort);
    return published.protocol === 'tcp' && target !== imagePort
      ? { ...published, containerPort: target }
      : published;
  });
  return { ...lrp, service: { ...lrp.service, publish } };
}
