/**
 * Builds complete records from the few fields a test cares about. Cluster state is built from them as the replica does
 * it: from encoded text, by key and revision.
 */
import { type ActualLrp, newActualLrp, type Presence } from '../../src/model/actual-lrp.ts';
import type { AuctionCell, LrpWork, TaskWork } from '../../src/model/auction.ts';
import type { CellPresence, Domain } from '../../src/model/cell.ts';
import type { BrainSettings, CellSpec, Drain } from '../../src/model/cell-spec.ts';
import { type DesiredLrp, desiredLrpSpecSchema, desireLrp } from '../../src/model/desired-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid, TaskGuid } from '../../src/model/ids.ts';
import { type PlacementRules, placementSchema } from '../../src/model/placement.ts';
import { noResources, type Resources } from '../../src/model/resources.ts';
import type { Roster } from '../../src/model/roster.ts';
import { desireTask, type Task, taskSpecSchema } from '../../src/model/task.ts';
import { encodeAt, type RecordValue } from '../../src/store/core/codec.ts';
import { MutableState } from '../../src/store/core/fold.ts';
import {
  type ActualSlot,
  actualKey,
  cellSpecKey,
  desiredKey,
  domainKey,
  presenceKey,
  rosterKey,
  settingsKey,
  taskKey,
} from '../../src/store/core/keys.ts';

/** The creation time of all test records. */
export const builtAt = 1_700_000_000_000;

/** Builds a desired LRP. Defaults to `web` with one instance. */
export function buildDesired(
  change: Partial<Omit<DesiredLrp, 'guid'>> & { readonly guid?: string } = {},
): DesiredLrp {
  const spec = desiredLrpSpecSchema.parse({ guid: change.guid ?? 'web', image: 'busybox:latest' });
  return { ...desireLrp(spec, builtAt, 'epoch'), ...change, guid: spec.guid };
}

/** Overrides for an instance record, including the placement fields that a claim sets. */
export interface ActualChange extends Partial<Omit<ActualLrp, 'guid' | 'cellId' | 'instanceGuid'>> {
  readonly guid?: string;
  readonly cellId?: string;
  readonly instanceGuid?: string;
  readonly presence?: Presence;
}

/** Builds an instance, by default `web/0` and UNCLAIMED. Claimed instances get their own instance guid. */
export function buildActual({ guid = 'web', cellId, instanceGuid, ...change }: ActualChange = {}): ActualLrp {
  const index = change.index ?? 0;
  const fresh = newActualLrp({ guid: guid as ProcessGuid, index, domain: 'default' }, builtAt, 'epoch');
  const claimed = change.state === 'CLAIMED' || change.state === 'RUNNING';
  const name = instanceGuid ?? `i-${guid}-${index}-${cellId ?? 'none'}`;
  return {
    ...fresh,
    ...change,
    index,
    ...(cellId === undefined ? {} : { cellId: cellId as CellId }),
    ...(claimed ? { instanceGuid: name as InstanceGuid } : {}),
  };
}

/** Builds a task, by default PENDING and unassigned. */
export function buildTask(
  change: Partial<Omit<Task, 'guid' | 'cellId'>> & { readonly guid?: string; readonly cellId?: string } = {},
): Task {
  const { guid, cellId, ...rest } = change;
  const spec = taskSpecSchema.parse({ guid: guid ?? 'job', image: 'busybox:latest' });
  return {
    ...desireTask(spec, builtAt),
    ...rest,
    ...(cellId === undefined ? {} : { cellId: cellId as CellId }),
  };
}

/** Builds a cell's presence, by default with 1,000 MiB of memory, 1,000,000 MiB of disk and 100 container slots. */
export function buildCell(
  cellId: string,
  change: Partial<Omit<CellPresence, 'cellId' | 'capacity'>> & {
    readonly capacity?: Partial<Resources>;
  } = {},
): CellPresence {
  const { capacity, ...rest } = change;
  return {
    v: 1,
    cellId: cellId as CellId,
    bootId: `boot-${cellId}`,
    zone: 'default',
    labels: {},
    requiredTags: [],
    optionalTags: [],
    volumeDrivers: [],
    runtimes: ['runc'],
    os: 'linux',
    arch: 'x64',
    address: '127.0.0.1',
    version: '0.6.0',
    engine: { ok: true, name: 'docker' },
    registeredAt: builtAt,
    ...rest,
    capacity: { memoryMb: 1_000, diskMb: 1_000_000, containers: 100, ...capacity },
  };
}

/** Builds the spec of a drained cell, by default without a deadline. */
export function buildDrained(cellId: string, change: Partial<Drain> = {}): CellSpec {
  const drain = { by: 'uid 0', at: builtAt, reason: 'disk swap', force: false, ...change };
  return { v: 1, cellId: cellId as CellId, drain };
}

export interface ClusterRecords {
  readonly desired?: readonly DesiredLrp[];
  readonly actual?: readonly ActualLrp[];
  readonly tasks?: readonly Task[];
  /** Names of cells, or their presences. */
  readonly cells?: readonly (string | CellPresence)[];
  readonly specs?: readonly CellSpec[];
  readonly roster?: Roster;
  readonly settings?: BrainSettings;
  /** The names of the fresh domains. Defaults to `default`. */
  readonly domains?: readonly string[];
  /** Extra raw values by key, such as unreadable records. */
  readonly raw?: Readonly<Record<string, string>>;
}

/** Returns the key and encoded value of every record, in no particular order. */
export function clusterRecords(records: ClusterRecords): (readonly [key: string, value: string])[] {
  const pair = (key: string, value: RecordValue): readonly [string, string] => [key, encodeAt(key, value)];
  return [
    ...(records.desired ?? []).map((lrp) => pair(desiredKey(lrp.guid), lrp)),
    ...(records.actual ?? []).map((lrp) => {
      return pair(actualKey(lrp.guid, lrp.index, lrp.presence.toLowerCase() as ActualSlot), lrp);
    }),
    ...(records.tasks ?? []).map((task) => pair(taskKey(task.guid), task)),
    ...(records.cells ?? []).map((cell) => {
      const presence = typeof cell === 'string' ? buildCell(cell) : cell;
      return pair(presenceKey(presence.cellId), presence);
    }),
    ...(records.specs ?? []).map((spec) => pair(cellSpecKey(spec.cellId), spec)),
    ...(records.roster === undefined ? [] : [pair(rosterKey, records.roster)]),
    ...(records.settings === undefined ? [] : [pair(settingsKey, records.settings)]),
    ...(records.domains ?? ['default']).map((name) => {
      const domain: Domain = { v: 1, name, ttlSeconds: 0, updatedAt: builtAt };
      return pair(domainKey(name), domain);
    }),
    ...Object.entries(records.raw ?? {}),
  ];
}

/** Builds a replica's state from these records. The nth record has revision n. */
export function buildState(records: ClusterRecords): MutableState {
  const state = new MutableState();
  const stored = clusterRecords(records).map(([key, value], index) => ({ key, value, revision: index + 1 }));
  state.replace({ revision: stored.length, records: stored });
  return state;
}

/** A cell as the auction sees it: 100 of each resource, in zone `default`, empty. */
export function buildAuctionCell(
  cellId: string,
  change: Partial<Omit<AuctionCell, 'cellId'>> = {},
): AuctionCell {
  return {
    zone: 'default',
    capacity: { memoryMb: 100, diskMb: 100, containers: 100 },
    used: noResources,
    startingCount: 0,
    instancesByProcess: new Map(),
    taskCount: 0,
    os: 'linux',
    arch: 'x64',
    labels: {},
    requiredTags: [],
    optionalTags: [],
    volumeDrivers: [],
    runtimes: ['runc'],
    fixedPorts: new Set(),
    ...change,
    cellId: cellId as CellId,
  };
}

/** Builds the auction item for one instance. Disk defaults to 1 MiB, as in Diego's simulation. */
export function buildLrpWork(
  guid: string,
  index: number,
  memoryMb: number,
  diskMb = 1,
  change: Partial<Pick<LrpWork, 'rules' | 'priority' | 'fixedPorts' | 'home' | 'lastResort'>> = {},
): LrpWork {
  const resources = { memoryMb, diskMb, containers: 1 };
  return {
    kind: 'lrp',
    guid: guid as ProcessGuid,
    index,
    resources,
    rules: noRules,
    priority: 0,
    fixedPorts: [],
    ...change,
  };
}

/** Placement rules that allow every cell. */
export const noRules: PlacementRules = placementSchema.parse({});

export function buildTaskWork(guid: string, memoryMb: number, diskMb = 1): TaskWork {
  return {
    kind: 'task',
    guid: guid as TaskGuid,
    resources: { memoryMb, diskMb, containers: 1 },
    rules: noRules,
  };
}
