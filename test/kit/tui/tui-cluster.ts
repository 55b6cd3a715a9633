/**
 * Server data for a cluster of five hosts in two zones, in three states: healthy or unhealthy with fifteen LRPs, and
 * empty. For golden screens and the README's screenshots.
 */
import type { Headline, Status } from '../../../src/api/status/status-shapes.ts';
import type { ViewKind, ViewRow } from '../../../src/api/views/view-shapes.ts';
import type { Millis } from '../../../src/model/ids.ts';
import { clusterStatus } from './tui-data.ts';

export const situations = ['trouble', 'healthy', 'empty'] as const;
export type Situation = (typeof situations)[number];

/** 2026-11-21 22:12:14 UTC. */
export const clusterNow = 1_795_299_134_000 as Millis;
const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

type Values = ViewRow['values'];
const metrics = (cpu: number, memoryUsedMb: number, memoryLimitPercent: number): Values => ({
  cpu,
  memoryUsedMb,
  memoryLimitPercent,
});
const fine: Values = { health: 'ok', why: '', state: 'ok', crashes: 0, retryAt: null };
const bad = (why: string): Values => ({ health: 'bad', why, state: 'degraded' });
const warn = (why: string): Values => ({ health: 'warn', why, state: 'degraded' });

function lrp(name: string, image: string, age: number, instances: number, values: Values): ViewRow {
  const common = { lrp: name, image, since: clusterNow - age, desired: instances, ready: instances };
  return { key: name, values: { ...common, running: instances, ...fine, ...values } };
}

const gb = (amount: number): number => amount * 1_024;

/** These run in both the healthy and the unhealthy cluster. */
const steady: readonly ViewRow[] = [
  lrp('auth', 'auth:1.14.2', 62 * day, 3, metrics(31, 420, 57)),
  lrp('billing', 'billing:4.0.1', 9 * day, 2, metrics(12, 620, 63)),
  lrp('gateway', 'haproxy:3.0', 62 * day, 2, metrics(88, 90, 38)),
  lrp('images', 'imgproxy:3.27', 41 * day, 2, metrics(140, gb(1.4), 74)),
  lrp('postgres', 'postgres:17.2', 62 * day, 1, metrics(164, gb(6.1), 77)),
  lrp('queue', 'rabbitmq:4.0', 62 * day, 1, metrics(9, 480, 47)),
  lrp('redis', 'redis:7.4', 62 * day, 1, metrics(11, gb(1.2), 60)),
  lrp('shop-web', 'shop-web:2.8.1', 6 * day, 4, metrics(96, 640, 66)),
  lrp('wiki', 'wiki:11', 30 * day, 1, metrics(1, 210, 41)),
  lrp('worker', 'worker:5.12', 9 * day, 8, metrics(388, gb(2.4), 86)),
];

const lrps: Readonly<Record<Situation, readonly ViewRow[]>> = {
  empty: [],
  healthy: [
    ...steady,
    lrp('mailer', 'mailer:3.2.1', 5 * hour, 2, metrics(3, 190, 38)),
    lrp('metrics', 'prometheus:3.1', 41 * day, 1, metrics(22, 710, 69)),
    lrp('reports', 'reports:1.9', 12 * day, 1, metrics(74, gb(1.3), 43)),
    lrp('search', 'opensearch:2.19', 41 * day, 1, metrics(61, gb(9.8), 70)),
    lrp('shop-api', 'shop-api:2.8.1', 6 * day, 6, metrics(254, gb(2.2), 79)),
  ],
  trouble: [
    ...steady,
    lrp('mailer', 'mailer:3.2.0', 22 * minute, 2, {
      ...bad('exit 3: cannot open /etc/mailer.conf'),
      ready: 0,
      running: 0,
      crashes: 16,
      retryAt: clusterNow + 9.4 * minute,
    }),
    lrp('metrics', 'prometheus:3.1', 41 * day, 1, {
      ...bad('only host-e has tag ssd, and host-e is down'),
      ready: 0,
      running: 0,
    }),
    lrp('search', 'opensearch:2.19', 41 * day, 1, {
      ...bad('needs 14G memory; at most 12G free, on host-d'),
      ready: 0,
      running: 0,
    }),
    lrp('reports', 'reports:1.9', 12 * day, 1, {
      ...warn('out of memory twice; at 94% again'),
      ...metrics(97, gb(1.9), 94),
      crashes: 2,
    }),
    lrp('shop-api', 'shop-api:2.8.1', 6 * day, 6, {
      ...warn('/4 moving to host-c: pulling image'),
      ...metrics(212, gb(1.9), 81),
      ready: 5,
      running: 5,
    }),
  ],
};

function host(
  name: string,
  zone: string,
  instances: number,
  use: readonly number[],
  values: Values = {},
): ViewRow {
  const [hostCpuPercent = null, hostMemoryPercent = null, hostDiskPercent = null] = use;
  const common = { cell: name, zone, instances, tasks: 0, since: clusterNow - 62 * day };
  const shares = { hostCpuPercent, hostMemoryPercent, hostDiskPercent };
  return { key: name, values: { ...common, ...shares, health: 'ok', why: '', state: 'ready', ...values } };
}

const cells: Readonly<Record<Situation, readonly ViewRow[]>> = {
  empty: ['host-a', 'host-b', 'host-c', 'host-d', 'host-e'].map((name, at) =>
    host(name, at < 2 ? 'room-1' : 'room-2', 0, [1, 4, 12]),
  ),
  healthy: [
    host('host-a', 'room-1', 9, [37, 28, 61]),
    host('host-b', 'room-1', 7, [42, 56, 71]),
    host('host-c', 'room-2', 8, [48, 34, 47]),
    host('host-d', 'room-2', 9, [29, 21, 52]),
    host('host-e', 'room-2', 3, [21, 74, 38]),
  ],
  trouble: [
    host('host-a', 'room-1', 8, [37, 28, 61]),
    host('host-b', 'room-1', 7, [42, 56, 98], { health: 'bad', why: 'disk 98% full' }),
    host('host-c', 'room-2', 8, [48, 34, 47]),
    host('host-d', 'room-2', 8, [29, 21, 52]),
    host('host-e', 'room-2', 3, [], {
      health: 'bad',
      why: 'no answer; ran search, metrics, shop-api/4',
      state: 'lost',
      since: clusterNow - 2 * minute,
    }),
  ],
};

export function clusterRows(situation: Situation): Readonly<Record<ViewKind, readonly ViewRow[]>> {
  return {
    lrps: lrps[situation],
    cells: cells[situation],
    instances: [],
    tasks: [],
    routes: [],
    services: [],
    events: [],
  };
}

const verdicts: Readonly<Record<Situation, Headline>> = {
  empty: {
    level: 'ok',
    items: [{ level: 'ok', text: '5 hosts are ready; no services yet' }],
    lists: { lrps: 'ok', cells: 'ok', tasks: 'ok' },
  },
  healthy: {
    level: 'ok',
    items: [
      { level: 'ok', text: 'all 15 services running' },
      { level: 'ok', text: 'losing host-e would stop search and metrics' },
    ],
    lists: { lrps: 'ok', cells: 'ok', tasks: 'ok' },
  },
  trouble: {
    level: 'bad',
    items: [
      { level: 'bad', text: '3 services down', list: 'lrps' },
      { level: 'bad', text: 'host-e down', since: clusterNow - 2 * minute, list: 'cells' },
      { level: 'bad', text: 'host-b disk 98%', list: 'cells' },
    ],
    lists: { lrps: 'bad', cells: 'bad', tasks: 'ok' },
  },
};

export function clusterStatusOf(situation: Situation): Status {
  const desired = lrps[situation].length;
  const counts = { instancesDesired: 36, instancesRunning: 36, unplaced: 0, crashed: 0, suspect: 0 };
  return {
    ...clusterStatus,
    now: clusterNow,
    problems: [],
    cells: { present: situation === 'trouble' ? 4 : 5, engineDown: 0, lost: situation === 'trouble' ? 1 : 0 },
    lrps: { desired, ...counts, ...(desired === 0 ? { instancesDesired: 0, instancesRunning: 0 } : {}) },
    verdict: verdicts[situation],
    changes: [],
  };
}
