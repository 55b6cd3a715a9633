/** Problems that need a history or a clock: disks, errors of routes, certificates and backups. */

import { describe, expect, onTestFinished, test } from 'vitest';
import {
  event,
  joined,
  look,
  lrp,
  raw,
  refused,
  route,
  running,
} from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { buildCell, builtAt } from '../../../test/kit/builders.ts';
import { contextAt, testDispatcher } from '../../../test/kit/server-context.ts';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { buildVolume, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { metricRegistry } from '../../base/core/metric-registry.ts';
import { silentLog } from '../../base/log.ts';
import type { CellId } from '../../model/ids.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { serverKey } from '../../store/core/keys.ts';
import { recordPuts } from '../auth/records.ts';
import { DiskTrends } from '../hosts/disk-trends.ts';
import { Monitor } from './monitor.ts';
import { readProblems } from './problem-metrics.ts';
import { RouteErrors } from './route-errors.ts';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];

describe('disk problems', () => {
  /** Returns the problem text at each sample. `percentAt` takes the time in hours. */
  function watch(hours: number, percentAt: (at: number) => number, disk = 'containers') {
    const trends = new DiskTrends();
    return Array.from({ length: hours * 12 }, (_, step) => {
      const percent = Math.round(percentAt(step / 12) * 10) / 10;
      const volumeDisk = { folder: '/v', canSnapshot: false, totalMb: 1_000, freeMb: 1_000 - 10 * percent };
      const { state } = stateReplica({ cells: [buildCell('a', disk === 'volumes' ? { volumeDisk } : {})] });
      const diskPercent = disk === 'containers' ? percent : 10;
      trends.sample(state, { ofHost: () => ({ cpuPercent: 0, memoryPercent: 0, diskPercent }) }, step);
      return trends.problems(state)[0]?.text;
    });
  }

  test.each<readonly [string, hours: number, (at: number) => number, string]>([
    ['fast', 3, (at) => 60 + 10 * at, '70% full, and at this rate will be full in about 3 h'],
    [
      'while temporary files come and go',
      9,
      (at) => 68 + 1.5 * at + ((at * 12) % 3),
      'will be full in about 1',
    ],
    ['over days', 40, (at) => 70 + at / 5, '75% full, and at this rate will be full in about 5 d'],
  ])(
    'that fills %s is reported continuously, with the estimated time left',
    (_name, hours, percentAt, words) => {
      const said = watch(hours, percentAt);
      const first = said.findIndex(Boolean);
      expect(said[first]).toContain(words);
      expect(said.slice(first).every(Boolean)).toBe(true);
    },
  );

  test.each<readonly [string, (at: number) => number]>([
    ['stays at 80 %', () => 80],
    ['gets one large image', (at) => (at < 30 ? 70 : Math.min(84, 70 + (at - 30) * 60))],
    ['gets two images', (at) => 70 + (at > 30 ? 6 : 0) + (at > 30.3 ? 6 : 0)],
    // Both start at a peak, because until the first cleanup they look just like a filling disk.
    ['is cleaned up each hour', (at) => 65 + 25 * ((at + 0.92) % 1)],
    ['is cleaned up each night', (at) => 60 + 24 * (((at + 23.9) % 24) / 24)],
    ['grows for months', (at) => 75 + at / 100],
  ])('that %s is not reported', (_name, percentAt) =>
    expect(watch(50, percentAt).filter(Boolean)).toEqual([]),
  );

  test('that stores volumes is also tracked, and a cleanup clears the problem', () => {
    const said = watch(3, (at) => (at < 2 ? 70 + 10 * at : 50), 'volumes');
    expect([said[23], said[24]]).toEqual([
      expect.stringContaining('the disk that stores its volumes'),
      undefined,
    ]);
  });
});

describe('route problems', () => {
  type Traffic = (second: number) => readonly [rate: number, errorRate: number];

  /** Returns the seconds at which the route is reported as failing. An edge host reports every 2 s. */
  function failingAt(seconds: number, traffic: Traffic, web = lrp('web', [running])): number[] {
    const { state } = stateReplica(joined([web, route('a.test', 'web')]));
    const errors = new RouteErrors();
    return Array.from({ length: seconds / 2 }, (_, at) => 2 * at).filter((second) => {
      const [rate, errorRate] = traffic(second);
      const rows =
        rate === 0 ? [] : [{ route: 'a.test', guid: 'web', rate, errorRate, latencyMs: 1, open: 0 }];
      errors.count(state, () => [{ rows, isCurrent: true }], builtAt + second * 1_000);
      return errors.problems(state, builtAt + second * 1_000).length > 0;
    });
  }
  const isWhole = (seconds: number[]) =>
    seconds.length === ((seconds.at(-1) ?? 0) - (seconds[0] ?? 0)) / 2 + 1;

  test('with high traffic is reported within 30 s, until a minute after the last error', () => {
    const seconds = failingAt(900, (at) => [100, at >= 300 && at < 600 ? 100 : 0]);
    expect([seconds[0], seconds.at(-1), isWhole(seconds)]).toEqual([320, 648, true]);
  });

  test('with low traffic is reported after five errors, until requests succeed again', () => {
    const seconds = failingAt(4_000, (at) => (at % 120 === 2 ? [0.5, at < 3_000 ? 0.5 : 0] : [0, 0]));
    expect([seconds[0], seconds.at(-1), isWhole(seconds)]).toEqual([482, 3_240, true]);
  });

  test.each<readonly [string, Traffic]>([
    ['one burst of errors', (at) => [100, at >= 306 && at < 314 ? 100 : 0]],
    ['a 2 % error rate', () => [100, 2]],
    ['three errors, and no other request', (at) => (at % 100 === 2 && at < 300 ? [0.5, 0.5] : [0, 0])],
  ])('with %s is not reported', (_name, traffic) => expect(failingAt(900, traffic)).toEqual([]));

  test('whose service is stopped or down is not reported', () => {
    for (const web of [lrp('web', []), lrp('web', [refused({ code: 'no-room' })])])
      expect(failingAt(900, () => [100, 100], web)).toEqual([]);
  });
});

test('reports expiring CA and host certificates until they are renewed', async () => {
  const clock = virtualClock();
  const [bbs, replica, stop] = [
    memoryBbs({ clock }),
    stateReplica({ cells: ['a', 'b'] }),
    new AbortController(),
  ];
  onTestFinished(() => stop.abort());
  const issue = (name: string, days: number) => {
    const about = { serial: name, name: name as CellId, roles: [], issuedAt: 0, issuedBy: '', keyHash: '' };
    const puts = recordPuts({ v: 1, ...about, notAfter: clock.now() + days * day });
    return bbs.commit([{ compare: [], puts }], stop);
  };
  await Promise.all([issue('a', 9), issue('b', 1.5)]);
  let endsAt = clock.now() + 200.5 * day;
  const parts = {
    replica,
    bbs,
    clock,
    log: silentLog,
    server: 'a',
    dispatcher: testDispatcher(),
    images: {} as never,
    figures: { ofHost: () => undefined },
  };
  const monitor = new Monitor({ ...parts, authorities: () => ({ endsAt, hashes: [] }) });
  void monitor.run(stop.signal);
  await clock.advance(20_000);
  const said = () =>
    monitor.problems(replica.state, clock.now()).map((one) => `${one.severity}: ${one.short}`);
  expect(said()).toEqual([
    "warning: the cluster's CA expires in 200 d",
    'error: certificate for b expires in 1 d',
  ]);
  await issue('b', 30);
  endsAt += 3_650 * day;
  await clock.advance(5 * minute);
  expect(said()).toEqual([]);
});

test('a backup is late after an hour, or after six if it has begun', () => {
  const backup = { ...backupDefaults, target: '/backups', schedule: 'every 5m', since: builtAt };
  const codes = (afterMs: number, change = {}) =>
    look([{ raw: volumeTexts(buildVolume('data', 'a', { backup, ...change })) }], { afterMs }).incidents.map(
      ({ code }) => code,
    );
  const begun = { job: { kind: 'backup', id: 'j', since: builtAt } };
  expect([codes(hour), codes(2 * hour), codes(2 * hour, begun), codes(7 * hour, begun)]).toEqual([
    [],
    ['volume.backup-late'],
    [],
    ['volume.backup-late'],
  ]);
  expect(codes(day, { backup: { ...backup, schedule: 'never' } })).toEqual([]);
});

test('reports a failed store backup until one succeeds', () => {
  const server = raw(serverKey('a'), {
    server: 'a',
    apiAddress: '',
    memberId: '',
    version: '',
    startedAt: 0,
  });
  const failed = event({
    type: 'backup.failed',
    at: builtAt,
    subject: 'a',
    message: 'backup to /b failed: no room',
  });
  const saved = event({ type: 'backup.saved', at: builtAt + 1, subject: 'a' });
  expect(look([server, failed]).incidents).toMatchObject([
    { text: 'server a: backup to /b failed: no room' },
  ]);
  expect([look([server, failed, saved]).incidents, look([failed]).incidents]).toEqual([[], []]);
});

test('the problems metric limits its subjects and omits expected conditions', async () => {
  const down = Array.from({ length: 150 }, (_, at) => lrp(`w${at}`, [refused({ code: 'no-room' })]));
  const replica = stateReplica(joined([...down, lrp('new', [running, { state: 'CLAIMED', cellId: 'a' }])]));
  const context = contextAt(replica, builtAt + 2 * minute);
  const metrics = metricRegistry(new Set(['server']));
  readProblems(metrics, context, new AbortController().signal);
  const lines = (await metrics.text(() => undefined))
    .split('\n')
    .filter((one) => one.startsWith('skep_problems'));
  expect(lines).toHaveLength(101);
  expect(lines).toContain('skep_problems{code="lrp.unhealthy",subject="w0",severity="error"} 1');
  expect(lines.at(-1)).toContain('subject="*"');
});
