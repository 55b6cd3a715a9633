/** Computes the capacity available to workloads: the host's total minus a system reserve. */
import type { Resources } from '../../model/resources.ts';

export interface CapacitySettings {
  /** Operator overrides for the detected capacity. No reserve is subtracted from them. */
  readonly memoryMb?: number | undefined;
  readonly diskMb?: number | undefined;
  readonly containers?: number | undefined;
  /** The reserve for the host. Default: 10 % of its memory, and at least 256 MiB. */
  readonly reserveMemoryMb?: number | undefined;
}

export const defaultContainers = 250;
const reserveShare = 0.1;
const reserveMemoryMinMb = 256;

/** @param host all of the host's memory and disk, in MiB */
export function capacityOf(
  host: { readonly memoryMb: number; readonly diskMb: number },
  settings: CapacitySettings,
): Resources {
  const usualReserveMb = Math.max(Math.ceil(host.memoryMb * reserveShare), reserveMemoryMinMb);
  const reserveMemoryMb = settings.reserveMemoryMb ?? usualReserveMb;
  const reserveDiskMb = Math.ceil(host.diskMb * reserveShare);
  return {
    memoryMb: settings.memoryMb ?? Math.max(0, Math.floor(host.memoryMb - reserveMemoryMb)),
    diskMb: settings.diskMb ?? Math.max(0, Math.floor(host.diskMb - reserveDiskMb)),
    containers: settings.containers ?? defaultContainers,
  };
}
