/** Tests that a cell runs each task at most once, whatever fails along the way. */
import { expect, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import { taskFailureText } from '../../wording/workloads/crash-text.ts';
import type { HostProblemSource } from '../host.ts';

const job = { exits: { afterMs: 3_000, code: 0 }, files: { '/out': 'forty-two\n' } };

const completed = (world: CellWorld, guid = 'job'): Promise<void> =>
  world.until(() => world.servers.taskOf(guid).state === 'COMPLETED');
const starts = (world: CellWorld): number =>
  world.runtime.calls.filter((call) => call.startsWith('start ')).length;

test('[diego 1] runs a task to completion and returns its result file', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job', resultFile: '/out' });
  await completed(world);
  expect(world.servers.taskOf('job')).toMatchObject({ failed: false, exitCode: 0, result: 'forty-two\n' });
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});

test('[diego 16] without a result file nothing is fetched', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  expect(world.servers.taskOf('job').result).toBeUndefined();
  await world.stopAgent();
});

test('[diego 182] a task’s environment has no ports', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.runtime.running().length === 1);
  const env = world.runtime.running()[0]?.spec.env.map(({ name, value }) => `${name}=${value}`);
  expect(env).toEqual([
    'CF_INSTANCE_IP=192.0.2.7',
    'CF_INSTANCE_PORT=',
    'CF_INSTANCE_ADDR=',
    'CF_INSTANCE_PORTS=[]',
  ]);
  await world.stopAgent();
});

test.each([
  ['/out', '/out has more than 51200 bytes'],
  ['/none', '/none does not exist'],
  ['/tmp', 'cannot read /tmp: it is a directory, not a regular file'],
])('[diego 15] an unreadable result file fails an otherwise successful task: %s', async (resultFile, why) => {
  const world = await cellWorld({ images: { big: { ...job, files: { '/out': 'x'.repeat(51_201) } } } });
  if (resultFile === '/tmp') world.runtime.failNext('readFile', new SkepError('InvalidRequest', why));
  world.servers.task({ guid: 'job', image: 'big', resultFile });
  await completed(world);
  expect(world.servers.taskOf('job')).toMatchObject({
    failed: true,
    failureReason: 'failed to fetch result',
    crashCause: { code: 'no-result', said: why },
  });
  await world.stopAgent();
});

test('fails the task and suggests a fix when gVisor hides its result file', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job', resultFile: '/hidden', placement: { runtime: 'runsc' } });
  await completed(world);
  expect(taskFailureText(world.servers.taskOf('job'))).toMatch(
    /^failed to fetch result: under gVisor, .*--upload$/,
  );
  await world.stopAgent();
});

test('[diego 17] a failed task keeps its own reason and its result', async () => {
  const images = { job: { ...job, exits: { afterMs: 10, code: 3 } } };
  const world = await cellWorld({ images });
  world.servers.task({ guid: 'job', image: 'job', resultFile: '/out' });
  world.servers.task({ guid: 'other', image: 'job', resultFile: '/none' });
  await completed(world);
  await completed(world, 'other');
  const failure = { failed: true, failureReason: 'Exited with status 3', exitCode: 3 };
  expect(world.servers.taskOf('job')).toMatchObject({ ...failure, result: 'forty-two\n' });
  expect(world.servers.taskOf('other')).toMatchObject(failure);
  await world.stopAgent();
});

test('[diego 192] reports an out-of-memory kill as the failure reason', async () => {
  const world = await cellWorld({ images: { job: { exits: { afterMs: 10, code: 137, oom: true } } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toBe('Exited with status 137 (out of memory)');
  await world.stopAgent();
});

test('no container exists before the start is committed', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.mode('no-quorum');
  world.servers.task({ guid: 'job', image: 'job' });
  await world.clock.advance(60_000);
  expect(world.servers.count('startTask')).toBeGreaterThan(1);
  expect(world.runtime.containers.size).toBe(0);
  const attempts = new Set(
    world.servers.received
      .filter(({ method }) => method === 'startTask')
      .map(({ params }) => (params as { attempt: string }).attempt),
  );
  expect(attempts.size).toBe(1);
  world.servers.mode('up');
  await completed(world);
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});

test('starts no container if the servers reject the attempt', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.mode('silent');
  world.servers.task({ guid: 'job', image: 'job' });
  await world.clock.advance(1_000);
  const task = world.servers.taskOf('job');
  world.servers.tasks.set('job', { ...task, state: 'RUNNING', attempt: 'another' });
  world.servers.mode('up');
  await world.clock.advance(120_000);
  expect(starts(world)).toBe(0);
  await world.stopAgent();
});

test('[diego 52] a task that fails before its action starts is rejected, and a later attempt can succeed', async () => {
  const world = await cellWorld({ images: { job } });
  world.runtime.failNext('create', new SkepError('Internal', 'no space left on device'));
  world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.servers.taskOf('job').rejectionCount === 1);
  expect(world.servers.taskOf('job')).toMatchObject({
    state: 'PENDING',
    rejectionReason: 'failed to create container: no space left on device',
  });
  world.servers.reassign('job');
  await completed(world);
  expect(world.servers.taskOf('job').failed).toBe(false);
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});

test('[diego 53] does not retry a failed start', async () => {
  const startError = new SkepError('InvalidRequest', 'exec: "nosuch": executable file not found');
  const world = await cellWorld({ images: { job: { startError } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  expect(world.servers.taskOf('job')).toMatchObject({
    failed: true,
    failureReason: 'failed to run container: exec: "nosuch": executable file not found',
  });
  await world.clock.advance(300_000);
  expect(world.runtime.containers.size).toBe(0);
  await world.stopAgent();
});

test("fails with the engine's message when a start returns Unavailable", async () => {
  const world = await cellWorld({
    images: { job: { startError: new SkepError('Unavailable', 'no sandbox') } },
  });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toBe('failed to run container: no sandbox');
  await world.stopAgent();
});

test('[diego 43] a cancelled task is stopped', async () => {
  const world = await cellWorld();
  world.servers.task({ guid: 'job', image: 'sleep' });
  await world.until(() => world.runtime.running().length === 1);
  world.servers.cancel('job');
  await world.until(() => world.runtime.running().length === 0);
  expect(world.servers.taskOf('job').failureReason).toBe('task was cancelled');
  await world.stopAgent();
});

test('a task that is cancelled while its image is pulled never runs', async () => {
  const world = await cellWorld({ images: { job: { ...job, pullMs: 60_000 } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.clock.advance(5_000);
  world.servers.cancel('job');
  await world.clock.advance(120_000);
  expect(starts(world)).toBe(0);
  expect(world.cell.status().tasks).toBe(0);
  await world.stopAgent();
});

test('keeps an exited container for its log, and removes it later', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  await world.clock.advance(100_000);
  expect(world.runtime.containers.size).toBe(1);
  await world.clock.advance(30_000);
  expect(world.runtime.containers.size).toBe(0);
  expect(world.cell.status().tasks).toBe(0);
  await world.stopAgent();
});

test("keeps a failed task's log as long as its record exists, even across agent restarts", async () => {
  const world = await cellWorld({ images: { job: { exits: { afterMs: 10, code: 3 } } } });
  const { servers, runtime, clock } = world;
  servers.keepsFailures = true;
  servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  await clock.advance(600_000);
  await world.restartAgent();
  await clock.advance(600_000);
  expect(runtime.containers.size).toBe(1);
  servers.tasks.delete('job');
  servers.task({ guid: 'other', image: 'job' });
  await clock.advance(60_000);
  const names = () => [...runtime.containers.values()].map(({ spec }) => spec.identity.guid);
  expect(names()).toEqual(['other']);
  await world.stopAgent();
});

test("removes a failed task's container when the disk is full", async () => {
  const troubles: HostProblem[] = [];
  const lacks: HostProblemSource = { troubles, onChange: () => undefined, containersAreIn: () => undefined };
  const world = await cellWorld({ images: { job: { exits: { afterMs: 10, code: 3 } } }, lacks });
  world.servers.keepsFailures = true;
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  await world.clock.advance(300_000);
  expect(world.runtime.containers.size).toBe(1);
  troubles.push({ code: 'disk.full', ofEngine: true, figure: 128 });
  await world.clock.advance(60_000);
  expect(world.runtime.containers.size).toBe(0);
  await world.stopAgent();
});

test('treats a reused GUID as a new task', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  world.servers.tasks.delete('job');
  await world.clock.advance(1_000);
  world.servers.task({ guid: 'job', image: 'job' });
  await completed(world);
  expect(starts(world)).toBe(2);
  await world.stopAgent();
});

test('a running task is adopted by the next agent, and completed', async () => {
  const world = await cellWorld({ images: { job: { ...job, exits: { afterMs: 60_000, code: 0 } } } });
  world.servers.task({ guid: 'job', image: 'job', resultFile: '/out' });
  await world.until(() => world.runtime.running().length === 1);
  await world.restartAgent();
  await completed(world);
  expect(world.servers.taskOf('job')).toMatchObject({ failed: false, result: 'forty-two\n' });
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});

test('completes a task that exited while the agent was down', async () => {
  const world = await cellWorld({ images: { job: { ...job, exits: { afterMs: 60_000, code: 4 } } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.runtime.running().length === 1);
  await world.stopAgent();
  await world.clock.advance(600_000);
  world.startAgent();
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toBe('Exited with status 4');
  await world.stopAgent();
});

test('holds a result through a long quorum outage', async () => {
  const world = await cellWorld({ images: { job: { ...job, exits: { afterMs: 60_000, code: 0 } } } });
  world.servers.task({ guid: 'job', image: 'job', resultFile: '/out' });
  await world.until(() => world.runtime.running().length === 1);
  await world.stopAgent();
  world.servers.mode('no-quorum');
  world.startAgent();
  await world.clock.advance(1_800_000);
  expect(world.runtime.containers.size).toBe(1);
  world.servers.mode('up');
  await completed(world);
  expect(world.servers.taskOf('job').result).toBe('forty-two\n');
  await world.stopAgent();
});

test('[diego 55] a RUNNING task without a container fails', async () => {
  const world = await cellWorld({ images: { job: { ...job, pullMs: 60_000 } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.servers.taskOf('job').state === 'RUNNING');
  await world.restartAgent();
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toBe('task container does not exist');
  expect(starts(world)).toBe(0);
  await world.stopAgent();
});

test('fails the task if the agent restarts between creating and starting its container', async () => {
  const world = await cellWorld({ images: { job: { ...job, startMs: 60_000 } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.runtime.containers.size === 1);
  await world.restartAgent();
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toBe('agent restarted before the task started');
  expect(starts(world)).toBe(0);
  await world.until(() => world.runtime.containers.size === 0);
  await world.stopAgent();
});

test('fails the task without retrying if the engine goes down mid-launch', async () => {
  const world = await cellWorld({ images: { job: { ...job, createMs: 2_000 } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.clock.advance(1_000);
  world.runtime.fault('down');
  await world.clock.advance(60_000);
  expect(world.servers.taskOf('job').state).toBe('RUNNING');
  world.runtime.fault('none');
  await completed(world);
  expect(world.servers.taskOf('job').failureReason).toMatch(/^failed to run container: ./);
  await world.stopAgent();
  expect(starts(world)).toBe(0);
});

test('allows another attempt if the engine goes down before the container is created', async () => {
  const world = await cellWorld({ images: { job: { ...job, pullMs: 2_000 } } });
  world.servers.task({ guid: 'job', image: 'job' });
  await world.clock.advance(1_000);
  world.runtime.fault('down');
  await world.clock.advance(60_000);
  expect(world.servers.taskOf('job')).toMatchObject({ state: 'RUNNING', rejectionCount: 0 });
  world.runtime.fault('none');
  await world.until(() => world.servers.taskOf('job').rejectionCount === 1);
  expect(world.servers.taskOf('job').rejectionReason).toContain(
    'lost the connection to the container engine',
  );
  await world.stopAgent();
});

test('runs each of 100 concurrent tasks exactly once', async () => {
  const world = await cellWorld({ images: { job } });
  for (let i = 0; i < 100; i++) world.servers.task({ guid: `job-${i}`, image: 'job' });
  await world.until(() => [...world.servers.tasks.values()].every(({ state }) => state === 'COMPLETED'));
  expect([...world.servers.tasks.values()].filter(({ failed }) => failed)).toEqual([]);
  expect(starts(world)).toBe(100);
  await world.stopAgent();
});

test('makes a new attempt when a task is reassigned after a rejected one', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.mode('no-quorum');
  const task = world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.servers.count('startTask') > 0);
  const { cellId: _none, ...waiting } = world.servers.taskOf(task.guid);
  world.servers.tasks.set(task.guid, waiting);
  world.servers.mode('up');
  const refused = world.servers.count('startTask');
  await world.until(() => world.servers.count('startTask') > refused);
  await world.clock.advance(10);
  world.servers.reassign('job');
  await completed(world);
  expect(world.servers.taskOf('job').failed).toBe(false);
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});

test('runs a rejected attempt once if a duplicate of its request was granted', async () => {
  const world = await cellWorld({ images: { job } });
  world.servers.mode('no-quorum');
  const task = world.servers.task({ guid: 'job', image: 'job' });
  await world.until(() => world.servers.count('startTask') > 0);
  const attempt =
    (world.servers.received.at(-1)?.params as { readonly attempt: string } | undefined)?.attempt ?? '';
  const { cellId: _none, ...waiting } = world.servers.taskOf(task.guid);
  world.servers.tasks.set(task.guid, waiting);
  world.servers.mode('up');
  const refused = world.servers.count('startTask');
  await world.until(() => world.servers.count('startTask') > refused);
  await world.clock.advance(10);
  world.servers.grant('job', attempt);
  await completed(world);
  expect(world.servers.taskOf('job')).toMatchObject({ failed: false, attempt });
  expect(starts(world)).toBe(1);
  await world.stopAgent();
});
