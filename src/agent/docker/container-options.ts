/** Converts a container's privileges, options and devices to engine settings. */
import type Docker from 'dockerode';
import { type ContainerOptions, capabilityNames } from '../../model/container-options.ts';
import { defaultCapabilities, newPrivileges } from '../../model/container-rights.ts';
import { isPodman } from '../../model/engine-name.ts';
import { filesOf, nvidiaIds } from '../core/devices.ts';
import type { ContainerSpec } from '../runtime.ts';

export function processOptions({
  tty = false,
  stopSignal,
  hostname,
  domainname,
}: ContainerOptions = {}): Docker.ContainerCreateOptions {
  return {
    Tty: tty,
    ...(stopSignal === undefined ? {} : { StopSignal: stopSignal }),
    ...(hostname === undefined ? {} : { Hostname: hostname }),
    ...(domainname === undefined ? {} : { Domainname: domainname }),
  };
}

export function hostOptions(spec: ContainerSpec, engineName = ''): Docker.HostConfig {
  const { privileged, memoryMb, devices = [], options = {} } = spec;
  const onPodman = isPodman(engineName);
  const sysctls = onPodman ? withLowPorts(spec) : options.sysctls;
  const { readOnly, init, ulimits, shmMb, tmpfs, pidMode, memoryReservationMb } = options;
  const { securityOpt = [], groupAdd = [] } = options;
  const mayGain = privileged || securityOpt.includes(newPrivileges);
  const security = [
    ...(mayGain ? [] : ['no-new-privileges']),
    ...securityOpt.filter((one) => one !== newPrivileges),
  ];
  const groups = [...groupAdd, ...filesOf(devices).flatMap(({ gid }) => (gid === 0 ? [] : [String(gid)]))];
  return {
    ...(privileged ? { Privileged: true } : onPodman ? podmanCapabilities(options) : capabilities(options)),
    ...(security.length > 0 && { SecurityOpt: security }),
    ...(groups.length > 0 && { GroupAdd: [...new Set(groups)] }),
    ...(pidMode && { PidMode: pidMode }),
    // The engine refuses a reservation above the limit.
    ...(memoryReservationMb !== undefined && {
      MemoryReservation: Math.min(memoryReservationMb, memoryMb || Infinity) * 2 ** 20,
    }),
    LogConfig: logConfig(options),
    ...(readOnly && { ReadonlyRootfs: true }),
    ...(init && { Init: true }),
    ...(ulimits && {
      Ulimits: ulimits.map(({ name, soft, hard }) => ({ Name: name, Soft: soft, Hard: hard })),
    }),
    ...(sysctls && { Sysctls: Object.fromEntries(sysctls.map(({ name, value }) => [name, value])) }),
    ...(shmMb === undefined ? {} : { ShmSize: shmMb * 2 ** 20 }),
    ...(tmpfs && { Tmpfs: Object.fromEntries(tmpfs.map((mount) => [mount.path, mount.options ?? ''])) }),
  };
}

/** With a remote log driver, Docker keeps a local cache. `skep logs` reads it, so it cannot be disabled. */
function logConfig({ logging }: ContainerOptions): NonNullable<Docker.HostConfig['LogConfig']> {
  const { driver = 'json-file', options: { 'cache-disabled': _, ...options } = {} } = logging ?? {};
  const limits = driver === 'json-file' ? { 'max-size': '10m', 'max-file': '3' } : {};
  return { Type: driver, Config: { ...limits, ...options } } as NonNullable<Docker.HostConfig['LogConfig']>;
}

/** Containers on Skep's networks get their resolv.conf from the router. The engine writes it for the others. */
export function networkOptions({ place, networkOf, options = {} }: ContainerSpec): Docker.HostConfig {
  if (networkOf !== undefined) return { NetworkMode: `container:${networkOf.id}` };
  const { networkMode = place?.network, extraHosts = [], dns, dnsSearch, dnsOptions } = options;
  const hosts = [
    ...extraHosts,
    ...(place?.hosts ?? []).filter(({ name }) => !extraHosts.some((own) => own.name === name)),
  ];
  const self = place?.address || '127.0.0.1';
  return {
    ...(networkMode !== undefined && { NetworkMode: networkMode }),
    ...(hosts.length > 0 && {
      ExtraHosts: hosts.map(({ name, address }) => `${name}:${address === 'self' ? self : address}`),
    }),
    ...(!place && dns && { Dns: dns }),
    ...(!place && dnsSearch && { DnsSearch: dnsSearch }),
    ...(!place && dnsOptions && { DnsOptions: dnsOptions }),
  };
}

/** As in Docker, a name wins over ALL, and otherwise adding wins over dropping. */
function capabilities({ capAdd = [], capDrop = [] }: ContainerOptions): Docker.HostConfig {
  if (capAdd.includes('ALL'))
    return { CapAdd: ['ALL'], CapDrop: capDrop.filter((name) => !capAdd.includes(name)) };
  const kept = capDrop.includes('ALL') ? [] : defaultCapabilities.filter((name) => !capDrop.includes(name));
  return { CapDrop: ['ALL'], CapAdd: [...new Set([...kept, ...capAdd])] };
}

/** Podman grants everything in `CapAdd` to non-root users too, so add only what was explicitly requested. */
function podmanCapabilities(options: ContainerOptions): Docker.HostConfig {
  const { capAdd = [] } = options;
  const wanted = capabilities(options);
  if (capAdd.includes('ALL')) return wanted;
  const kept = wanted.CapAdd as readonly string[];
  return {
    CapAdd: [...capAdd],
    CapDrop: capabilityNames.filter((name) => name !== 'ALL' && !kept.includes(name)),
  };
}

/** Docker lets any user bind low ports in the container's own network namespace. Podman needs a sysctl for that. */
function withLowPorts({ place, networkOf, options = {} }: ContainerSpec): ContainerOptions['sysctls'] {
  const { networkMode = place?.network, sysctls } = options;
  if (networkMode === 'host' || networkOf !== undefined) return sysctls;
  return [{ name: 'net.ipv4.ip_unprivileged_port_start', value: '0' }, ...(sysctls ?? [])];
}

/** Requests NVIDIA GPUs as `--gpus` does for Docker, and by CDI name for Podman. */
export function deviceOptions({ devices }: ContainerSpec, engineName = ''): Docker.HostConfig {
  if (devices === undefined) return {};
  const files = filesOf(devices);
  const ids = nvidiaIds(devices);
  const request = isPodman(engineName)
    ? { Driver: 'cdi', DeviceIDs: ids.map((id) => `nvidia.com/gpu=${id}`) }
    : { Driver: 'nvidia', DeviceIDs: ids, Capabilities: [['gpu']] };
  return {
    Devices: files.map(({ path, containerPath }) => ({
      PathOnHost: path,
      PathInContainer: containerPath,
      CgroupPermissions: 'rw',
    })),
    ...(ids.length > 0 && { DeviceRequests: [request] }),
  };
}
