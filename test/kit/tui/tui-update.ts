/**
 * An update of the LRP shop-api in the cluster of tui-cluster.ts: three of six instances are new, and one is being
 * replaced. For golden screens and tests of the pages about updates.
 */

import type { LrpView } from '../../../src/api/endpoints.ts';
import type { Plan } from '../../../src/api/status/plan-shapes.ts';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import type { DefinitionView, RolloutView } from '../../../src/api/updates/rollout-routes.ts';
import type { ViewRow } from '../../../src/api/views/view-shapes.ts';
import { type Defined, definedBy } from '../../../src/model/definition.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { LogLine } from '../../../src/tui/core/log-buffer.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { differencesOf } from '../../../src/wording/updates/definition-diff.ts';
import { buildDesired } from '../builders.ts';
import { clusterNow, clusterStatusOf } from './tui-cluster.ts';

const minute = 60_000;
const day = 1_440 * minute;
const guid = 'shop-api' as ProcessGuid;
const maria = 'maria (admin, certificate) from 10.0.0.9';
const tom = 'tom (admin, certificate) from 10.0.0.7';

const first = buildDesired({
  guid,
  instances: 6,
  image: 'registry.example.com/shop/shop-api:2.7.0',
  memoryMb: 512,
  env: [{ name: 'QUEUE', value: 'orders' }],
});

function definition(number: number, change: Partial<Defined>, more: Partial<DefinitionView>): DefinitionView {
  const fixed = { v: 1, guid, number, epoch: 'epoch', isWanted: false, instances: 0, message: '' } as const;
  return { ...fixed, ...definedBy({ ...first, ...change }), at: 0, by: maria, ...more };
}

const image = (tag: string): Partial<Defined> => ({ image: `registry.example.com/shop/shop-api:${tag}` });
const env = [
  { name: 'QUEUE', value: 'orders' },
  { name: 'SEARCH_URL', value: 'http://search:9200' },
];

/** The service's definitions, newest first. */
export const definitions: readonly DefinitionView[] = [
  definition(
    4,
    { ...image('2.9.0'), memoryMb: 640, env },
    { at: clusterNow - 4 * minute, isWanted: true, instances: 3, message: 'search without the old index' },
  ),
  definition(3, image('2.8.1'), { at: clusterNow - 6 * day, instances: 3, by: tom }),
  definition(2, image('2.8.0'), {
    at: clusterNow - 6.2 * day,
    failed: {
      at: clusterNow - 6.2 * day,
      text: 'the replacement of shop-api/2 crashed: exited with status 1',
    },
  }),
  definition(1, {}, { at: clusterNow - 62 * day }),
];

export const rollout: RolloutView = {
  kind: 'update',
  id: 'u1',
  by: maria,
  at: clusterNow - 4 * minute,
  atOnce: 1,
  done: 3,
  of: 6,
  skipped: 0,
  turns: [3],
  phase: 'replacing',
  from: 3,
  to: 4,
};

export const lrpView = (change: Partial<RolloutView> = {}): LrpView => ({
  desired: { ...first, ...image('2.9.0'), memoryMb: 640, env, generation: 4 },
  counts: {
    running: 7,
    ready: 6,
    claimed: 0,
    unclaimed: 0,
    crashed: 0,
    suspect: 0,
    evacuating: 1,
    stopping: 0,
  },
  rollout: { ...rollout, ...change },
});

function instance(name: string, cell: string, number: number, values: ViewRow['values'] = {}): ViewRow {
  const metrics = { cpu: 40 + number, memoryUsedMb: 370 + 7 * number, memoryLimitPercent: 71 };
  const fine = { health: 'ok', why: '', state: 'RUNNING', crashes: 0, retryAt: null, ports: '' };
  const since = clusterNow - 3 * minute;
  return {
    key: `shop-api/${name}`,
    values: { instance: `shop-api/${name}`, cell, since, ...fine, ...metrics, definition: number, ...values },
  };
}

const isStarting = { cpu: null, memoryUsedMb: null, memoryLimitPercent: null, state: 'NOT READY' };
export const instances: readonly ViewRow[] = [
  instance('0', 'host-a', 4),
  instance('1', 'host-b', 4),
  instance('2', 'host-c', 4),
  instance('3', 'host-d', 4, { ...isStarting, health: 'warn', why: 'not ready: GET /ready answered 503' }),
  instance('3/evacuating', 'host-d', 3, {
    state: 'EVACUATING',
    health: 'warn',
    why: 'leaving host-d; kept until its replacement is ready',
  }),
  instance('4', 'host-e', 3),
  instance('5', 'host-c', 3),
];

const before = definitions[1] as DefinitionView;

export const updatePlan: Plan = {
  summary: 'replaces 6 instances of shop-api, one at a time',
  moves: ['a', 'b', 'c', 'd', 'e', 'c'].map((host, index) => ({
    guid,
    index,
    from: `host-${host}` as CellId,
    to: `host-${host}` as CellId,
  })),
  stops: [],
  unplaced: [],
  tasks: 0,
  definition: 3,
  differences: differencesOf(before, { ...before, ...image('2.9.0') }),
  stopFirst: [],
  warnings: [],
  survives: { cell: true, text: 'the loss of any one host meanwhile' },
};

/** The status of the healthy cluster during this update. */
export function updatingStatus(change: Partial<RolloutView> = {}): Status {
  const { kind, done, of, by, at, phase, problem } = { ...rollout, ...change };
  const why = problem === undefined ? {} : { problem: problem.text };
  const changes = [{ kind, name: guid, done, of, by, at, ...(phase === undefined ? {} : { phase }), ...why }];
  return { ...clusterStatusOf('healthy'), changes };
}

const output: readonly LogLine[] = [
  'shop-api 2.9.0 on node 24.1.0',
  'connecting to search:9200',
  'GET /ready 503: search does not answer yet',
].map((text, at) => ({
  at: clusterNow - 20_000 + 500 * at,
  source: 'shop-api/3',
  cell: 'host-d',
  stream: 'stdout',
  text,
}));

/** Returns the data for feeds other than views. */
export function updateData(want: Want, change: Partial<RolloutView> = {}): readonly Data[] {
  if (want.kind === 'logs' && want.request.definition === 4)
    return [{ kind: 'logs', lines: output, anew: true }];
  if (want.kind !== 'poll') return [];
  if (want.route === 'getLrp') return [{ kind: 'answer', value: lrpView(change) }];
  if (want.route !== 'listDefinitions') return [];
  return [{ kind: 'answer', value: { revision: 1, definitions } }];
}
