/** In-process tests of `skep task`. */
import { describe, expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { TaskGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { taskKey } from '../../store/core/keys.ts';
import { isNews } from './watch.ts';

const fixture = cliFixture();
const { start, skep } = fixture;

describe('tasks', () => {
  const put = (change: object) => ({
    puts: [{ key: taskKey('t1' as TaskGuid), value: encode('task', buildTask({ guid: 't1', ...change })) }],
  });

  test('run waits for the task, prints its result and returns its exit status', async () => {
    const run = start(['task', 'run', 't1', 'busybox', '--result-file', '/r', '--', 'sh', '-c', 'exit 3']);
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    expect(fixture.api.replica.state.tasks.get('t1' as TaskGuid)?.value).toMatchObject({ resultFile: '/r' });
    await fixture.api.seed(put({ state: 'RUNNING', cellId: 'c-1' }));
    await eventually(() => expect(run.err.text).toMatch(/t1 is running on c-1/));
    const over = {
      state: 'COMPLETED',
      failed: true,
      failureReason: 'Exited with status 3',
      exitCode: 3,
      result: 'r\n',
    };
    await fixture.api.seed(put(over));
    expect(await run.code).toBe(3);
    expect(run.out.text).toBe('r\n');
    expect(run.err.text).toMatch(/t1 failed: Exited with status 3/);
  });

  test('run does not request logs for a container that never ran', async () => {
    const run = start(['task', 'run', 't1', 'busybox']);
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    const failure = { failed: true, failureReason: 'failed to run container: no cgroup' };
    await fixture.api.seed(put({ state: 'COMPLETED', cellId: 'c-1', attempt: 'a1', ...failure }));
    expect([await run.code, fixture.api.opened]).toEqual([1, []]);
    expect(run.err.text).toMatch(/t1 failed: failed to run container: no cgroup\n$/);
  });

  test('does not report the end of a step', () => {
    const running = 't1 is running on c-1';
    const step = `${running}: set-up step (run make)`;
    expect([isNews(step, running), isNews(running, step), isNews(step, step)]).toEqual([true, false, false]);
  });

  test("run can override the image's entrypoint", async () => {
    const { code } = await skep([
      'task',
      'run',
      't1',
      'busybox',
      '--entrypoint',
      '/bin/sh',
      '-d',
      '--',
      '-c',
      'ls',
    ]);
    const task = fixture.api.replica.state.tasks.get('t1' as TaskGuid)?.value;
    expect([code, task?.entrypoint, task?.action.args]).toEqual([0, ['/bin/sh'], ['-c', 'ls']]);
  });

  test("run forwards the task's stdout and stderr separately", async () => {
    const run = start(['task', 'run', 't1', 'busybox', '--', 'sh', '-c', 'echo hi; echo oh >&2; exit 3']);
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    await fixture.api.seed(put({ state: 'RUNNING', cellId: 'c-1', attempt: 'a1' }));
    await eventually(() => expect(fixture.api.opened).toHaveLength(1));
    const [{ cell, request }] = fixture.api.opened as [(typeof fixture.api.opened)[0]];
    expect(request).toMatchObject({ kind: 'logs', follow: true });
    const line = (channel: 'stdout' | 'stderr', text: string) =>
      cell.send(packFrame(channel, Buffer.from(JSON.stringify({ at: 1, text }))));
    await cell.send(packFrame('control', Buffer.from('{"kind":"opened"}')));
    const text = 'a\tb \u001b[31mred 👩‍💻 می‌خواهم';
    await line('stdout', text);
    await line('stderr', 'oh');
    await eventually(() => expect(run.out.text).toBe(`${text}\n`));
    await fixture.api.seed(
      put({
        state: 'COMPLETED',
        cellId: 'c-1',
        attempt: 'a1',
        failed: true,
        failureReason: 'Exited with status 3',
        exitCode: 3,
      }),
    );
    await line('stdout', 'last');
    await cell.send(packFrame('control', Buffer.from('{"kind":"exit","code":3}')));
    expect(await run.code).toBe(3);
    expect(run.out.text).toBe(`${text}\nlast\n`);
    expect(run.err.text).toMatch(/^oh$/m);
    expect(run.err.text).toMatch(/t1 failed: Exited with status 3$/m);
  });

  test.each([
    [false, 'cut in two\r\n\u001b[31mno end'],
    [true, 'cut in two\n\u001b[31mno end\u001b[0m\n'],
  ])('preserves line endings, except on a terminal (%s)', async (terminal, shown) => {
    const run = start(['task', 'run', 't1', 'busybox'], { terminal, env: { TERM: 'xterm' } });
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    await fixture.api.seed(put({ state: 'COMPLETED', cellId: 'c-1', attempt: 'a1' }));
    await eventually(() => expect(fixture.api.opened).toHaveLength(1));
    for (const frame of [
      { text: 'cut ', goesOn: true },
      { text: 'in two', ending: '\r\n' },
      { text: '\u001b[31mno end', ending: '' },
    ])
      await fixture.api.opened[0]?.cell.send(
        packFrame('stdout', Buffer.from(JSON.stringify({ at: 1, ...frame }))),
      );
    await fixture.api.opened[0]?.cell.send(packFrame('control', Buffer.from('{"kind":"exit","code":0}')));
    expect([await run.code, run.out.text]).toEqual([0, shown]);
  });

  test.each([
    [false, 'a\tb\u001b[2J\n\n  c'],
    [true, 'a    b^[[2J\n\n  c\n'],
  ])('prints the result unchanged, or escaped on a terminal (%s)', async (terminal, shown) => {
    const run = start(['task', 'run', 't1', 'busybox', '--result-file', '/r'], { terminal });
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    await fixture.api.seed(put({ state: 'COMPLETED', cellId: 'c-1', result: 'a\tb\u001b[2J\n\n  c' }));
    expect([await run.code, run.out.text]).toEqual([0, shown]);
  });

  test("run warns when the task's output is unavailable", async () => {
    const run = start(['task', 'run', 't1', 'busybox']);
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    await fixture.api.seed(put({ state: 'COMPLETED', cellId: 'c-1', attempt: 'a1' }));
    await eventually(() => expect(fixture.api.opened).toHaveLength(1));
    const error = { kind: 'error', code: 'NotRunning', message: 'its container has gone' };
    await fixture.api.opened[0]?.cell.send(packFrame('control', Buffer.from(JSON.stringify(error))));
    expect(await run.code).toBe(0);
    expect(run.err.text).toMatch(/missing: its container has gone. To see all of it: skep task logs t1/);
  });

  test('waits longer for the output of a task that Skep stopped', async () => {
    const clock = virtualClock();
    const run = start(['task', 'run', 't1', 'busybox'], { clock });
    await eventually(() => expect(fixture.api.replica.state.tasks.size).toBe(1));
    const stopped = { failed: true, cause: { code: 'task-limit' } };
    await fixture.api.seed(put({ state: 'COMPLETED', cellId: 'c-1', attempt: 'a1', ...stopped }));
    await eventually(() => expect(fixture.api.opened).toHaveLength(1));
    await clock.advance(10_000);
    await fixture.api.opened[0]?.cell.send(packFrame('control', Buffer.from('{"kind":"exit"}')));
    expect([await run.code, run.err.text.includes('missing')]).toEqual([1, false]);
  });

  test('lists, cancels, shows, waits for and removes a task', async () => {
    await fixture.api.seed(put({ state: 'RUNNING', cellId: 'c-1' }));
    expect((await skep(['task', 'ls'])).out).toMatch(/^t1 +running +c-1/m);
    expect((await skep(['task', 'cancel', 't1'])).code).toBe(0);
    expect((await skep(['task', 'show', 't1'])).out).toMatch(/^Why: +task was cancelled$/m);
    expect(JSON.parse((await skep(['task', 'show', 't1', '-o', 'json'])).out)).toMatchObject({
      state: 'COMPLETED',
    });
    expect(await skep(['task', 'wait', 't1'])).toMatchObject({
      code: 1,
      err: expect.stringMatching(/was cancelled/),
    });
    expect((await skep(['task', 'rm', 't1', '--yes'])).code).toBe(0);
    expect(await skep(['task', 'show', 't1'])).toMatchObject({ code: 3 });
  });
});
