/** Turns a Compose project into an application, and says what happens to everything that it cannot honour. */
import type { ApplicationSpec } from '../../model/application.ts';
import { applicationLimits, lrpNameOf } from '../../model/application-names.ts';
import { sidecarsMax } from '../../model/sidecar-use.ts';
import { type Finding, isRefused } from '../read/finding.ts';
import type { Reading } from '../read/reading.ts';
import { type Build, buildOf } from './builds.ts';
import { checked } from './check-result.ts';
import { limitFields, optionFields, textFields } from './container.ts';
import { Contents } from './contents.ts';
import { deployFields, updateOf } from './deploy.ts';
import { dialsInPairs, scan, textsOf } from './dialled.ts';
import type { Earlier } from './directory-names.ts';
import type { Disk } from './disk.ts';
import { extensionOf, projectExtensionSchema, serviceExtensionSchema } from './extension.ts';
import { type Carried, namedFilesOf, withSignals } from './files.ts';
import { type Fields, type Job, type Member, replicasOf } from './job.ts';
import { reportKeys } from './keys.ts';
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
import { distinct, isObject, Spot, some } from './spot.ts';
import { Volumes } from './volumes.ts';

export interface Translation {
  /** Absent if a finding is `refused`. */
  readonly spec?: ApplicationSpec;
  readonly findings: readonly Finding[];
  readonly builds: readonly Build[];
  /** The client sets them after the apply, because only it can show the password of a new repository. */
  readonly backups?: Volumes['backups'];
}

/** A service, as far as it does not depend on the others. */
interface Draft {
  readonly member: Member;
  readonly build: Build | undefined;
  readonly text: Fields;
  readonly mounted: Mounted;
  readonly carried: readonly Carried[];
  readonly ports: Ports;
  /** In these it may name other services. */
  readonly texts: readonly string[];
}

export function translate(
  { project, sources }: Reading,
  disk: Disk,
  earlier: Earlier = { volumes: [] },
): Translation {
  const findings: Finding[] = [];
  const top = new Spot(sources, findings);
  const plain = Object.entries(project.services).map(([name, service]): Member => {
    const spot = top.at('services', name);
    const extension = extensionOf(serviceExtensionSchema, service, spot);
    return {
      name,
      guid: lrpNameOf(project.name, name),
      service: withNetworkMode(project, service, spot),
      spot,
      extension,
    };
  });
  if (plain.length > applicationLimits.services) {
    top
      .at('services')
      .refuse(`An application has at most ${applicationLimits.services} services. Split the file.`);
    return { findings, builds: [] };
  }
  const members = withMains(plain);
  const extension = extensionOf(projectExtensionSchema, project, top);
  const job: Job = { project, top, extension, disk, members, contents: new Contents(project.name) };
  reportKeys(job, earlier);
  const passwords = new Passwords(job);
  const volumes = new Volumes(job, earlier);
  const linesOf = mountLines(job);
  const taken: Taken = new Map();
  const drafts = members.map((member): Draft => {
    const text = textFields(job, passwords, member);
    const mounted = mountsOf(job, volumes, member, linesOf(member));
    const carried = withSignals([...namedFilesOf(job, passwords, member), ...mounted.carried], member);
    const jobs = Object.values(member.extension.schedules).map(({ command = [] }) => command.join(' '));
    const texts = [...textsOf(member.service), ...jobs, ...carried.map((one) => one.text), ...mounted.texts];
    const ports = portsOf(member, isInternal(job, member.main ?? member), taken);
    return { member, build: buildOf(job, member), text, mounted, carried, ports, texts };
  });
  const routes = routesOf(drafts);
  const spec = checked(job, volumes, {
    name: project.name,
    services: servicesOf(job, drafts, passwords),
    volumes: volumes.list().map(({ volume }) => volume),
    routes,
    secrets: job.contents.list(),
    middlewares: extension.middlewares,
    externalNetworks: externalNetworksOf(job),
  });
  const shown = distinct(findings.map((one) => ({ ...one, text: passwords.hide(one.text) })));
  const builds = drafts.flatMap(({ build }) => build ?? []);
  return {
    findings: shown,
    builds,
    backups: volumes.backups,
    ...(spec !== undefined && !isRefused(shown) && { spec }),
  };
}

/** The reader warns of each variable that is not set, but those of `x-skep.stored` need no value. */
export function withoutStored(findings: readonly Finding[], { project }: Reading): Finding[] {
  const stored = projectExtensionSchema.safeParse(project['x-skep']).data?.stored ?? [];
  return findings.filter(
    ({ severity, text }) => severity !== 'warning' || !text.split(' ').some((word) => stored.includes(word)),
  );
}

function servicesOf(job: Job, drafts: readonly Draft[], passwords: Passwords) {
  // Many services may mount one large file.
  const scans = new Map([...new Set(drafts.flatMap(({ texts }) => texts))].map((text) => [text, scan(text)]));
  const owners = ownersOf(job, new Set([...scans.values()].flatMap((one) => [...one.dotted])));
  noteOneAddress(job);
  const found = drafts.map(({ texts }) => texts.flatMap((text) => scans.get(text) ?? []));
  const dials = drafts.flatMap(({ member }, at) =>
    [...(found[at] ?? []).flatMap((one) => one.dials), ...dialsInPairs(member.service)].flatMap(
      ({ host, port, protocol }) => {
        const to = ownerOf(job, owners, host);
        return to === undefined ? [] : [{ to, port, protocol, by: (member.main ?? member).name }];
      },
    ),
  );
  // The routes of other applications may ask a login service of this one.
  const logins = Object.values(job.extension.middlewares)
    .flatMap((settings) => Object.entries(settings))
    .flatMap(([key, value]) => (key.toLowerCase() === 'forwardauth.address' ? scan(value).dials : []));
  const dotted = [...owners.keys()].flatMap((name) => [
    `tasks.${name}`,
    ...(name.includes('.') ? [name] : []),
  ]);
  const mentions = found.map((all) => dotted.filter((name) => all.some((one) => one.dotted.has(name))));
  const mentioned = new Set(mentions.flat());
  const dependencies = dependenciesByService(job);
  return drafts.flatMap((main) => {
    const { member } = main;
    if (member.main !== undefined) return [];
    const sidecars = sidecarsOf(job, member).flatMap((one) => drafts.filter((other) => other.member === one));
    const draft = together(main, sidecars);
    const { ports } = draft;
    const dialsDotted = [main, ...sidecars].some((one) => some(mentions[drafts.indexOf(one)]));
    const names = [...owners].filter(([, owner]) => owner === member).map(([name]) => name);
    const own = dials.filter(({ to }) => to === member);
    const dialled = distinct(own.map(({ port, by }) => ({ port, by })));
    const asked = logins.filter(({ host }) => ownerOf(job, owners, host) === member);
    ports.expose.push(
      ...[...own, ...asked].map(({ port, protocol }) => ({ port, protocol: protocol ?? ('tcp' as const) })),
    );
    const isAskedForTasks = names.some((name) => mentioned.has(`tasks.${name}`));
    warnOfOwnAddress(member);
    const fields = {
      ...lrpOf(job, draft),
      ...reachFields(job, draft, names, isAskedForTasks),
      ...networkFields(job, member, names, dialsDotted),
    };
    return {
      name: member.name,
      lrp: withSidecars(job, overridden(job, member, fields), sidecars),
      update: updateOf(member),
      dependsOn: dependencies.get(member.name),
      schedules: some([main, ...sidecars].flatMap((one) => schedulesOf(job, one.member, passwords))),
      dialled: dialled.filter(({ by }) => by !== member.name).slice(0, 256),
    };
  });
}

/** The ports of sidecars are those of the instance. So is the host that one of them writes to. */
function together(main: Draft, sidecars: readonly Draft[]): Draft {
  const all = [main, ...sidecars];
  const of = <T>(list: (ports: Ports) => T[]): T[] => distinct(all.flatMap(({ ports }) => list(ports)));
  const ports = {
    ports: of((one) => one.ports),
    fixedPorts: of((one) => one.fixedPorts),
    publish: of((one) => one.publish),
    expose: of((one) => one.expose),
  };
  return {
    ...main,
    ports,
    mounted: { ...main.mounted, isSticky: all.some(({ mounted }) => mounted.isSticky) },
  };
}

/** Those of `x-skep.lrp.sidecars` come first. */
function withSidecars(
  job: Job,
  lrp: Record<string, unknown>,
  drafts: readonly Draft[],
): Record<string, unknown> {
  const { sidecars: given = [] } = lrp;
  if (drafts.length === 0 || !Array.isArray(given)) return lrp;
  const members = drafts.map(({ member }) => member);
  const services = drafts.map((draft) =>
    sidecarOf(draft.member, overridden(job, draft.member, lrpOf(job, draft)), members),
  );
  return { ...lrp, sidecars: [...given, ...services].slice(0, given.length + sidecarsMax) };
}

function lrpOf(job: Job, { member, build, text, mounted, carried }: Draft): Fields {
  const uses = (kind: Carried['kind']) => carried.filter((one) => one.kind === kind).map(({ use }) => use);
  const paths = [...mounted.mounts, ...mounted.tmpfs, ...carried.map(({ use }) => use)].map(
    ({ path }) => path,
  );
  const twice = paths.find((path, at) => paths.indexOf(path) !== at);
  if (twice !== undefined)
    member.spot.refuse(`The service mounts two things at ${twice}. Remove one of them.`);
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

function reachFields(
  job: Job,
  { member, ports }: Draft,
  names: readonly string[],
  isAskedForTasks: boolean,
): Fields {
  const { deploy, network_mode: mode } = member.service;
  const open = distinct(ports.expose).toSorted(
    (a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol),
  );
  // In the network of its host, a port of the container is that port of the host.
  const asFixed = open.map(({ port, protocol }) => ({
    containerPort: port,
    hostPort: port,
    protocol: protocol === 'udp' ? protocol : undefined,
  }));
  return {
    ports: ports.ports,
    fixedPorts: mode === 'host' ? asFixed : ports.fixedPorts,
    expose: mode === 'host' || mode === 'none' ? undefined : some(open),
    service: {
      name: names[0],
      aliases: some(names.slice(1).sort()),
      // The image of a stack may ask for `tasks.NAME` without the file showing it.
      nameInstances: isAskedForTasks || deploy !== undefined || replicasOf(member.service) > 1 || undefined,
      dnsrr: deploy?.endpoint_mode === 'dnsrr' || undefined,
      publish: some(ports.publish),
      egress: isInternal(job, member) ? [] : undefined,
    },
  };
}

/** Applies `x-skep.lrp`. Null removes a field. */
function overridden(job: Job, { extension }: Member, fields: Fields): Record<string, unknown> {
  const lrp: Record<string, unknown> = { ...fields };
  const withoutNull = (object: object) =>
    Object.fromEntries(Object.entries(object).filter(([, one]) => one !== null));
  for (const [name, value] of Object.entries(extension.lrp)) {
    const before = lrp[name];
    const isMerged = (name === 'placement' || name === 'service') && isObject(before) && isObject(value);
    lrp[name] = isMerged ? withoutNull({ ...before, ...value }) : value;
  }
  const stored = job.extension.stored.map((name) => `${job.project.name}_${name}`);
  for (const kind of ['secret', 'file'] as const) {
    const uses = [extension.lrp, extension.lrp['sidecars']]
      .flat()
      .flatMap((one) => (isObject(one) ? one[`${kind}s`] : []));
    for (const use of uses)
      if (isObject(use) && typeof use['name'] === 'string')
        job.contents.keep(kind, use['name'], stored.includes(use['name']));
  }
  return withoutNull(lrp);
}
