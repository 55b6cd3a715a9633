/** Which alerts the runs of a schedule cause, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import { lookAt } from '../../../test/kit/alerts/troubled-cluster.ts';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';
import { encode } from '../../store/core/codec.ts';
import { taskKey } from '../../store/core/keys.ts';

const minute = 60_000;

async function atNight(time: string, memoryMb = 64) {
  const world = await ApplicationWorld.begin();
  const { clock } = world.server;
  const jump = (to: string): void => clock.set(Date.parse(`2027-01-10T${to}Z`) - clock.now());
  jump('00:00');
  const job = { kind: 'image', task: { image: 'job:1', domain: 'shop', memoryMb } } as const;
  await world.call('setSchedule', { params: { name: 'night' }, body: { cron: '0 3 * * *', job } });
  jump(time);
  await clock.advance(35_000);
  return { world, clock, incidents: () => lookAt(world.state, clock.now()).incidents };
}

const failed = { key: 'schedule.failed night', severity: 'error', applications: ['shop'] };

test('a failed run is one alert with its log', async () => {
  const { world, clock, incidents } = await atNight('03:00');
  for (const { value: task } of world.state.tasks.values()) {
    const end = { state: 'COMPLETED', attempt: 'a', failed: true, firstCompletedAt: clock.now() } as const;
    await world.server.put(taskKey(task.guid), encode('task', { ...task, ...end }));
  }
  await clock.advance(1_000);
  expect(incidents()).toMatchObject([{ ...failed, logOf: { task: 'night-20270110-030000' } }]);
});

test('a mute may name a schedule', async () => {
  const { world } = await atNight('01:00');
  expect((await world.call('muteAlerts', { body: { target: 'night', forMs: minute } })).notes).toEqual([]);
});

test('a missed run is one alert', async () => {
  const { incidents } = await atNight('05:00');
  expect(incidents()).toMatchObject([{ ...failed, title: 'job night was missed' }]);
});

test('a run without a place is one alert, when it gives up', async () => {
  const { clock, incidents } = await atNight('03:00', 1_000_000);
  expect(incidents()).toEqual([]);
  clock.set(30 * minute);
  await clock.advance(minute);
  expect(incidents()).toMatchObject([{ ...failed, text: expect.stringContaining('it found no place') }]);
});
