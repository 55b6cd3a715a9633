/** Translates a Compose project into an application spec, with a finding for each setting it cannot honour. */

import { isRecord } from '../../base/core/collections.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { applicationLimits, lrpNameOf } from '../../model/application-names.ts';
import { sidecarsMax } from '../../model/sidecar-use.ts';
import { type Finding, isRefused } from '../read/finding.ts';
import type { Reading } from '../read/reading.ts';
import { type Build, buildOf } from './builds.ts';
import { checkSelected } from './check-result.ts';
import { limitFields, optionFields, textFields } from './container.ts';
import { Contents } from './contents.ts';
import { deployFields, updateOf, withoutRestartPolicy } from './deploy.ts';
import { dialsInPairs, scan, textsOf } from './dialled.ts';
import type { Earlier } from './directory-names.ts';
import type { Disk } from './disk.ts';
import { extensionOf, projectExtensionSchema, serviceExtensionSchema } from './extension.ts';
import { failoverOf } from './failover.ts';
import { type Carried, namedFilesOf, withSignals } from './files.ts';
import { type Fields, type Job, type Member, replicasOf } from './job.ts';
import { reportKeys } from './keys.ts';
import { distinct, Location, some } from './location.ts';
import { mountLines } from './mount-lines.ts';
import { type Mounted, mountsOf } from './mounts.ts';
import {
  externalNetworksOf,
  isInternal,
  networkFields,
  noteOneAddress,
  ownerOf,
  ownersOf,
  warnOfOwnAddress,
  withNetworkMode,
} from './networks.ts';
import { Passwords } from './passwords.ts';
import { type Ports, portsOf, type Taken } from './ports.ts';
import { routesOf } from './routes.ts';
import { schedulesOf } from './schedules.ts';
import { dependenciesByService, sidecarOf, sidecarsOf, withMains } from './sidecars.ts';
import { Volumes } from './volumes.ts';

export interface Translation {
  /** Absent if any finding is `refused`. */
  readonly spec?: ApplicationSpec;
  readonly findings: readonly Finding[];
  readonly builds: readonly Build[];
  /** Applied by the client after the deployment, because it has to display a new repository's password. */
  readonly backups?: Volumes['backups'];
  /** The values, commands and file contents in which the project may refer to other applications. */
  readonly texts?: readonly string[];
}

/** The parts of a service that can be translated without looking at other services. */
interface Draft {
  readonly member: Member;
  readonly build: Build | undefined;
  readonly text: Fields;
  readonly mounted: Mounted;
  readonly carried: readonly Carried[];
  readonly ports: Ports;
  /** Environment values, commands and file contents that may refer to other services. */
  readonly texts: readonly string[];
}

export function translate(
  { project, sources, inactiveServices = {}, unselected = [] }: Reading,
  disk: Disk,
  earlier: Earlier = { volumes: [] },
): Translation {
  const findings: Finding[] = [];
  const top = new Location(sources, findings);

  const declared = Object.entries(project.services).map(([name, service]): Member => {
    const location = top.at('services', name);
    const extension = extensionOf(serviceExtensionSchema, service, location);
    return {
      name,
      guid: lrpNameOf(project.name, name),
      service: withNetworkMode(project, service, location),
      location,
      extension,
    };
  });
  if (declared.length > applicationLimits.services) {
    top
      .at('services')
      .refuse(`An application can have at most ${applicationLimits.services} services. Split the file.`);
    return { findings, builds: [] };
  }

  // A service that shares another's network namespace becomes its sidecar.
  const members = withMains(declared);
  const extension = extensionOf(projectExtensionSchema, project, top);
  const job: Job = { project, top, extension, disk, members, contents: new Contents(project.name) };
  reportKeys(job, earlier);

  // First pass: translate each service on its own.
  const passwords = new Passwords(job);
  const volumes = new Volumes(job, earlier);
  const mountLinesOf = mountLines(job);
  const usedPorts: Taken = new Map();
  const drafts = members.map((member): Draft => {
    const text = textFields(job, passwords, member);
    const mounted = mountsOf(job, volumes, member, mountLinesOf(member));
    const carried = withSignals([...namedFilesOf(job, passwords, member), ...mounted.carried], member);
    const texts = [
      ...textsOf(member.service),
      ...jobCommandsOf(member),
      ...carried.map((file) => file.text),
      ...mounted.texts,
    ];
    const ports = portsOf(member, isInternal(job, member.main ?? member), usedPorts);
    return { member, build: buildOf(job, member), text, mounted, carried, ports, texts };
  });
  volumes.warnOfUnusedBinds(Object.values(inactiveServices));

  // Second pass: connect the services, then validate the result.
  const routes = routesOf(drafts);
  const checking = { job, volumes, findings, unselected };
  const spec = checkSelected(checking, {
    name: project.name,
    services: servicesOf(job, drafts, passwords, inactiveServices),
    volumes: volumes.list().map(({ volume }) => volume),
    routes,
    secrets: job.contents.list(),
    ...settingsOf(extension),
    externalNetworks: externalNetworksOf(job),
  });

  const undecided = spec && some(withoutRestartPolicy(job, spec));
  if (undecided) spec.withoutRestartPolicy = undecided;

  // Findings quote the file, so they may contain passwords.
  const redacted = distinct(findings.map((finding) => ({ ...finding, text: passwords.hide(finding.text) })));
  const builds = drafts.flatMap(({ build }) => build ?? []);
  return {
    findings: redacted,
    builds,
    backups: volumes.backups,
    texts: [...new Set(drafts.flatMap(({ texts }) => texts))],
    ...(spec !== undefined && !isRefused(redacted) && { spec }),
  };
}

const jobCommandsOf = ({ extension }: Member): string[] =>
  Object.values(extension.schedules).map(({ command = [] }) => command.join(' '));

/** Drops unset-variable warnings for `x-skep.stored` variables, whose values come from the cluster. */
export function withoutStored(findings: readonly Finding[], { project }: Reading): Finding[] {
  const stored = projectExtensionSchema.safeParse(project['x-skep']).data?.stored ?? [];
  return findings.filter(
    ({ severity, text }) => severity !== 'warning' || !text.split(' ').some((word) => stored.includes(word)),
  );
}

/** Builds the service specs, exposing the ports and DNS names that the services' configuration refers to. */
function servicesOf(
  job: Job,
  drafts: readonly Draft[],
  passwords: Passwords,
  inactive: Reading['project']['services'],
) {
  // Scan each text only once, because many services may mount the same large file.
  const scans = new Map([...new Set(drafts.flatMap(({ texts }) => texts))].map((text) => [text, scan(text)]));
  const scansByDraft = drafts.map(({ texts }) => texts.flatMap((text) => scans.get(text) ?? []));
  const owners = ownersOf(job, new Set([...scans.values()].flatMap(({ dotted }) => [...dotted])));
  noteOneAddress(job);

  const connections = clientsOf(drafts, scansByDraft, inactive).flatMap(({ by, dials }) =>
    dials.map(({ host, port, protocol }) => ({ to: ownerOf(job, owners, host), port, protocol, by })),
  );
  // Routes in other applications may use one of these services for forward auth.
  const authAddresses = Object.values(job.extension.middlewares)
    .flatMap((settings) => Object.entries(settings))
    .flatMap(([key, value]) => (key.toLowerCase() === 'forwardauth.address' ? scan(value).dials : []));

  const dottedNames = [...owners.keys()].flatMap((name) => [
    `tasks.${name}`,
    ...(name.includes('.') ? [name] : []),
  ]);
  const mentions = scansByDraft.map((results) =>
    dottedNames.filter((name) => results.some(({ dotted }) => dotted.has(name))),
  );
  const mentioned = new Set(mentions.flat());

  const dependencies = dependenciesByService(job);
  return drafts.flatMap((main) => {
    const { member } = main;
    if (member.main !== undefined) return [];
    const sidecars = sidecarsOf(job, member).flatMap((sidecar) =>
      drafts.filter((other) => other.member === sidecar),
    );
    const containers = [main, ...sidecars];
    const draft = mergeDrafts(main, sidecars);

    const inbound = connections.filter(({ to }) => to === member);
    const inboundAuth = authAddresses.filter(({ host }) => ownerOf(job, owners, host) === member);
    const dialled = distinct(inbound.map(({ port, by }) => ({ port, by })));
    draft.ports.expose.push(
      ...[...inbound, ...inboundAuth].map(({ port, protocol }) => ({
        port,
        protocol: protocol ?? ('tcp' as const),
      })),
    );

    const names = [...owners].filter(([, owner]) => owner === member).map(([name]) => name);
    const usesDottedNames = containers.some((container) => some(mentions[drafts.indexOf(container)]));
    const needsTasksName = names.some((name) => mentioned.has(`tasks.${name}`));
    warnOfOwnAddress(member);

    const fields = {
      ...lrpOf(job, draft),
      ...endpointFields(job, draft, names, needsTasksName),
      ...networkFields(job, member, names, usesDottedNames),
      sharedMounts: some(distinct(containers.flatMap(({ member }) => member.extension.sharedMounts ?? []))),
    };
    return {
      name: member.name,
      lrp: withSidecars(job, withOverrides(job, member, fields), sidecars),
      update: updateOf(member),
      dependsOn: dependencies.get(member.name),
      schedules: some(containers.flatMap((container) => schedulesOf(job, container.member, passwords))),
      dialled: dialled.filter(({ by }) => by !== member.name).slice(0, 256),
    };
  });
}

/** Everything that may connect to a service. One whose profile is disabled may still run as a task. */
function clientsOf(
  drafts: readonly Draft[],
  scans: ReturnType<typeof scan>[][],
  inactive: Reading['project']['services'],
) {
  const clients = [
    ...drafts.map(({ member }, index) => ({
      by: (member.main ?? member).name,
      service: member.service,
      results: scans[index] ?? [],
    })),
    ...Object.entries(inactive).map(([by, service]) => ({
      by,
      service,
      results: textsOf(service).map(scan),
    })),
  ];
  return clients.map(({ by, service, results }) => ({
    by,
    dials: [...results.flatMap(({ dials }) => dials), ...dialsInPairs(service)],
  }));
}

/** Sidecars share their instance's network and host, so their ports and host pinning apply to all of it. */
function mergeDrafts(main: Draft, sidecars: readonly Draft[]): Draft {
  const all = [main, ...sidecars];
  const union = <T>(select: (ports: Ports) => T[]): T[] =>
    distinct(all.flatMap(({ ports }) => select(ports)));
  const ports = {
    ports: union((container) => container.ports),
    fixedPorts: union((container) => container.fixedPorts),
    publish: union((container) => container.publish),
    expose: union((container) => container.expose),
  };

  return {
    ...main,
    ports,
    mounted: { ...main.mounted, isSticky: all.some(({ mounted }) => mounted.isSticky) },
  };
}

/** Appends sidecars translated from Compose services to any declared in `x-skep.lrp.sidecars`. */
function withSidecars(
  job: Job,
  lrp: Record<string, unknown>,
  drafts: readonly Draft[],
): Record<string, unknown> {
  const { sidecars: declared = [] } = lrp;
  if (drafts.length === 0 || !Array.isArray(declared)) return lrp;

  const members = drafts.map(({ member }) => member);
  const translated = drafts.map((draft) =>
    sidecarOf(draft.member, withOverrides(job, draft.member, lrpOf(job, draft)), members),
  );
  return { ...lrp, sidecars: [...declared, ...translated].slice(0, declared.length + sidecarsMax) };
}

/** The container settings that main services and sidecars have in common. */
function lrpOf(job: Job, { member, build, text, mounted, carried }: Draft): Fields {
  const uses = (kind: Carried['kind']) => carried.filter((file) => file.kind === kind).map(({ use }) => use);
  const paths = [...mounted.mounts, ...mounted.tmpfs, ...carried.map(({ use }) => use)].map(
    ({ path }) => path,
  );
  const duplicate = paths.find((path, index) => paths.indexOf(path) !== index);
  if (duplicate !== undefined)
    member.location.refuse(`Duplicate mount point ${duplicate}. Remove one of the mounts.`);

  return {
    guid: member.guid,
    domain: job.project.name,
    image: build?.image ?? member.service.image,
    ...text,
    ...optionFields(member),
    ...limitFields(member),
    ...deployFields(job, member, mounted.isSticky),
    secrets: some([...(text.secrets ?? []), ...uses('secret')]),
    files: some(uses('file')),
    mounts: some(mounted.mounts),
    tmpfs: some(mounted.tmpfs),
  };
}

/** The service's ports, DNS names and egress policy. */
function endpointFields(
  job: Job,
  { member, ports }: Draft,
  names: readonly string[],
  needsTasksName: boolean,
): Fields {
  const { deploy, network_mode: mode } = member.service;
  const exposed = distinct(ports.expose).toSorted(
    (a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol),
  );
  // With host networking, each container port occupies the same port on the host.
  const hostPorts = exposed.map(({ port, protocol }) => ({
    containerPort: port,
    hostPort: port,
    protocol: protocol === 'udp' ? protocol : undefined,
  }));

  return {
    ports: ports.ports,
    fixedPorts: mode === 'host' ? hostPorts : ports.fixedPorts,
    expose: mode === 'host' || mode === 'none' ? undefined : some(exposed),
    service: {
      name: names[0],
      aliases: some(names.slice(1).sort()),
      // Images written for Swarm may look up `tasks.NAME` even if the file never mentions it.
      nameInstances: needsTasksName || deploy !== undefined || replicasOf(member.service) > 1 || undefined,
      dnsrr: deploy?.endpoint_mode === 'dnsrr' || undefined,
      publish: some(ports.publish),
      egress: isInternal(job, member) ? [] : undefined,
    },
  };
}

/** Applies the overrides in `x-skep.lrp`. A null value removes the field. */
function withOverrides(job: Job, { extension }: Member, fields: Fields): Record<string, unknown> {
  const lrp: Record<string, unknown> = { ...fields };
  const withoutNull = (object: object) =>
    Object.fromEntries(Object.entries(object).filter(([, value]) => value !== null));
  for (const [name, value] of Object.entries(extension.lrp)) {
    const before = lrp[name];
    const isMerged = (name === 'placement' || name === 'service') && isRecord(before) && isRecord(value);
    lrp[name] = isMerged ? withoutNull({ ...before, ...value }) : value;
  }

  // Register the secrets and files that the overrides refer to, so that the application keeps them.
  const stored = job.extension.stored.map((name) => `${job.project.name}_${name}`);
  for (const kind of ['secret', 'file'] as const) {
    const uses = [extension.lrp, extension.lrp['sidecars']]
      .flat()
      .flatMap((container) => (isRecord(container) ? container[`${kind}s`] : []));
    for (const use of uses)
      if (isRecord(use) && typeof use['name'] === 'string')
        job.contents.keep(kind, use['name'], stored.includes(use['name']));
  }

  return withoutNull(lrp);
}

const settingsOf = ({ middlewares, failover, restorePoints }: Job['extension']) => ({
  middlewares,
  ...failoverOf(failover),
  ...(restorePoints !== undefined && { restorePoints }),
});
