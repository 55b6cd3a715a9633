/** Tracks the host's devices and allocates them to new containers. */
import type { CellPresence } from '../../model/cell.ts';
import { type DeviceCounts, gpu } from '../../model/devices.ts';
import { isPodmanBefore } from '../../model/engine-name.ts';
import type { EnvVar } from '../../model/workload.ts';

export interface DeviceFile {
  readonly path: string;
  readonly containerPath: string;
  /** The group that owns the device. Non-root processes must belong to it. */
  readonly gid: number;
}

export interface Device {
  readonly name: string;
  /** The device path or GPU UUID. Stored in container labels, so that the next agent knows what is in use. */
  readonly id: string;
  /** How many containers may use it at once. */
  readonly shares: number;
  /** Empty for an NVIDIA GPU, whose toolkit adds the files. */
  readonly files: readonly DeviceFile[];
}

export interface HostDevices {
  readonly found: readonly Device[];
  /** Expected devices that are unusable, with the reason. */
  readonly problems: readonly { readonly name: string; readonly problem: string }[];
}

/**
 * Removes GPUs that the engine cannot assign to a container. The Docker API of older Podman versions cannot request
 * them.
 */
export function usableWith(engineName: string, devices: HostDevices): HostDevices {
  const { found, problems } = devices;
  if (!isPodmanBefore(engineName, 5, 4) || nvidiaIds(found).length === 0) return devices;
  const problem = `${engineName} does not support NVIDIA GPUs; use Podman 5.4 or later, or Docker`;
  return {
    found: found.filter(({ files }) => files.length > 0),
    problems: [...problems, { name: gpu, problem }],
  };
}

/** The device counts that the cell advertises. */
export function countedDevices({ found, problems }: HostDevices): Pick<CellPresence, 'devices'> {
  const devices = [...new Set([...found, ...problems].map(({ name }) => name))].map((name) => {
    const count = found.reduce((sum, one) => sum + (one.name === name ? one.shares : 0), 0);
    const problem = problems.find((one) => one.name === name)?.problem;
    return { name, count, ...(problem === undefined ? {} : { problem }) };
  });
  return devices.length === 0 ? {} : { devices };
}

/**
 * Picks the least used devices. Returns undefined if too few are free.
 * @param taken one device ID per share in use
 */
export function chooseDevices(
  found: readonly Device[],
  wanted: DeviceCounts,
  taken: readonly string[],
): Device[] | undefined {
  const chosen: Device[] = [];
  const uses = (one: Device): number =>
    taken.filter((id) => id === one.id).length + chosen.filter((other) => other === one).length;
  for (const [name, count] of wanted) {
    for (let left = count; left > 0; left--) {
      const [next] = found
        .filter((one) => one.name === name && uses(one) < one.shares)
        .sort((a, b) => uses(a) - uses(b));
      if (next === undefined) return undefined;
      chosen.push(next);
    }
  }
  return chosen;
}

/** Deduplicates device files. If two have the same container path, the second gets a `.1` suffix. */
export function filesOf(devices: readonly Device[]): (DeviceFile & Pick<Device, 'name'>)[] {
  const all = devices.flatMap(({ name, files }) =>
    files.map((file) => [file.path, { ...file, name }] as const),
  );
  const byPlace = Map.groupBy(new Map(all).values(), ({ containerPath }) => containerPath);
  return [...byPlace].flatMap(([place, files]) =>
    files.map((file, at) => (at === 0 ? file : { ...file, containerPath: `${place}.${at}` })),
  );
}

export const nvidiaIds = (devices: readonly Device[]): string[] =>
  devices.filter(({ files }) => files.length === 0).map(({ id }) => id);

/** Environment variables that locate a container's devices. Overrides the request for all GPUs that CUDA images set. */
export function deviceEnvironment(devices: readonly Device[] = []): EnvVar[] {
  const named = Map.groupBy(filesOf(devices.filter(({ name }) => name !== gpu)), ({ name }) => name);
  const ids = nvidiaIds(devices);
  return [
    ...[...named].map(([name, files]) => ({
      name: `SKEP_DEVICE_${name.toUpperCase().replaceAll('-', '_')}`,
      value: files.map(({ containerPath }) => containerPath).join(' '),
    })),
    ...(ids.length === 0 ? [] : [{ name: 'NVIDIA_VISIBLE_DEVICES', value: ids.join() }]),
  ];
}
