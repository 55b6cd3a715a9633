/**
 * Converts a `skep debug state` dump into a simulation's initial hosts, records and containers. Server, leader and
 * lease records are dropped, because the simulated agents register again.
 */
import type { ContainerSpec } from '../../src/agent/core/container.ts';
import { lrpSpec, taskSpec } from '../../src/agent/core/container-spec.ts';
import { type ActualLrp, actualLrpSchema } from '../../src/model/actual-lrp.ts';
import { type CellPresence, cellPresenceSchema } from '../../src/model/cell.ts';
import { type DesiredLrp, desiredLrpSchema } from '../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../src/model/ids.ts';
import { type Task, taskSchema } from '../../src/model/task.ts';
import { desiredKey, parseKey } from '../../src/store/core/keys.ts';
import { dumpPages } from '../kit/scheduler/load-dump.ts';
import type { Images } from './images.ts';
import { clusterId } from './server.ts';

export interface DumpedContainer {
  readonly cellId: CellId;
  readonly spec: ContainerSpec;
}

export interface DumpedCluster {
  /** The time of the dump, at which the simulation starts. */
  readonly at: number;
  /** The number of servers in the dumped cluster, at least 1. */
  readonly servers: number;
  readonly cells: readonly CellPresence[];
  readonly records: readonly { readonly key: string; readonly value: string }[];
  /** The running containers, in the order in which the engines must number them. */
  readonly containers: readonly DumpedContainer[];
  /** Every LRP's image, scripted to be healthy. */
  readonly images: Images;
  readonly guids: readonly ProcessGuid[];
}

type Row = { readonly key: string; readonly value: unknown };

/** Stands in for a task's real image, and always exits on its own. */
const jobImage = 'dumped-job';
const worksAtOnce = { pullMs: 500, answers: () => 200, execs: () => ({ code: 0 }) } as const;

/** Returns a simulated host's address. */
export const addressOf = (place: number): string => `10.${place >> 16}.${(place >> 8) & 255}.${place & 255}`;

/** Throws if the text is not a dump or has no cells. */
export function readDump(text: string): DumpedCluster {
  const pages = dumpPages(text);
  const rows = pages.flatMap((page) => page.rows);
  const cells = valuesOf(rows, 'presence').map((value) => cellPresenceSchema.parse(value));
  if (cells.length === 0) throw new Error('the dump holds no cell: nothing could run');
  const desired = valuesOf(rows, 'desired').map((value) => desiredLrpSchema.parse(value));
  const engines = new Engines(cells, desired);
  const records = rows.flatMap((row) => {
    const value = engines.take(row);
    return value === undefined ? [] : [{ key: row.key, value: JSON.stringify(value, withoutSecrets) }];
  });
  return {
    at: pages[0]?.at ?? 0,
    servers: Math.max(1, valuesOf(rows, 'server').length),
    cells,
    records,
    containers: engines.containers,
    images: {
      [jobImage]: { pullMs: 300, exits: { afterMs: 4_000, code: 0 } },
      ...Object.fromEntries(desired.map(({ image }) => [image, worksAtOnce])),
    },
    guids: desired.flatMap(({ guid, removedAt }) => (removedAt === undefined ? [guid] : [])),
  };
}

/** A dump omits the values of secrets and files, so workloads that use them could not start. */
const withoutSecrets = (field: string, value: unknown): unknown =>
  field === 'secrets' || field === 'files' ? undefined : value;

const valuesOf = (rows: readonly Row[], kind: string): unknown[] =>
  rows.flatMap(({ key, value }) => (parseKey(key)?.kind === kind ? [value] : []));

/** Builds a container for each running record, with the ID that the host's engine will assign. */
class Engines {
  readonly containers: DumpedContainer[] = [];
  readonly #desired: ReadonlyMap<string, DesiredLrp>;
  readonly #addresses: ReadonlyMap<CellId, string>;
  readonly #counts = new Map<CellId, number>();

  constructor(cells: readonly CellPresence[], desired: readonly DesiredLrp[]) {
    this.#desired = new Map(desired.map((lrp) => [desiredKey(lrp.guid), lrp]));
    this.#addresses = new Map(cells.map(({ cellId }, place) => [cellId, addressOf(place)]));
  }

  /** Converts a record for the simulation, or returns undefined to drop it. */
  take({ key, value }: Row): unknown {
    const kind = parseKey(key)?.kind;
    if (kind === undefined) throw new Error(`the dump holds ${key}, which is no key of this version`);
    switch (kind) {
      case 'presence':
      case 'leader':
      case 'server':
        return undefined;
      case 'actual':
        return this.#instance(actualLrpSchema.parse(value));
      case 'task':
        return this.#task(taskSchema.parse(value));
      default:
        return value;
    }
  }

  #instance({ containerId: _was, ...record }: ActualLrp): ActualLrp {
    const { cellId, guid, index, instanceGuid, state } = record;
    const lrp = this.#desired.get(desiredKey(guid));
    const address = cellId === undefined ? undefined : this.#addresses.get(cellId);
    if (state !== 'RUNNING' || cellId === undefined || instanceGuid === undefined) return record;
    if (lrp === undefined || address === undefined) return record;
    const ports = record.netInfo?.ports ?? [];
    const spec = lrpSpec({ clusterId, cellId, address }, lrp, { index, instanceGuid }, ports);
    return { ...record, containerId: this.#add(cellId, spec) };
  }

  #task({ containerId: _was, ...task }: Task): Task {
    const { cellId, attempt, state } = task;
    const job = { ...task, image: jobImage };
    if (state === 'COMPLETED' || state === 'RESOLVING') return task;
    const address = cellId === undefined ? undefined : this.#addresses.get(cellId);
    if (state !== 'RUNNING' || cellId === undefined || address === undefined || attempt === undefined)
      return job;
    return { ...job, containerId: this.#add(cellId, taskSpec({ clusterId, cellId, address }, job, attempt)) };
  }

  #add(cellId: CellId, spec: ContainerSpec): string {
    const count = (this.#counts.get(cellId) ?? 0) + 1;
    this.#counts.set(cellId, count);
    this.containers.push({ cellId, spec });
    return `c${count}`;
  }
}
