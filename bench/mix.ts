/**
 * The workloads and cells for all scale benchmarks: Diego's 250,000-instance plan
 * (reference/scheduling-and-reliability.md A.9). A unit is ten batches and 1.25 cells, and a batch is 20 LRPs with 25
 * instances in total. 1,000 units make 250,000 instances of 200,000 LRPs on 1,250 cells.
 */
import type { CellPresence } from '../src/model/cell.ts';
import { type DesiredLrp, desiredLrpSpecSchema, desireLrp } from '../src/model/desired-lrp.ts';

/** The size of the full workload. --quick uses a tenth of it. */
export const fullUnits = 1_000;
export const instancesPerUnit = 250;
/** The creation time of every record in the mix. */
export const mixBuiltAt = 1_700_000_000_000;

const zones = ['zone-a', 'zone-b', 'zone-c'] as const;
const batchesPerUnit = 10;

/** The kinds of LRP in one batch, with their count, instances and memory per instance. */
const batch = [
  { name: 'quad', lrps: 1, instances: 4, memoryMb: 32 },
  { name: 'small', lrps: 9, instances: 1, memoryMb: 32 },
  { name: 'triple', lrps: 1, instances: 3, memoryMb: 128 },
  { name: 'medium', lrps: 6, instances: 1, memoryMb: 128 },
  { name: 'large', lrps: 1, instances: 1, memoryMb: 1_024 },
  { name: 'crashing', lrps: 2, instances: 1, memoryMb: 128 },
] as const;

const several = batch.filter(({ instances }) => instances > 1).map(({ name }) => name);

/** Whether an LRP of the mix has one instance. */
export const isSingle = (guid: string): boolean => !several.some((name) => guid.startsWith(name));

/** Returns 1.25 cells per unit in three zones, each with 32 GiB of memory, 64 GiB of disk and 250 container slots. */
export function mixCells(units: number): CellPresence[] {
  return Array.from({ length: Math.ceil(units * 1.25) }, (_, index) => ({
    v: 1,
    cellId: cellName(index) as CellPresence['cellId'],
    bootId: 'mix',
    zone: zones[index % zones.length] as string,
    capacity: { memoryMb: 32_768, diskMb: 65_536, containers: 250 },
    labels: {},
    requiredTags: [],
    optionalTags: [],
    volumeDrivers: [],
    runtimes: [],
    os: 'linux',
    arch: 'x64',
    address: '127.0.0.1',
    version: 'bench',
    engine: { ok: true, name: 'none' },
    registeredAt: mixBuiltAt,
  }));
}

export const cellName = (index: number): string => `cell-${String(index).padStart(4, '0')}`;

/** Returns the LRPs for `units` units, in batch order. */
export function mixLrps(units: number): DesiredLrp[] {
  const kinds = batch.map((kind) => desiredLrpSpecSchema.parse({ ...specOf(kind), guid: kind.name }));
  const lrps: DesiredLrp[] = [];
  for (let at = 0; at < units * batchesPerUnit; at++) {
    for (const [place, kind] of batch.entries()) {
      const spec = kinds[place] as (typeof kinds)[number];
      for (let copy = 0; copy < kind.lrps; copy++) {
        const guid = `${kind.name}-${at}-${copy}` as DesiredLrp['guid'];
        lrps.push(desireLrp({ ...spec, guid }, mixBuiltAt, 'mix'));
      }
    }
  }
  return lrps;
}

function specOf({ instances, memoryMb }: (typeof batch)[number]) {
  const action = { kind: 'run', args: ['serve'] };
  return { image: 'mix', instances, memoryMb, diskMb: memoryMb, action };
}
