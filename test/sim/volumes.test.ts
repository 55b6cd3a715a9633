/** Volume scenarios that random runs rarely reach, and checks that the ledger detects data loss. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { VolumeLeases } from '../../src/agent/volumes/lease.ts';
import { routes } from '../../src/api/endpoints.ts';
import { messageOf } from '../../src/base/core/errors.ts';
import { seededRng } from '../../src/base/core/rng.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { CellId } from '../../src/model/ids.ts';
import type { Volume } from '../../src/model/volume.ts';
import type { VolumeJob } from '../../src/model/volume-job.ts';
import type { ApiContext, Call } from '../../src/server/context.ts';
import { operations } from '../../src/server/http/operations.ts';
import { encode } from '../../src/store/core/codec.ts';
import { volumeKey } from '../../src/store/core/keys.ts';
import type { FakeSet } from '../kit/volumes/fake-volume-directories.ts';
import type { SimDisk } from './disk.ts';
import type { SimHost } from './host.ts';
import type { Ledger } from './ledger.ts';
import type { SimServer } from './server.ts';
import { firstVolumeSeed, simulate } from './simulate.ts';
import { Stage } from './stage.ts';
import { storeFault } from './strikes.ts';

const params = { domain: 'default', name: 'data' };
const mounts = [{ kind: 'volume', volume: 'data', path: '/data' }];
const db = desiredLrpSpecSchema.parse({ guid: 'db', image: 'web', instances: 1, mounts });

type Work = (context: ApiContext, call: Call) => Promise<unknown>;

const removal =
  (query: { lost?: boolean; set?: string }): Work =>
  (context, call) =>
    operations.removeVolume(context, { params, query: { lost: false, ...query } }, call);
const standbyOff: Work = (context, call) => operations.removeStandby(context, { params }, call);
const use =
  (set: string): Work =>
  (context, call) =>
    operations.useVolumeSet(context, { params, body: { set } }, call);

/** Two servers and three cells. The volume `data` is new, and its home is c1. */
async function volumeScenario() {
  const stage = new Stage({
    rng: seededRng(1),
    servers: 2,
    cells: 3,
    alike: true,
    hasVolumes: true,
    duplicates: 0,
    lostAnswers: 0,
  });
  const { cluster } = stage;
  const ledger = cluster.ledger as Ledger;
  const until = (condition: () => unknown) => stage.until(() => Boolean(condition()), 120_000);
  cluster.start();
  await stage.advance(5_000);
  const [leader, follower] = cluster.servers.toSorted(
    (a, b) => Number(b.isLeading) - Number(a.isLeading),
  ) as [SimServer, SimServer];
  const [home, second] = cluster.hosts as [SimHost, SimHost];
  const ask = async (work: Work, server = leader): Promise<string> => {
    let answer = '';
    const call = { actor: 'operator', signal: new AbortController().signal };
    void work(server.running?.api as ApiContext, call)
      .then(() => 'done', messageOf)
      .then((text) => (answer = text));
    await until(() => answer);
    return answer;
  };
  const must = async (work: Work) => expect(await ask(work)).toBe('done');
  const volume = () => ledger.volumes.get('data') as Volume;
  const copyId = () => volume().sets.find(({ kind }) => kind === 'standby')?.id ?? '';
  const takeOver: Work = (context, call) => {
    ledger.stated.set(copyId(), { at: volume().sets.at(-1)?.at });
    return operations.takeOverVolume(context, { params, body: { copies: [copyId()] } }, call);
  };
  await must((context, call) =>
    operations.createVolume(context, { params, body: { home: home.cellId } }, call),
  );
  const run = async () => {
    await must((context, call) => operations.desireLrp(context, { body: db }, call));
    await until(() => home.engine.running().length);
    await stage.advance(2_000);
  };
  return {
    stage,
    cluster,
    ledger,
    follower,
    home,
    second,
    until,
    ask,
    must,
    volume,
    copyId,
    takeOver,
    run,
    async runWithCopy() {
      await run();
      await must((context, call) =>
        operations.setStandby(context, { params, body: { cell: second.cellId } }, call),
      );
      await until(copyId);
    },
    async move(cell: CellId) {
      await must((context, call) => operations.moveVolume(context, { params, body: { cell } }, call));
      await until(() => volume().job === undefined);
    },
    async loseHome() {
      home.lose();
      await until(() => !cluster.checker.isPresent(home.cellId));
      await stage.advance(2_000);
    },
    /** Stops delivering store changes to the follower. */
    lag: () => storeFault([follower], { watch: 1 }),
    setOn: (host: SimHost, id: string) => host.disk?.folders.sets.get(id) as FakeSet,
    put: (record: Volume) =>
      cluster.store.commit(
        [{ compare: [], puts: [{ key: volumeKey(params), value: encode('volume', record) }] }],
        undefined,
      ),
  };
}
type Scenario = Awaited<ReturnType<typeof volumeScenario>>;

test('a move does not stop the database while a service that may need it is being monitored after an update', async () => {
  const { run, must, until, stage, volume, second, follower } = await volumeScenario();
  await run();
  const worker = desiredLrpSpecSchema.parse({ guid: 'worker', image: 'web', instances: 1 });
  await must((context, call) => operations.desireLrp(context, { body: worker }, call));
  await stage.advance(5_000);
  const pace = { atOnce: 1, timeoutMs: 60_000, steadyMs: 0, watchMs: 30_000, stopFirst: false };
  const body = { change: { image: 'web:2' }, message: '', takeOver: false, ...pace };
  await must((context, call) =>
    operations.startUpdate(context, { params: { guid: worker.guid }, body }, call),
  );
  await must((context, call) =>
    operations.moveVolume(context, { params, body: { cell: second.cellId } }, call),
  );
  await until(() => volume().hold ?? volume().home === second.cellId);
  expect(follower.running?.api.replica.state.rollouts.get(worker.guid)?.value.ended).toMatchObject({
    done: 1,
  });
});

describe('a server with a stale replica', () => {
  const homeReturns = async (scenario: Scenario): Promise<void> => {
    await scenario.runWithCopy();
    await scenario.loseHome();
    scenario.lag();
    scenario.home.startAgent();
    await scenario.until(() => scenario.home.engine.running().length);
  };

  test.each<[string, (scenario: Scenario) => Promise<Work>]>([
    [
      'does not remove a volume that is now in use',
      async (scenario) => {
        scenario.lag();
        await scenario.run();
        return removal({});
      },
    ],
    [
      'does not abandon a volume whose home has returned',
      (scenario) => homeReturns(scenario).then(() => removal({ lost: true })),
    ],
    [
      'does not take over from a home that has returned',
      (scenario) => homeReturns(scenario).then(() => scenario.takeOver),
    ],
    [
      'does not delete the copy of a home that was lost',
      async (scenario) => {
        await scenario.runWithCopy();
        await scenario.stage.advance(1_000);
        scenario.lag();
        await scenario.loseHome();
        return standbyOff;
      },
    ],
  ])('%s', async (_name, prepare) => {
    const scenario = await volumeScenario();
    const work = await prepare(scenario);
    const before = scenario.volume();
    expect(await scenario.ask(work, scenario.follower)).toMatch(/^nothing was changed/);
    expect(scenario.volume()).toEqual(before);
  });
});

describe('the service keeps running', () => {
  const instanceOf = ({ home }: Scenario) =>
    home.engine.running().find(({ spec }) => spec.identity.guid === 'db')?.id;
  const backup = { id: 'aaaaaaaa', at: 0, volume: 'data', bytes: 1, writers: [] };
  /** Jobs whose data is ready, and that only need to stop the service. */
  const jobs: Record<string, (to: CellId) => object> = {
    restore: (to) => ({ to, backup, isForeign: false, set: 'next' }),
    import: (to) => ({ to, set: 'next', ifNew: false }),
    switch: (cellId) => ({ set: { id: 'next', cellId }, leastEpoch: 1 }),
    move: (to) => ({ from: 'c1', to }),
  };
  const begin = ({ put, volume, second }: Scenario, kind: string) =>
    put({
      ...volume(),
      job: { kind, id: 'j1', since: 0, by: 'ann', ...jobs[kind]?.(second.cellId) } as VolumeJob,
    });

  test.each(Object.keys(jobs))('while the %s waits for a task, and then for skep cp', async (kind) => {
    const scenario = await volumeScenario();
    const { stage, until, volume, home } = scenario;
    await scenario.run();
    const before = instanceOf(scenario);
    const body = routes.desireTask.body.parse({
      guid: 'dump',
      image: 'long-job',
      mounts: [{ ...mounts[0], readOnly: true }],
    });
    await scenario.must((context, call) => operations.desireTask(context, { body }, call));
    await until(() => home.engine.running().length === 2);
    begin(scenario, kind);
    await stage.advance(30_000);
    expect([instanceOf(scenario), volume().job?.progress?.text]).toEqual([
      before,
      'waiting for task dump to finish',
    ]);
    const copying = vi.spyOn(VolumeLeases.prototype, 'isCopying').mockReturnValue(true);
    onTestFinished(() => copying.mockRestore());
    await stage.advance(30_000);
    expect([instanceOf(scenario), volume().job?.progress?.text]).toEqual([
      before,
      "waiting for 'skep cp' to finish",
    ]);
    copying.mockRestore();
    await until(() => instanceOf(scenario) !== before);
  });

  test.each(Object.keys(jobs))('when the target of the %s cannot get the image', async (kind) => {
    const scenario = await volumeScenario();
    await scenario.run();
    const before = instanceOf(scenario);
    const { images } = scenario.cluster.world;
    Object.assign(images, { web: images['missing'] });
    begin(scenario, kind);
    await scenario.stage.advance(10_000);
    expect(JSON.stringify(scenario.volume().ended)).toMatch(/was not stopped: pull access denied/);
    expect(instanceOf(scenario)).toBe(before);
  });

  test('when its cell has lost the image before a restart', async () => {
    const scenario = await volumeScenario();
    await scenario.run();
    const before = instanceOf(scenario);
    vi.spyOn(scenario.home.engine, 'heldImage').mockResolvedValue(undefined);
    vi.spyOn(scenario.home.engine, 'ensureImage').mockRejectedValue(new Error('manifest unknown'));
    const body = routes.restart.body.parse({ lrps: [{ guid: db.guid }] });
    await scenario.must((context, call) => operations.restart(context, { body }, call));
    await scenario.stage.advance(10_000);
    expect(instanceOf(scenario)).toBe(before);
  });

  test('while its cell pulls the image of an update, and when that fails', async () => {
    const scenario = await volumeScenario();
    await scenario.run();
    const before = instanceOf(scenario);
    for (const image of ['missing', 'slow']) {
      const input = { params: { guid: db.guid }, body: routes.startUpdate.body.parse({ change: { image } }) };
      Object.assign(scenario.cluster.world.images[image] ?? {}, { digest: `sha256:${'c'.repeat(64)}` });
      await scenario.must((context, call) => operations.startUpdate(context, input, call));
      await scenario.stage.advance(10_000);
      expect(instanceOf(scenario)).toBe(before);
    }
    await scenario.until(() => ![before, undefined].includes(instanceOf(scenario)));
  });
});

test('rejects switching to a copy that another operator has just removed', async () => {
  const scenario = await volumeScenario();
  await scenario.run();
  const old = scenario.volume().data;
  await scenario.move(scenario.second.cellId);
  await scenario.stage.advance(1_000);
  scenario.ledger.unwanted.add(old);
  // Its cell cannot delete it yet.
  scenario.home.engine.fault('down');
  scenario.lag();
  await scenario.must(removal({ set: old }));
  expect(await scenario.ask(use(old), scenario.follower)).toContain('was removed');
  expect(scenario.volume().job).toBeUndefined();
});

describe('keeps a lost volume whose host comes back before the removal is stored', () => {
  test.each([
    ['with a current replica', false, 'volume data is not lost: it is on c1'],
    ['with a stale replica', true, 'volume data may no longer be lost, so it was not removed'],
  ])('%s', async (_name, isStale, message) => {
    const { cluster, run, loseHome, lag, ask, volume, home, follower } = await volumeScenario();
    await run();
    await loseHome();
    const { data } = volume();

    const slowRemoval: Work = (context, call) => {
      const commit: ApiContext['bbs']['commit'] = async (...args) => {
        if (isStale) lag();
        if (home.agent === undefined) home.startAgent();
        while (!cluster.checker.isPresent(home.cellId)) await context.clock.sleep(10, call.signal);
        return context.bbs.commit(...args);
      };
      const bbs = { ...context.bbs, read: context.bbs.read.bind(context.bbs), commit };
      return removal({ lost: true })({ ...context, bbs }, call);
    };

    expect(await ask(slowRemoval, follower)).toBe(message);
    expect(volume().data).toBe(data);
  });
});

describe('the ledger notices', () => {
  test.each<[string, (scenario: Scenario) => unknown, string]>([
    [
      'detects a deleted data set',
      ({ home }) => home.disk?.folders.sets.clear(),
      'deleted without an operator',
    ],
    [
      'detects an emptied data set',
      ({ home, setOn, volume }) => setOn(home, volume().data).files.clear(),
      'is overwritten',
    ],
    [
      'detects a switch to an old copy',
      ({ put, volume, second, copyId }) =>
        put({ ...volume(), home: second.cellId, data: copyId(), epoch: 2 }),
      'lacks the rows',
    ],
    [
      'detects a container that stays paused',
      ({ home: { engine } }) => engine.setPaused(engine.running()[0]?.id ?? '', true),
      'stays paused',
    ],
  ])('%s', async (_name, harm, words) => {
    const scenario = await volumeScenario();
    await scenario.runWithCopy();
    await scenario.stage.advance(2_000);
    harm(scenario);
    await expect(scenario.stage.advance(100_000)).rejects.toThrow(words);
  });
});

test('a seed with volumes is deterministic and syncs data to other cells', async () => {
  const options = { seed: firstVolumeSeed + 20, minutes: 2 };
  const [first, second] = [await simulate(options), await simulate(options)];
  expect(second.digest).toBe(first.digest);
  expect(first.lines.join('\n')).toContain('done: synced the standby copy');
});

describe('the snapshot of an update', () => {
  async function updating() {
    const world = await volumeScenario();
    const { folders } = world.home.disk as SimDisk;
    folders.state.canSnapshot = true;
    await world.run();
    /** The number of running containers during each snapshot pass. */
    const passes: number[] = [];
    const copy: typeof folders.copy = (...asked) => {
      passes.push(world.home.engine.running().length);
      return folders.copy(...asked);
    };
    const copyInPasses = folders.copyInPasses.bind({ copy });
    const begun = vi.spyOn(folders, 'copyInPasses').mockImplementation(copyInPasses);
    const body = routes.startUpdate.body.parse({ change: { memoryMb: 64 } });
    const update = () =>
      world.must((context, call) =>
        operations.startUpdate(context, { params: { guid: db.guid }, body }, call),
      );
    const snapshots = () => world.volume().sets.filter(({ kind }) => kind === 'snapshot');
    return { ...world, folders, passes, begun, update, snapshots };
  }

  test('starts while the old instance is running, and finishes after it stops', async () => {
    const { update, until, snapshots, passes, folders } = await updating();
    await update();
    await until(() => snapshots().length);
    expect([passes, folders.sets.size]).toEqual([[1, 0], 2]);
  });

  test('is taken after the stop if the first pass fails', async () => {
    const { update, until, snapshots, passes, folders, begun } = await updating();
    begun.mockRejectedValueOnce(new Error('no room'));
    await update();
    await until(() => snapshots().length);
    expect([passes, folders.sets.size]).toEqual([[0], 2]);
  });
});
