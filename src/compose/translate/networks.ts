/** Translates service names, networks, and isolation between services. */
import { withoutDockerParts } from '../../api/networking/network-names.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { serviceNameSchema } from '../../model/service.ts';
import { withoutTemplates } from '../../model/templates.ts';
import type { Project, Service } from '../read/project.ts';
import { textsOf } from './dialled.ts';
import { type Fields, isGlobal, type Job, type Member, replicasOf } from './job.ts';
import { cut, distinct, type Location, some } from './location.ts';
import { sharesNetwork, sidecarsOf } from './sidecars.ts';

/** Swarm stacks have no `network_mode`. They declare Docker's built-in `host` or `none` network as external instead. */
export function withNetworkMode({ networks }: Project, service: Service, location: Location): Service {
  const keys = networksOf(service);
  const mode = keys
    .map((key) => networks?.[key])
    .find((one) => one?.external && (one.name === 'host' || one.name === 'none'))?.name;
  if (mode === undefined) return service;
  if (keys.length > 1)
    location
      .at('networks')
      .refuse(`A service on Docker's ${mode} network cannot join other networks. Remove the other networks.`);
  return { ...service, networks: {}, network_mode: mode };
}

function noteSharedAliases({ service: { networks = {} }, location }: Member): void {
  const lists = Object.values(networks).map((use) => use?.aliases ?? []);
  const partial = lists.flat().find((alias) => lists.some((list) => !list.includes(alias)));
  if (partial !== undefined)
    location
      .at('networks')
      .note(
        `Unlike in Compose, the alias ${partial} also resolves on the service's other networks in this application.`,
      );
}

/**
 * Maps each DNS name in the application to its service. Service names take precedence.
 * @param dotted the dotted words found in the services' configuration
 */
export function ownersOf(job: Job, dotted: ReadonlySet<string>): Map<string, Member> {
  const { members } = job;
  const owners = new Map<string, Member>();
  const claim = (
    given: string | undefined,
    named: Member | undefined,
    location: Location | undefined,
  ): void => {
    const member = named?.main ?? named;
    if (given === undefined || member === undefined) return;
    const name = given.toLowerCase();
    const other = owners.get(name);
    if (!serviceNameSchema.safeParse(name).success)
      location?.warn(
        `${given} is not a valid hostname, so it will not resolve to this service. Choose another name.`,
      );
    else if (other === undefined) owners.set(name, member);
    else if (other !== member)
      location?.warn(
        `${name} is already used by service ${other.name}, and resolves only to that service. Rename one of them.`,
      );
  };
  const guidOf = ({ name }: Member): string => lrpNameOf(job.project.name, name);
  // The first name of an LRP is that of its main service.
  for (const member of members.toSorted((a, b) => Number(Boolean(a.main)) - Number(Boolean(b.main)))) {
    const twin = members.find((other) => guidOf(other).toLowerCase() === guidOf(member).toLowerCase());
    if (twin !== member)
      member.location.refuse(`The name is too similar to service ${twin?.name}. Rename one of them.`);
    else claim(member.name, member, member.location);
  }
  for (const member of members) {
    const { service, location } = member;
    for (const [network, use] of Object.entries(service.networks ?? {}))
      for (const [at, alias] of (use?.aliases ?? []).entries())
        claim(alias, member, location.at('networks', network, 'aliases', at));
    noteSharedAliases(member);
    claim(service.container_name, member, location.at('container_name'));
    for (const [at, link] of (service.links ?? []).entries()) {
      const [name, alias] = cut(link, ':');
      claim(
        alias,
        members.find((other) => other.name === name),
        location.at('links', at),
      );
    }
    claim(guidOf(member), member, undefined);
  }
  for (const member of members) {
    const { hostname = '' } = member.service;
    if (withoutTemplates(hostname) === hostname)
      claim(hostname || undefined, member, member.location.at('hostname'));
    else
      member.location
        .at('hostname')
        .warn(
          `Other services cannot resolve this service's instances by this name. Use 0.${member.name}, 1.${member.name} and so on.`,
        );
  }
  // The DNS servers resolve `NAME.NETWORK` only for the default network and shared networks.
  for (const [name, member] of owners)
    for (const key of networksOf(member.service).filter((one) => one !== 'default' && !isShared(job, one))) {
      const long = `${name}.${job.project.name}_${key}`.toLowerCase();
      if (dotted.has(long)) claim(long, member, member.location.at('networks', key));
    }
  return owners;
}

/** Resolves a hostname to its service, including instance names and names that Docker would generate. */
export function ownerOf(
  { project }: Job,
  owners: ReadonlyMap<string, Member>,
  host: string,
): Member | undefined {
  const networks = Object.values(project.networks ?? {}).map(({ name }) => name.toLowerCase());
  return (
    owners.get(host) ??
    owners.get(host.replace(/^(tasks|\d+)\./, '')) ??
    owners.get(withoutDockerParts(host, project.name, networks))
  );
}

/** Compose resolves a name to every container's address. Swarm and Skep use one address per service. */
export function noteOneAddress({ members }: Job): void {
  const { name, service, location } =
    members.find(
      (one) =>
        !isGlobal(one.service) &&
        replicasOf(one.service) > 1 &&
        one.service.deploy?.endpoint_mode === undefined,
    ) ?? {};
  location
    ?.at(...(service?.deploy?.replicas === undefined ? ['scale'] : ['deploy', 'replicas']))
    .note(
      `The instances of ${name} share one virtual IP. For individual addresses, look up tasks.${name} or set deploy.endpoint_mode: dnsrr.`,
    );
}

const networksOf = (service: Service): string[] => Object.keys(service.networks ?? {});

export const isInternal = ({ project }: Job, { service }: Member): boolean =>
  networksOf(service).length > 0 &&
  networksOf(service).every((key) => project.networks?.[key]?.internal === true);

/** Whether other applications can be on the network. */
function isShared({ project }: Job, key: string): boolean {
  const { name, external, attachable } = project.networks?.[key] ?? {};
  return Boolean(external || attachable) || name !== `${project.name}_${key}`;
}

const isOnBridge = ({ network_mode: mode }: Service): boolean => mode === 'bridge' || mode === 'default';

/**
 * Returns undefined if every pair of services shares a network, since one network for the application is then enough.
 */
function innerNetworksOf(job: Job, { service }: Member): string[] | undefined {
  // Docker's default bridge acts as a network that has no key in the file.
  const all = job.members
    .map((one) => (isOnBridge(one.service) ? [''] : networksOf(one.service)))
    .filter((keys) => keys.length > 0);
  if (all.every((one) => all.every((other) => other.some((key) => one.includes(key))))) return undefined;
  return networksOf(service)
    .filter((key) => !isShared(job, key))
    .sort();
}

export function externalNetworksOf({ project, members }: Job): string[] {
  const used = members
    .flatMap(({ service }) => networksOf(service))
    .flatMap((key) => project.networks?.[key] ?? []);
  return distinct(used.filter(({ external }) => external).map(({ name }) => name)).sort();
}

/** Returns the service's networks that other applications can join. */
function sharedNetworksOf(job: Job, { service }: Member): Fields['networks'] {
  return some(
    Object.entries(service.networks ?? {}).flatMap(([key, use]) => {
      if (!isShared(job, key)) return [];
      const { name = '' } = job.project.networks?.[key] ?? {};
      return { name, aliases: some(use?.aliases?.map((alias) => alias.toLowerCase())) };
    }),
  );
}

/**
 * A service's address works only after its health check passes, so names used in the check must resolve to the
 * container itself.
 */
function checkedNames({ service, name }: Member, names: readonly string[]): string[] {
  const words = new Set(JSON.stringify(service.healthcheck?.test ?? '').split(/[^\w.-]+/));
  return [name, ...names.filter((one) => one !== name && words.has(one))];
}

/**
 * @param names the names that resolve only to this service
 * @param dialsDotted the service uses a dotted name, which some resolvers look up only with `ndots:2`
 */
export function networkFields(
  job: Job,
  member: Member,
  names: readonly string[],
  dialsDotted: boolean,
): Fields {
  const { service, location } = member;
  const { network_mode: mode = 'default', dns_opt: options = [], deploy } = service;
  const networkMode = mode === 'host' || mode === 'none' ? mode : undefined;
  if (networkMode === undefined && mode !== 'default' && mode !== 'bridge' && !sharesNetwork(mode))
    location
      .at('network_mode')
      .refuse(
        'network_mode must be host, none, bridge or service:NAME. To join another network, use "networks".',
      );
  if (!['vip', 'dnsrr'].includes(deploy?.endpoint_mode ?? 'vip'))
    location.at('deploy', 'endpoint_mode').refuse('This must be vip or dnsrr.');
  const hosts = (service.extra_hosts ?? []).map((line) => {
    const [host, address = ''] = cut(line, '=');
    return { name: host, address: address.replace(/^\[|\]$/g, '') };
  });
  // As with Docker, a container reaches itself by its name: on every port, and before it is ready.
  const knowsItself = networkMode === undefined && deploy?.endpoint_mode !== 'dnsrr';
  const selves = (
    knowsItself
      ? distinct([member, ...sidecarsOf(job, member)].flatMap((one) => checkedNames(one, names)))
      : []
  )
    .filter((name) => !hosts.some((one) => one.name === name))
    .map((name) => ({ name, address: 'self' }));
  const needsDots = dialsDotted && !options.some((option) => option.startsWith('ndots:'));
  if (networkMode === undefined && (service.dns ?? []).filter((one) => one !== '127.0.0.11').length > 2)
    location.at('dns').warn("Docker uses up to three DNS servers, including Skep's. Specify at most two.");
  const innerNetworks = networkMode === undefined ? innerNetworksOf(job, member) : undefined;
  if (isOnBridge(service) && innerNetworks !== undefined && some(service.links))
    location
      .at('links')
      .warn(
        'With network_mode: bridge, this service cannot reach other services. Put them on the same network instead.',
      );
  return {
    networkMode,
    networks: sharedNetworksOf(job, member),
    innerNetworks,
    hostname: service.hostname || undefined,
    domainname: service.domainname || undefined,
    extraHosts: some([...distinct(hosts), ...selves]),
    dns: some(service.dns),
    // A dot means no domain.
    dnsSearch: some(service.dns_search)?.filter((domain) => domain !== '.'),
    dnsOptions: some([...options, ...(needsDots ? ['ndots:2'] : [])]),
  };
}

const gossips =
  /(^|\/)(consul|nomad|serf|cassandra|scylla|hazelcast|cockroach|redis-cluster|mariadb-galera)(:|@|$)/;

/** The address of a container is valid only on its host. */
export function warnOfOwnAddress({ service, location }: Member): void {
  const asksForIt = textsOf(service).some((text) =>
    /hostname -[iI]\b|\bGet(Private|Interface)IP\b|--cluster-enabled[ =]yes/.test(text),
  );
  const key = gossips.test(service.image ?? '') ? ['image'] : asksForIt ? [] : undefined;
  if (key === undefined) return;
  location
    .at(...key)
    .warn(
      'This service appears to advertise its container IP, which other hosts cannot reach. Configure it to advertise a name such as 0.SERVICE, or use network_mode: host.',
    );
}
