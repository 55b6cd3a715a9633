/** Tests that plans do not present a volume's recorded size as its current size. */
import { describe, expect, test, vi } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { mountOf } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import type { ApplicationInput } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';

const id = { domain: 'shop', name: 'data' };
const failover = { maxLossMs: 300_000 };
const outdated = 'The size of shop/data could not be measured just now';
const shop = (more: Partial<ApplicationInput> = {}) =>
  buildShop([buildService('db', { mounts: [mountOf('data')] })], more);

/** Deploys a volume that was last measured while it was empty, and now holds 5 GiB. */
async function filledVolume() {
  const world = await ApplicationWorld.begin();
  await world.addServers();
  await world.up(shop());
  for (const cell of ['a', 'b'])
    await world.setCell(cell, true, { volumeDisk: { folder: '/v', freeMb: 90_000, canSnapshot: false } });
  const volume = volumeOf(world.state, id) as Volume;
  await world.server.put(volumeKey(id), encode('volume', { ...volume, isNew: undefined, bytes: 4_096 }));
  world.measureVolume = () => 5 * 2 ** 30;
  return world;
}

const plans: Record<string, (world: ApplicationWorld) => Promise<unknown>> = {
  'skep up with failover': (world) => world.plan(shop({ failover })),
  'skep up with a standby copy': (world) => world.plan(shop({ volumes: [{ name: 'data', standby: {} }] })),
  'skep volume failover': (world) => world.call('planFailover', { params: id, body: failover }),
  'skep volume standby': (world) => world.call('planStandby', { body: { volumes: [id] } }),
};

describe.each(Object.entries(plans))('%s', (_name, plan) => {
  test('estimates from the current size, without storing it', async () => {
    const world = await filledVolume();
    const text = JSON.stringify(await plan(world));
    expect(text).toMatch(/If all 5G .* about 17 s.* exceeds the pause limit/);
    expect(text).not.toMatch(/\b[48]K|could not be measured/);
    expect(volumeOf(world.state, id)?.bytes).toBe(4_096);
  });

  test('says that the size may be out of date if the host cannot measure it', async () => {
    const world = await filledVolume();
    world.measureVolume = undefined;
    const text = JSON.stringify(await plan(world));
    expect(text).toContain(outdated);
    expect(text).not.toContain('currently');
  });
});

test('a plan waits at most 3 s for a size', async () => {
  const world = await filledVolume();
  const measure = vi.fn<() => Promise<number>>(() => new Promise(() => undefined));
  world.measureVolume = measure;
  const plan = world.call('planStandby', { body: { volumes: [id] } });
  await until(() => measure.mock.calls.length > 0);
  await world.server.clock.advance(3_000);
  expect((await plan).text).toContain(outdated);
});

test('a plan without estimates measures nothing', async () => {
  const world = await filledVolume();
  const measure = vi.fn<() => number>(() => 0);
  world.measureVolume = measure;
  await world.plan(shop());
  expect(measure).not.toHaveBeenCalled();
});

test('the plan for a move lists the current size', async () => {
  const world = await filledVolume();
  const cell = (volumeOf(world.state, id)?.home === 'a' ? 'b' : 'a') as CellId;
  const plan = await world.call('planApplicationMove', { params: { name: 'shop' }, query: { cell } });
  expect(plan.volumes).toMatchObject([{ bytes: 5 * 2 ** 30 }]);
});
