/** Automatic failover with the real servers and agents. The write checker fails on any loss that Skep did not report. */
import { describe, expect, test } from 'vitest';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { longTest } from '../../kit/long-run.ts';
import type { SimHost } from '../host.ts';
import { Shop } from './shop.ts';

async function protectedShop(service: 'db' | 'vpn' = 'db') {
  const shop = await Shop.open(1, { hasFailover: true });
  const { stage } = shop;
  const { cluster } = stage;
  const text = `shop/${shop.file.places[service]}`;
  const params = volumeIdOf(text);

  const hostNamed = (name: string | undefined) => cluster.hosts.find((host) => host.name === name) as SimHost;
  const until = (isMet: () => unknown, ms = 240_000) => stage.until(() => Boolean(isMet()), ms);
  const untilReady = () => until(() => shop.volume(text)?.failover?.isReady);
  await stage.advance(20_000);
  await untilReady();

  const home = hostNamed(shop.volume(text)?.home);
  const standby = hostNamed(shop.volume(text)?.failover?.pair?.standby.cellId);
  const problems = async () => JSON.stringify((await shop.ask('getVolume', { params })).problems);
  const hasMoved = () =>
    shop.instance(service)?.state === 'RUNNING' && shop.instance(service)?.cellId === standby.name;
  const epoch = () => shop.volume(text)?.epoch;
  return { shop, stage, cluster, text, params, home, standby, until, untilReady, problems, hasMoved, epoch };
}
type Scene = Awaited<ReturnType<typeof protectedShop>>;

describe("a volume's failed host", () => {
  test('is replaced, reported and kept, and the volume gets a new standby', async () => {
    const { shop, text, params, home, standby, until, untilReady, problems, hasMoved, stage } =
      await protectedShop();
    const plan = await shop.ask('plan', { body: { kind: 'loseCells', cells: [home.name] } });
    expect(plan.moves).toContainEqual({ guid: 'shop_db', index: 0, from: home.name, to: standby.name });
    expect(plan.summary).toContain(`${text} would fail over to ${standby.name}, losing at most 3m`);
    const hostnameOn = ({ engine }: SimHost) =>
      engine.running().find(({ spec }) => spec.identity.guid === 'shop_db')?.spec.options?.hostname;
    const hostname = hostnameOn(home) ?? expect.unreachable();

    home.lose();
    await stage.advance(40_000);
    expect(await problems()).toContain('wait for the automatic failover');
    await until(hasMoved, 50_000);
    expect(hostnameOn(standby)).toBe(hostname);
    expect(shop.volume(text)?.hostnames).toEqual([{ service: 'db', index: 0, name: hostname }]);
    await untilReady();
    expect(await problems()).toMatch(/Writes between the last sync at .* exist only in old copy/);

    home.startAgent();
    await stage.advance(60_000);
    await shop.settle();
    expect([shop.volume(text)?.home, await problems()]).toEqual([
      standby.name,
      expect.stringContaining('--changed'),
    ]);

    await shop.ask('removeVolume', {
      params,
      query: { set: shop.volume(text)?.sets.find(({ lostWrites }) => lostWrites)?.id },
    });
    expect(await problems()).toBe('[]');
  });

  test.each(['db', 'vpn'] as const)(
    'fences %s first if it is only partitioned, even across an agent restart',
    async (service) => {
      const { shop, home, until, hasMoved, stage } = await protectedShop(service);
      const heal = shop.isolate(home);
      await stage.advance(15_000);
      home.killAgent();
      home.startAgent();
      await until(hasMoved);
      expect(home.failover.fenced).not.toEqual([]);

      heal();
      await until(() => home.failover.fenced.length === 0);
      expect(home.engine.running().map(({ spec }) => spec.identity.guid)).not.toContain(`shop_${service}`);
    },
  );

  test('is replaced when the leader fails too', async () => {
    const { cluster, home, until, hasMoved, stage, epoch } = await protectedShop();
    home.lose();
    await stage.advance(50_000);
    cluster.servers.find(({ isLeading }) => isLeading)?.kill();
    await until(hasMoved);
    expect(epoch()).toBe(2);
  });

  test('stays fenced when a restored store has forgotten the failover', async () => {
    const { shop, home, until, hasMoved, stage, problems } = await protectedShop();
    const backup = await shop.save();
    const heal = shop.isolate(home);
    await until(hasMoved);

    await stage.advance(5_000);
    await stage.cluster.restore(backup);
    heal();
    await stage.advance(60_000);
    expect(home.failover.fenced).not.toEqual([]);
    expect(await problems()).toContain('is blocking traffic');
  });
});

async function replaceLeader({ cluster, stage }: Scene): Promise<void> {
  const leader = cluster.servers.find(({ isLeading }) => isLeading) ?? expect.unreachable();
  leader.kill();
  await stage.advance(5_000);
  leader.start();
}

async function restartStandby({ standby, stage }: Scene, downMs = 0): Promise<void> {
  standby.killAgent();
  await stage.advance(downMs);
  standby.startAgent();
}

describe('a host that runs without its agent', () => {
  const suspended = async ({ shop }: Scene) =>
    JSON.stringify(await shop.ask('status', {})).includes('will not fail over automatically');

  test('is reported after two minutes, and does not fail over when it falls silent', async () => {
    const scene = await protectedShop();
    const { shop, text, home, stage, epoch, until, hasMoved } = scene;
    home.killAgent();
    await stage.advance(150_000);
    expect(await suspended(scene)).toBe(true);

    const heal = shop.isolate(home);
    await replaceLeader(scene);
    await stage.advance(200_000);
    expect([epoch(), shop.volume(text)?.failover?.obstacle?.hint]).toEqual([
      1,
      expect.stringContaining(`skep volume takeover ${text}`),
    ]);

    heal();
    home.startAgent();
    await scene.untilReady();
    expect(await suspended(scene)).toBe(false);
    home.lose();
    await until(hasMoved);
  });

  test('still fails over if it loses power sooner', async () => {
    const { home, stage, until, hasMoved, epoch } = await protectedShop();
    home.killAgent();
    await stage.advance(45_000);
    home.lose();
    await until(hasMoved);
    expect(epoch()).toBe(2);
  });
});

describe('a pending failover', () => {
  test.each([0, 25_000])('waits again after the standby agent was down for %i ms', async (downMs) => {
    const scene = await protectedShop();
    scene.home.lose();
    await scene.stage.advance(45_000);
    await restartStandby(scene, downMs);

    await scene.stage.advance(55_000);
    expect(scene.epoch()).toBe(1);
    await scene.until(scene.hasMoved);
  });

  test('waits again under each new leader', async () => {
    const scene = await protectedShop();
    scene.home.lose();
    for (let changes = 0; changes < 4; changes++) {
      await scene.stage.advance(50_000);
      await replaceLeader(scene);
    }

    await scene.stage.advance(40_000);
    expect(scene.epoch()).toBe(1);
    await scene.until(scene.hasMoved);
  });

  longTest('follows a clean shutdown, despite a new leader and a standby restart', async () => {
    const scene = await protectedShop();
    const { home, stage } = scene;
    await Promise.all([home.agent?.cell.failover?.announceReboot(), stage.advance(1_000)]);
    home.lose();
    await stage.advance(300_000);
    await replaceLeader(scene);
    await restartStandby(scene, 240_000);

    await stage.advance(300_000);
    expect(scene.epoch()).toBe(1);
    await scene.until(scene.hasMoved);
  });
});

test.each(['standby', 'neighbour'])(
  'a firewall that rejects the probes of a %s ends the protection, and still prevents a failover',
  async (role) => {
    const { cluster, home, standby, stage, problems, epoch, until, hasMoved } = await protectedShop();
    const neighbour = cluster.hosts.find((host) => host !== home && host !== standby) as SimHost;
    const { name, failover } = role === 'standby' ? standby : neighbour;
    failover.areProbesRejected = true;
    await stage.advance(25_000);
    expect(await problems()).toContain(`probes from ${name} do not reach ${home.name}`);

    home.lose();
    await stage.advance(30_000);
    expect([epoch(), await problems()]).toEqual([1, expect.stringContaining('still responds')]);

    failover.areProbesRejected = false;
    await until(hasMoved);
  },
);

const harmless: Record<string, (scene: Scene) => [forMs: number, undo: () => void]> = {
  'a dead agent': ({ home }) => {
    home.killAgent();
    return [100_000, () => home.startAgent()];
  },
  'a stalled agent': ({ home }) => {
    home.agent?.process.pause();
    return [100_000, () => home.agent?.process.resume()];
  },
  'a dead standby host': ({ standby }) => {
    standby.killAgent();
    return [100_000, () => standby.startAgent()];
  },
  'a short partition': ({ shop, home }) => [15_000, shop.isolate(home)],
  'a lost quorum, with agent restarts': ({ cluster, home, standby }) => {
    const undo = cluster.loseQuorum();
    for (const host of [home, standby]) {
      host.killAgent();
      host.startAgent();
    }
    return [100_000, undo];
  },
};

test.each(Object.entries(harmless))('%s causes neither fencing nor failover', async (_name, cause) => {
  const scene = await protectedShop();
  const [forMs, undo] = cause(scene);
  await scene.stage.advance(forMs);
  undo();

  await scene.stage.advance(30_000);
  await scene.untilReady();
  expect([scene.epoch(), scene.home.failover.hasEverFenced]).toEqual([1, false]);
});

const waits: Record<string, [reason: string, prepare: (scene: Scene) => Promise<unknown>]> = {
  'the copy is too old': [
    'too old to keep data loss within 3m',
    ({ home, stage }) => {
      home.killAgent();
      return stage.advance(120_000);
    },
  ],
  'the host is drained': [
    'drained or rebooting',
    ({ shop, home }) => shop.ask('drainCell', { params: { id: home.name }, body: { anyway: true } }),
  ],
  'the host announced a reboot': [
    'was shut down cleanly',
    ({ home, stage }) => Promise.all([home.agent?.cell.failover?.announceReboot(), stage.advance(500)]),
  ],
  'the first reboot notices were lost, and the standby agent then restarted': [
    'was shut down cleanly',
    async (scene) => {
      const { shop, home, stage, until } = scene;
      const heal = shop.isolate(home);
      const announced = home.agent?.cell.failover?.announceReboot().then(() => home.lose());
      await stage.advance(3_000);
      heal();
      await Promise.all([announced, until(() => home.agent === undefined)]);
      await restartStandby(scene);
    },
  ],
};

test.each(Object.entries(waits))('Skep waits if %s', async (_name, [reason, prepare]) => {
  const scene = await protectedShop();
  await prepare(scene);
  scene.home.lose();
  await scene.stage.advance(120_000);

  expect(scene.epoch()).toBe(1);
  expect(await scene.problems()).toMatch(new RegExp(`${reason}.*skep volume takeover`));
});

test('losing the quorum and the standby fences the home until root lifts the fence', async () => {
  const { shop, cluster, home, stage, epoch } = await protectedShop();
  const undo = [cluster.loseQuorum(), shop.isolate(home)];
  await stage.advance(40_000);
  expect(home.failover.fenced).not.toEqual([]);

  home.failover.isLiftRequested = true;
  await stage.advance(60_000);
  expect(home.failover.fenced).toEqual([]);

  for (const heal of undo) heal();
  await stage.advance(20_000);
  shop.isolate(home);
  await stage.advance(40_000);
  expect([epoch(), home.failover.fenced.length > 0]).toEqual([1, true]);
});

test('nothing is fenced or fails over once failover is off', async () => {
  const { shop, home, stage, epoch, params } = await protectedShop();
  await expect(shop.ask('removeStandby', { params })).rejects.toThrow('needs its standby copy');
  shop.file.failover = false;
  await shop.up();
  await stage.advance(10_000);

  shop.isolate(home);
  await stage.advance(120_000);
  expect([epoch(), home.failover.hasEverFenced]).toEqual([1, false]);
});

test('a volume counts as protected only while its standby host could take over', async () => {
  const { shop, cluster, home, standby, stage, problems } = await protectedShop();
  cluster.network.cut(cluster.network.path(home.name, standby.name));
  await stage.advance(45_000);

  expect(await problems()).toContain('allow UDP port 7404');
  const { unplaced } = await shop.ask('plan', { body: { kind: 'loseCells', cells: [home.name] } });
  expect(unplaced.map(({ guid }) => guid)).toContain('shop_db');
});

test('the standby host has the images in advance, and keeps capacity free', async () => {
  const { shop, home, standby, stage, until, hasMoved, untilReady } = await protectedShop();
  shop.file.versions.db += 5;
  await shop.up();
  await stage.advance(40_000);
  await untilReady();
  expect(standby.engine.pulls.join()).toContain(`db:${shop.file.versions.db}`);

  await shop.ask('desireLrp', {
    body: { guid: 'filler', image: 'web', instances: 190, memoryMb: 1, diskMb: 1, priority: 5 },
  });
  await stage.advance(30_000);
  home.lose();
  await until(hasMoved);
});

test('a job that mounts the volume is fenced too', async () => {
  const { shop, home, stage } = await protectedShop();
  const change = { action: { kind: 'run', args: ['dump'] } };
  await shop.ask('desireTaskLike', { params: { guid: 'shop_db' }, body: { guid: 'job', change } });
  await stage.advance(5_000);

  const mounts = [{ kind: 'volume', volume: shop.file.places.db, path: '/data' }];
  const onHost = { guid: 'other', domain: 'shop', image: 'web', networkMode: 'host', mounts };
  await expect(shop.ask('desireTask', { body: onHost })).rejects.toThrow('cannot fence it');

  shop.isolate(home);
  await stage.advance(40_000);
  const job = home.engine.running().find(({ spec }) => spec.identity.guid === 'job');
  expect(home.failover.fenced).toContain(job?.ipAddress);
});

test('the host of a manual standby copy also pulls the images in advance', async () => {
  const shop = await Shop.open();
  shop.file.versions.db += 5;
  await shop.up();
  await shop.settle();
  const pullers = () =>
    shop.stage.cluster.hosts.filter(({ engine }) =>
      engine.pulls.join().includes(`db:${shop.file.versions.db}`),
    );
  expect(pullers()).toHaveLength(1);

  await shop.ask('setStandby', { params: { domain: 'shop', name: shop.file.places.db } });
  await shop.stage.advance(20_000);
  expect(pullers()).toHaveLength(2);
});

test('two services that fit on their standby host only one at a time are not both protected', async () => {
  const { shop, stage } = await protectedShop();
  const run = (guid: string, host: string, mounts: object[] = []) =>
    shop.ask('desireLrp', {
      body: { guid, image: 'web', instances: 1, memoryMb: 1_500, mounts, placement: { constraints: [host] } },
    });
  await run('filler', 'node.id == c2');

  for (const name of ['one', 'two']) {
    const params = volumeIdOf(name);
    await shop.ask('createVolume', { params, body: { home: 'c1' } });
    await run(name, 'node.id != c3', [{ kind: 'volume', volume: name, path: '/data' }]);
    await shop.ask('setStandby', { params, body: { cell: 'c2' } });
    await shop.ask('setFailover', { params, body: { maxLossMs: 180_000 } });
  }
  await stage.advance(60_000);

  expect(['one', 'two'].filter((name) => shop.volume(name)?.failover?.isReady)).toHaveLength(1);
});

test('protection returns after a move, a rehearsal and a restore of the store', async () => {
  const { shop, text, untilReady } = await protectedShop();
  const pairs = new Set([shop.volume(text)?.failover?.pair?.id]);

  await shop.rehearse(40_000);
  await shop.settle();
  const copies = [...shop.state.volumes.all.values()].filter(({ value }) => value.domain !== 'shop');
  expect(copies.map(({ value }) => value.failover)).toEqual([undefined, undefined]);

  for (const change of [() => shop.move(text), async () => await shop.restore(await shop.save())]) {
    await change();
    await shop.settle();
    await untilReady();
    pairs.add(shop.volume(text)?.failover?.pair?.id);
  }
  expect([pairs.size, shop.stage.cluster.hosts.some(({ failover }) => failover.hasEverFenced)]).toEqual([
    3,
    false,
  ]);
});
