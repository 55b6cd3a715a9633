/** Planned moves of whole applications. The write checker fails any test that loses a write. */
import { describe, expect, test } from 'vitest';
import { chainVolumes, mountOf, openChain } from './chain.ts';
import { backUpCluster } from './grouped-shop.ts';
import { runSkep } from './shop-cli.ts';
import { service } from './shop-file.ts';

describe('skep app move', () => {
  test('moves to the standby host by default, and starts the services in dependency order', async () => {
    const { shop, place, homes, expectOrderedRestart } = await openChain();
    await place('c1', 'c1');
    const standbys = chainVolumes.map((name) => shop.volume(name)?.failover?.pair?.standby.cellId);
    const since = shop.stage.now;

    const { out } = await runSkep(shop, 'app move shop --plan');
    expect(out).toMatch(/shop\/data from c1.*shop\/uploads from c1.*shop_db, shop_app will stop once/s);
    expect(homes()).toEqual(['c1', 'c1']);

    expect(await runSkep(shop, 'app move shop')).toMatchObject({
      code: 0,
      out: expect.stringContaining('Downtime was'),
    });
    const [home] = homes();
    expect([homes(), standbys.includes(home)]).toEqual([[home, home], true]);
    await expectOrderedRestart(since);
    expect(await runSkep(shop, `app move shop ${home}`)).toMatchObject({
      code: 0,
      out: `shop is already on ${home}.\n`,
    });
  });

  test('gathers spread volumes with one stop, but leaves per-instance volumes spread', async () => {
    const nodes = service('node', { instances: 2, mounts: [mountOf('shard', { each: true })] });
    const { shop, place, homes, startsOf, expectOrderedRestart } = await openChain([nodes], false);
    await place('c1', 'c2');
    const since = shop.stage.now;

    const { out, err } = await runSkep(shop, 'app move shop c3');
    expect(err).toContain('shop/shard.0 will not move: per-instance');
    expect(out).toContain('from c1, c2 to c3');
    expect([homes(), startsOf('node', since)]).toEqual([['c3', 'c3'], []]);
    await expectOrderedRestart(since);
    expect((await runSkep(shop, 'app move shop')).err).toContain('skep app move shop HOST');
  });

  test('fails if a service without a health check crashes soon after it starts there', async () => {
    const { shop, place } = await openChain([], false);
    await place('c1', 'c1');
    const { images } = shop.stage.cluster.world;
    images['db:2'] = { ...images['db:2'], exits: { afterMs: 4_000, code: 1 } };

    const { code, err } = await runSkep(shop, 'app move shop c2');
    expect([code, err]).toEqual([9, expect.stringContaining('but shop_app crashed there')]);
  });

  test.for([
    ['the leader', ['c3', 'c3']],
    ['a source host', ['c1', 'c2']],
  ] as const)('moves all volumes or none if %s fails during the stop', async ([victim, expected]) => {
    const { shop, place, homes } = await openChain([], false);
    await place('c1', 'c2');
    await runSkep(shop, 'app move shop c3 -d');
    await shop.stage.until(() => shop.volume('shop/data')?.hold !== undefined, 60_000);

    if (victim === 'the leader') shop.stage.cluster.servers.find(({ isLeading }) => isLeading)?.kill();
    else shop.host('c2').lose();
    await shop.stage.advance(60_000);
    await shop.settle();

    expect(homes()).toEqual(expected);
    expect(shop.instance('db')).toMatchObject({ state: 'RUNNING', cellId: expected[0] });
  });
});

describe('skep host reboot', () => {
  async function rebootableChain(...more: Parameters<typeof service>[]) {
    const chain = await openChain(more.map((one) => service(...one)));
    for (const host of chain.shop.stage.cluster.hosts) {
      host.killAgent();
      host.bootMs = 40_000;
      host.startAgent();
    }
    await chain.shop.stage.advance(5_000);
    await chain.place('c1', 'c2');
    return chain;
  }

  test('with --all --move-volumes, no service waits for a host to boot', async () => {
    const { shop, homes } = await rebootableChain();
    const { hosts, world } = shop.stage.cluster;
    const statesDuringBoots = new Set<string>();
    const watch = (): void => {
      const running = hosts.flatMap(({ engine }) => engine.running()).map(({ spec }) => spec.identity.guid);
      if (hosts.some(({ agent }) => !agent)) statesDuringBoots.add(running.sort().join());
      world.clock.after(1_000, watch);
    };
    watch();

    const { out, err } = await runSkep(shop, 'host reboot --all --move-volumes --yes');
    expect(out, err).toBe('Rebooted and healthy: c1, c2, c3.\n');
    expect(err).not.toContain('will be down');
    expect(err).toMatch(/1\. c1.*will move to c2 first.*2\. c2.*will move again.*3\. c3/s);
    expect([[...statesDuringBoots], homes()]).toEqual([['shop_app,shop_db'], ['c1', 'c1']]);
  });

  test('suggests --move-volumes, and moves nothing with --yes alone', async () => {
    const { shop, homes } = await rebootableChain();

    const { code, err } = await runSkep(shop, 'host reboot c2 --yes');
    expect(err).toMatch(/shop_app will be down until the host is back.*add --move-volumes/s);
    expect([code, homes()]).toEqual([0, ['c1', 'c2']]);
  });

  test('does not move an application away from a bind mount', async () => {
    const mounts = [mountOf('index'), { kind: 'host', source: '/srv/media', path: '/media' }];
    const { shop } = await rebootableChain(['media', { mounts }]);

    const { out } = await runSkep(
      shop,
      `host reboot ${shop.volume('shop/index')?.home} --move-volumes --plan`,
    );
    expect(out).toMatch(/shop_media will be down.*cannot move: .*\/srv\/media/s);
  });
});

describe('services start in dependency order', () => {
  test('after a restore', async () => {
    const { shop, place, expectOrderedRestart } = await openChain([], false);
    await place('c1', 'c2');
    await backUpCluster(shop);
    await shop.stage.advance(200_000);
    const since = shop.stage.now;
    for (const name of ['db', 'app']) shop.writes.agreeToLeave(name);

    const { code, err } = await runSkep(shop, 'app restore shop --yes');
    expect(code, err).toBe(0);
    await expectOrderedRestart(since);
  });

  test.for(['c2', 'c3'])('after a failover to c2 and %s', async (cell) => {
    const { shop, place, expectOrderedRestart } = await openChain();
    // A host waits for every dependency at its first start, which would hide a wrong order.
    await place('c2', cell);
    await place('c1', 'c1');
    await shop.ask('setStandby', { params: { domain: 'shop', name: 'data' }, body: { cell: 'c2' } });
    await shop.ask('setStandby', { params: { domain: 'shop', name: 'uploads' }, body: { cell } });
    await shop.stage.advance(120_000);
    const since = shop.stage.now;

    shop.host('c1').lose();
    await shop.stage.advance(40_000);
    // This delays the takeover on c2.
    shop.host('c2').killAgent();
    shop.host('c2').startAgent();
    await expectOrderedRestart(since);
  });
});
