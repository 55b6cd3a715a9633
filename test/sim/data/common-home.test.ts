/** Where an application's new volumes go. */
import { expect, test } from 'vitest';
import type { CellId } from '../../../src/model/ids.ts';
import { blogOf, deploy } from './grouped-shop.ts';
import { Shop } from './shop.ts';

const openCluster = () => Shop.open(1, { hasFailover: true });
const homesOf = (shop: Shop, ...names: string[]) => [
  ...new Set(names.map((name) => shop.volume(`blog/${name}`)?.home ?? expect.unreachable())),
];

test('new volumes go to the host that suits every service, as planned, and later ones follow', async () => {
  const shop = await openCluster();
  const services = { db: {}, web: { placement: { constraints: ['node.id == c1'] } } };
  const plan = await deploy(shop, blogOf(services));
  expect(plan.services.flatMap(({ moves }) => moves.map(({ to }) => to))).toEqual(['c1', 'c1']);

  await deploy(shop, blogOf({ ...services, search: {} }));
  expect(homesOf(shop, 'db', 'web', 'search')).toEqual(['c1']);
});

test('per-instance volumes stay spread, and a service that does not fit goes elsewhere', async () => {
  const shop = await openCluster();
  const queue = { instances: 3, mounts: [{ kind: 'volume', volume: 'queue', path: '/data', each: true }] };
  await deploy(shop, blogOf({ queue, db: { memoryMb: 2_100 }, web: { memoryMb: 2_100 } }));

  expect(homesOf(shop, 'queue.0', 'queue.1', 'queue.2')).toHaveLength(3);
  expect(homesOf(shop, 'db', 'web')).toHaveLength(2);
});

test('without failover volumes are spread, and enabling it moves none', async () => {
  const shop = await openCluster();
  const spec = blogOf({ db: {}, web: {} });
  await deploy(shop, { ...spec, failover: undefined });
  await deploy(shop, spec);
  for (const name of ['db', 'web']) await shop.untilProtected(`blog/${name}`);

  expect(homesOf(shop, 'db', 'web')).toHaveLength(2);
});

test('the plan estimates the common pause from the total size and the smallest limit', async () => {
  const shop = await openCluster();
  const placement = { constraints: ['node.id == c1'] };
  const spec = blogOf({ db: { placement }, web: { placement } });
  Object.assign(shop.host('c1').disk?.folders.state ?? {}, { canSnapshot: false });
  await deploy(shop, { ...spec, failover: undefined });
  // Each volume holds 1 GiB, which its host has not reported yet.
  const mebibyte = 'x'.repeat(2 ** 20);
  for (const { files } of shop.host('c1').disk?.folders.sets.values() ?? [])
    for (let index = 0; index < 1_024; index++) files.set(`file-${index}`, mebibyte);
  Object.assign(shop.state.cells.get('c1' as CellId)?.value.volumeDisk ?? {}, { canSnapshot: false });

  const volumes = [{ name: 'web', standby: { pauseLimitMs: 4_000 } }];
  const plan = await shop.ask('planApplication', {
    params: { name: 'blog' },
    body: { spec: { ...spec, volumes } },
  });
  expect(plan.volumes.find(({ name }) => name === 'db')?.pause).toMatch(
    /shared with web.*6\.8 s.*limit of 4 s.*separately/,
  );
});
