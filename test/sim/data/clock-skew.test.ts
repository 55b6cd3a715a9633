/** An application stays within its loss limit when the hosts' clocks disagree or jump. */
import { describe, expect, test } from 'vitest';
import { standbyHostOf } from '../../../src/model/volume.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { data, filesOf, openGroupedShop, recordOf } from './grouped-shop.ts';
import type { Shop } from './shop.ts';
import { maxLossMs } from './write-checker.ts';

const serversOf = (shop: Shop, isLeader: boolean) =>
  shop.stage.cluster.servers.filter(({ isLeading }) => isLeading === isLeader);

async function replaceLeader(shop: Shop, clockSkewMs: number): Promise<void> {
  for (const server of serversOf(shop, false)) server.clockSkewMs = clockSkewMs;
  for (const server of serversOf(shop, true)) server.kill();
  await shop.stage.advance(10_000);
}

/** Writes the current time to the volume once a second. */
async function writeFor(shop: Shop, ms: number): Promise<void> {
  for (const end = shop.stage.now + ms; shop.stage.now < end; await shop.stage.advance(1_000))
    filesOf(shop).set('last', `${shop.stage.now}`);
}

async function expectFailover(shop: Shop, during?: () => Promise<void>): Promise<void> {
  // Leave some writes unsynced, so that the checker has a loss to compare with the reported period.
  const { id } = standbyCopyOf(recordOf(shop, data)) ?? expect.unreachable();
  for (let seconds = 0; standbyCopyOf(recordOf(shop, data))?.id === id; seconds++) {
    expect(seconds * 1_000).toBeLessThan(maxLossMs);
    await writeFor(shop, 1_000);
  }
  await writeFor(shop, 8_000);

  const { home, failover } = recordOf(shop, data);
  expect(failover).toMatchObject({ isReady: true });

  const cutAt = shop.stage.now;
  shop.host(home).lose();
  await during?.();
  await shop.stage.until(
    () => shop.instance('db')?.state === 'RUNNING' && shop.instance('db')?.cellId !== home,
    180_000,
  );
  expect(Number(filesOf(shop).get('last'))).toBeGreaterThan(cutAt - maxLossMs);
  expect(Number(filesOf(shop).get('last'))).toBeLessThan(cutAt - 4_000);
}

describe.each([
  ['an hour ahead', 3_600_000],
  ['an hour behind', -3_600_000],
])('a clock that is %s', (_name, clockSkewMs) => {
  test.each<[string, (shop: Shop) => unknown]>([
    ['the home', (shop) => (shop.host(recordOf(shop, data).home).clockSkewMs = clockSkewMs)],
    [
      'the standby host',
      (shop) => (shop.host(standbyHostOf(recordOf(shop, data))).clockSkewMs = clockSkewMs),
    ],
    [
      'the leader',
      (shop) => Object.assign(serversOf(shop, true)[0] ?? expect.unreachable(), { clockSkewMs }),
    ],
    ['a new leader', (shop) => replaceLeader(shop, clockSkewMs)],
  ])('on %s stops neither syncs nor a later failover', async (_where, skew) => {
    const shop = await openGroupedShop();
    const { instanceGuid } = shop.instance('db') ?? expect.unreachable();
    await skew(shop);
    await writeFor(shop, maxLossMs + 30_000);

    expect(shop.instance('db')).toMatchObject({ instanceGuid });
    await expectFailover(shop);
  });

  test('on the home does not change the date of the standby copy', async () => {
    const shop = await openGroupedShop();
    shop.host(recordOf(shop, data).home).clockSkewMs = clockSkewMs;
    await writeFor(shop, maxLossMs);

    const { at, id, cellId } = standbyCopyOf(recordOf(shop, data)) ?? expect.unreachable();
    const lastWriteAt = Number(shop.host(cellId).disk?.folders.sets.get(id)?.files.get('last'));
    expect(Math.abs(at - lastWriteAt)).toBeLessThanOrEqual(1_000);
  });

  test('on a leader that is elected during the outage does not stop the failover', async () => {
    const shop = await openGroupedShop();
    await writeFor(shop, 70_000);
    await expectFailover(shop, () => replaceLeader(shop, clockSkewMs));
  });
});
