/** Counts GPUs and named devices. Only the cell knows which device each container has. */

/** The device name used for GPUs. */
export const gpu = 'gpu';

export interface AsksDevices {
  readonly gpus?: number | undefined;
  readonly devices?: readonly string[] | undefined;
  readonly sidecars?: readonly AsksDevices[] | undefined;
}

/** Device counts by name. */
export type DeviceCounts = ReadonlyMap<string, number>;
export const noDevices: DeviceCounts = new Map();

/** Returns the devices used by a task, or by an instance and its sidecars. */
export function devicesOf({ gpus, devices, sidecars }: AsksDevices = {}): DeviceCounts {
  if (sidecars !== undefined)
    return sidecars.reduce(
      (sum, sidecar) => addDevices(sum, devicesOf(sidecar)),
      devicesOf({ gpus, devices }),
    );
  if (gpus === undefined && devices === undefined) return noDevices;
  const counts = new Map<string, number>(gpus === undefined ? [] : [[gpu, gpus]]);
  for (const name of devices ?? []) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

export function addDevices(counts = noDevices, more = noDevices, sign: 1 | -1 = 1): DeviceCounts {
  if (more.size === 0) return counts;
  const sum = new Map(counts);
  for (const [name, count] of more) {
    const next = (sum.get(name) ?? 0) + sign * count;
    if (next === 0) sum.delete(name);
    else sum.set(name, next);
  }
  return sum;
}

/** Formats a device count, such as `2 GPUs` or `1 device "zigbee"`. */
export function deviceText([name, count]: readonly [string, number]): string {
  const s = count === 1 ? '' : 's';
  return name === gpu ? `${count} GPU${s}` : `${count} device${s} "${name}"`;
}
