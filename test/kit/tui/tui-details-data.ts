/**
 * Fixed data about the cluster in tui-data.ts for detail pages and dialogs: records, samples, events and plans.
 * `detailData` serves it to the pages.
 */

import type { DrainView } from '../../../src/api/cells/cell-shapes.ts';
import type { CellView, LrpView } from '../../../src/api/endpoints.ts';
import type { ListedInstance } from '../../../src/api/networking/service-list.ts';
import type { PlacementScores } from '../../../src/api/status/placement-scores.ts';
import type { Plan } from '../../../src/api/status/plan-shapes.ts';
import type { Why } from '../../../src/api/status/why-shapes.ts';
import type { ActualLrp, Refusal } from '../../../src/model/actual-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import { placementSchema } from '../../../src/model/placement.ts';
import { traceService } from '../../../src/server/networking/core/service-trace.ts';
import type { LogLine } from '../../../src/tui/core/log-buffer.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { buildActual, buildCell, buildDesired, buildTask } from '../builders.ts';
import { now } from './tui-data.ts';
import { clusterEvents, instanceEvents } from './tui-events.ts';
import { sampleOf } from './tui-samples.ts';

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

const refusal: Refusal = {
  message: 'no host has enough memory',
  cells: 27,
  counts: { memory: 24, 'tags gpu': 2, cordoned: 1 },
  nearest: { cellId: 'host-03' as CellId, lacks: '128 MB of memory' },
  change: 'ask for 384 MB of memory or less',
};

/** Returns an instance of payments-worker. Index 0 is running, 18 has crashed, 36 is unscheduled and 4 is not ready. */
export function actualOf(index: number): ActualLrp {
  const key = { guid: 'payments-worker', index, domain: 'shop', epoch: 'e1', updatedAt: now - minute };
  if (index === 36) return buildActual({ ...key, since: now - 4 * minute, placementError: refusal });
  if (index === 18)
    return {
      ...buildActual({
        ...key,
        state: 'CRASHED',
        since: now - 12 * second,
        crashCount: 3,
        crashReason: 'exited with status 137 (out of memory)',
        crashes: [
          { cellId: 'host-05' as CellId, at: now - 12 * second },
          { cellId: 'host-05' as CellId, at: now - 3 * minute },
          { cellId: 'host-02' as CellId, at: now - 5 * minute },
        ],
      }),
      home: 'host-05' as CellId,
    };
  const isReady = index !== 4;
  return {
    ...buildActual({
      ...key,
      state: 'RUNNING',
      cellId: 'host-05',
      instanceGuid: '6f1d2c4e-9b1a-4f6e-8b1f-0a5c9d3e7f21',
      since: now - 3 * hour,
      routable: isReady,
      crashCount: isReady ? 0 : 1,
    }),
    containerId: '4be1f0c2a9d5e7b8c1d2e3f405162738',
    netInfo: {
      address: '10.0.2.15',
      instanceAddress: '172.17.0.9',
      ports: [{ containerPort: 8_080, hostPort: 20_000 + index }],
    },
    ...(isReady
      ? {}
      : {
          checkOutput: 'readiness: GET http://172.17.0.9:8080/ready answered 503',
          crashReason: 'exited with status 1',
        }),
  };
}

const desired = {
  ...buildDesired({ guid: 'payments-worker', domain: 'shop', instances: 40, memoryMb: 512, diskMb: 2_048 }),
  image: 'registry.example.com/shop/payments-worker:2026.11.2',
  env: [
    { name: 'QUEUE', value: 'payments' },
    { name: 'DATABASE_URL', value: 'postgres://payments@db.example.com/payments' },
  ],
  ports: [8_080],
  labels: { team: 'payments', tier: '2' },
  placement: placementSchema.parse({ tags: ['ssd'], maxPerCell: 4, spreadBy: 'rack' }),
  routes: { http: [{ hosts: ['pay.example.com'], port: 8_080 }] },
  createdAt: now - 18 * hour,
  updatedAt: now - 40 * minute,
};

export const lrpView: LrpView = {
  desired,
  counts: {
    running: 37,
    ready: 36,
    claimed: 1,
    unclaimed: 1,
    crashed: 1,
    suspect: 0,
    evacuating: 0,
    stopping: 0,
  },
};

const task = {
  ...buildTask({
    guid: 'nightly-003',
    state: 'COMPLETED',
    domain: 'batch',
    memoryMb: 512,
    cellId: 'host-04',
    createdAt: now - 40 * minute,
    startedAt: now - 38 * minute,
    firstCompletedAt: now - 90 * second,
    updatedAt: now - 90 * second,
    failed: true,
    failureReason: 'exited with status 2',
    exitCode: 2,
    attempt: 'a1',
  }),
  image: 'registry.example.com/batch/report:7',
  action: { kind: 'run' as const, args: ['report', '--since', 'yesterday'] },
};

const standing: PlacementScores = {
  summary:
    'host host-11 would be a better choice now: it runs fewer instances of the service. The instance stays on host-03 until it is rescheduled',
  rules: ['tag ssd', 'max per host 4', 'spread by rack'],
  cells: 27,
  candidates: 21,
  ranking: [
    {
      cellId: 'host-11' as CellId,
      zone: 'rack-3',
      isHere: false,
      label: 'r3',
      inLabel: 11,
      inZone: 12,
      terms: { fill: 0.412, starting: 0, locality: 1_000, binPack: 0 },
      score: 1_000.412,
    },
    {
      cellId: 'host-05' as CellId,
      zone: 'rack-2',
      isHere: true,
      label: 'r2',
      inLabel: 12,
      inZone: 13,
      terms: { fill: 0.631, starting: 0.25, locality: 2_000, binPack: 0 },
      score: 2_000.881,
    },
    {
      cellId: 'host-02' as CellId,
      zone: 'rack-3',
      isHere: false,
      crashes: 5,
      label: 'r3',
      inLabel: 14,
      inZone: 15,
      terms: { fill: 0.377, starting: 0, locality: 3_000, binPack: 0 },
      score: 3_000.377,
    },
  ],
};

function whyOf(guid: string, index: number | undefined): Why {
  const events = index === undefined ? clusterEvents : instanceEvents(`${guid}/${index}`);
  if (guid === 'nightly-003') {
    const summary = 'failed on host-04 1 min ago: exited with status 2';
    return {
      subject: guid,
      summary,
      instances: [],
      task: { task, summary, hint: 'view its logs: skep task logs nightly-003' },
      events: [],
    };
  }
  const one = (actual: ActualLrp, summary: string, hint?: string) => ({
    actual,
    summary,
    ...(hint === undefined ? {} : { hint }),
  });
  const crashed = one(
    actualOf(18),
    'crashed 3 times, last error: exited with status 137 (out of memory); retrying at 2026-11-21T21:41:43.000Z',
    'view the crash logs: skep logs payments-worker/18 --previous',
  );
  const unplaced = one(
    actualOf(36),
    'has been unschedulable for 4 min: no host has enough memory (27 hosts checked, ruled out by memory: 24, tags gpu: 2, cordoned: 1); the closest match is host-03, which lacks 128 MB of memory',
    'ask for 384 MB of memory or less; the instance will be scheduled as soon as there is capacity',
  );
  const unready = one(
    actualOf(4),
    'has been running on host-05 for 3 h, but is not ready: readiness: GET http://172.17.0.9:8080/ready answered 503; it previously crashed once, last error: exited with status 1',
    'view its logs: skep logs payments-worker/4',
  );
  const well = one(actualOf(index ?? 0), 'has been running on host-05 for 3 h');
  const about = { 18: crashed, 36: unplaced, 4: unready }[index ?? -1] ?? well;
  if (index !== undefined)
    return {
      subject: `${guid}/${index}`,
      summary: about.summary,
      head: '',
      instances: [about],
      ...(about.actual.cellId === undefined ? {} : { standing }),
      events,
    };
  const head = '36 of 40 ready';
  const summary = `${head}; payments-worker/18 ${crashed.summary}`;
  return { subject: guid, summary, head, instances: [crashed, unplaced, unready, well], events };
}

export function cellViewOf(id: string): CellView {
  const at = { by: 'uid 0 on host-01', at: now - 9 * minute };
  const spec = (change: object): object => ({ spec: { v: 1, cellId: id, ...change } });
  const presence = buildCell(id, {
    zone: 'rack-2',
    capacity: { memoryMb: 65_536, diskMb: 1_900_000, containers: 250 },
    labels: { rack: 'r2', disk: 'ssd' },
    optionalTags: ['ssd'],
    address: '10.0.2.15',
    version: '0.1.0',
    engine:
      id === 'host-04'
        ? { ok: false, name: 'docker 27.3.1', reason: 'connect ECONNREFUSED /run/docker.sock' }
        : { ok: true, name: 'docker 27.3.1' },
    ...(id === 'host-12' ? { hostShell: true } : {}),
    registeredAt: now - 40 * day,
  });
  return {
    presence,
    used: { memoryMb: 50_176, diskMb: 420_000, containers: 61 },
    instances: id === 'host-08' ? 9 : 34,
    evacuating: id === 'host-08' ? 4 : 0,
    tasks: 2,
    ...(id === 'host-08'
      ? spec({ drain: { ...at, reason: 'kernel upgrade', force: false, deadlineAt: now + 51 * minute } })
      : {}),
    ...(id === 'host-10' ? spec({ cordon: { ...at, reason: 'disk replaced on Monday' } }) : {}),
  } as CellView;
}

const worker = (index: number) => ({ guid: 'payments-worker' as ProcessGuid, index });

export const drainView: DrainView = {
  cellId: 'host-08' as CellId,
  present: true,
  ...(cellViewOf('host-08').spec === undefined ? {} : { spec: cellViewOf('host-08').spec }),
  left: { ordinary: 5, evacuating: 4, suspect: 0, tasks: 2 },
  rows: [
    { ...worker(7), state: 'stopping', to: 'host-03' as CellId },
    { ...worker(21), state: 'healthy', to: 'host-11' as CellId },
    {
      ...worker(35),
      state: 'crashed',
      to: 'host-05' as CellId,
      why: 'exited with status 137 (out of memory)',
    },
    {
      guid: 'search-indexer-with-a-rather-long-name' as ProcessGuid,
      index: 0,
      state: 'waiting',
      why: 'no host has enough memory; nearest is host-03, which lacks 128 MB of memory',
    },
    { ...worker(49), state: 'starting', to: 'host-02' as CellId },
    { ...worker(63), state: 'not ready', to: 'host-06' as CellId, why: 'GET /ready answered 503' },
    { ...worker(77), state: 'queued' },
    { ...worker(91), state: 'queued' },
    { ...worker(105), state: 'queued' },
  ],
  instances: 31,
  remainingMs: 4 * minute,
  done: false,
};

const lastWords = [
  'I1121 11:59:47.120 worker: job 88121 charge begins',
  'W1121 11:59:47.348 worker: heap 498 MB of 512 MB',
  'W1121 11:59:47.702 worker: GC took 311 ms',
  'I1121 11:59:47.810 worker: job 88122 charge begins',
  'E1121 11:59:48.001 worker: fatal: cannot allocate 16 MB \u001b[31m(out of memory)\u001b[0m',
  'goroutine 1 [running]:',
];
const lastLines: readonly LogLine[] = lastWords.map((text, at) => ({
  at: now - 13_000 + at * 100,
  source: 'payments-worker/18',
  cell: 'host-05',
  stream: 'stderr',
  text,
}));

/** A plan in which every instance can be scheduled. */
export const planThatFits: Plan = {
  summary: 'web gets 6 more instances; all of them find a place',
  moves: [240, 241, 242, 243, 244, 245].map((index, at) => ({
    guid: 'web' as ProcessGuid,
    index,
    to: (['host-03', 'host-11', 'host-06'][at % 3] ?? '') as CellId,
  })),
  stops: [],
  unplaced: [],
  tasks: 0,
};

/** A plan in which some instances cannot be scheduled. */
export const planThatDoesNot: Plan = {
  summary: '31 instances leave host-08; 2 of them find no place elsewhere',
  moves: Array.from({ length: 29 }, (_, index) => ({
    guid: 'web' as ProcessGuid,
    index,
    from: 'host-08' as CellId,
    to: `host-${String(1 + (index % 5)).padStart(2, '0')}` as CellId,
  })),
  stops: [],
  unplaced: [
    { guid: 'search-indexer-with-a-rather-long-name' as ProcessGuid, index: 0, refusal },
    {
      guid: 'search-indexer-with-a-rather-long-name' as ProcessGuid,
      index: 1,
      refusal: { ...refusal, change: undefined },
    },
  ],
  tasks: 2,
};

/** The desired instance counts that dialogs look up. */
const wanted: Readonly<Record<string, number>> = { web: 240, api: 3 };

function lrpNamed(guid: string): LrpView {
  const { desired } = lrpView;
  const instances = wanted[guid];
  if (instances === undefined) return lrpView;
  return { ...lrpView, desired: { ...desired, guid: guid as ProcessGuid, instances } };
}

interface Query {
  readonly params?: { readonly id?: string; readonly guid?: string };
  readonly query?: { readonly guid?: string; readonly index?: number };
}

/** Builds the service list entry for an instance of `db`. */
const listed = (index: number, cell: string, ready: boolean): ListedInstance => ({
  index,
  instanceGuid: `db-${index}`,
  cell: cell as CellId,
  ready,
  ports: [{ containerPort: 5_432, hostPort: 30_000 + index, protocol: 'tcp' }],
});

const serviceTrace = traceService(
  { name: 'db', port: 5_432, protocol: 'tcp' },
  {
    services: [
      {
        guid: 'db' as ProcessGuid,
        application: 'shop',
        address: '198.19.1.5',
        names: ['db'],
        instances: [listed(0, 'host-05', true), listed(1, 'host-08', false)],
        wanted: 2,
      },
    ],
    portless: new Set(),
    listening: new Map(),
    from: 'shop',
    mayReach: new Set(),
    lateCells: ['host-13' as CellId],

    withoutAddresses: new Set(),
    troubles: new Map(),
  },
);

export function detailData(want: Want): readonly Data[] {
  if (want.kind === 'stats')
    return Array.from({ length: 90 }, (_, at) => ({
      kind: 'stats',
      sample: sampleOf(at, 'cell' in want.target),
    }));
  if (want.kind === 'events') {
    const events = want.subject === undefined ? clusterEvents : instanceEvents(want.subject);
    return [{ kind: 'events', events }];
  }
  if (want.kind === 'logs') return [{ kind: 'logs', lines: lastLines }];
  if (want.kind !== 'poll') return [];
  const { params = {}, query = {} } = want.input as Query;
  const answers: Readonly<Record<string, () => unknown>> = {
    getCell: () => cellViewOf(params.id ?? ''),
    getDrain: () => drainView,
    getTask: () => task,
    getLrp: () => lrpNamed(params.guid ?? ''),
    listInstances: () => ({ rows: [actualOf(query.index ?? 0)], revision: 1 }),
    traceConnection: () => serviceTrace,
    why: () => whyOf(params.guid ?? '', query.index),
  };
  const value = answers[want.route]?.();
  return value === undefined ? [] : [{ kind: 'answer', value }];
}
