/** Maps between engine containers and Skep containers using labels and names. */

import type Docker from 'dockerode';
import { containerKey, type MountedSet, type WritableMount } from '../core/container.ts';
import type { Container, ContainerIdentity, ContainerSpec, ContainerState } from '../runtime.ts';
import { imageVolumesOf } from './image-volumes.ts';

// A new agent finds and adopts its containers by these labels.

const names = {
  clusterId: 'skep.cluster',
  cellId: 'skep.cell',
  kind: 'skep.kind',
  guid: 'skep.guid',
  index: 'skep.index',
  instanceGuid: 'skep.instance',
  sidecar: 'skep.sidecar',
  turn: 'skep.turn',
  definition: 'skep.definition',
  stopGraceMs: 'skep.stop-grace-ms',
  dependencyDepth: 'skep.dependency-depth',
  application: 'skep.application',
  domain: 'skep.domain',
  isLimited: 'skep.egress',
  isCopy: 'skep.rehearsal',
  keepsFiles: 'skep.keeps-files',
  mac: 'skep.mac',
  /** Space-separated `VOLUME:SET:EPOCH:rw` entries. */
  volumes: 'skep.volumes',
  /** One path per line. */
  joined: 'skep.joined',
  mirrored: 'skep.mirrored',
  hides: 'skep.hides',
  secretsStamp: 'skep.secrets-stamp',
  /** `LINES/BYTES`. Either may be empty. */
  logLimit: 'skep.log-limit',
} as const;

/** `30001:80/tcp 30002:53/udp`: host ports, and the container ports that firewall rules forward them to. */
const exposedName = 'skep.exposed';

export function labelsOf(identity: ContainerIdentity): Record<string, string> {
  return {
    [names.clusterId]: identity.clusterId,
    [names.cellId]: identity.cellId,
    // Older releases skip the `sidecar` kind, so they do not mistake a sidecar for its instance.
    [names.kind]: identity.sidecar === undefined ? identity.kind : 'sidecar',
    ...(identity.sidecar === undefined
      ? {}
      : { [names.sidecar]: identity.sidecar, [names.turn]: String(identity.turn) }),
    [names.guid]: identity.guid,
    [names.index]: String(identity.index),
    [names.instanceGuid]: identity.instanceGuid,
    ...(identity.definition === undefined ? {} : { [names.definition]: identity.definition }),
    ...(identity.stopGraceMs === undefined ? {} : { [names.stopGraceMs]: String(identity.stopGraceMs) }),
    ...(identity.dependencyDepth ? { [names.dependencyDepth]: String(identity.dependencyDepth) } : {}),
    ...(identity.application === undefined ? {} : { [names.application]: identity.application }),
    ...(identity.domain === undefined ? {} : { [names.domain]: identity.domain }),
    ...(identity.isCopy === true ? { [names.isCopy]: 'copy' } : {}),
    ...(identity.keepsFiles === true ? { [names.keepsFiles]: 'true' } : {}),
    ...(identity.isLimited === true ? { [names.isLimited]: 'limited' } : {}),
    ...(identity.mac === undefined ? {} : { [names.mac]: identity.mac }),
    ...(identity.volumes === undefined ? {} : { [names.volumes]: identity.volumes.map(setText).join(' ') }),
    ...(identity.joined === undefined ? {} : { [names.joined]: identity.joined.join('\n') }),
    ...(identity.mirrored && { [names.mirrored]: identity.mirrored }),
    ...(identity.hides === undefined ? {} : { [names.hides]: identity.hides }),
    ...(identity.secretsStamp === undefined ? {} : { [names.secretsStamp]: identity.secretsStamp }),
    ...(identity.logLimit && {
      [names.logLimit]: [identity.logLimit.lines, identity.logLimit.bytes].join('/'),
    }),
  };
}

const setText = ({ volumeId, setId, epoch, isReadOnly }: MountedSet): string =>
  `${volumeId}:${setId}:${epoch}:${isReadOnly ? 'ro' : 'rw'}`;

const setsOf = (label: string): MountedSet[] =>
  [...label.matchAll(/([\w-]+):([\w-]+):(\d+):(ro|rw)/g)].map(
    ([, volumeId = '', setId = '', epoch, mode]) => ({
      volumeId,
      setId,
      epoch: Number(epoch),
      isReadOnly: mode === 'ro',
    }),
  );

export function exposedLabel(exposed: Container['exposed'] = []): Record<string, string> {
  if (exposed.length === 0) return {};
  const ports = exposed.map(
    ({ hostPort, containerPort, protocol }) => `${hostPort}:${containerPort}/${protocol}`,
  );
  return { [exposedName]: ports.join(' ') };
}

/** The container's device IDs, one per line. */
const devicesName = 'skep.devices';

export const devicesLabel = ({ devices }: ContainerSpec): Record<string, string> =>
  devices === undefined ? {} : { [devicesName]: devices.map(({ id }) => id).join('\n') };

function exposedOf(label = ''): Container['exposed'] {
  return [...label.matchAll(/(\d+):(\d+)\/(tcp|udp)/g)].map(([, hostPort, containerPort, protocol]) => ({
    containerPort: Number(containerPort),
    hostPort: Number(hostPort),
    protocol: protocol === 'udp' ? 'udp' : 'tcp',
  }));
}

/** Strips `skep.` labels from a workload's labels, so its container cannot pass for another one. */
export function withoutOurs(labels: Readonly<Record<string, string>> = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !name.startsWith('skep.')));
}

/** Returns undefined if a required label is missing or invalid. Labels added in later releases are optional. */
export function identityOf(
  labels: Readonly<Record<string, string | undefined>>,
): ContainerIdentity | undefined {
  const clusterId = labels[names.clusterId];
  const cellId = labels[names.cellId];
  const sidecar = labels[names.kind] === 'sidecar' ? labels[names.sidecar] : undefined;
  const kind = sidecar ? 'lrp' : labels[names.kind];
  const guid = labels[names.guid];
  const index = labels[names.index] ?? '';
  const instanceGuid = labels[names.instanceGuid];
  if (!clusterId || !cellId || !guid || !instanceGuid || !/^\d{1,9}$/.test(index)) return undefined;
  if (kind !== 'lrp' && kind !== 'task') return undefined;
  const definition = labels[names.definition];
  const grace = labels[names.stopGraceMs] ?? '';
  const application = labels[names.application];
  const domain = labels[names.domain];
  const mac = labels[names.mac] ?? '';
  const volumes = labels[names.volumes];
  const joined = labels[names.joined];
  const hides = labels[names.hides];
  const secretsStamp = labels[names.secretsStamp];
  return {
    clusterId,
    cellId,
    kind,
    guid,
    index: Number(index),
    instanceGuid,
    ...(sidecar ? { sidecar, turn: Number(labels[names.turn]) || 1 } : {}),
    ...(definition ? { definition } : {}),
    ...(/^\d{1,9}$/.test(grace) ? { stopGraceMs: Number(grace) } : {}),
    ...(application ? { application } : {}),
    ...(domain ? { domain } : {}),
    ...(labels[names.isCopy] ? { isCopy: true } : {}),
    ...(labels[names.keepsFiles] ? { keepsFiles: true } : {}),
    ...(labels[names.isLimited] ? { isLimited: true } : {}),
    ...(/^[\da-f]{2}(:[\da-f]{2}){5}$/.test(mac) ? { mac } : {}),
    ...(volumes ? { volumes: setsOf(volumes) } : {}),
    ...(joined ? { joined: joined.split('\n') } : {}),
    ...(labels[names.mirrored] && { mirrored: labels[names.mirrored] }),
    ...(hides ? { hides: hides === 'passwords' ? hides : 'secrets' } : {}),
    ...(secretsStamp ? { secretsStamp } : {}),
    ...logLimitIn(labels[names.logLimit]),
  };
}

function logLimitIn(label = ''): Pick<ContainerIdentity, 'logLimit'> {
  const [, lines, bytes] = /^(\d*)\/(\d*)$/.exec(label) ?? [];
  if (!lines && !bytes) return {};
  return { logLimit: { lines: lines ? Number(lines) : undefined, bytes: bytes ? Number(bytes) : undefined } };
}

/** Selects the containers of one cell. */
export function ownerFilter(owner: Owner): string[] {
  return Object.entries(ownerLabels(owner)).map(([name, value]) => `${name}=${value}`);
}

type Owner = Pick<ContainerIdentity, 'clusterId' | 'cellId'>;

export const ownerLabels = ({ clusterId, cellId }: Owner): Record<string, string> => ({
  [names.clusterId]: clusterId,
  [names.cellId]: cellId,
});

/** The engine rejects duplicate names, so an instance never gets two containers. */
export function containerName(identity: ContainerIdentity): string {
  return `skep-${identity.guid}-${identity.index}-${containerKey(identity)}`;
}

/** Labels cannot change, so this name marks a container that no longer belongs to its instance. */
export const setAsideName = (id: string): string => `skep-exited-${id.slice(0, 12)}`;

/**
 * Docker's states, then Podman's. Unknown states are treated as running, so no container is declared dead by mistake.
 */
const states: Readonly<Record<string, ContainerState>> = {
  created: 'created',
  exited: 'exited',
  dead: 'exited',
  removing: 'exited',
  configured: 'created',
  initialized: 'created',
  stopped: 'exited',
};

/** Converts an inspect result and the identity from its labels to a `Container`. */
export function containerFrom(info: Docker.ContainerInspectInfo, identity: ContainerIdentity): Container {
  const startedAt = millis(info.State.StartedAt);
  const said = states[info.State.Status] ?? 'running';
  // Attaching to an exited container makes Podman reinitialise it and lose its exit status.
  const isForgotten = said === 'created' && startedAt !== undefined;
  const state = isForgotten ? 'exited' : said;
  const deviceIds = info.Config.Labels[devicesName]?.split('\n');
  const finishedAt = millis(info.State.FinishedAt);
  return {
    id: info.Id,
    identity:
      info.Name === `/${setAsideName(info.Id)}`
        ? { ...identity, instanceGuid: info.Id.slice(0, 12) }
        : identity,
    state,
    hostname: info.Config.Hostname,
    ...(info.State.Status === 'paused' ? { isPaused: true } : {}),
    exitCode: state === 'exited' && !isForgotten ? info.State.ExitCode : undefined,
    oomKilled: info.State.OOMKilled,
    startedAt,
    // The engine records the start late, so a short-lived container can appear to finish before it started.
    finishedAt:
      state === 'exited' && finishedAt !== undefined ? Math.max(finishedAt, startedAt ?? 0) : undefined,
    pid: state === 'running' ? info.State.Pid : 0,
    ipAddress: ipAddress(info),
    ports: ports(info),
    ...boundAddress(info),
    ...ownNetwork(info),
    ...(deviceIds && { deviceIds }),
    ...imageVolumesOf(info),
    ...(identity.volumes && { writableMounts: writableMounts(info) }),
  };
}

const writableMounts = ({ Mounts }: Docker.ContainerInspectInfo): WritableMount[] =>
  (Mounts ?? [])
    .filter(({ RW, Source }) => RW && Source)
    .map(({ Source: source, Destination: target, Name }) => ({ source, target, volume: Name || undefined }));

/** The engine reports an unset time as the year 1. */
function millis(time: string): number | undefined {
  const parsed = Date.parse(time);
  return parsed > 0 ? parsed : undefined;
}

/** Returns nothing for the default network, whose name varies by engine. */
function ownNetwork({
  HostConfig,
  Config,
}: Docker.ContainerInspectInfo): Pick<Container, 'network' | 'exposed'> {
  const { NetworkMode: network = 'default' } = HostConfig;
  if (!network.startsWith('skep-') && network !== 'host') return {};
  return { network, exposed: exposedOf(Config.Labels[exposedName]) };
}

/** A network may be IPv6-only. A stopped container has only the address that Skep assigned. */
function ipAddress(info: Docker.ContainerInspectInfo): string {
  const networks = Object.values(info.NetworkSettings.Networks ?? {});
  const chosen = (one: (typeof networks)[number]) =>
    (one.IPAMConfig as Docker.IPAMConfig | null)?.IPv4Address ?? '';
  const addresses = networks
    .flatMap((one) => [one.IPAddress || chosen(one), one.GlobalIPv6Address])
    .filter(Boolean);
  return addresses.find((address) => !address.includes(':')) ?? addresses[0] ?? '';
}

const bindingsOf = ({ HostConfig }: Docker.ContainerInspectInfo) =>
  (HostConfig.PortBindings ?? {}) as Record<string, { HostIp?: string; HostPort: string }[] | null>;

function boundAddress(info: Docker.ContainerInspectInfo): Pick<Container, 'boundTo'> {
  const all = Object.values(bindingsOf(info)).flatMap((bound) => bound ?? []);
  const boundTo = all.find(({ HostIp }) => HostIp && HostIp !== '0.0.0.0')?.HostIp;
  return boundTo === undefined ? {} : { boundTo };
}

/** Returns the requested port bindings, because the engine drops the actual ones when a container exits. */
function ports(info: Docker.ContainerInspectInfo): Container['ports'] {
  return Object.entries(bindingsOf(info)).flatMap(([port, bound]) =>
    (bound ?? []).map(({ HostPort }) => ({
      containerPort: Number.parseInt(port, 10),
      hostPort: Number(HostPort),
      ...(port.endsWith('/udp') ? { protocol: 'udp' as const } : {}),
    })),
  );
}
