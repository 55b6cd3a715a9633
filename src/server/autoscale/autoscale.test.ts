/** Tests autoscaling through the CLI, with a leader that uses a fake clock and metrics. */
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { buildActual, builtAt } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { systemRng } from '../../base/node/system-rng.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { edgeSettingsSchema, routeSchema } from '../../model/route.ts';
import { edgeSettingsKey, leaderKey, routeKey } from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';
import type { EdgeReport } from '../routes/feed.ts';
import { put } from '../write.ts';
import { autoscaler } from './loop.ts';

const fixture = cliFixture();
const guid = 'web' as ProcessGuid;
const web = () => fixture.api.replica.state.desired.get(guid)?.value;
const skep = (line: string) => fixture.skep(line.split(' '));
const elect = (server: string) =>
  fixture.api.seed({ puts: [put(leaderKey, { v: 1, server, raftTerm: 1, since: 1 })] });

beforeEach(async () => {
  const route = routeSchema.parse({ v: 1, host: 'shop.test', targets: [{ guid, port: 80 }], at: 1, by: '' });
  const edge = edgeSettingsSchema.parse({ v: 1, hosts: ['e1', 'e2'] });
  await fixture.api.seed({ puts: [put(routeKey('shop.test'), route), put(edgeSettingsKey, edge)] });
  await elect('host-b');
});

async function lead(flags: string) {
  expect(await skep(`run web app -d ${flags}`)).toMatchObject({ code: 0 });
  await fixture.seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'c-1', routable: true })] });
  const clock = virtualClock(builtAt);
  const reports = new Map<CellId, EdgeReport>();
  const listeners = new Set<() => void>();
  const onReport = (listener: () => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  };
  const report = (host: string, rate: number, problem?: string): void => {
    const rows = [{ route: 'shop.test', guid, rate, open: 0, errorRate: 0, latencyMs: 0 }];
    reports.set(host as CellId, { rows, problem, isCurrent: true });
    for (const tell of listeners) tell();
  };
  const cell = { cpuPercent: 0, isConnected: true };
  const dispatcher = { edge: { reports: () => reports, onReport }, isConnected: () => cell.isConnected };
  const { bbs, replica } = fixture.api;
  const tools = { clock, rng: systemRng, log: silentLog, figures: { of: () => cell } };
  const end = new AbortController();
  const context = { ...tools, bbs, replica, dispatcher, server: 'host-b' } as unknown as ApiContext;
  const done = autoscaler.run(context, end.signal);
  onTestFinished(() => {
    end.abort();
    return done;
  });
  for (const host of ['e1', 'e2']) report(host, 0);
  const after = (seconds: number) => clock.advance(seconds * 1_000).then(() => web()?.instances);
  return { clock, cell, report, after };
}

async function asleep() {
  const leader = await lead('--autoscale 0..1 --sleep-after 10s');
  expect(await leader.after(15)).toBe(0);
  return leader;
}

test('reports a service as scaled to zero, and wakes it on a request before the next sample', async () => {
  const { report, after } = await asleep();
  expect((await skep('ps')).out).toContain('scaled to zero until the next request');
  expect((await skep('why web')).out).toContain('request to shop.test starts the service');
  report('e2', 1);
  expect(await after(0.1)).toBe(1);
  expect((await skep('events')).out).toContain('scaled up from zero by a request to shop.test');
});

test('a request between samples or an unresponsive proxy prevents scaling to zero', async () => {
  const { report, after } = await lead('--autoscale 0..1 --sleep-after 10s');
  await after(7);
  report('e1', 1);
  report('e1', 0);
  expect(await after(8)).toBe(1);
  report('e2', 0, 'HAProxy is not responding');
  expect(await after(60)).toBe(1);
});

test.each([
  ['stop web -d', 'skep start web'],
  ['update web -n 0 -d -y', 'skep scale web 1'],
])('a request does not wake the service after skep %s', async (line, hint) => {
  const { report, after } = await asleep();
  expect((await skep(line)).err).toContain(hint);
  report('e1', 5);
  expect(await after(30)).toBe(0);
});

test.each([
  ['--no-autoscale', 1, 1],
  ['--autoscale 3..5 --requests 9', 3, 1],
  ['--sleep-after 1h', 0, 1],
  ['-e A=1', 1, 2],
])(
  'an update with %s leaves a sleeping LRP with %i instances of definition %i',
  async (flags, instances, generation) => {
    const { after } = await asleep();
    expect(await skep(`update web -d -y ${flags}`)).toMatchObject({ code: 0 });
    await after(60);
    expect(web()).toMatchObject({ instances, generation });
  },
);

test('sums the requests of all edge hosts, and scales only on the leader', async () => {
  const { clock, report, after } = await lead('--autoscale 1..9 --requests 10');
  for (const host of ['e1', 'e2']) report(host, 20);
  await elect('host-c');
  expect([await after(30), clock.pendingTimers]).toEqual([1, 0]);
  await elect('host-b');
  expect(await after(10)).toBe(4);
});

test('startup CPU does not scale up, and a disconnected cell prevents scaling down', async () => {
  const { cell, after } = await lead('--autoscale 1..9 --cpu-percent 50 --down-after 10s');
  cell.cpuPercent = 100;
  expect([await after(25), await after(20)]).toEqual([1, 2]);
  expect(web()?.autoscaled?.text).toContain('100% CPU');
  Object.assign(cell, { cpuPercent: 0, isConnected: false });
  expect(await after(60)).toBe(2);
  cell.isConnected = true;
  expect(await after(20)).toBe(1);
});

test('an update changes only the given policy fields', async () => {
  await skep('run web app -d --autoscale 2..9 --requests 10 --down-after 1m');
  await skep('update web -d -y --no-requests --cpu-percent 70%');
  expect(web()?.autoscale).toEqual({
    min: 2,
    max: 9,
    cpuPercent: 70,
    downAfterMs: 60_000,
    sleepAfterMs: 900_000,
  });
  expect(web()).toMatchObject({ instances: 2, generation: 1 });
});

test('run --route does not warn about a missing route', async () => {
  const { code, err } = await skep('run new app -d --autoscale 0..1 --expose 80 --route new.test');
  // This cluster has no edge host, so the route is not served.
  expect([code, err]).toEqual([9, expect.not.stringContaining('until it has a route')]);
});

test.each([
  ['run new app --autoscale 5..2', 2, 'is not a range'],
  ['run new app --autoscale 2..5', 2, 'add --requests'],
  ['run new app --requests 5', 2, 'require --autoscale'],
  ['run new app --autoscale 0..1 --sleep-after 1s', 2, '--sleep-after'],
  ['run new app --autoscale 0..1 --every-cell', 2, 'cannot both'],
  ['run new app --autoscale 0..1', 0, 'scale it to zero until it has a route'],
  ['update web -y --every-cell', 2, 'cannot both'],
  ['update web -y --cpus 0.5', 2, 'would never trigger a scale-up'],
  ['update web -y --sleep-after 1m', 2, 'use --autoscale 0..5'],
  ['scale web 6', 2, 'so it cannot be scaled to 6'],
  ['scale web 4', 0, 'instance count may change again'],
])('skep %s explains the outcome', async (line, code, text) => {
  await skep('run web app -d --autoscale 2..5 --cpu-percent 70');
  expect(await skep(`${line} -d`)).toMatchObject({ code, err: expect.stringContaining(text) });
});
