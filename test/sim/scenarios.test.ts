/**
 * Tests the major faults one at a time in the simulated cluster, against their promised recovery times. Source: the
 * fault list in reference/scheduling-and-reliability.md D.2. The simulation's checkers monitor every scenario.
 */
import { expect, test } from 'vitest';
import { taskSpecSchema } from '../../src/model/task.ts';
import { operations } from '../../src/server/http/operations.ts';
import type { SimHost } from './host.ts';
import { call, drain, Scenario } from './scenario.ts';
import { isolate } from './strikes.ts';

test('six instances are spread evenly over three cells', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const counts = scenario.cluster.hosts.map(({ engine }) => engine.running().length);
  expect(counts).toEqual([2, 2, 2]);
});

test('after the leader is killed, new instances start within 5 s and nothing restarts', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { leader, starts } = scenario;
  const other = scenario.cluster.servers.find((one) => one !== leader);
  leader.kill();
  await scenario.want(3, 'web', other);
  expect(await scenario.until(() => scenario.running.length === 9, 10_000)).toBeLessThan(5_000);
  await scenario.advance(60_000);
  expect(scenario.starts).toBe(starts + 3);
});

test('a leader that stops gracefully hands over within half a second', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { leader, starts } = scenario;
  const other = scenario.cluster.servers.find((one) => one !== leader);
  leader.stop();
  const leads = (): boolean => scenario.cluster.servers.some((one) => one !== leader && one.isLeading);
  expect(await scenario.until(leads, 10_000)).toBeLessThan(500);
  await scenario.want(3, 'web', other);
  expect(await scenario.until(() => scenario.running.length === 9, 10_000)).toBeLessThan(3_000);
  expect(scenario.starts).toBe(starts + 3);
});

test('a leader that is paused beyond its term writes nothing when it resumes', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { leader, starts } = scenario;
  leader.running?.process.pause();
  await scenario.until(() => scenario.cluster.servers.some((one) => one !== leader && one.isLeading), 10_000);
  leader.running?.process.resume();
  await scenario.advance(60_000);
  expect(scenario.cluster.servers.filter(({ isLeading }) => isLeading)).toHaveLength(1);
  expect(scenario.starts).toBe(starts);
});

test('killing and restarting an agent restarts no containers', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { starts } = scenario;
  for (const host of scenario.cluster.hosts) {
    host.killAgent();
    await scenario.advance(2_000);
    host.startAgent();
    await scenario.advance(5_000);
  }
  await scenario.advance(60_000);
  expect(scenario.starts).toBe(starts);
  expect(scenario.running.map(({ crashCount }) => crashCount)).toEqual([0, 0, 0, 0, 0, 0]);
});

test('killing and restarting all servers and agents keeps the same containers', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { starts } = scenario;
  const before = new Set(scenario.running.map(({ containerId }) => containerId));
  for (const server of scenario.cluster.servers) server.kill();
  for (const host of scenario.cluster.hosts) host.killAgent();
  await scenario.advance(3_000);
  for (const server of scenario.cluster.servers) server.start();
  for (const host of scenario.cluster.hosts) host.startAgent();
  await scenario.advance(60_000);
  expect(scenario.starts).toBe(starts);
  expect(new Set(scenario.running.map(({ containerId }) => containerId))).toEqual(before);
});

test('a minute of two-second partitions restarts nothing', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { starts } = scenario;
  const host = scenario.host('c2');
  for (let times = 0; times < 15; times++) {
    scenario.cut(host);
    await scenario.advance(2_000);
    scenario.heal(host);
    await scenario.advance(2_000);
  }
  await scenario.advance(60_000);
  expect(scenario.starts).toBe(starts);
  expect(scenario.running).toHaveLength(6);
});

test("a lost host's instances run elsewhere within 10 s", async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const host = scenario.host('c2');
  host.lose();
  const isReplaced = (): boolean =>
    scenario.running.filter(({ cellId }) => cellId !== host.cellId).length === 6;
  expect(await scenario.until(isReplaced, 30_000)).toBeLessThan(10_000);
});

test('instances requested just after a host is lost start within 3 s, without waiting for its lease', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const host = scenario.host('c2');
  await scenario.advance(2_000);
  host.lose();
  await scenario.want(3);
  const isRunning = (): boolean => scenario.running.filter(({ guid }) => guid === 'lrp2').length === 3;
  expect(await scenario.until(isRunning, 30_000)).toBeLessThan(3_000);
});

test('losing most cells at once pauses replacement, and everything runs again when they return', async () => {
  const scenario = await Scenario.open({ cells: 5 });
  await scenario.run(10);
  const lost = scenario.cluster.hosts.slice(0, 3);
  for (const host of lost) host.lose();
  await scenario.advance(60_000);
  const left = scenario.cluster.hosts.slice(3);
  expect(left.flatMap(({ engine }) => engine.running())).toHaveLength(4);
  for (const host of lost) host.startAgent();
  await scenario.until(() => scenario.running.length === 10, 60_000);
  await scenario.advance(30_000);
  expect(scenario.cluster.hosts.flatMap(({ engine }) => engine.running())).toHaveLength(10);
});

test.each([
  ['the order in which they were lost', [0, 1, 2]],
  ['the opposite order', [2, 1, 0]],
  ['another order', [1, 2, 0]],
])(
  'starts no containers when most cells are partitioned over 2 s and return one by one in %s',
  async (_order, back) => {
    const scenario = await Scenario.open({ cells: 5 });
    await scenario.run(15);
    const cut = scenario.cluster.hosts.slice(0, 3);
    for (const host of cut) {
      scenario.cut(host);
      await scenario.advance(1_000);
    }
    await scenario.advance(20_000);
    const { starts } = scenario;
    const kept = cut.flatMap(({ engine }) => engine.running().map(({ id }) => id)).length;
    expect(kept).toBe(9);
    for (const at of back) {
      scenario.heal(cut[at] as SimHost);
      await scenario.advance(2_500);
    }
    await scenario.until(() => scenario.running.length === 15, 60_000);
    await scenario.advance(30_000);
    expect(scenario.starts).toBe(starts);
    expect(scenario.cluster.hosts.flatMap(({ engine }) => engine.running())).toHaveLength(15);
  },
);

test('the cluster continues without an isolated leader, whose return changes nothing', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const { leader, starts } = scenario;
  const other = scenario.cluster.servers.find((one) => one !== leader);
  const cut = isolate(scenario.cluster, leader);
  await scenario.until(() => scenario.cluster.servers.some((one) => one !== leader && one.isLeading), 15_000);
  await scenario.want(3, 'web', other);
  await scenario.until(() => scenario.running.length === 9, 15_000);
  cut?.end();
  await scenario.advance(60_000);
  expect(scenario.cluster.servers.filter(({ isLeading }) => isLeading)).toHaveLength(1);
  expect(scenario.starts).toBe(starts + 3);
});

test('a cell that returns after its instances were replaced stops the duplicates within 10 s', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const host = scenario.host('c2');
  scenario.cut(host);
  await scenario.until(
    () => scenario.running.filter(({ cellId }) => cellId !== host.cellId).length === 6,
    30_000,
  );
  expect(host.engine.running()).toHaveLength(2);
  scenario.heal(host);
  expect(await scenario.until(() => host.engine.running().length === 0, 30_000)).toBeLessThan(10_000);
  await scenario.advance(30_000);
  expect(scenario.cluster.hosts.flatMap(({ engine }) => engine.running())).toHaveLength(6);
});

test('a store without a quorum stops nothing, and a crashed instance is restarted by its cell', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const regain = scenario.cluster.loseQuorum();
  const [victim] = scenario.host('c1').engine.running();
  scenario.host('c1').engine.exit(victim?.id ?? '', 1);
  await scenario.until(() => scenario.host('c1').engine.running().length === 2, 30_000);
  await scenario.advance(60_000);
  const runs = scenario.cluster.hosts.flatMap(({ engine }) => engine.running());
  expect(runs).toHaveLength(6);
  regain();
  await scenario.advance(60_000);
  expect(scenario.running).toHaveLength(6);
  expect(
    scenario.cluster.hosts
      .flatMap(({ engine }) => engine.running())
      .map(({ id }) => id)
      .sort(),
  ).toEqual(runs.map(({ id }) => id).sort());
});

test('a container that dies is replaced within a second', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const [victim] = scenario.host('c1').engine.running();
  scenario.host('c1').engine.exit(victim?.id ?? '', 1);
  await scenario.until(() => scenario.running.length === 5, 1_000);
  expect(await scenario.until(() => scenario.running.length === 6, 10_000)).toBeLessThan(1_000);
});

test('when a host is lost during a hundred tasks, each starts at most once and the lost ones fail with a reason', async () => {
  const scenario = await Scenario.open();
  const api = scenario.leader.running?.api;
  if (api === undefined) throw new Error('no server to ask');
  for (let n = 1; n <= 100; n++) {
    const body = taskSpecSchema.parse({ guid: `task${n}`, image: 'job', memoryMb: 0, diskMb: 1 });
    void operations.desireTask(api, { body }, call);
  }
  await scenario.until(() => scenario.host('c1').engine.running().length > 2, 10_000);
  scenario.host('c1').lose();
  const tasks = () => [...scenario.cluster.checker.tasks.values()];
  await scenario.until(
    () => tasks().length === 100 && tasks().every(({ state }) => state === 'COMPLETED'),
    110_000,
  );
  const lost = tasks().filter(({ failureReason }) => failureReason === 'cell disappeared before completion');
  expect(lost.length).toBeGreaterThan(0);
  expect(tasks().filter(({ failed }) => failed)).toHaveLength(lost.length);
});

/** Counts the indexes that have a running instance, including one that is being replaced. */
const served = (scenario: Scenario): number =>
  new Set(
    scenario.records.filter(({ state }) => state === 'RUNNING').map(({ guid, index }) => `${guid}/${index}`),
  ).size;

const holding = (scenario: Scenario, cellId: string): number =>
  scenario.records.filter((lrp) => lrp.cellId === cellId).length;

test('a drain completes without downtime even if the leader is killed midway', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  await drain(scenario, 'c2');
  const least = [served(scenario)];
  scenario.leader.kill();
  await scenario.until(() => {
    least.push(served(scenario));
    return holding(scenario, 'c2') === 0 && scenario.running.length === 6;
  }, 60_000);
  expect(Math.min(...least)).toBe(6);
  expect(scenario.host('c2').engine.running()).toEqual([]);
});

test('each index ends up running once if a cell is partitioned during its drain', async () => {
  const scenario = await Scenario.open();
  await scenario.run(6);
  const host = scenario.host('c2');
  await drain(scenario, 'c2');
  await scenario.until(() => scenario.records.some(({ presence }) => presence === 'EVACUATING'), 10_000);
  scenario.cut(host);
  await scenario.until(() => scenario.running.length === 6 && holding(scenario, 'c2') === 0, 30_000);
  scenario.heal(host);
  await scenario.until(() => host.engine.running().length === 0, 60_000);
  expect(scenario.running).toHaveLength(6);
});

test('a cell keeps containers that a stale server does not know about', async () => {
  const scenario = await Scenario.open({ servers: 2, cells: 1 });
  const { leader } = scenario;
  const behind = scenario.cluster.servers.find((one) => one !== leader);
  const host = scenario.host('c1');
  if (behind === undefined) throw new Error('no second server');
  behind.faults.watch += 1;
  await scenario.run(2);
  const { starts } = scenario;
  const { network } = scenario.cluster;
  const paths = [network.path(host.name, leader.name), network.path(leader.name, host.name)];
  host.killAgent();
  for (const path of paths) network.cut(path);
  host.startAgent();
  await scenario.advance(20_000);
  expect(host.engine.running()).toHaveLength(2);
  for (const path of paths) network.heal(path);
  behind.faults.watch -= 1;
  behind.kick();
  await scenario.advance(60_000);
  expect(scenario.starts).toBe(starts);
  expect(scenario.running).toHaveLength(2);
});
