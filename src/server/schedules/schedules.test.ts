/** The handlers and the loop of schedules, with the real brain on a virtual clock. The test ends the tasks. */
import { describe, expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { Caller } from '../../api/access.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { isOpenTask, type Task } from '../../model/task.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import { encode } from '../../store/core/codec.ts';
import { restoredKey, taskKey } from '../../store/core/keys.ts';
import { scheduleProblemText } from '../../wording/schedules/schedule-text.ts';
import { taskProblems } from '../workloads/problems.ts';
import { scheduleProblems } from './problems.ts';

type Body = RouteInput<'setSchedule'>['body'];
const params = { name: 'night' };
const like = {
  kind: 'like',
  service: 'shop_web',
  change: { action: { kind: 'run', args: ['report'] } },
} as Body['job'];
const inside: Body['job'] = { kind: 'in', service: 'shop_web', args: ['dump'] };
const operator: Caller = { name: 'bob', actor: 'bob', roles: ['operator'], how: 'certificate', address: '' };

async function begin(at = '2027-01-10T00:00') {
  const world = await ApplicationWorld.begin();
  const { clock } = world.server;
  const jump = (time: string): void => clock.set(Date.parse(`${time}Z`) - clock.now());
  jump(at);
  await world.up(buildShop([buildService('web')]));
  const tasks = (): Task[] => [...world.state.tasks.values()].map(({ value }) => value);
  const runs = () => world.state.schedules.get('night')?.value.runs ?? [];
  const time = (ms: number): string => new Date(ms).toISOString().slice(5, 16);
  return {
    world,
    tasks,
    runs,
    add: (cron: string, more: Partial<Body> = {}) =>
      world.call('setSchedule', { params, body: { cron, job: like, ...more } }),
    /** Sets the clock, and lets the loop notice it. */
    async at(moment: string): Promise<void> {
      jump(moment);
      await clock.advance(35_000);
    },
    async end(exitCode = 0): Promise<void> {
      const failure = exitCode !== 0 && { failed: true, failureReason: `Exited with status ${exitCode}` };
      for (const task of tasks().filter(isOpenTask)) {
        const ended = {
          ...task,
          state: 'COMPLETED',
          attempt: 'a',
          exitCode,
          firstCompletedAt: clock.now(),
          ...failure,
        } as const;
        await world.server.put(taskKey(task.guid), encode('task', ended));
      }
      await clock.advance(1_000);
    },
    /** Run history, oldest first, in UTC. */
    history: () =>
      runs()
        .map(({ at, until, result = 'open' }) => `${time(at)}${until ? `..${time(until)}` : ''} ${result}`)
        .reverse(),
    problems: () => scheduleProblems(world.state, clock.now()).map(({ code, text }) => `${code}: ${text}`),
  };
}

describe('slots', () => {
  test("each slot gets one task from the service's current definition, even after a leader change", async () => {
    const { world, add, at, end, tasks, history } = await begin();
    await add('0 3 * * *');
    await at('2027-01-10T02:59:00');
    expect(tasks()).toEqual([]);
    await at('2027-01-10T03:00');
    await end();
    await world.elect();
    await world.up(buildShop([buildService('web', { image: 'web:2' })]));
    await at('2027-01-11T03:00');
    expect(history()).toEqual(['01-10T03:00 succeeded', '01-11T03:00 open']);
    expect(tasks().map(({ guid, image }) => `${guid} ${image}`)).toEqual([
      'night-20270110-030000 web:1',
      'night-20270111-030000 web:2',
    ]);
  });

  test.each([
    ['2027-03-28', '03-28T01:00'],
    ['2027-10-31', '10-31T00:30'],
  ])('02:30 in Berlin runs once on %s', async (day, slot) => {
    const { add, at, end, history } = await begin(`${day}T00:00`);
    await add('30 2 * * *', { timeZone: 'Europe/Berlin' });
    for (const time of ['00:30', '01:00', '01:29', '01:30', '02:00', '02:30', '03:30']) {
      await at(`${day}T${time}`);
      await end();
    }
    expect(history()).toEqual([`${slot} succeeded`]);
  });

  test('after an outage, runs only the latest slot and only within its window', async () => {
    const { add, at, end, history, problems } = await begin();
    await add('0 3 * * *');
    await at('2027-01-13T03:50');
    await end();
    await at('2027-01-14T04:10');
    expect(history()).toEqual([
      '01-10T03:00..01-12T03:00 missed',
      '01-13T03:00 succeeded',
      '01-14T03:00 missed',
    ]);
    expect(problems()).toEqual([
      expect.stringContaining('the run at 2027-01-14 03:00 UTC was missed: the cluster had no leader'),
    ]);
  });

  test('does not repeat a slot when the clock goes back', async () => {
    const { add, at, end, history } = await begin();
    await add('0 3 * * *');
    for (const time of ['03:00', '02:58', '03:00']) {
      await at(`2027-01-10T${time}`);
      await end();
    }
    expect(history()).toEqual(['01-10T03:00 succeeded']);
  });

  test('reports a clock that was years ahead until the schedule is resumed', async () => {
    const { world, add, at, end, history, problems } = await begin();
    await add('* * * * *');
    await at('2037-01-10T00:00');
    await end();
    await at('2027-01-10T01:00');
    expect(history()).toEqual(['01-10T00:01..01-09T23:59 missed', '01-10T00:00 succeeded']);
    expect(problems()).toEqual([expect.stringMatching(/^schedule.blocked: .*runs up to 2037-01-10 00:00/)]);
    await world.call('resumeSchedule', { params });
    await at('2027-01-10T01:01');
    expect([history().at(-1), problems()]).toEqual(['01-10T01:01 open', []]);
  });

  test('after a restore, skips slots that may have run since the backup', async () => {
    const { world, add, at, runs, tasks } = await begin();
    await add('0 3 * * *');
    const restored = {
      from: 'backup',
      at: Date.parse('2027-01-10T03:10Z'),
      asOf: 0,
      revision: 1,
      keepUntil: 0,
    } as const;
    await world.server.put(restoredKey, encode('restored', { v: 1, ...restored }));
    await at('2027-01-10T03:11');
    expect([runs(), tasks()]).toMatchObject([
      [{ result: 'missed', reason: expect.stringContaining('restored') }],
      [],
    ]);
  });

  test('a slot waits for the previous run, and is missed when the next is due', async () => {
    const { world, add, at, end, history, runs } = await begin();
    await add('* * * * *');
    for (const time of ['00:01', '00:02', '00:03']) await at(`2027-01-10T${time}`);
    expect(runs()[0]?.reason).toBe('the previous run night-20270110-000100 has not finished');
    expect(runs()[0]?.blockedBy).toEqual({ task: 'night-20270110-000100' });
    await expect(world.call('runSchedule', { params })).rejects.toThrow('has not finished');
    await end();
    expect(history()).toEqual(['01-10T00:01 succeeded', '01-10T00:02 missed', '01-10T00:03 open']);
  });

  test('allows up to ten overlapping runs when overlap is enabled', async () => {
    const { add, at, tasks } = await begin();
    await add('* * * * *', { overlap: true });
    for (let minute = 10; minute < 23; minute++) await at(`2027-01-10T00:${minute}`);
    expect(tasks().filter(isOpenTask)).toHaveLength(10);
  });

  test('resuming or changing the times does not run past slots', async () => {
    const { world, add, at, history } = await begin();
    await add('0 3 * * *');
    await world.call('pauseSchedule', { params });
    await at('2027-01-10T03:01');
    await world.call('resumeSchedule', { params });
    await at('2027-01-10T04:10');
    await add('0 4 * * *', { replace: true });
    await at('2027-01-10T04:11');
    expect(history()).toEqual([]);
  });
});

describe('results', () => {
  test('reports a failure on the schedule rather than its task, until a run succeeds', async () => {
    const { world, add, at, end, problems } = await begin();
    await add('0 3 * * *');
    await at('2027-01-10T03:00');
    await end(3);
    expect(taskProblems(world.state, world.server.clock.now())).toEqual([]);
    await at('2027-01-11T03:00');
    expect(problems()).toEqual([
      expect.stringMatching(/^schedule.failed: .*2027-01-10 03:00 UTC failed: .*3/),
    ]);
    await end();
    expect(problems()).toEqual([]);
  });

  test('results and logs are limited, and a failure is retained through many successful runs', async () => {
    const { add, at, end, tasks, runs } = await begin();
    await add('* * * * *');
    for (let minute = 1; minute <= 30; minute++) {
      await at(`2027-01-10T00:${`${minute}`.padStart(2, '0')}`);
      await end(minute === 1 ? 1 : 0);
    }
    expect([runs().length, runs().at(-1)?.result]).toEqual([21, 'failed']);
    expect(tasks().map(({ guid }) => guid.slice(-4, -2))).toEqual(['01', '26', '27', '28', '29', '30']);
  });

  test('an unschedulable run shows the reason and eventually fails', async () => {
    const { world, add, at, problems } = await begin();
    await add('0 3 * * *', { job: { kind: 'image', task: { image: 'big', memoryMb: 99_999 } } });
    await at('2027-01-10T03:00');
    const { runs } = await world.call('getSchedule', { params });
    expect(runs).toMatchObject([{ state: 'waiting', reason: expect.stringContaining('memory') }]);
    await at('2027-01-10T03:31');
    await at('2027-01-10T03:32');
    expect(problems()).toEqual([expect.stringMatching(/failed: it could not be scheduled: .*memory/)]);
  });

  test("reports a stopped or removed service before the slot and in the run's result", async () => {
    const { world, add, at, problems, runs } = await begin();
    await add('0 3 * * *', { job: inside });
    await world.call('updateLrp', { params: { guid: 'shop_web' }, body: { instances: 0 } });
    expect(problems()).toEqual([
      'schedule.blocked: schedule night cannot run: its service shop_web is stopped',
    ]);
    await world.call('removeLrp', { params: { guid: 'shop_web' } });
    await at('2027-01-10T03:00');
    expect(runs()).toMatchObject([{ result: 'failed', reason: 'its service shop_web does not exist' }]);
  });

  test('removing a schedule deletes its logs and leaves an active run as an ordinary task', async () => {
    const { world, add, at, end, tasks } = await begin();
    await add('0 3 * * *', { timeLimitMs: 60_000 });
    await at('2027-01-10T03:00');
    await end();
    const { task } = await world.call('runSchedule', { params });
    expect((await world.call('removeSchedule', { params })).running).toEqual([task]);
    expect(tasks().map(({ guid, schedule, timeLimitMs }) => [guid, schedule, timeLimitMs])).toEqual([
      [task, undefined, 60_000],
    ]);
  });
});

describe('refusals', () => {
  test.each<[string, Partial<Body>, string]>([
    ['0 0 31 2 *', {}, 'that date never occurs'],
    ['never', {}, 'it would never run'],
    ['61 * * * *', {}, 'invalid schedule'],
    ['* * * * * *', {}, 'invalid schedule'],
    ['hourly', { timeZone: 'Mars' }, 'invalid time zone'],
    ['hourly', { job: { ...inside, service: 'wob' } }, 'wob'],
    [
      'hourly',
      { job: { kind: 'image', task: { image: 'x', secrets: [{ name: 'pw' }] } } },
      'secret "pw" not found',
    ],
  ])('rejects %s %j', async (cron, more, words) => {
    await expect((await begin()).add(cron, more)).rejects.toThrow(words);
  });

  test('rejects a duplicate name and a concurrent modification', async () => {
    const { add } = await begin();
    await add('hourly');
    await expect(add('daily')).rejects.toThrow('already exists');
    await expect(add('daily', { replace: true, ifChangedAt: 1 })).rejects.toThrow(
      'was modified concurrently',
    );
  });

  test('a job inside an instance requires the console role, except to pause or remove it', async () => {
    const { world, add } = await begin();
    const body = { cron: 'hourly', job: inside, replace: true };
    await add('hourly', body);
    await expect(world.call('setSchedule', { params, body }, operator)).rejects.toThrow(
      'not allowed to access containers',
    );
    await world.call('pauseSchedule', { params }, operator);
    for (const route of ['runSchedule', 'resumeSchedule'] as const)
      await expect(world.call(route, { params }, operator)).rejects.toThrow(
        'not allowed to access containers',
      );
    await world.call('removeSchedule', { params }, operator);
  });
});

test("a schedule's secrets and volumes are in use, runs get the latest secret version, and viewers see no values", async () => {
  const { world, add, at, tasks } = await begin();
  const set = (value: string) =>
    world.call('setSecret', { params: { name: 'pw' }, body: { base64: btoa(value) } });
  const volume = { params: { domain: 'shop', name: 'dumps' } };
  await set('one');
  await world.call('createVolume', { ...volume, body: {} });
  const uses = { secrets: [{ name: 'pw' }], mounts: [{ kind: 'volume', volume: 'dumps', path: '/d' }] };
  const hidden = { logging: { driver: 'local', options: { tag: 'MARK' } } };
  const change = { ...uses, ...hidden, action: { kind: 'run', args: ['dump'] } };
  await add('0 3 * * *', { job: { kind: 'like', service: 'shop_web', change } as Body['job'] });
  await expect(world.call('removeSecret', { params: { name: 'pw' } })).rejects.toThrow(
    'in use by schedule night',
  );
  await expect(world.call('removeVolume', volume)).rejects.toMatchObject({
    hint: 'first run: skep schedule rm night',
  });
  await set('two');
  await at('2027-01-10T03:00');
  expect(tasks()[0]?.secrets).toEqual([{ name: 'pw', version: 2 }]);
  const answers = [await world.call('listSchedules', {}), await world.call('debugState', {})];
  expect(answers.map((one) => JSON.stringify(one).includes('"doneUntil"'))).toEqual([true, true]);
  expect(JSON.stringify(withoutValues(answers))).not.toContain('MARK');
});

test('a job does not begin inside an instance that an update is about to replace', async () => {
  const { world, add } = await begin();
  await add('0 0 29 2 *', { job: inside });
  await world.call('startUpdate', { params: { guid: 'shop_web' }, body: { change: { memoryMb: 99 } } });
  await expect(world.call('runSchedule', { params })).rejects.toThrow('shop_web is being updated');
  await world.pass(120_000);
  expect((await world.call('runSchedule', { params })).task).toMatch(/^night-/);
});

test('the problem text notes when a failure is from an earlier run', async () => {
  const { world, add, at, end } = await begin();
  const problem = async () => scheduleProblemText(await world.call('getSchedule', { params }));
  await add('0 3 * * *');
  await at('2027-01-10T03:00');
  await end(3);
  expect(await problem()).toBe('Exited with status 3');
  const view = await world.call('getSchedule', { params });
  const runs = [{ at: 1, state: 'running' as const, hasLog: true }, ...view.runs];
  expect(scheduleProblemText({ ...view, runs })).toBe('an earlier run failed: Exited with status 3');
});
