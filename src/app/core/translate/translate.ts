/** Turns a Compose project into an application, and says what happens to everything that it cannot honour. */
import type { z } from 'zod';
import { type ApplicationSpec, applicationSpecSchema, specProblem } from '../../../model/application.ts';
import { applicationLimits, lrpNameOf } from '../../../model/application-names.ts';
import { howToAllow, rightsOf } from '../../../model/container-rights.ts';
import { usesOf } from '../../../model/secret-use.ts';
import { type Finding, isRefused, type Path } from '../read/finding.ts';
import type { Reading } from '../read/reading.ts';
import { type Build, buildOf } from './builds.ts';
import { limitFields, optionFields, textFields } from './container.ts';
import { Contents } from './contents.ts';
import { dependenciesOf, deployFields, updateOf } from './deploy.ts';
import { dialsOf, textsOf } from './dialled.ts';
import type { Disk } from './disk.ts';
import { extensionOf, projectExtensionSchema, refuseIssue, serviceExtensionSchema } from './extension.ts';
import { type Carried, namedFilesOf } from './files.ts';
import type { Fields, Job, Member } from './job.ts';
import { reportKeys } from './keys.ts';
import { type Mounted, mountsOf } from './mounts.ts';
import {
  externalNetworksOf,
  isInternal,
  networkFields,
  ownersOf,
  refuseSeparation,
  warnOfOwnAddress,
} from './networks.ts';
import { Passwords } from './passwords.ts';
import { type Ports, portsOf, type Taken } from './ports.ts';
import { routesOf } from './routes.ts';
import { distinct, isObject, Spot, some } from './spot.ts';
import { Volumes } from './volumes.ts';

export interface Translation {
  /** Absent if a finding is `refused`. */
  readonly spec?: ApplicationSpec;
  readonly findings: readonly Finding[];
  readonly builds: readonly Build[];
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

export function translate({ project, sources }: Reading, disk: Disk): Translation {
  const findings: Finding[] = [];
  const top = new Spot(sources, findings);
  const members = Object.entries(project.services).map(([name, service]): Member => {
    const spot = top.at('services', name);
    const extension = extensionOf(serviceExtensionSchema, service, spot);
    return { name, guid: lrpNameOf(project.name, name), service, spot, extension };
  });
  if (members.length > applicationLimits.services) {
    top
      .at('services')
      .refuse(`An application has at most ${applicationLimits.services} services. Split the file.`);
    return { findings, builds: [] };
  }
  const extension = extensionOf(projectExtensionSchema, project, top);
  const job: Job = { project, top, extension, disk, members, contents: new Contents(project.name) };
  reportKeys(job);
  refuseSeparation(job);
  const passwords = new Passwords(job);
  const volumes = new Volumes(job);
  const taken: Taken = new Map();
  const drafts = members.map((member): Draft => {
    const text = textFields(job, passwords, member);
    const mounted = mountsOf(job, volumes, member);
    const carried = [...namedFilesOf(job, passwords, member), ...mounted.carried];
    const texts = [...textsOf(member.service), ...carried.map((one) => one.text)];
    const ports = portsOf(member, isInternal(job, member), taken);
    return { member, build: buildOf(job, member), text, mounted, carried, ports, texts };
  });
  const routes = routesOf(drafts);
  const spec = checked(job, volumes, {
    name: project.name,
    services: servicesOf(job, drafts),
    volumes: volumes.list().map(({ volume }) => volume),
    routes,
    secrets: job.contents.list(),
    middlewares: extension.middlewares,
    externalNetworks: externalNetworksOf(job),
  });
  const shown = distinct(findings.map((one) => ({ ...one, text: passwords.hide(one.text) })));
  const builds = drafts.flatMap(({ build }) => build ?? []);
  return { findings: shown, builds, ...(spec !== undefined && !isRefused(shown) && { spec }) };
}

/** The reader warns of each variable that is not set, but those of `x-skep.stored` need no value. */
export function withoutStored(findings: readonly Finding[], { project }: Reading): Finding[] {
  const stored = projectExtensionSchema.safeParse(project['x-skep']).data?.stored ?? [];
  return findings.filter(
    ({ severity, text }) => severity !== 'warning' || !text.split(' ').some((word) => stored.includes(word)),
  );
}

function servicesOf(job: Job, drafts: readonly Draft[]) {
  const owners = ownersOf(job);
  const dials = drafts.flatMap(({ member, texts }) =>
    dialsOf(member.service, texts).flatMap(({ host, port }) => {
      const to = owners.get(host) ?? owners.get(host.replace(/^(tasks|\d+)\./, ''));
      return to === undefined ? [] : [{ to, port, by: member.name }];
    }),
  );
  const dotted = [...owners.keys()].flatMap((name) => [
    `tasks.${name}`,
    ...(name.includes('.') ? [name] : []),
  ]);
  const mentions = drafts.map(({ texts }) =>
    dotted.filter((name) => texts.some((text) => text.includes(name))),
  );
  return drafts.map((draft, at) => {
    const { member, ports, texts } = draft;
    const names = [...owners].filter(([, owner]) => owner === member).map(([name]) => name);
    const dialled = distinct(dials.filter(({ to }) => to === member).map(({ port, by }) => ({ port, by })));
    ports.expose.push(...dialled.map(({ port }) => ({ port, protocol: 'tcp' as const })));
    const isAskedForTasks = names.some((name) => mentions.flat().includes(`tasks.${name}`));
    warnOfOwnAddress(member, texts);
    const fields = {
      ...lrpOf(job, draft),
      ...reachFields(job, draft, names, isAskedForTasks),
      ...networkFields(job, member, some(mentions[at]) !== undefined),
    };
    return {
      name: member.name,
      lrp: overridden(job, member, fields),
      update: updateOf(member),
      dependsOn: dependenciesOf(job, member),
      dialled: dialled.filter(({ by }) => by !== member.name).slice(0, 256),
    };
  });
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
      nameInstances: isAskedForTasks || deploy !== undefined || undefined,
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
    const uses = extension.lrp[`${kind}s`];
    for (const use of Array.isArray(uses) ? uses : [])
      if (isObject(use) && typeof use['name'] === 'string')
        job.contents.keep(kind, use['name'], stored.includes(use['name']));
  }
  return withoutNull(lrp);
}

/** Checks the result as the server will, and leads each complaint back to its line. */
function checked(job: Job, volumes: Volumes, input: unknown): ApplicationSpec | undefined {
  const { data, error } = applicationSpecSchema.safeParse(input);
  for (const issue of error?.issues ?? []) {
    const [section, at] = issue.path;
    const member = section === 'services' && typeof at === 'number' ? job.members[at] : undefined;
    const volume = section === 'volumes' && typeof at === 'number' ? volumes.list()[at] : undefined;
    if (member !== undefined) refuseField(member, issue);
    else refuseIssue(volume?.spot ?? job.top.at(`${String(section)}`), issue);
  }
  if (data === undefined) return undefined;
  // Absent and undefined fields must compare as equal.
  const spec: ApplicationSpec = JSON.parse(JSON.stringify(data));
  const used = new Set(
    spec.services.flatMap(({ lrp }) => usesOf(lrp).map(({ kind, name }) => `${kind} ${name}`)),
  );
  spec.secrets = spec.secrets.filter(({ kind, name }) => used.has(`${kind} ${name}`));
  const problem = specProblem(spec);
  if (problem !== undefined)
    return job.top.at('services').refuse(`The parts do not fit together: ${problem}.`);
  const bytes = spec.secrets.reduce((sum, { base64 = '' }) => sum + (base64.length * 3) / 4, 0);
  if (bytes > applicationLimits.contentBytes)
    job.top
      .at('services')
      .refuse(
        `Its files and secrets have more than ${applicationLimits.contentBytes / 2 ** 20} MiB together. Put large files into the images.`,
      );
  for (const [at, { lrp }] of spec.services.entries()) {
    const rights = rightsOf(lrp);
    if (rights.length > 0)
      job.members[at]?.spot.note(`It runs only on cells whose settings allow it: ${howToAllow(rights)}.`);
  }
  return spec;
}

/** The keys that a field of an LRP comes from, where the name in snake case does not say it. */
const origins: Readonly<Record<string, readonly string[]>> = {
  action: ['working_dir', 'command'],
  env: ['environment'],
  instances: ['deploy', 'scale'],
  placement: ['deploy', 'platform'],
  mounts: ['volumes'],
  files: ['configs', 'volumes'],
  fixedPorts: ['ports'],
  service: ['ports', 'networks'],
  stopGraceMs: ['stop_grace_period'],
  shmMb: ['shm_size'],
  memoryMb: ['mem_limit', 'deploy'],
  memoryReservationMb: ['mem_reservation', 'deploy'],
  cpuMilli: ['cpus', 'deploy'],
  maxPids: ['pids_limit', 'deploy'],
  dnsOptions: ['dns_opt'],
  update: ['deploy'],
};

function refuseField({ service, spot, extension }: Member, issue: z.core.$ZodIssue): void {
  const [part = '', ...rest] = issue.path.slice(2) as Path;
  const [field, ...inner] = part === 'lrp' ? rest : [part, ...rest];
  const name = `${field}`;
  if (name in extension.lrp) return refuseIssue(spot.at('x-skep', 'lrp', name, ...inner), issue);
  const keys = origins[name] ?? [name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`)];
  const key = keys.find((one) => one in service);
  const list: unknown = key === undefined ? undefined : Reflect.get(service, key);
  const [index] = inner;
  const step =
    typeof index === 'number' && !(name in origins) && isObject(list) ? Object.keys(list)[index] : undefined;
  spot
    .at(...(key === undefined ? [] : [key]), ...(step === undefined ? [] : [step]))
    .refuse(
      `Skep cannot use this: ${[name, ...inner].join('.')} ${issue.message.replace(/^(?=[A-Z])/, 'is wrong: ')}.`,
    );
}
