/** Tests devices, privileges and egress rules in the auction, in plans and end to end. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildState,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../test/kit/builders.ts';
import { LrpPlay } from '../../test/kit/cli/lrp-play.ts';
import { brainBench, ordinary, soonMs } from '../../test/kit/scheduler/brain-bench.ts';
import { finish, problem } from '../../test/kit/updates/update-play.ts';
import { playUpdate, updated } from '../../test/kit/updates/update-world.ts';
import { brainSettingsSchema } from '../model/cell-spec.ts';
import { type DesiredLrp, wantedIndexes } from '../model/desired-lrp.ts';
import { auction } from './core/auction/auction.ts';
import { auctionCells } from './core/auction/usage.ts';
import { lrpWork, taskWork } from './core/auction/work.ts';
import { withItsCells } from './core/every-cell.ts';
import { plan } from './core/plan/plan.ts';

const gpus = (count: number) => ({ devices: [{ name: 'gpu', count }] });
const allows = (settings: object) => ({ allowed: { allowPrivileged: false, ...settings } });
const on = (cellId: string, guid = 'web', index = 0) =>
  buildActual({ guid, index, cellId, state: 'RUNNING', routable: true });
const held = (records: ClusterRecords, ...lrps: DesiredLrp[]) =>
  auction(
    auctionCells(buildState(records)),
    lrps.flatMap((lrp) => [...wantedIndexes(lrp)].map((index) => lrpWork(lrp, index))),
  );
const where = (...constraints: string[]) => ({ placement: { ...buildDesired().placement, constraints } });
const forward = { sysctls: [{ name: 'net.ipv4.ip_forward', value: '1' }] };

test.each([
  [{ gpus: 1 }, gpus(1), 'with 1 GPU'],
  [{ devices: ['constructor'] }, { devices: [{ name: 'constructor', count: 1 }] }, '1 device "constructor"'],
  [{ privileged: true }, allows({ allowPrivileged: true }), 'cell.allowPrivileged'],
  [{ capAdd: ['NET_ADMIN'] }, allows({ allowCapabilities: ['NET_ADMIN'] }), 'cell.allowCapabilities'],
  [{ capAdd: ['ALL'] }, allows({ allowPrivileged: true }), 'capability ALL'],
  [forward, allows({ allowSysctls: ['net.ipv4.*'] }), 'cell.allowSysctls'],
  [
    { ulimits: [{ name: 'memlock', soft: -1, hard: -1 }] },
    allows({ allowUlimits: ['memlock'] }),
    'cell.allowUlimits',
  ],
  [
    { networkMode: 'host' as const },
    allows({ allowOptions: ['network=host'] }),
    'network=host (cell.allowOptions)',
  ],
  [{ logging: { driver: 'syslog' } }, allows({ allowOptions: ['log-driver=*'] }), 'log-driver=syslog'],
  [where('node.role==manager'), { serving: { can: true, is: true } }, 'with node.role==manager'],
  [where('node.labels.Disk == ssd', 'node.labels.x != 1'), { labels: { Disk: 'SSD' } }, 'Disk == ssd and'],
  [where('node.platform.arch == aarch64', 'node.hostname != a'), { arch: 'arm64' }, 'aarch64'],
  [{ setup: { kind: 'run' as const } }, { alsoKnows: ['step-tools'] }, 'a statically linked busybox'],
  [{ service: { egress: [] } }, { knows: ['services'] }, 'service networking'],
])('%j waits with a reason until a cell offers it', async (asked, offered, said) => {
  const cells = ['a', 'b'].map((id) =>
    buildCell(id, allows({ allowCapabilities: ['NET_RAW'], allowSysctls: ['net.ipv6.*'] })),
  );
  const b = await brainBench(onTestFinished, { desired: [buildDesired(asked)], cells });
  await b.lead();
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)?.placementError?.message).toContain(said);
  await b.put({ cells: cells.slice(1).map((cell) => ({ ...cell, ...offered })), domains: [] });
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', cellId: 'b' });
});

test('updates the nearest cell in the placement error when its settings change', async () => {
  const cells = ['a', 'b'].map((id) => buildCell(id, allows({})));
  const desired = [buildDesired({ devices: ['tun'], capAdd: ['NET_ADMIN'] })];
  const b = await brainBench(onTestFinished, { desired, cells });
  await b.lead();
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)?.placementError?.nearest?.cellId).toBe('a');
  await b.put({ cells: [buildCell('b', allows({ allowCapabilities: ['NET_ADMIN'] }))], domains: [] });
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)?.placementError?.nearest).toEqual({ cellId: 'b', lacks: '1 device "tun"' });
});

test('without a limit, the reservation counts against the memory of a cell', async () => {
  const memoryReservationMb = Math.ceil(buildCell('a').capacity.memoryMb * 0.6);
  const desired = [buildDesired({ instances: 2, memoryMb: 0, memoryReservationMb })];
  const b = await brainBench(onTestFinished, { desired, cells: ['a'] });
  await b.lead();
  await b.clock.advance(soonMs);
  expect(auctionCells(b.state)[0]?.used).toMatchObject({ memoryMb: memoryReservationMb, containers: 1 });
});

test('places an LRP as soon as its egress rules are removed', async () => {
  const b = await brainBench(onTestFinished, {
    desired: [buildDesired({ service: { egress: [] } })],
    cells: ['a'],
  });
  await b.lead();
  await b.clock.advance(soonMs);
  await b.put({ desired: [buildDesired()], domains: [] });
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)?.cellId).toBe('a');
});

test('an older cell still gets privileged workloads, but none that need newer privileges', () => {
  const { placements } = held(
    { cells: ['a'] },
    buildDesired({ privileged: true }),
    buildDesired({ guid: 'vpn', ...forward }),
  );
  expect(placements).toMatchObject([{ work: { guid: 'web' } }]);
});

test("instances and tasks share a cell's GPUs, and each placement error has its own cause", () => {
  const web = buildDesired({ gpus: 1 });
  const tasks = [buildTask({ gpus: 1, cellId: 'b', state: 'RUNNING' })];
  const state = buildState({
    cells: ['a', buildCell('b', gpus(3))],
    desired: [web],
    actual: [on('b')],
    tasks,
  });
  const work = [1, 4]
    .map((count) => buildTask({ guid: `t${count}`, gpus: count }))
    .map((task) => taskWork(task.guid, task));
  expect(auction(auctionCells(state), [...work, lrpWork(web, 1)])).toMatchObject({
    placements: [{ work: { guid: 't1' }, cellId: 'b' }],
    unplaced: [
      { refusal: { cause: { code: 'devices' }, change: 'install 1 GPU in b' } },
      { refusal: { cause: { code: 'devices-in-use' }, change: 'free 1 GPU on b' } },
    ],
  });
});

describe('preemption', () => {
  const records = {
    settings: brainSettingsSchema.parse({ v: 1, preemption: true }),
    cells: ['a', buildCell('b', gpus(2))],
    desired: [
      buildDesired({ guid: 'low', gpus: 1, instances: 2 }),
      buildDesired({ guid: 'idle', priority: -9 }),
    ],
  };
  test('only evicts instances that hold a device, and assigns each device once', () => {
    const actual = [on('b', 'idle'), on('b', 'low'), on('b', 'low', 1)];
    const { evictions, unplaced } = held(
      { ...records, actual },
      buildDesired({ gpus: 1, priority: 5, instances: 3 }),
    );
    expect(evictions.map(({ guid, index }) => `${guid}/${index}`)).toEqual(['low/0', 'low/1']);
    expect(unplaced.map(({ refusal }) => refusal.cause?.code)).toEqual([
      'preempts',
      'preempts',
      'devices-in-use',
    ]);
  });
  test('waits for an instance that is already stopping', () => {
    const actual = [on('b', 'low'), { ...on('b', 'low', 1), retire: { reason: 'asked', since: builtAt } }];
    expect(held({ ...records, actual }, buildDesired({ gpus: 1, priority: 5 }))).toMatchObject({
      placements: [],
      evictions: [],
    });
  });
});

test.each([
  [2, true],
  [3, false],
])('updating two instances with %i GPUs available stops an old instance first: %s', (count, stopsFirst) => {
  const web = buildDesired({ gpus: 1, instances: 2 });
  const state = buildState({
    cells: ['a', buildCell('b', gpus(count))],
    desired: [web],
    actual: [on('b'), on('b', 'web', 1)],
  });
  const next = updated(web, { image: 'web:2' });
  const { stopFirst = [] } = plan(state, { kind: 'update', next, atOnce: 1, stopFirst: false }, builtAt);
  expect(stopFirst.map(({ code }) => code)).toEqual(stopsFirst ? ['devices-in-use', 'devices-in-use'] : []);
  expect(playUpdate(state, next, 1)).toEqual({
    hasReturned: false,
    hasDipped: stopsFirst,
    places: ['0 b', '1 b'],
  });
});

test('an everyCell LRP only runs on cells that have its device', () => {
  const state = buildState({ cells: ['a', buildCell('b', gpus(1))] });
  expect(withItsCells(state, buildDesired({ everyCell: true, gpus: 1 })).cells).toEqual(['b']);
});

test('a restart does not stop an instance that its cell would no longer accept', () => {
  const play = new LrpPlay({ room: { a: 9 }, on: ['a'], desired: forward });
  play.restart();
  expect(problem(finish(play, { least: 1 }))?.text).toContain('cell.allowSysctls');
});

test("an everyCell instance's placement error only mentions its own cell", () => {
  const own = buildCell('a');
  const web = buildDesired({ everyCell: true, cells: [own.cellId], gpus: 1 });
  const { unplaced } = held({ cells: [own, buildCell('b', gpus(1))] }, web);
  expect(unplaced[0]?.refusal.message).toBe('it can only run on host a, which lacks 1 GPU');
});
