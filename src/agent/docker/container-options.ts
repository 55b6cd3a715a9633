/** Turns the rights, options and devices of a container into settings of the engine. */
import type Docker from 'dockerode';
import type { ContainerOptions } from '../../model/container-options.ts';
import { defaultCapabilities } from '../../model/container-rights.ts';
import { filesOf, nvidiaIds } from '../core/devices.ts';
import type { ContainerSpec } from '../runtime.ts';

export function processOptions({
  tty = false,
  stopSignal,
  hostname,
}: ContainerOptions = {}): Docker.ContainerCreateOptions {
  return {
    Tty: tty,
    ...(stopSignal === undefined ? {} : { StopSignal: stopSignal }),
    ...(hostname === undefined ? {} : { Hostname: hostname }),
  };
}

export function hostOptions({ privileged, options = {} }: ContainerSpec): Docker.HostConfig {
  const { readOnly, init, ulimits, sysctls, shmMb, tmpfs } = options;
  return {
    ...(privileged ? { Privileged: true } : { ...capabilities(options), SecurityOpt: ['no-new-privileges'] }),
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

/** As in Docker, a name wins over ALL, and otherwise adding wins over dropping. */
function capabilities({ capAdd = [], capDrop = [] }: ContainerOptions): Docker.HostConfig {
  if (capAdd.includes('ALL'))
    return { CapAdd: ['ALL'], CapDrop: capDrop.filter((name) => !capAdd.includes(name)) };
  const kept = capDrop.includes('ALL') ? [] : defaultCapabilities.filter((name) => !capDrop.includes(name));
  return { CapDrop: ['ALL'], CapAdd: [...new Set([...kept, ...capAdd])] };
}

/** Docker gets a GPU of NVIDIA as with `--gpus`. Podman takes it as a device with its CDI name. */
export function deviceOptions({ devices }: ContainerSpec, engineName = ''): Docker.HostConfig {
  if (devices === undefined) return {};
  const files = filesOf(devices);
  const ids = nvidiaIds(devices);
  const isPodman = engineName.startsWith('podman');
  return {
    Devices: [
      ...files.map(({ path, containerPath }) => ({
        PathOnHost: path,
        PathInContainer: containerPath,
        CgroupPermissions: 'rw',
      })),
      ...(isPodman ? ids.map((id) => ({ PathOnHost: `nvidia.com/gpu=${id}` })) : []),
    ],
    GroupAdd: [...new Set(files.flatMap(({ gid }) => (gid === 0 ? [] : [String(gid)])))],
    ...(isPodman || ids.length === 0
      ? {}
      : { DeviceRequests: [{ Driver: 'nvidia', DeviceIDs: ids, Capabilities: [['gpu']] }] }),
  };
}
