/** Drains, removals and partial deployments keep a recovery group together and protected. */
import { describe, expect, test } from 'vitest';
import type { CellId } from '../../../src/model/ids.ts';
import { chainVolumes, mountOf, openChain } from './chain.ts';
import { groupOf } from './grouped-shop.ts';
import { runSkep } from './shop-cli.ts';
import { service } from './shop-file.ts';
import { maxLossMs } from './write-checker.ts';

const c1 = 'c1' as CellId;

async function groupOnC1(...options: Parameters<typeof openChain>) {
  const chain = await openChain(...options);
  await chain.place('c1', 'c1');
  const { shop } = chain;

  return {
    ...chain,
    since: shop.stage.now,
    specOf: () => shop.state.cellSpecs.get(c1)?.value,
    untilStopped: () => shop.stage.until(() => shop.volume('shop/data')?.hold !== undefined, 60_000),
    expectProtectedElsewhere(): void {
      const [home] = chain.homes();
      expect([home === 'c1', chain.homes()]).toEqual([false, [home, home]]);
      for (const name of chainVolumes) expect(shop.volume(name)?.failover?.isReady).toBe(true);
      expect(shop.volume('shop/data')?.failover?.pair?.standby.cellId).not.toBe('c1');
    },
  };
}

describe('skep host drain --move-volumes', () => {
  test('moves the group with one stop, and ends once it is protected again', async () => {
    const { shop, since, expectOrderedRestart, expectProtectedElsewhere } = await groupOnC1();

    const { code, err } = await runSkep(shop, 'host drain c1 --move-volumes');
    expect([code, err]).toEqual([
      0,
      expect.stringMatching(/shop\/data, shop\/uploads to c\d.*c1 is drained/s),
    ]);
    expectProtectedElsewhere();
    await expectOrderedRestart(since);
    await shop.stage.until(() => groupOf(shop).length === 2, 120_000);
  });

  test('keeps volumes without failover together too', async () => {
    const { shop, since, homes, expectOrderedRestart } = await groupOnC1([], false);

    expect((await runSkep(shop, 'host drain c1 --move-volumes')).code).toBe(0);
    expect(new Set(homes()).size).toBe(1);
    await expectOrderedRestart(since);
  });

  test('continues without the client, and under a new leader', async () => {
    const { shop, specOf, untilStopped, expectProtectedElsewhere } = await groupOnC1();
    await runSkep(shop, 'host drain c1 --move-volumes --deadline 1s -d');
    await untilStopped();
    expect(specOf()?.drain).toBeUndefined();
    expect((await runSkep(shop, 'hosts')).out).toMatch(/c1 .*draining/);

    shop.stage.cluster.servers.find(({ isLeading }) => isLeading)?.kill();
    await shop.stage.advance(30_000);
    expect((await runSkep(shop, 'host drain c1 --watch')).code).toBe(0);
    expectProtectedElsewhere();
    expect(specOf()).toMatchObject({ v: 1, drain: { force: false } });
  });

  test('does not drain after a failed move, and reports that until it is undrained', async () => {
    const { shop, homes, specOf, untilStopped } = await groupOnC1();
    await runSkep(shop, 'host drain c1 --move-volumes -d');
    await untilStopped();
    shop.host(specOf()?.pendingDrain?.moves[0]?.to).lose();

    const { code, err } = await runSkep(shop, 'host drain c1 --watch');
    expect([code, err]).toEqual([1, expect.stringContaining('c1 was not drained: the move of shop/data')]);
    await shop.stage.advance(60_000);
    expect([homes(), specOf()?.drain, shop.instance('db')?.state]).toEqual([
      ['c1', 'c1'],
      undefined,
      'RUNNING',
    ]);
    expect((await runSkep(shop, 'status')).out).toContain('c1 was not drained');

    await runSkep(shop, 'host undrain c1');
    expect(specOf()).toBeUndefined();
  });

  test('is cancelled by an undrain, and by a restore of the cluster state', async () => {
    const { shop, specOf, untilStopped } = await groupOnC1();
    await runSkep(shop, 'host drain c1 --move-volumes -d');
    const backup = await shop.save();
    await untilStopped();

    await runSkep(shop, 'host undrain c1');
    await shop.stage.advance(300_000);
    expect(specOf()).toBeUndefined();

    await shop.restore(backup);
    expect(specOf()?.pendingDrain).toBeUndefined();
  });

  test('moves nothing if no host can run all of the services', async () => {
    const only = (host: string) => ({ placement: { constraints: [`node.id != ${host}`] } });
    const { shop, homes, specOf } = await groupOnC1([
      service('left', { mounts: [mountOf('data')], ...only('c2') }),
      service('right', { mounts: [mountOf('uploads')], ...only('c3') }),
    ]);

    const { code, err } = await runSkep(shop, 'host drain c1 --move-volumes');
    expect([code, err]).toEqual([5, expect.stringContaining('skep volume move --alone')]);
    expect([homes(), specOf()]).toEqual([['c1', 'c1'], undefined]);
  });
});

test('a removal moves the group, and deletes the originals once it is protected again', async () => {
  const { shop, since, specOf, expectOrderedRestart, expectProtectedElsewhere } = await groupOnC1();
  const originals = chainVolumes.map((name) => shop.volume(name)?.data ?? '');
  const remaining = () => originals.filter((id) => shop.host('c1').disk?.folders.sets.has(id));

  await shop.ask('drainForRemoval', { params: { id: c1 }, body: { step: 'begin' } });
  await shop.stage.until(() => shop.volume('shop/data')?.home !== 'c1', 120_000);
  expect(remaining()).toEqual(originals);

  await shop.stage.until(() => specOf()?.drain !== undefined, 300_000);
  expectProtectedElsewhere();
  const step = { params: { id: c1 }, body: { step: 'continue' } };
  for (let tries = 0; tries < 60 && (await shop.ask('drainForRemoval', step)).waitsFor.length > 0; tries++)
    await shop.stage.advance(1_000);
  expect(remaining()).toEqual([]);
  await expectOrderedRestart(since);
});

test('skep volume move takes the recovery group along, unless it is told not to', async () => {
  const { shop, since, homes, expectOrderedRestart } = await groupOnC1();

  expect((await runSkep(shop, 'volume move shop/data c2')).code).toBe(0);
  expect(homes()).toEqual(['c2', 'c2']);
  await expectOrderedRestart(since);

  expect((await runSkep(shop, 'volume move shop/data c3 --alone')).code).toBe(0);
  expect(homes()).toEqual(['c3', 'c2']);
});

test("skep up SERVICE applies the application's failover to a new volume", async () => {
  const { shop, services } = await groupOnC1();
  await shop.ask('removeFailover', { params: { domain: 'shop', name: 'uploads' } });

  const added = service('cache', { mounts: [mountOf('cache')] });
  const spec = { name: 'shop', failover: { maxLossMs }, services: [...services, added] };
  const [params, body] = [{ name: 'shop' }, { spec, only: ['cache'] }];
  const { basis } = await shop.ask('planApplication', { params, body });
  await shop.ask('applyApplication', { params, body: { ...body, basis } });
  await shop.settle();

  expect(shop.volume('shop/cache')).toMatchObject({ home: 'c1', failover: { maxLossMs } });
  expect(shop.volume('shop/uploads')?.failover).toBeUndefined();
});
