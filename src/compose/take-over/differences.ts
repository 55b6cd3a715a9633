/**
 * Compares the local Compose file with the containers that a migration replaces. Variables, commands, labels and files
 * can contain secrets, so their values are never shown.
 */

import type {
  InspectedContainer,
  InspectedImage,
  InspectedProject,
} from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import { serviceLabel } from '../import/engine.ts';
import { cleanPath } from '../read/paths.ts';
import type { Project, Service } from '../read/project.ts';
import { cut } from '../translate/location.ts';
import { memberFor } from './order.ts';

interface Comparison {
  readonly project: Project;
  readonly spec: ApplicationSpec;
  readonly running: InspectedProject;
  /** Returns the SHA-256 hash of the decoded content. */
  hashOf(base64: string): string;
}

type ImageConfig = NonNullable<InspectedImage['Config']>;

/** Returns one line for each difference, such as `db: variable DB_PASSWORD has a different value`. */
export function listDifferences(comparison: Comparison): string[] {
  const { project, spec, running } = comparison;
  return spec.services.flatMap(serviceNamesOf).flatMap((key) => {
    const service = project.services[key];
    const containers = running.containers.filter(({ Config }) => Config.Labels?.[serviceLabel] === key);
    const [container] = containers;
    if (service === undefined) return [];
    if (container === undefined) return [`${key}: has no container, and will be added`];

    const image = running.images[container.Image]?.Config ?? {};
    return [
      ...changed('replicas', containers.length, service.deploy?.replicas ?? service.scale ?? 1),
      ...settingDifferences(service, container, image),
      ...confidentialDifferences(service, container, image),
      ...listChanges(
        'port',
        portsOf(container),
        (service.ports ?? []).map((port) =>
          portText(port.host_ip, port.published, `${port.target}/${port.protocol}`),
        ),
      ),
      ...mountDifferences(comparison, key, container),
    ].map((text) => `${key}: ${text}`);
  });
}

/** Compose keeps an unhealthy container running, but the same check would fail the deployment. */
export function refuseUnhealthy({ project, spec, running }: Omit<Comparison, 'hashOf'>): void {
  for (const { Config, State, Image } of running.containers) {
    const key = Config.Labels?.[serviceLabel] ?? '';
    const service = project.services[key];
    if (!State.Running || State.Health?.Status !== 'unhealthy' || !service || !memberFor(spec, { key }))
      continue;

    const test = healthTestOf(service, running.images[Image]?.Config ?? {});
    if (JSON.stringify(test) !== JSON.stringify(Config.Healthcheck?.Test)) continue;
    throw new SkepError(
      'InvalidStateTransition',
      `${key} is failing its healthcheck under Compose, so it would fail to deploy`,
      {
        hint: `fix the check or the service, or set "healthcheck: {disable: true}" for ${key}. 'docker inspect' shows the check's output`,
      },
    );
  }
}

const healthTestOf = ({ healthcheck }: Service, image: ImageConfig) =>
  healthcheck?.disable ? ['NONE'] : (healthcheck?.test ?? image.Healthcheck?.Test);

/** Docker also publishes a port without an address on IPv6. */
export function ipv6Warnings({ containers, hasIpv6 }: InspectedProject): string[] {
  const ports = containers
    .flatMap(({ NetworkSettings }) => Object.values(NetworkSettings?.Ports ?? {}))
    .flatMap((bindings) => bindings ?? [])
    .flatMap(({ HostIp, HostPort }) => (HostIp === '::' && HostPort ? HostPort : []));
  if (!hasIpv6 || ports.length === 0) return [];
  return [
    `Warning: port ${someOf([...new Set(ports)], 5)} will no longer be reachable over IPv6, because Skep publishes ports only on IPv4. For IPv6, use a route: skep route add --help`,
  ];
}

type Value = string | number | boolean | undefined;

function changed(setting: string, before: Value, after: Value): string[] {
  const [from, to] = [before, after].map((value) => String(value || 'unset'));
  return from === to ? [] : [`${setting} changes from ${from} to ${to}`];
}

const listChanges = (kind: string, before: readonly string[], after: readonly string[]): string[] => [
  ...before.filter((one) => !after.includes(one)).map((one) => `${kind} ${one} is removed`),
  ...after.filter((one) => !before.includes(one)).map((one) => `${kind} ${one} is added`),
];

function settingDifferences(
  service: Service,
  { Config, HostConfig, State }: InspectedContainer,
  image: ImageConfig,
): string[] {
  const { memory = service.mem_limit, cpus = service.cpus } = service.deploy?.resources?.limits ?? {};
  // An interrupted migration has already changed the restart policy of the containers that it stopped.
  const comparesRestart = State.Running && service.deploy?.restart_policy === undefined;
  return [
    ...changed('user', Config.User, service.user ?? image.User),
    ...changed('working_dir', Config.WorkingDir || '/', service.working_dir || image.WorkingDir || '/'),
    ...changed('privileged', HostConfig.Privileged, service.privileged),
    ...changed('read_only', HostConfig.ReadonlyRootfs, service.read_only),
    ...changed('the memory limit in MiB', (HostConfig.Memory ?? 0) / 2 ** 20, (memory ?? 0) / 2 ** 20),
    ...changed('cpus', Math.round((HostConfig.NanoCpus ?? 0) / 1e6) / 1e3, cpus),
    ...(comparesRestart
      ? changed('restart', HostConfig.RestartPolicy?.Name || 'no', service.restart?.split(':')[0] ?? 'no')
      : []),
  ];
}

function confidentialDifferences(
  service: Service,
  { Config }: InspectedContainer,
  image: ImageConfig,
): string[] {
  // Setting an entrypoint discards the image's command.
  const commands = {
    entrypoint: [Config.Entrypoint, service.entrypoint ?? image.Entrypoint],
    command: [Config.Cmd, service.command ?? (service.entrypoint?.length ? [] : image.Cmd)],
    healthcheck: [Config.Healthcheck?.Test, healthTestOf(service, image)],
  };
  const variables = (list: ImageConfig['Env']) => (list ?? []).map((entry) => cut(entry, '='));
  const labels = (all: ImageConfig['Labels']) =>
    Object.entries(all ?? {}).filter(([name]) => !name.startsWith('com.docker.compose.'));

  return [
    ...valueChanges('variable', variables(Config.Env), [
      ...variables(image.Env),
      ...Object.entries(service.environment ?? {}),
    ]),
    ...valueChanges('label', labels(Config.Labels), labels({ ...image.Labels, ...service.labels })),
    ...Object.entries(commands).flatMap(([name, [before, after]]) =>
      JSON.stringify(before ?? []) === JSON.stringify(after ?? []) ? [] : `${name} is different`,
    ),
  ];
}

type Entries = readonly (readonly [string, (string | null | undefined)?])[];

function valueChanges(kind: string, before: Entries, after: Entries): string[] {
  const valuesOf = (entries: Entries) =>
    new Map(entries.flatMap(([name, value]) => (typeof value === 'string' ? [[name, value]] : [])));
  const [old, next] = [valuesOf(before), valuesOf(after)];
  const different = [...next].filter(([name, value]) => (old.get(name) ?? value) !== value);
  return [
    ...different.map(([name]) => `${kind} ${name} has a different value`),
    ...listChanges(kind, [...old.keys()], [...next.keys()]),
  ];
}

const portText = (address: string | undefined, published: string | undefined, target: string): string =>
  [address !== '0.0.0.0' && address, published !== '0' && published, target].filter(Boolean).join(':');

const portsOf = ({ HostConfig }: InspectedContainer): string[] =>
  Object.entries(HostConfig.PortBindings ?? {}).flatMap(([target, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => portText(HostIp, HostPort, target)),
  );

function mountDifferences(comparison: Comparison, key: string, { Mounts }: InspectedContainer): string[] {
  const { spec, running } = comparison;
  const { mounts = [], tmpfs = [], secrets, files } = memberFor(spec, { key }) ?? {};
  const uploads = usesOf({ secrets, files });
  const added = mounts.filter(({ path }) => !Mounts?.some(({ Destination }) => Destination === path));

  const changes = (Mounts ?? []).flatMap(({ Type, Source = '', Destination: target, RW }) => {
    const mount = mounts.find(({ path }) => path === target);
    if (mount !== undefined)
      return [
        ...changed(`mount ${target}`, RW ? 'rw' : 'ro', mount.readOnly ? 'ro' : 'rw'),
        ...(mount.kind === 'host' && Type === 'bind'
          ? changed(`the source of ${target}`, cleanPath(Source), mount.source)
          : []),
      ];

    const upload = uploads.find((use) => pathOf(use) === target);
    if (upload === undefined)
      return Type !== 'bind' || tmpfs.some(({ path }) => path === target) ? [] : `mount ${target} is removed`;

    const content = spec.secrets.find(
      ({ kind, name }) => kind === upload.kind && name === upload.name,
    )?.base64;
    if (upload.folder || content === undefined)
      return `${target} replaces ${Source}, and their contents were not compared`;
    return comparison.hashOf(content) === running.sources[Source]?.hash
      ? []
      : `file ${target} has different contents`;
  });
  return [...changes, ...added.map(({ path }) => `mount ${path} is added`)];
}
