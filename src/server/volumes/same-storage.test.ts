import { expect, test } from 'vitest';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';

const mounts = [{ kind: 'volume' as const, volume: 'media', path: '/media' }];
const driver = { name: 'local', options: { type: 'nfs', device: 'nas:/media' } };
const action = { kind: 'run' as const, args: ['serve'] };
const workOf = (domain: string, guid: string) => ({ guid, domain, image: 'img:1', action });

const asks = {
  LRP: (world: ApplicationWorld, app: string) =>
    world.call('desireLrp', { body: { ...workOf(app, `${app}-new`), mounts } }),
  task: (world: ApplicationWorld, app: string) =>
    world.call('desireTask', { body: { ...workOf(app, app), mounts } }),
  update: (world: ApplicationWorld, app: string) =>
    world.call('startUpdate', { params: { guid: app }, body: { change: { mounts } } }),
};

test.each(Object.entries(asks))(
  'only one of two applications gets the same storage when requests race: %s',
  async (_, ask) => {
    const world = await ApplicationWorld.begin();
    const apps = ['shop', 'blog'];
    for (const domain of apps) {
      await world.call('createVolume', { params: { domain, name: 'media' }, body: { driver } });
      await world.call('desireLrp', { body: workOf(domain, domain) });
    }
    const outcomes = await Promise.allSettled(apps.map((app) => ask(world, app)));
    expect(outcomes.flatMap((one) => (one.status === 'rejected' ? String(one.reason) : []))).toEqual([
      expect.stringContaining('same storage'),
    ]);
  },
);
