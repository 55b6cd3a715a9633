/** Which alerts the runs of a schedule cause, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import { look, lookAt, lrp, raw } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';
import { scheduleSchema } from '../../model/schedule.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey, taskKey } from '../../store/core/keys.ts';
import { dueSlots } from './slots.ts';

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

test('a failed run raises a single alert that includes its log', async () => {
  const { world, clock, incidents } = await atNight('03:00');
  for (const { value: task } of world.state.tasks.values()) {
    const end = { state: 'COMPLETED', attempt: 'a', failed: true, firstCompletedAt: clock.now() } as const;
    await world.server.put(taskKey(task.guid), encode('task', { ...task, ...end }));
  }
  await clock.advance(1_000);
  expect(incidents()).toMatchObject([{ ...failed, logOf: { task: 'night-20270110-030000' } }]);
});

test('alerts can be muted by schedule name', async () => {
  const { world } = await atNight('01:00');
  expect((await world.call('muteAlerts', { body: { target: 'night', forMs: minute } })).notes).toEqual([]);
});

test('a missed run raises one alert', async () => {
  const { incidents } = await atNight('05:00');
  expect(incidents()).toMatchObject([{ ...failed, title: 'job night was missed' }]);
});

test('an unschedulable run raises one alert when it times out', async () => {
  const { clock, incidents } = await atNight('03:00', 1_000_000);
  expect(incidents()).toEqual([]);
  clock.set(30 * minute);
  await clock.advance(minute);
  expect(incidents()).toMatchObject([
    { ...failed, text: expect.stringContaining('it could not be scheduled') },
  ]);
});

test('does not blame a current obstacle for slots missed before the leader took over', () => {
  const since = Date.parse('2027-01-10T10:03:18Z');
  const { state } = look([raw(leaderKey, { server: 'a', since, raftTerm: 2 }), lrp('web', [{}])]);
  const job = { kind: 'in', service: 'web', args: ['true'] };
  const record = { v: 1, name: 'm', cron: '* * * * *', job, changedAt: 0, changedBy: '', runs: [] };
  const missed = (afterMs: number, more = {}) =>
    dueSlots(
      state,
      scheduleSchema.parse({ ...record, doneUntil: since - 2 * minute, ...more }),
      since + afterMs,
    ).missed.map(({ at, reason }) => `${new Date(at).getUTCMinutes()} ${reason?.slice(0, 13)}`);
  expect(missed(0)).toEqual(['2 the cluster h']);
  expect(missed(minute)).toEqual(['2 the cluster h', '3 web has no re']);
  expect(missed(0, { startWithinMs: 10_000, doneUntil: since - minute })).toEqual(['3 the cluster h']);
});
