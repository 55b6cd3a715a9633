/** Amounts of memory, disk and container slots. `skep ps` loads this file, so their schema is in cell.ts. */

export type Resources = Readonly<Record<'memoryMb' | 'diskMb' | 'containers', number>>;

export type ResourceName = keyof Resources;
/** The resource names, in the order used in messages. */
export const resourceNames: readonly ResourceName[] = ['containers', 'diskMb', 'memoryMb'];

/** Names for messages, as in Diego. */
export const resourceWords: Readonly<Record<ResourceName, string>> = {
  memoryMb: 'memory',
  diskMb: 'disk',
  containers: 'containers',
};

export const noResources: Resources = { memoryMb: 0, diskMb: 0, containers: 0 };

export function addResources(a: Resources, b: Resources): Resources {
  return {
    memoryMb: a.memoryMb + b.memoryMb,
    diskMb: a.diskMb + b.diskMb,
    containers: a.containers + b.containers,
  };
}

/** Adds a cell's per-container memory overhead. */
export function withOverhead(need: Resources, overheadMb: number): Resources {
  return overheadMb === 0 ? need : { ...need, memoryMb: need.memoryMb + overheadMb * need.containers };
}

/** The result may be below zero: the capacity of a cell can shrink while it is full. */
export function subtractResources(a: Resources, b: Resources): Resources {
  return {
    memoryMb: a.memoryMb - b.memoryMb,
    diskMb: a.diskMb - b.diskMb,
    containers: a.containers - b.containers,
  };
}

export interface Limited {
  readonly memoryMb: number;
  readonly diskMb: number;
  readonly memoryReservationMb?: number | undefined;
  readonly sidecars?: readonly Limited[] | undefined;
}

/**
 * The memory that an instance or task reserves: the sum of each container's limit, or its reservation if it has no
 * limit.
 */
export const reservedMb = ({ memoryMb, memoryReservationMb = 0, sidecars }: Limited): number =>
  (memoryMb || memoryReservationMb) + (sidecars?.reduce((sum, sidecar) => sum + reservedMb(sidecar), 0) ?? 0);

export const reservedDiskMb = ({ diskMb, sidecars }: Limited): number =>
  diskMb + (sidecars?.reduce((sum, sidecar) => sum + sidecar.diskMb, 0) ?? 0);
