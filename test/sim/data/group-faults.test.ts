/** A recovery group gains or loses a volume, with a fault at every step: in the model, and with real servers and agents. */

import { expect, test } from 'vitest';
import { defaults } from '../../../src/model/defaults.ts';
import { standbyHostOf } from '../../../src/model/volume.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import * as exported from '../../../src/rules/failover.ts';
import { isLongRun, longTest } from '../../kit/long-run.ts';
import { exploreGroup, type GroupRules } from '../../kit/volumes/group-model.ts';
import { data, groupOf, openGroupedShop, recordOf, side, untilGrouped } from './grouped-shop.ts';
import type { Shop } from './shop.ts';

const rules: GroupRules = { ...exported, needsEveryConsent: true, comparesCopies: true };
const timeout = 1_800_000;

test('no order of faults gives two writers, exceeds the loss limit or switches part of a group', {
  timeout,
}, () => {
  const { violation, together, separately } = exploreGroup(rules, isLongRun ? 3 : 2);
  expect(violation).toBeUndefined();
  expect(Math.min(together, separately)).toBeGreaterThan(0);
});

const withoutRule: [string, Partial<GroupRules>, string][] = [
  ['every member needs consent', { needsEveryConsent: false }, 'two writers'],
  ['a switch is void after another sync', { comparesCopies: false }, 'an unchecked copy'],
  ['a switch is void after a change of members', { isSameGroup: () => true }, 'part of a group'],
];
for (const [rule, broken, violation] of withoutRule)
  longTest(
    `the model fails without the rule that ${rule}`,
    async () => expect(exploreGroup({ ...rules, ...broken }, 3).violation).toContain(violation),
    timeout,
  );

/** The simulator itself checks for two writers and for lost writes. */
async function expectFailover(shop: Shop): Promise<void> {
  const { home } = recordOf(shop, data);
  await shop.stage.advance(10_000);
  const isGroup = groupOf(shop).length === 2;

  await shop.stage.until(() => [data, side].every((text) => recordOf(shop, text).home !== home), 120_000);
  if (isGroup) expect(recordOf(shop, side).gaps).toEqual(recordOf(shop, data).gaps);
}

test.each(['home', 'standby'])(
  'a slow restart of the %s agent neither splits the group nor moves its copies',
  async (role) => {
    const shop = await openGroupedShop();
    const standby = standbyHostOf(recordOf(shop, data));
    const host = shop.host(role === 'home' ? recordOf(shop, data).home : standby);
    void host.agent?.cell.stayFor(defaults.upgradePresenceTtlMs);
    await shop.stage.until(() => recordOf(shop, data).job !== undefined, 120_000);

    host.killAgent();
    await shop.stage.advance(60_000);
    expect(recordOf(shop, data).standby).not.toHaveProperty('separation');

    host.startAgent();
    await shop.stage.advance(60_000);
    await untilGrouped(shop);
    expect(standbyHostOf(recordOf(shop, data))).toBe(standby);
  },
  timeout,
);

const faults: Record<string, (shop: Shop) => Promise<void>> = {
  async 'the home is cut off'(shop) {
    shop.isolate(shop.host(recordOf(shop, data).home));
    await expectFailover(shop);
  },
  async 'the leader and the standby agent restart'(shop) {
    const leader = shop.stage.cluster.servers.find(({ isLeading }) => isLeading);
    const standby = shop.host(standbyHostOf(recordOf(shop, data)));
    leader?.kill();
    standby.killAgent();
    await shop.stage.advance(1_000);
    leader?.start();
    standby.startAgent();
    await shop.stage.advance(15_000);
  },
};

/** Pins one volume elsewhere for a moment, so that it leaves and rejoins. Returns false if that takes fewer writes to its record. */
async function regroupFor(shop: Shop, writes: number): Promise<boolean> {
  const [params, volume] = [volumeIdOf(side), recordOf(shop, side)];
  const cell = [...shop.state.cells.keys()].find(
    (host) => ![volume.home, standbyHostOf(volume)].includes(host),
  );
  await shop.ask('setStandby', { params, body: { cell, now: true } });
  await shop.ask('setStandby', { params, body: { cell: null } });
  for (let count = 0; count < writes; count++) {
    const before = recordOf(shop, side);
    if (before.job === undefined && groupOf(shop).length === 2) return false;
    for (let ms = 0; ms < 60_000 && recordOf(shop, side) === before; ms += 5) await shop.stage.advance(5);
  }
  return true;
}

for (const [name, inject] of Object.entries(faults))
  longTest(
    `the group recovers if ${name} at any step of leaving and rejoining`,
    async () => {
      let step = 0;
      for (let shop = await openGroupedShop(); await regroupFor(shop, step); shop = await openGroupedShop()) {
        await inject(shop);
        await untilGrouped(shop);
        step += 1;
      }
      expect(step).toBeGreaterThan(8);
    },
    timeout,
  );
