/** Tests jobs that run inside an instance that stops or is lost. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { moveText } from '../../model/move-cause.ts';
import { isOpenTask, type Task } from '../../model/task.ts';
import { encode } from '../../store/core/codec.ts';
import { taskKey } from '../../store/core/keys.ts';
import { scheduleProblems } from './problems.ts';

const params = { name: 'night' };

async function atThree() {
  const world = await ApplicationWorld.begin();
  const { clock } = world.server;
  const at = async (time: string): Promise<void> => {
    clock.set(Date.parse(`2027-01-10T${time}Z`) - clock.now());
    await clock.advance(35_000);
  };
  await at('02:00');
  await world.up(buildShop([buildService('web')]));
  const job = { kind: 'in' as const, service: 'shop_web', args: ['dump'] };
  await world.call('setSchedule', { params, body: { cron: '0 3 * * *', job, startWithinMs: 600_000 } });
  await at('03:00');
  const open = () => [...world.state.tasks.values()].map(({ value }) => value).filter(isOpenTask);
  return {
    world,
    at,
    open,
    results: () => world.state.schedules.get('night')?.value.runs.map(({ result = 'open' }) => result),
    async fail(how: Partial<Task>): Promise<void> {
      const [task = expect.unreachable()] = open();
      const ended = { ...task, state: 'COMPLETED', failed: true, firstCompletedAt: clock.now() } as const;
      await world.server.put(taskKey(task.guid), encode('task', { ...ended, ...how }));
      await clock.advance(10_000);
    },
  };
}

const stopped = { attempt: 'a', failureReason: 'shop_web/0 stopped before the command began' };
const cause = { code: 'task-cell-lost' } as const;

test.each([stopped, { cause, failureReason: moveText(cause) }])(
  'retries a run that never started, within its window: $failureReason',
  async (how) => {
    const { world, at, open, results, fail } = await atThree();
    await fail(how);
    expect([results(), open().length, world.state.tasks.size]).toEqual([['open'], 1, 1]);
    expect(scheduleProblems(world.state, world.server.clock.now())).toEqual([]);
    await at('03:11');
    await fail(how);
    expect([results(), open()]).toEqual([['failed'], []]);
  },
);

test('a run that may have begun is not repeated', async () => {
  const { open, results, fail } = await atThree();
  await fail({
    attempt: 'a',
    failureReason: 'shop_web/0 stopped before the command finished: container stopped',
  });
  expect([results(), open()]).toEqual([['failed'], []]);
});

test('update and skep up plans warn about a job that they would kill', async () => {
  const { world } = await atThree();
  const warning = expect.stringMatching(/^job night is running inside shop_web\/0.*skep task wait night-/);
  const body = { kind: 'update' as const, guid: 'shop_web', change: { memoryMb: 99 } };
  expect((await world.call('plan', { body })).warnings).toContainEqual(warning);
  const plan = await world.plan(buildShop([buildService('web', { image: 'web:2' })]));
  expect(plan.warnings).toContainEqual(warning);
});
