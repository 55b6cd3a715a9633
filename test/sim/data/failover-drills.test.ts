/** `skep app drill` with real servers and agents. Mirrors are covered in test/e2e/volumes/handover.test.ts. */
import { expect, test, vi } from 'vitest';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { openChain } from './chain.ts';
import { runSkep } from './shop-cli.ts';
import { service } from './shop-file.ts';

async function protectedChain() {
  const chain = await openChain([service('web', {})]);
  await chain.place('c1', 'c1');
  const { shop } = chain;
  const volume = () => shop.volume('shop/data') ?? expect.unreachable();
  const copy = () => standbyCopyOf(volume()) ?? expect.unreachable();
  const standby = shop.host(copy().cellId);
  const drill = () => [...shop.state.rehearsals.values()].at(-1)?.value ?? expect.unreachable();

  return {
    ...chain,
    volume,
    copy,
    standby,
    drill,
    folders: standby.disk?.folders ?? expect.unreachable(),
    lastDrill: () => shop.state.applications.get('shop')?.value.lastDrill,
    untilPhase: (phase: string) => shop.stage.until(() => drill().phase === phase, 600_000),
  };
}

test('runs on private clones on the standby host, and the result outlasts a deployment', async () => {
  const { shop, standby, folders, copy, drill, lastDrill, untilPhase, services, deploy, startsOf } =
    await protectedChain();
  const since = shop.stage.now;
  const synced = [...(folders.sets.get(copy().id)?.files.keys() ?? [])];

  const { err } = await runSkep(shop, 'app drill shop --yes -d');
  expect(err).toMatch(/volume data: a clone of the standby copy.*No containers will be paused/s);
  await untilPhase('watching');
  const { data: clone = '' } = shop.volume(`${drill().name}/data`) ?? {};
  expect([...(folders.sets.get(clone)?.files.keys() ?? [])]).toEqual(
    expect.arrayContaining(['format', ...synced]),
  );
  expect(
    shop
      .host('c1')
      .engine.running()
      .filter(({ spec }) => spec.identity.guid.includes('rehearsal')),
  ).toEqual([]);

  await untilPhase('over');
  services.pop();
  await deploy();
  expect(lastDrill()).toMatchObject({
    hasPassed: true,
    text: expect.stringMatching(`^became healthy on .*${standby.name}.* in \\d`),
  });
  expect([folders.sets.has(clone), startsOf('db', since)]).toEqual([false, []]);
});

test('fails if a service crashes or a standby copy is damaged, and needs the disk margin', async () => {
  const { shop, folders, copy, lastDrill } = await protectedChain();
  const { images } = shop.stage.cluster.world;
  images['db:2'] = { ...images['db:2'], exits: { afterMs: 500, code: 3 } };
  expect((await runSkep(shop, 'app drill shop --yes')).code).toBe(1);
  expect(lastDrill()).toMatchObject({ hasPassed: false, text: expect.stringMatching(/^app: /) });

  const { id } = copy();
  await shop.stage.until(() => copy().id !== id, 60_000);
  folders.sets.get(copy().id)?.files.clear();
  expect((await runSkep(shop, 'app drill shop --yes')).out).toContain(
    'FAILED: the standby copy of shop/data is damaged',
  );

  await shop.untilProtected('shop/data');
  folders.state.freeBytes = 2 ** 20;
  expect((await runSkep(shop, 'app drill shop --plan')).err).toContain('not enough disk space');
});

test('starts over if syncs overtake its clone', async () => {
  const { shop, folders, standby, volume, lastDrill, untilPhase } = await protectedChain();
  const { copy } = folders;
  let slowClones = 0;
  vi.spyOn(folders, 'copy').mockImplementation(async (from, to, call) => {
    if (folders.sets.get(to)?.label.domain !== 'shop' && slowClones++ === 0)
      await shop.stage.cluster.world.clock.sleep(100_000, call.signal);
    await copy.call(folders, from, to, call);
  });
  standby.killAgent();
  standby.startAgent();
  await shop.stage.advance(5_000);

  await runSkep(shop, 'app drill shop --yes -d');
  await shop.stage.advance(99_000);
  expect(volume().failover?.isReady).toBe(true);
  await untilPhase('over');
  expect(lastDrill()?.hasPassed).toBe(true);
});

test('keeps the application protected on a full host, and gives way to a failover', async () => {
  const { shop, standby, volume, drill, lastDrill, services, deploy, untilPhase } = await protectedChain();
  Object.assign(services[0]?.lrp ?? {}, { memoryMb: Math.floor(standby.capacity.memoryMb * 0.6) });
  await deploy();
  await shop.untilProtected('shop/data');
  const { images } = shop.stage.cluster.world;
  images['db:2'] = { ...images['db:2'], startMs: 40_000 };

  await runSkep(shop, 'app drill shop --yes -d');
  await untilPhase('starting');
  await shop.stage.advance(15_000);
  expect(volume().failover).toMatchObject({ isReady: true, pair: { standby: { cellId: standby.name } } });

  shop.host('c1').lose();
  await shop.stage.until(() => shop.instance('db')?.cellId === standby.name, 120_000);
  expect([drill().result?.outcome, lastDrill()]).toEqual(['cancelled', undefined]);
});

test('is refused without standby copies', async () => {
  const { shop } = await openChain([], false);
  expect((await runSkep(shop, 'app drill shop --yes')).err).toContain('has no standby copies or mirrors');
});

test('plans for a lost host ignore a running drill', async () => {
  const { shop, standby, untilPhase } = await protectedChain();
  const lose = async (...cells: string[]) => {
    const plan = await shop.ask('plan', { body: { kind: 'loseCells', cells } });
    return [plan.summary, plan.moves, plan.unplaced, plan.applications];
  };
  const plans = async () => [await lose('c1'), await lose(standby.name), await lose('c1', standby.name)];
  const before = await plans();

  await runSkep(shop, 'app drill shop --yes -d');
  await untilPhase('watching');
  expect(await plans()).toEqual(before);
});
