/** The schedules of a Compose file, with the real handlers and brain on a virtual clock. */
import { describe, expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { Caller } from '../../api/access.ts';
import type { RouteInput } from '../../api/endpoints.ts';

const like: RouteInput<'setSchedule'>['body']['job'] = {
  kind: 'like',
  service: 'shop_web',
  change: { action: { kind: 'run', args: ['report'] } },
};
const operator: Caller = { name: 'bob', actor: 'bob', roles: ['operator'], how: 'certificate', address: '' };

async function begin() {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('web')]));
  return { world };
}

describe('application schedules', () => {
  const own = { params: { name: 'shop_web_night' } };
  const shop = (schedule?: object, lrp = {}) =>
    buildShop([
      {
        ...buildService('web', lrp),
        ...(schedule && { schedules: [{ name: 'night', cron: 'daily', command: ['report'], ...schedule }] }),
      },
    ]);

  test('up adds and changes a schedule, a rollback restores it, and down removes it', async () => {
    const { world } = await begin();
    const cron = () => world.state.schedules.get(own.params.name)?.value.cron;
    await world.up(shop({}));
    expect([cron(), (await world.plan(shop({}))).hasChanges]).toEqual(['daily', false]);
    await world.call('pauseSchedule', own);
    expect((await world.plan(shop({ cron: 'hourly' }))).differences).toEqual([
      { field: 'schedule shop_web_night', before: 'daily (UTC)', after: 'hourly (UTC)' },
    ]);
    await world.up(shop({ cron: 'hourly' }));
    expect(await world.call('getSchedule', own)).toMatchObject({ cron: 'hourly', paused: { by: 'ann' } });
    await world.up(shop());
    expect(cron()).toBeUndefined();
    await world.up({ to: 2 });
    expect([cron(), world.started]).toEqual(['daily', ['web/0 1']]);
    await world.call('removeApplication', { params: { name: 'shop' } });
    await world.ended();
    expect(cron()).toBeUndefined();
  });

  test('a schedule that would start a second writer of a volume is rejected at plan time', async () => {
    const { world } = await begin();
    const mounts = [{ kind: 'volume', volume: 'data', path: '/data' }];
    const plan = (schedule: object, lrp: object = {}) =>
      world.plan({ ...shop(schedule, { mounts, ...lrp }), volumes: [{ name: 'data' }] });
    await expect(plan({ command: undefined })).rejects.toThrow(
      /shop_web_night has no command.*volume shop\/data/,
    );
    expect((await plan({})).hasChanges).toBe(true);
    expect((await plan({ command: undefined }, { completes: 'must' })).hasChanges).toBe(true);
  });

  test("a schedule keeps its command when its service's update fails", async () => {
    const { world } = await begin();
    await world.up(shop({}));
    await world.up(shop({ command: ['new'] }, { run: 'exit 1' }));
    expect((await world.call('getSchedule', own)).job).toMatchObject({
      change: { action: { args: ['report'] } },
    });
  });

  test('the export includes a manual change, and the next plan reverts it', async () => {
    const { world } = await begin();
    await world.up(shop({}));
    const { notes } = await world.call('setSchedule', {
      ...own,
      body: { cron: 'hourly', job: like, replace: true },
    });
    const { spec } = await world.call('getApplicationSpec', { params: { name: 'shop' } });
    expect(notes).toEqual([expect.stringContaining("the next 'skep up' for shop")]);
    expect(spec.services[0]?.schedules).toMatchObject([
      { name: 'night', cron: 'hourly', command: ['report'] },
    ]);
    expect((await world.plan(shop({}))).differences).toMatchObject([{ after: 'daily (UTC)' }]);
  });

  test('a file cannot take over a manual schedule or bypass the container access permission', async () => {
    const { world } = await begin();
    const request = { spec: shop({ in: true }) };
    const input = {
      params: { name: 'shop' },
      body: { ...request, basis: (await world.plan(request)).basis },
    };
    await expect(world.call('applyApplication', input, operator)).rejects.toThrow(
      'is not allowed to access containers',
    );
    await expect(world.plan(shop({ cron: '0 0 31 2 *' }))).rejects.toThrow('never occurs');
    await world.call('setSchedule', { ...own, body: { cron: 'hourly', job: like } });
    await expect(world.plan(shop({}))).rejects.toThrow('was created manually');
  });
});
