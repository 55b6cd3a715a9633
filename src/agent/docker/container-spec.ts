/**
 * Converts a container spec to engine options: limits, ports and privileges. An init process is opt-in, because images
 * with their own init must be PID 1, and a missing command would no longer fail the start. The image's HEALTHCHECK is
 * disabled because the cell runs the checks.
 */

import type Docker from 'dockerode';
import { isPodman } from '../../model/engine-name.ts';
import { deviceEnvironment } from '../core/devices.ts';
import type { ContainerSpec, PortMapping } from '../runtime.ts';
import { engineResolver, resolvConfBinds } from './container-names.ts';
import { deviceOptions, hostOptions, networkOptions, processOptions } from './container-options.ts';
import { containerName, devicesLabel, exposedLabel, labelsOf, withoutOurs } from './container-view.ts';
import { mountOptions } from './mounts.ts';

/** The engine capabilities that affect how a container is created. */
export interface EngineAbility {
  /** The engine's name and version, such as `docker 20.10.24`. */
  readonly name?: string;
  readonly cpus: number;
  readonly canLimitDisk: boolean;
  readonly unlimited?: readonly string[];
}

const bytesPerMb = 1_048_576;
/** The smallest values that the kernel and the engine accept. */
const minCpuShares = 2;
const minCpuMilli = 10;

export function createOptions(spec: ContainerSpec, ability: EngineAbility): Docker.ContainerCreateOptions {
  const { identity, options: { dockerDefaults } = {} } = spec;
  return {
    name: containerName(identity),
    Image: spec.image,
    ...(spec.entrypoint === undefined ? {} : { Entrypoint: entrypoint(spec.entrypoint, ability) }),
    ...(spec.args.length > 0 ? { Cmd: [...spec.args] } : {}),
    ...(spec.dir === undefined ? {} : { WorkingDir: spec.dir }),
    ...(spec.user === undefined ? {} : { User: spec.user }),
    Env: environment(spec, ability),
    Labels: {
      ...withoutOurs(spec.labels),
      ...labelsOf(identity),
      ...exposedLabel(spec.exposed),
      ...devicesLabel(spec),
    },
    ExposedPorts: Object.fromEntries(spec.ports.map((port) => [portKey(port), {}])),
    ...(spec.anonymousVolumes && {
      Volumes: Object.fromEntries(spec.anonymousVolumes.map((path) => [path, {}])),
    }),
    // Applies when the engine itself stops the container, as it does at shutdown without live-restore.
    ...(identity.stopGraceMs !== undefined && { StopTimeout: Math.ceil(identity.stopGraceMs / 1_000) }),
    Healthcheck: { Test: ['NONE'] },
    ...processOptions(spec.options),
    // A task's stdin is closed, as for a cron job. With `skep run`, it stays open for `skep attach`.
    OpenStdin: identity.kind === 'lrp' && (dockerDefaults === undefined || dockerDefaults.stdinOpen === true),
    StdinOnce: false,
    ...(spec.isInteractive && { OpenStdin: true, StdinOnce: true, AttachStdin: true }),
    HostConfig: hostConfig(spec, ability),
    ...networking(spec.place, ability),
  };
}

/** Podman before 5.6 ignores an empty list. All its versions read a single word as JSON. */
const entrypoint = (words: readonly string[], { name }: EngineAbility): string[] =>
  words.length === 0 && isPodman(name) ? ['[]'] : [...words];

function hostConfig(spec: ContainerSpec, ability: EngineAbility): Docker.HostConfig {
  const mounts = mountOptions(spec.mounts, ability.name);
  return {
    ...memoryLimits(spec),
    ...(ability.unlimited?.includes('cpu') !== true && {
      CpuShares: Math.max(minCpuShares, Math.round((spec.cpuWeight * 1_024) / 100)),
    }),
    ...(spec.cpuMilli > 0 ? { NanoCpus: nanoCpus(spec.cpuMilli, ability.cpus) } : {}),
    // 0 means no limit. If the field is missing, Podman uses 2,048. It passes -1 to crun, which then fails.
    PidsLimit: spec.maxPids,
    ...(ability.canLimitDisk && spec.diskMb > 0 ? { StorageOpt: { size: `${spec.diskMb}M` } } : {}),
    ...hostOptions(spec, ability.name),
    // Disable logging, because a terminal can echo typed passwords and viewers can read logs.
    ...(spec.isInteractive && { LogConfig: { Type: 'none', Config: {} } }),
    ...deviceOptions(spec, ability.name),
    ...(spec.runtime === undefined ? {} : { Runtime: spec.runtime }),
    PortBindings: portBindings(spec),
    ...networkOptions(spec),
    ...engineResolver(spec),
    ...mounts,
    ...binds(spec, mounts.Binds),
    // The cell handles restarts, and an engine restart policy would conflict with it.
    RestartPolicy: { Name: 'no' },
  };
}

function binds(spec: ContainerSpec, volumes: readonly string[] = []): Docker.HostConfig {
  // `z` is for hosts with SELinux: without it, no container may read the file.
  const files = (spec.files ?? []).map(({ source, target }) => `${source}:${target}:ro,z`);
  const all = [...resolvConfBinds(spec), ...files];
  return all.length === 0 ? {} : { Binds: [...volumes, ...all] };
}

function networking(
  place: ContainerSpec['place'],
  { name = '' }: EngineAbility,
): Docker.ContainerCreateOptions {
  if (place === undefined || place.network === 'host') return {};
  const mac = place.mac === undefined ? {} : { MacAddress: place.mac };
  const endpoint = { IPAMConfig: { IPv4Address: place.address }, ...mac };
  // Before version 25, Docker reads only the outer field. Version 29 refuses it.
  const isOld = Number(/^docker (\d+)\./.exec(name)?.[1]) < 25;
  return { ...(isOld && mac), NetworkingConfig: { EndpointsConfig: { [place.network]: endpoint } } };
}

/** Skep's own default is no swap. With swap, a workload above its limit becomes slow instead of crashing. */
function memoryLimits({ memoryMb, options: { dockerDefaults } = {} }: ContainerSpec): Docker.HostConfig {
  if (memoryMb === 0) return {};
  const swapMb = dockerDefaults === undefined ? 0 : (dockerDefaults.swapMb ?? memoryMb);
  return { Memory: memoryMb * bytesPerMb, MemorySwap: swapMb < 0 ? -1 : (memoryMb + swapMb) * bytesPerMb };
}

/** Caps the limit at the number of CPUs, since the engine rejects anything higher. */
function nanoCpus(cpuMilli: number, cpus: number): number {
  return Math.min(Math.max(cpuMilli, minCpuMilli), cpus * 1_000) * 1_000_000;
}

/** If a name appears twice, the last value wins. */
function environment(spec: ContainerSpec, ability: EngineAbility): string[] {
  const values = new Map(
    [...spec.env, ...deviceEnvironment(spec.devices)].map(({ name, value }) => [name, value]),
  );
  // Docker removes a variable that has no "=". Podman may fill it from its own environment, so there it is empty.
  const unset = (spec.options?.dockerDefaults?.unsetEnv ?? [])
    .filter((name) => !values.has(name))
    .map((name) => (isPodman(ability.name) ? `${name}=` : name));
  return [...[...values].map(([name, value]) => `${name}=${value}`), ...unset];
}

const portKey = ({ containerPort, protocol = 'tcp' }: PortMapping): string => `${containerPort}/${protocol}`;

function portBindings(spec: ContainerSpec): Record<string, { HostIp: string; HostPort: string }[]> {
  const bindings: Record<string, { HostIp: string; HostPort: string }[]> = {};
  for (const port of spec.ports) {
    const list = (bindings[portKey(port)] ??= []);
    const isOpen = spec.openPorts?.some(
      (one) => one.hostPort === port.hostPort && portKey(one) === portKey(port),
    );
    list.push({ HostIp: isOpen ? '0.0.0.0' : spec.hostAddress, HostPort: String(port.hostPort) });
  }
  return bindings;
}
