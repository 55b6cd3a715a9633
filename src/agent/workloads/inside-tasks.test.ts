/** test/sim/schedules.test.ts has the other cases, on whole cells. */
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { fakeProcess } from '../../../test/kit/cells/fake-process.ts';
import { fakeRuntime } from '../../../test/kit/cells/fake-runtime.ts';
import { LogWorld } from '../../../test/kit/logs/log-world.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import type { InstanceGuid } from '../../model/ids.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../runtime.ts';
import { Pauses } from '../volumes/pauses.ts';
import { InsideTasks } from './inside-tasks.ts';

function pausesOn(clock = virtualClock()): Pauses {
  const { signal } = new AbortController();
  return new Pauses({ runtime: fakeRuntime({ clock }), folders: undefined, clock, log: silentLog, signal });
}

test("stores a command's output as its task's log, masking the instance's secrets", async () => {
  const world = new LogWorld();
  const { signal } = new AbortController();
  const reports: object[] = [];
  const hider = () => (text: string) => text.replace('hunter2', '[secret db]');
  const output = Readable.from([{ stream: 'stderr', data: Buffer.from('is hunter2\ndone') }]);
  const cell = {
    clock: world.clock,
    signal,
    rng: seededRng(1),
    log: silentLog,
    logs: world.logs,
    runtime: { exec: async () => ({ output, exitCode: Promise.resolve(0) }) },
    secrets: { hider, errorHider: hider },
    links: { request: async (_method: string, params: object) => reports.push(params) },
    volumes: { pauses: pausesOn() },
  };
  const instances = { hasListed: true, find: () => ({ id: 'c', state: 'running' }) as Container };
  const task = buildTask({ inside: { instance: 'db/0', instanceGuid: 'i' as InstanceGuid } });
  new InsideTasks(cell as unknown as CellContext, instances).assign(new Map([[task.guid, task]]));
  await expect.poll(() => reports).toHaveLength(2);
  const [log] = await world.logs.list();
  expect(log).toMatchObject({ kind: 'task', guid: task.guid, application: task.domain, isEnded: true });
  expect(await world.texts(log?.key ?? '')).toEqual(['is [secret db]', 'done']);
});

test('a command waits while a backup pauses its instance, even if the pause races with its start', async () => {
  const clock = virtualClock();
  const { signal } = new AbortController();
  const reports: object[] = [];
  let pausedUntil = clock.now() + 5_000;
  let execs = 0;
  const exec = async () => {
    if (++execs === 1) pausedUntil = clock.now() + 5_000;
    if (clock.now() < pausedUntil) throw new SkepError('NotRunning', 'the container is paused');
    return fakeProcess({ outcome: { code: 0 }, echoes: false, tty: false, signal });
  };
  const hider = () => (text: string) => text;
  const cell = {
    clock,
    signal,
    rng: seededRng(1),
    log: silentLog,
    runtime: { exec },
    secrets: { hider, errorHider: hider },
    links: { request: async (_method: string, params: object) => reports.push(params) },
    volumes: {
      pauses: Object.assign(pausesOn(clock), {
        isPausing: () => clock.now() < pausedUntil,
        pausedMs: () => pausedUntil,
      }),
    },
  };
  const instances = { hasListed: true, find: () => ({ id: 'c', state: 'running' }) as Container };
  const task = buildTask({ inside: { instance: 'db/0', instanceGuid: 'i' as InstanceGuid } });
  new InsideTasks(cell as unknown as CellContext, instances).assign(new Map([[task.guid, task]]));
  await clock.advance(20_000);
  expect([execs, reports.at(-1)]).toMatchObject([2, { failed: false, exitCode: 0 }]);
});

test.each([
  [['psql', 'postgres://ann:hunter2@db'], 'postgres://ann:[password of the command]@db'],
  [['dump hunter2'], 'dump (hidden)'],
])('masks the password in %j in both the output and the failure reason', async (args, shown) => {
  const quoted = `cannot use ${args.at(-1)}`;
  const printed = () =>
    fakeProcess({ outcome: { code: 1, output: quoted }, echoes: false, tty: false, signal });
  const { signal } = new AbortController();
  for (const exec of [async () => printed(), () => Promise.reject(new SkepError('InvalidRequest', quoted))]) {
    const clock = virtualClock();
    const reports: object[] = [];
    const hider = () => (text: string) => text;
    const cell = {
      clock,
      signal,
      rng: seededRng(1),
      log: silentLog,
      runtime: { exec, inspect: async () => ({ state: 'running' }) },
      secrets: { hider, errorHider: hider },
      links: { request: async (_method: string, params: object) => reports.push(params) },
      volumes: { pauses: pausesOn() },
    };
    const instances = { hasListed: true, find: () => ({ id: 'c', state: 'running' }) as Container };
    const inside = { instance: 'db/0', instanceGuid: 'i' as InstanceGuid };
    const task = buildTask({ inside, action: { kind: 'run', args } });
    new InsideTasks(cell as unknown as CellContext, instances).assign(new Map([[task.guid, task]]));
    await clock.advance(20_000);
    expect(JSON.stringify(reports)).toContain(shown);
    expect(JSON.stringify(reports)).not.toContain('hunter2');
  }
});

test('reports a sidecar command that exceeds its time limit and cannot be stopped', async () => {
  const clock = virtualClock();
  const reports: object[] = [];
  const hider = () => (text: string) => text;
  const exec = async (_id: string, { signal }: { signal: AbortSignal }) => ({
    output: Readable.from([]),
    exitCode: once(signal, 'abort').then(() => undefined),
    kill: () => Promise.reject(new SkepError('Unavailable', 'this host cannot see it')),
  });
  const cell = {
    clock,
    signal: new AbortController().signal,
    rng: seededRng(1),
    log: silentLog,
    runtime: { exec },
    secrets: { hider, errorHider: hider },
    links: { request: async (_method: string, params: object) => reports.push(params) },
    volumes: { pauses: pausesOn() },
  };
  const inside = { instance: 'db/0', instanceGuid: 'i' as InstanceGuid, sidecar: 'cache' };
  const find = ({ sidecar }: { instanceGuid: string; sidecar?: string }) =>
    sidecar === 'cache' ? ({ id: 'c', state: 'running' } as Container) : undefined;
  const task = buildTask({ inside, timeLimitMs: 3_000 });
  new InsideTasks(cell as unknown as CellContext, { hasListed: true, find }).assign(
    new Map([[task.guid, task]]),
  );
  await expect.poll(() => clock.advance(5_000).then(() => reports)).toHaveLength(2);
  expect(reports[1]).toMatchObject({
    failureReason: expect.stringMatching(/time limit, but Skep could not stop/),
  });
});
