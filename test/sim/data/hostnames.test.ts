/** Release 0.3 left the hostname to the engine and did not record it. */
import { expect, test } from 'vitest';
import { put, write } from '../../../src/server/write.ts';
import { volumeKey } from '../../../src/store/core/keys.ts';
import { Shop } from './shop.ts';

test('an instance from 0.3 keeps running after an upgrade, and keeps its hostname through a restart and a move', async () => {
  const shop = await Shop.open();
  const { stage } = shop;
  const { hosts, servers } = stage.cluster;
  const container = () =>
    hosts.flatMap(({ engine }) => engine.running()).find(({ spec }) => spec.identity.guid === 'shop_db');
  const old = container() ?? expect.unreachable();

  // Recreate what 0.3 leaves behind, then start the new agents.
  for (const host of hosts) host.killAgent();
  Object.assign(old, { hostname: old.id });
  const { hostnames: _hostnames, ...volume } = shop.volume('shop/data') ?? expect.unreachable();
  const call = { actor: 'operator', signal: new AbortController().signal };
  const puts = [put(volumeKey(volume), volume)];
  void write(servers[0]?.running?.api ?? expect.unreachable(), call, [], () => ({ puts, result: undefined }));
  await stage.until(() => shop.volume('shop/data')?.hostnames === undefined, 5_000);
  for (const host of hosts) host.startAgent();
  await stage.advance(15_000);
  expect(container()?.id).toBe(old.id);

  await shop.restart('db');
  await shop.settle();
  expect(container()?.spec.options?.hostname).toBe(old.id);

  await shop.move('shop/data');
  await shop.settle();
  expect(shop.volume('shop/data')?.home).not.toBe(volume.home);
  expect(container()?.spec.options?.hostname).toBe(old.id);
});
