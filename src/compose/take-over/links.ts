/**
 * Skep's services and Compose's containers cannot reach each other by name, so projects that share a network migrate
 * together.
 */

import type { InspectedProject } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationSpec, inDependencyOrder } from '../../model/application.ts';
import { serviceNames, tcpPortsOf } from '../../model/service.ts';
import { type Container, nameOf, projectLabel, serviceLabel } from '../import/engine.ts';
import type { Project } from '../read/project.ts';
import { isTraefik } from '../traefik/own-service.ts';
import { dialsInPairs, scan } from '../translate/dialled.ts';
import type { Old } from './old.ts';
import { mentions } from './order.ts';
import type { TakeOverFacts } from './review.ts';

export const aloneHint = 'To migrate anyway and lose that connection, add --alone';

/** Docker's built-in networks do not resolve names. */
const isUserDefined = (network: string): boolean => !['bridge', 'host', 'none'].includes(network);

interface Attached {
  readonly NetworkSettings?: { readonly Networks?: object | null | undefined } | undefined;
}

const networksOf = ({ NetworkSettings }: Attached): string[] =>
  Object.keys(NetworkSettings?.Networks ?? {}).filter(isUserDefined);

const shareNetwork = (one: Old, other: Old): boolean =>
  one.networks.some((network) => isUserDefined(network) && other.networks.includes(network));

/** The host's other containers on the project's networks, except Traefik, whose routes Skep serves itself. */
export function linkedContainers({ containers, neighbours }: InspectedProject) {
  const own = containers.flatMap(networksOf);
  return neighbours.flatMap((neighbour) => {
    const { Config, State } = neighbour;
    const network = networksOf(neighbour).find((one) => own.includes(one));
    if (network === undefined || isTraefik({ image: Config.Image ?? '' })) return [];
    const name = nameOf(neighbour as Container);
    return {
      name,
      network,
      isRunning: State.Running,
      labels: Config.Labels,
      project: Config.Labels?.[projectLabel],
    };
  });
}

/** Throws if a service refers to one that stays behind, such as a database that the file no longer has. */
export function refuseCutOff({ own, others }: TakeOverFacts): void {
  const ownKeys = own.map(({ key }) => key);
  for (const old of own.filter(({ isUp }) => isUp))
    for (const other of others) {
      const services = other.containers.flatMap(({ Config }) => Config.Labels?.[serviceLabel] ?? []);
      const name = [...other.names, ...services].find(
        (one) => !ownKeys.includes(one) && mentions(old.text, [one]),
      );
      if (name === undefined || !shareNetwork(old, other)) continue;
      throw new SkepError(
        'InvalidStateTransition',
        `${old.key} refers to ${name}, which is not part of this migration and would become unreachable`,
        { hint: `add it to the Compose file, or migrate it first. ${aloneHint}` },
      );
    }
}

/** The file's external networks that the original containers are on. */
export const adoptedNetworks = (
  { externalNetworks }: ApplicationSpec,
  containers: readonly Attached[],
): string[] => externalNetworks.filter((name) => containers.flatMap(networksOf).includes(name));

export interface LinkedProject {
  readonly project: Project;
  readonly spec: ApplicationSpec;
  readonly hosted: InspectedProject;
  /** The variables, commands and files in which it may refer to other services. */
  readonly texts: readonly string[];
}

const namesIn = ({ services }: ApplicationSpec): string[] => services.flatMap(({ lrp }) => serviceNames(lrp));

/** The provider's services on networks that the client is on too, with the names and TCP ports that they answer on. */
function servicesFor(client: LinkedProject, { spec, hosted }: LinkedProject) {
  const joined = client.spec.services.flatMap(({ lrp }) => lrp.networks ?? []).map(({ name }) => name);
  const shadowed = namesIn(client.spec);

  return spec.services.flatMap(({ name: key, lrp }) => {
    const networks = (lrp.networks ?? []).filter(({ name }) => joined.includes(name));
    if (networks.length === 0) return [];

    const containers = hosted.containers.filter(({ Config }) => Config.Labels?.[serviceLabel] === key);
    const exposed = containers.flatMap(({ Image }) =>
      Object.keys(hosted.images[Image]?.Config?.ExposedPorts ?? {}),
    );
    const names = [
      ...serviceNames(lrp),
      ...networks.flatMap(({ aliases = [] }) => aliases),
      ...containers.map((one) => nameOf(one as Container).toLowerCase()),
    ];
    return {
      key,
      names: names.filter((name) => !shadowed.includes(name)),
      ports: [...tcpPortsOf(lrp), ...exposed.map((port) => Number.parseInt(port, 10))],
    };
  });
}

/** Compose opens every port on a shared network, but Skep opens only declared ones. */
export function refuseClosedPorts(all: readonly LinkedProject[]): void {
  for (const client of all) {
    const dials = [
      ...client.texts.flatMap((text) => scan(text).dials),
      ...Object.values(client.project.services).flatMap(dialsInPairs),
    ];
    for (const provider of all.filter((one) => one !== client))
      for (const { key, names, ports } of servicesFor(client, provider)) {
        const closed = dials.find(
          ({ host, port, protocol }) => !protocol && names.includes(host) && !ports.includes(port),
        );
        if (closed === undefined) continue;
        throw new SkepError(
          'InvalidStateTransition',
          `${client.spec.name} connects to port ${closed.port} of ${closed.host}, but ${provider.spec.name} does not declare that port, so Skep would block it`,
          { hint: `add "expose: [${closed.port}]" to service ${key} of ${provider.spec.name}` },
        );
      }
  }
}

const isProxy = ({ spec }: LinkedProject): boolean =>
  spec.services.some(({ lrp }) => lrp.service?.publish?.some(({ hostPort }) => [80, 443].includes(hostPort)));

/**
 * Orders the projects so that each starts after those it refers to. A proxy waits for the others anyway, because its
 * configuration may exist only on the host, and nginx exits if it cannot resolve an upstream.
 */
export function inStartOrder<T extends LinkedProject>(all: readonly T[]): { member: T; needs: string[] }[] {
  const needs = new Map(all.map((one) => [one, [] as T[]]));
  const reaches = (from: T, to: T): boolean =>
    from === to || (needs.get(from) ?? []).some((one) => reaches(one, to));
  // A rollback uses the same order, so the original containers count too.
  const refersTo = (client: T, provider: T): boolean =>
    mentions(
      [
        ...client.texts,
        ...client.hosted.containers.flatMap(({ Config }) => [Config.Env, Config.Cmd].flat()),
      ].join(' '),
      servicesFor(client, provider).flatMap(({ names }) => names),
    );

  for (const waits of [refersTo, (client: T, provider: T) => isProxy(client) && !isProxy(provider)])
    for (const client of all)
      for (const provider of all)
        if (!reaches(provider, client) && waits(client, provider)) needs.get(client)?.push(provider);

  const nodes = all.map((member) => ({
    member,
    name: member.spec.name,
    dependsOn: (needs.get(member) ?? []).map(({ spec }) => ({
      service: spec.name,
      condition: 'healthy' as const,
    })),
  }));
  return inDependencyOrder(nodes).map(({ member, dependsOn }) => ({
    member,
    needs: dependsOn.map(({ service }) => service),
  }));
}
