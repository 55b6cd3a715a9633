/** End-to-end tests of scheduling with volumes and bind mounts. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildDesired, buildDrained, buildTask, builtAt } from '../../test/kit/builders.ts';
import { events, taskOf, web } from '../../test/kit/scheduler/brain-bench.ts';
import { buildVolume, mountOf, nfs, volumeCell, volumePlay } from '../../test/kit/volumes/volume-play.ts';
import { intBetween, seededRng } from '../base/core/rng.ts';
import { defaults } from '../model/defaults.ts';
import { noHostMounts } from '../model/host-mounts.ts';
import type { CellId } from '../model/ids.ts';
import { switchData } from '../model/volume.ts';
import { cellSpecKey, rosterKey, volumeKey } from '../store/core/keys.ts';
import { scorePlacement } from './core/plan/placement-scores.ts';
import { plan } from './core/plan/plan.ts';

const [a, b] = ['a', 'b'] as [CellId, CellId];
const mounting = (guid: string, ...names: string[]) =>
  buildDesired({ guid, mounts: names.map((name) => mountOf(name)) });
const db = mounting('web', 'data');
const runsOn = (cellId: string, index = 0) =>
  buildActual({ index, cellId, state: 'RUNNING', routable: true });
const running = (volume = buildVolume('data', 'a'), lrp = db) =>
  volumePlay({ desired: [lrp], actual: [runsOn('a')] }, volume);
const shared = buildVolume('data', undefined, { driver: nfs });
const hold = { text: 'it moves to b', since: builtAt };
const disk = (freeMb: number) => ({
  volumeDisk: { folder: '/v', freeMb, totalMb: 100_000, canSnapshot: false },
});

describe('a new volume', () => {
  test('is assigned a home in the same transaction as the first claim', async () => {
    const { state, volume, places } = await volumePlay({ desired: [db] });
    expect(places()).toEqual(['0 CLAIMED a']);
    expect(volume('data')).toMatchObject({ home: 'a', isNew: true, epoch: 1 });
    expect(state.volumes.all.get(volumeKey(volume('data')))?.revision).toBe(
      state.actual.get(web)?.get(0)?.ordinary?.revision,
    );
    expect(events(state, 'volume.created')).toEqual(['data: created empty on a for web/0']);
  });

  test('places all its users on one cell, including those linked through a third service', async () => {
    const desired = [
      { ...mounting('one', 'x'), instances: 3 },
      mounting('two', 'y'),
      mounting('zboth', 'x', 'y'),
    ];
    const { state } = await volumePlay({ desired, tasks: [buildTask({ mounts: [mountOf('y')] })] });
    expect([...state.claimsByCell].map(([cellId, claims]) => [cellId, claims.size])).toEqual([['a', 5]]);
    expect(taskOf(state)?.cellId).toBe('a');
  });

  test('is created separately per application, instance and cell', async () => {
    const each = [mountOf('own', { each: true })];
    const desired = [db, { ...db, guid: mounting('shop').guid, domain: 'shop' }];
    desired.push(buildDesired({ guid: 'many', instances: 2, mounts: each }));
    desired.push(buildDesired({ guid: 'all', domain: 'ops', everyCell: true, instances: 0, mounts: each }));
    const { state, volume } = await volumePlay({ desired });
    const names = [...state.volumes.all.values()].map(({ value }) => `${value.domain}/${value.name}`).sort();
    expect(names.join(' ')).toBe(
      'default/data default/own.0 default/own.1 ops/own.a ops/own.b ops/own.c shop/data',
    );
    expect(volume('own.0').home).not.toBe(volume('own.1').home);
    expect(volume('ops/own.b').home).toBe('b');
  });

  test('avoids a full disk, while existing volumes there stay usable', async () => {
    const cells = [volumeCell('a', disk(10))];
    const play = await volumePlay(
      { desired: [db, mounting('old', 'kept')], cells },
      buildVolume('kept', 'a'),
    );
    expect(play.places('old')).toEqual(['0 CLAIMED a']);
    expect(play.refusal()?.nearest?.lacks).toBe('a disk for a new volume (it is full)');
    await play.back('a', disk(9_000));
    expect(play.places()).toEqual(['0 CLAIMED a']);
  });
});

test.each([
  ['an older cell', mountOf('new'), { knows: [] }, {}, 'with a Skep version that supports mounts'],
  ['a driver', mountOf('ceph'), {}, { volumeDrivers: ['rbd'] }, 'with required volume drivers'],
  [
    'a host directory',
    { kind: 'host', source: '/srv/www', path: '/www' } as const,
    {},
    'allow',
    'that allows mounting /srv/www',
  ],
  ['o=bind', mountOf('bound'), {}, 'allow', 'that allows mounting /srv/www'],
])(
  '%s: the instance stays pending with a reason until a cell supports the mount',
  async (_what, mount, before, offered, said) => {
    const play = await volumePlay(
      { desired: [buildDesired({ mounts: [mount] })], cells: ['a', 'b'].map((id) => volumeCell(id, before)) },
      buildVolume('ceph', undefined, { driver: { name: 'rbd', options: {} } }),
      buildVolume('bound', undefined, {
        driver: { name: 'local', options: { o: 'bind', device: '/srv/www' } },
      }),
    );
    expect(play.refusal()?.message).toContain(said);
    await play.back(
      'b',
      offered === 'allow' ? { hostMounts: { ...noHostMounts, writable: ['/srv'] } } : offered,
    );
    expect(play.places()).toEqual(['0 CLAIMED b']);
  },
);

test('volumes on different hosts block placement until one is moved', async () => {
  const play = await volumePlay(
    { desired: [mounting('web', 'x', 'y')] },
    buildVolume('x', 'a'),
    buildVolume('y', 'b'),
  );
  expect(play.refusal()).toMatchObject({
    message: 'its volumes are on different hosts: x is on a, and y is on b',
    change: 'move the volumes to the same host: skep volume move y a',
  });
  await play.setVolume(switchData(play.volume('y'), { id: 'moved', cellId: a }, builtAt));
  expect(play.places()).toEqual(['0 CLAIMED a']);
});

test("reports that the volume's host is full, even if other cells have capacity", async () => {
  const cells = [volumeCell('a', { capacity: { memoryMb: 100 } }), volumeCell('b')];
  const play = await volumePlay({ desired: [db], cells }, buildVolume('data', 'a'));
  expect(play.refusal()?.message).toBe('volume data is on host a, which lacks 28 MiB memory');
});

test('an unreadable volume record stops no instances and is not replaced by an empty volume', async () => {
  const raw = { [volumeKey(shared)]: '{' };
  const play = await volumePlay({ desired: [{ ...db, instances: 2 }], actual: [runsOn('a')], raw });
  expect(play.places()).toEqual(['0 RUNNING a', '1 UNCLAIMED']);
  expect(play.refusal()?.message).toBe('the record of volume data cannot be read');
});

describe("a volume's offline host", () => {
  const sets = [{ id: 'copy', kind: 'standby', cellId: b, epoch: 1, at: builtAt } as const];

  test('keeps its instance waiting, and gets it back', async () => {
    const play = await running(buildVolume('data', 'a', { sets }));
    await play.lose('a');
    await play.clock.advance(10 * defaults.convergeSweepMs);
    expect(play.places()).toEqual(['0 SUSPECT a', '0 UNCLAIMED']);
    expect(events(play.state, 'instance.unplaced')).toEqual([
      expect.stringMatching(
        /volume data is on host a, which is down; bring host a back; or fail over to the copy on b from 2023-11-14 22:13 UTC: skep volume takeover data; or discard/,
      ),
    ]);
    const [slots] = play.state.actual.values();
    expect(slots?.get(0)?.ordinary?.value.placementError?.cause).toMatchObject({
      code: 'volume-home',
      count: 1,
    });
    expect(events(play.state, 'instance.suspect')).toEqual([
      'web/0: host a is lost; its replacement is waiting for volume data',
    ]);
    await play.back('a');
    expect(play.places()).toEqual(['0 RUNNING a']);
  });

  test('loses its instance after a takeover, even if it reconnects', async () => {
    const play = await running(buildVolume('data', 'a', { sets }));
    await play.lose('a');
    await play.setVolume(switchData(play.volume('data'), { id: 'copy', cellId: b }, builtAt));
    expect(play.places()).toEqual(['0 CLAIMED b']);
    await play.back('a');
    expect(play.places()).toEqual(['0 CLAIMED b']);
  });

  test('is no longer awaited once the volume is removed', async () => {
    const play = await running();
    await play.lose('a');
    await play.set(volumeKey(shared), undefined);
    expect(play.places()).toEqual(['0 CLAIMED b']);
    expect(play.volume('data')).toMatchObject({ home: 'b', isNew: true });
  });
});

describe('a hold on a volume', () => {
  test('stops the instance and keeps tasks waiting, until the volume is on its new home', async () => {
    const play = await running();
    await play.setVolume({ ...play.volume('data'), hold });
    expect(play.places()).toEqual(['0 STOPPING a']);
    await play.put({ tasks: [buildTask({ mounts: [mountOf('data')] })] });
    await play.work();
    await play.clock.advance(10 * defaults.convergeSweepMs);
    expect(play.refusal()?.message).toBe('waiting for volume data: it moves to b');
    expect(taskOf(play.state)).toMatchObject({ state: 'PENDING', rejectionCount: 0 });
    await play.setVolume({
      ...switchData(play.volume('data'), { id: 'moved', cellId: b }, builtAt),
      hold: undefined,
    });
    expect(play.places()).toEqual(['0 CLAIMED b']);
    expect(taskOf(play.state)?.cellId).toBe('b');
  });

  test('waits for an instance that must run only once', async () => {
    const play = await running(buildVolume('data', 'a', { hold }), { ...db, completes: 'must' });
    expect(play.places()).toEqual(['0 RUNNING a']);
  });

  test('unassigns a task that has not started', async () => {
    const play = await volumePlay({ tasks: [buildTask({ mounts: [mountOf('data')] })] });
    expect(taskOf(play.state)?.cellId).toBe('a');
    await play.setVolume({ ...play.volume('data'), hold });
    expect(taskOf(play.state)?.cellId).toBeUndefined();
  });

  test('does not make an update fail, however long it lasts', async () => {
    const play = await running(buildVolume('data', 'a', { hold }));
    await play.work();
    await play.update({});
    await play.clock.advance(10 * defaults.convergeSweepMs);
    await play.setVolume({ ...play.volume('data'), hold: undefined });
    await play.work();
    expect(play.state.rollouts.get(web)?.value.ended).toEqual({
      at: expect.any(Number),
      done: 1,
      skipped: 0,
      of: 1,
    });
  });
});

describe('updating a service with a volume', () => {
  const data = [mountOf('data')];
  test.each([
    ['both mount it', data, data, buildVolume('data', 'a'), 'a'],
    ['only the old one mounts it', data, undefined, buildVolume('data', 'a'), 'a'],
    ['only the new one mounts it', undefined, data, buildVolume('data', 'c'), 'c'],
    ['it has a driver', data, data, shared, 'a'],
  ])('stops the old instance first when %s', async (_when, before, mounts, volume, cellId) => {
    const play = await running(volume, buildDesired({ mounts: before }));
    await play.update({ mounts });
    await play.clock.advance(defaults.turnAwayMs);
    expect(play.places()).toEqual(['0 STOPPING a']);
    await play.work();
    expect(play.places()).toEqual([`0 CLAIMED ${cellId}`]);
  });

  test('starts the new instance first when both only read', async () => {
    const play = await running(undefined, buildDesired({ mounts: [mountOf('data', { readOnly: true })] }));
    await play.update({});
    expect(play.places()).toEqual(['0 CLAIMED a', '0 EVACUATING a']);
  });

  test('stops nothing when the new instance could not start', async () => {
    const play = await volumePlay(
      { desired: [db], actual: [runsOn('a')] },
      buildVolume('data', 'a'),
      buildVolume('far', 'b'),
    );
    await play.update({ mounts: [mountOf('data'), mountOf('far')] });
    await play.clock.advance(defaults.convergeSweepMs);
    expect(play.places()).toEqual(['0 RUNNING a']);
    expect(play.state.rollouts.get(web)?.value.ended?.problem?.text).toContain(
      'data is on a, and far is on b',
    );
  });
});

describe("draining a volume's host", () => {
  test("leaves the instance on its volume's host and reports why", async () => {
    const play = await running();
    await play.set(cellSpecKey(a), buildDrained('a'));
    await play.clock.advance(defaults.convergeSweepMs);
    expect(play.places()).toEqual(['0 EVACUATING a', '0 UNCLAIMED']);
    expect(play.refusal()).toMatchObject({
      message: 'volume data is on host a, which is unschedulable: drained by uid 0: disk swap',
      change: 'skep host undrain a; or move the volume: skep volume move data HOST',
    });
    await play.set(cellSpecKey(a), undefined);
    expect(play.places()).toEqual(['0 RUNNING a']);
  });

  test("stops a shared volume's writer first, but only once another cell can run it", async () => {
    const play = await volumePlay({ desired: [db], actual: [runsOn('a')], cells: [volumeCell('a')] }, shared);
    await play.set(cellSpecKey(a), buildDrained('a'));
    await play.clock.advance(defaults.convergeSweepMs);
    expect(play.places()).toEqual(['0 EVACUATING a', '0 UNCLAIMED']);
    await play.back('b');
    await play.clock.advance(defaults.convergeSweepMs + defaults.turnAwayMs);
    expect(play.places()).toEqual(['0 STOPPING a', '0 UNCLAIMED']);
    await play.work();
    expect(play.places()).toEqual(['0 CLAIMED b']);
  });
});

describe('a lost cell with a shared volume', () => {
  test('keeps its only writer waiting until an operator forgets the cell', async () => {
    const play = await running(shared);
    await play.lose('a');
    expect(play.places()).toEqual(['0 SUSPECT a', '0 UNCLAIMED']);
    expect(play.refusal()?.change).toContain('powered off, then run: skep host forget a');
    const { [a]: _forgotten, ...cells } = play.state.roster?.value.cells ?? {};
    await play.set(rosterKey, { v: 1, cells });
    expect(play.places()).toEqual(['0 CLAIMED b']);
  });

  test.each([
    ['only reads', buildDesired({ mounts: [mountOf('data', { readOnly: true })] })],
    ['is one of several writers', { ...db, instances: 2 }],
  ])('immediately replaces an instance that %s', async (_what, lrp) => {
    const play = await running(shared, lrp);
    await play.lose('a');
    expect(play.places()).toContainEqual(expect.stringMatching(/^0 CLAIMED [bc]/));
  });
});

test("plans and placement explanations account for the volume's host", async () => {
  const { state } = await volumePlay(
    {
      desired: [db, { ...mounting('logs'), mounts: undefined }],
      actual: [runsOn('a')],
      cells: [volumeCell('a'), volumeCell('b', disk(1)), volumeCell('c', disk(9_000))],
    },
    buildVolume('data', 'a', { bytes: 7 }),
    buildVolume('idle', 'a'),
  );
  expect(scorePlacement(state, web, 0, builtAt)?.summary).toBe(
    'the instance runs on a, because volume data is stored there',
  );
  expect(plan(state, { kind: 'loseCells', cells: [a] }, builtAt).summary).toContain(
    '(volume data is on host a, which is down)',
  );
  expect(plan(state, { kind: 'scale', guid: web, instances: 3 }, builtAt).moves.map(({ to }) => to)).toEqual([
    'a',
    'a',
  ]);
  expect(plan(state, { kind: 'drain', cells: [a] }, builtAt).volumes).toEqual([
    { volume: 'data', from: 'a', to: 'c', bytes: 7, instances: ['web/0'] },
    { volume: 'idle', from: 'a', to: 'c', instances: [] },
  ]);
  const next = { ...db, generation: 2 };
  expect(plan(state, { kind: 'update', next, atOnce: 1, stopFirst: false }, builtAt).stopFirst).toMatchObject(
    [{ index: 0, code: 'mounts' }],
  );
});

test('a rebalance does not move instances with volumes', async () => {
  const actual = [0, 1, 2].map((index) => runsOn('a', index));
  const { state } = await volumePlay(
    { desired: [{ ...db, instances: 3 }], actual },
    buildVolume('data', 'a'),
  );
  expect(plan(state, { kind: 'rebalance', maxMoves: 9 }, builtAt).moves).toEqual([]);
});

// Each simulation step also checks that no instance writes concurrently with its replacement.
test.each(Array.from({ length: 24 }, (_, seed) => seed))(
  "after random faults, exactly one instance runs on the volume's host (seed %i)",
  async (seed) => {
    const rng = seededRng(seed);
    const isShared = seed % 3 === 0;
    const play = await running(isShared ? shared : undefined);
    const cell = () => 'abc'.charAt(intBetween(rng, 0, 2)) as CellId;
    const change = (fields: object) => play.setVolume({ ...play.volume('data'), ...fields });
    const moves = [
      () => play.lose(cell()),
      () => play.back(cell()),
      () => play.back(cell()),
      () => play.work(),
      () => play.work(),
      () => play.clock.advance(defaults.turnAwayMs),
      () => play.set(cellSpecKey(cell()), undefined),
      () => Promise.resolve(cell()).then((id) => play.set(cellSpecKey(id), buildDrained(id))),
      () => change({ hold: rng.next() < 0.4 ? hold : undefined }),
      () =>
        change(
          isShared
            ? {}
            : switchData(play.volume('data'), { id: `s${play.volume('data').epoch}`, cellId: cell() }, 0),
        ),
      () => (play.state.definitions.has(web) ? play.step() : play.update({})),
    ];
    for (let turn = 0; turn < 40; turn++) await moves[intBetween(rng, 0, moves.length - 1)]?.();
    for (const id of ['a', 'b', 'c'])
      await play.back(id).then(() => play.set(cellSpecKey(id as CellId), undefined));
    await change({ hold: undefined });
    for (let round = 0; round < 8; round++) await play.work();
    expect(play.places()).toEqual([expect.stringMatching(`^0 RUNNING ${play.volume('data').home ?? '.'}$`)]);
  },
);
