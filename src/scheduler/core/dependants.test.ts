/** A worker that crashes without its database, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey } from '../../store/core/keys.ts';

/** The database is not ready, and the worker has just crashed for the eighth time. */
async function begin(lrp: object = {}, crashed: Partial<ActualLrp> = {}) {
  const world = await ApplicationWorld.begin();
  const worker = buildService('worker', { image: 'worker:1', ...lrp }, { db: 'started' });
  await world.up(buildShop([buildService('db'), buildService('other'), worker]));
  async function change(service: string, fields: Partial<ActualLrp>): Promise<void> {
    const before = world.instance(service) ?? expect.unreachable();
    const next = { ...before, ...fields, updatedAt: world.server.clock.now() };
    await world.server.put(actualKey(next.guid, 0, 'ordinary'), encode('actual', next));
    await world.pass(2_000);
  }
  await change('db', { routable: false });
  const gone = { instanceGuid: undefined, cellId: undefined, routable: false };
  await change('worker', {
    ...gone,
    state: 'CRASHED',
    crashCount: 8,
    since: world.server.clock.now(),
    ...crashed,
  });
  return { world, change, tries: () => world.started.filter((name) => name.startsWith('worker')).length - 1 };
}

test.each([8, 200])(
  'after %i crashes, restarts early only when its own dependency becomes ready',
  async (crashCount) => {
    const { change, tries } = await begin({}, { crashCount });
    await change('other', { routable: true });
    expect(tries()).toBe(0);
    await change('db', { routable: true });
    expect(tries()).toBe(1);
  },
);

test('retries early once more after another crash, then resumes the backoff', async () => {
  const { world, change, tries } = await begin();
  world.badImages.add('worker:1');
  await change('db', { routable: true });
  expect(tries()).toBe(1);
  await world.pass(120_000);
  expect(tries()).toBe(2);
});

test.each([
  ['a custom restart delay', { restart: { delayMs: 600_000 } }, { pauseMs: 600_000 }],
  ['a limit on restart attempts', { restart: { maxAttempts: 3 } }, { pauseMs: null }],
  ['a permanent failure', {}, { isFinal: true }],
])('does not restart early with %s', async (_, lrp, crashed) => {
  const { change, tries } = await begin(lrp, crashed);
  await change('db', { routable: true });
  expect(tries()).toBe(0);
});
