/** Tests services that must exit, and services that may. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  stepsOf,
} from '../../../test/kit/applications/application-world.ts';
import { endingOf } from '../../model/one-shot.ts';
import { instanceProblems } from '../workloads/problems.ts';

const job = (run: string, completes: 'must' | 'may' = 'must') =>
  buildShop([buildService('job', { run, completes })]);
const guid = 'shop_job';

test.each([
  ['must', { code: 'exited', status: 0 }, 'completed'],
  ['must', { code: 'exited', status: 255, isUnseen: true }, 'failed'],
  ['must', { code: 'vanished' }, 'failed'],
  ['must', { code: 'image-unreachable' }, undefined],
  ['may', { code: 'exited', status: 0 }, 'completed'],
  ['may', { code: 'exited', status: 0, isUnseen: true }, undefined],
  ['may', { code: 'exited', status: 1 }, undefined],
  [undefined, { code: 'exited', status: 0 }, undefined],
] as const)('%s with %o ends as %s', (completes, cause, ending) => {
  expect(endingOf({ completes }, cause)).toBe(ending);
});

test.each([
  [{ code: 'exited', status: 0 }, 'completed'],
  [{ code: 'exited', status: 1 }, undefined],
  [{ code: 'exited', status: 255, isUnseen: true }, 'failed'],
  [{ code: 'vanished' }, 'failed'],
] as const)('a job with a restart policy and %o ends as %s', (cause, ending) => {
  expect(endingOf({ completes: 'must', restart: {} }, cause)).toBe(ending);
});

test.each([
  [{ code: 'exited', status: 0 }, 'completed'],
  [{ code: 'exited', status: 1 }, 'failed'],
  [{ code: 'out-of-memory', status: 137 }, 'failed'],
  [{ code: 'exited', status: 1, isUnseen: true }, 'failed'],
  [{ code: 'exited', status: 143, isUnseen: true }, undefined],
  [{ code: 'exited', status: 255, isUnseen: true }, undefined],
  [{ code: 'vanished' }, undefined],
  [{ code: 'image-unreachable' }, undefined],
] as const)('restart: "no" with %o ends as %s', (cause, ending) => {
  expect(endingOf({ completes: 'may', noRestart: true }, cause)).toBe(ending);
});

test('restart: "no" runs a failed script once', async () => {
  const world = await ApplicationWorld.begin();
  const view = await world.up(
    buildShop([buildService('job', { run: 'exit 1', completes: 'may', noRestart: true })]),
  );
  expect(view.why).toContain('not retried automatically');
  await world.pass(120_000);
  expect(world.started).toHaveLength(1);
});

test.each([
  ['serve', 'RUNNING', false],
  ['serve', 'RUNNING', true],
  ['exit 0', 'COMPLETED', true],
  ['exit 2', 'CRASHED', true],
])('restart: "no" does not rerun a script when an update of %s fails', async (run, state, stopFirst) => {
  const world = await ApplicationWorld.begin();
  const shop = (command: string) => {
    const service = buildService('job', { run: command, completes: 'may', noRestart: true });
    return buildShop([{ ...service, update: { ...service.update, stopFirst } }]);
  };
  await world.up(shop(run));
  expect((await world.up(shop('exit 1'))).state).toBe('failed');
  await world.pass(120_000);
  expect(world.started).toEqual(['job/0 1', 'job/0 2']);
  expect(world.instance('job')?.state).toBe(state);
});

test('a server with restart: "no" is not waited for, and is replaced when its cell is lost', async () => {
  const world = await ApplicationWorld.begin();
  const view = await world.up(buildShop([buildService('job', { completes: 'may', noRestart: true })]));
  expect(view.state).toBe('up');
  const lost = world.instance('job')?.cellId ?? '';
  await world.setCell(lost, false);
  await world.until(
    () => world.instance('job')?.state === 'RUNNING' && world.instance('job')?.cellId !== lost,
  );
  expect(world.started).toHaveLength(2);
});

test('a restart policy retries a failed job after its delay, up to maxAttempts', async () => {
  const world = await ApplicationWorld.begin();
  const restart = { delayMs: 5_000, maxAttempts: 2 };
  await world.apply(buildShop([buildService('job', { run: 'exit 4', completes: 'must', restart })]));
  await world.until(() => world.instance('job')?.state === 'CRASHED');
  await world.pass(3_000);
  expect(world.started).toHaveLength(1);
  expect((await world.ended()).why).toContain('not restarting');
  await world.pass(120_000);
  expect(world.started).toHaveLength(3);
  expect(JSON.stringify(await world.call('why', { params: { guid } }))).toContain(
    'because of its restart policy',
  );
});

test('a restart policy does not repeat a job whose cell is lost', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(buildShop([buildService('job', { run: 'work', completes: 'must', restart: {} })]));
  await world.until(() => world.instance('job')?.state === 'RUNNING');
  await world.setCell(world.instance('job')?.cellId ?? '', false);
  expect((await world.ended()).why).toContain('not retried automatically');
  await world.pass(60_000);
  expect(world.started).toHaveLength(1);
});

test('a completed job is healthy, and reruns only after an update or a restart', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(job('exit 0'));
  await world.pass(60_000);
  expect(world.started).toEqual(['job/0 1']);
  expect((await world.call('why', { params: { guid } })).summary).toBe('it has completed');
  expect((await world.call('getLrp', { params: { guid } })).counts).toMatchObject({
    completed: 1,
    crashed: 0,
  });
  expect((await world.call('status', {})).lrps).toMatchObject({
    instancesDesired: 0,
    completed: 1,
    crashed: 0,
  });
  expect(stepsOf(await world.up(job('exit 0 again')))).toEqual(['job update done']);
  await world.call('restart', { body: { lrps: [{ guid }] } });
  await world.pass(10_000);
  expect(world.started).toEqual(['job/0 1', 'job/0 2', 'job/0 2']);
  expect(world.instance('job')?.state).toBe('COMPLETED');
});

test('a failed job update does not rerun the old definition', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(job('exit 0'));
  expect(stepsOf(await world.up(job('exit 4')))).toEqual(['job update failed']);
  await world.pass(60_000);
  expect(world.started).toEqual(['job/0 1', 'job/0 2']);
  expect(world.instance('job')).toMatchObject({ state: 'COMPLETED', completed: { definition: 1 } });
});

test('a failed job is not retried until the next deployment', async () => {
  const world = await ApplicationWorld.begin();
  expect(stepsOf(await world.up(job('exit 4')))).toEqual(['job create failed']);
  await world.pass(60_000);
  expect(world.started).toHaveLength(1);
  expect(stepsOf(await world.up(job('exit 4')))).toEqual(['job repeat failed']);
  expect(world.started).toHaveLength(2);
});

test('a job whose cell is lost reruns only after a new plan is applied', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(job('work'));
  await world.until(() => world.instance('job')?.state === 'RUNNING');
  const lost = world.instance('job')?.cellId ?? '';
  await world.setCell(lost, false);
  expect((await world.ended()).why).toBe(`job: ${lost} is down; not retried automatically`);
  await world.pass(60_000);
  expect(world.started).toHaveLength(1);
  expect((await world.plan(job('work'))).services[0]?.differences).toEqual([
    { field: 'shop_job/0', before: `lost with ${lost}`, after: 'runs again' },
  ]);
  await world.apply(job('work'));
  await world.until(() => world.started.length === 2);
});

test('a drain waits for a running job', async () => {
  const world = await ApplicationWorld.begin();
  await world.apply(job('work'));
  await world.until(() => world.instance('job')?.state === 'RUNNING');
  await world.call('drainCell', { params: { id: world.instance('job')?.cellId ?? '' }, body: {} });
  await world.pass(20_000);
  expect([world.started, world.stopped]).toEqual([['job/0 1'], []]);
});

test('a server without a restart policy is rescheduled as usual, but not replaced by a version that exits immediately', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(job('serve', 'may'));
  await world.setCell(world.instance('job')?.cellId ?? '', false);
  await world.until(() => world.started.length === 2 && world.instance('job')?.state === 'RUNNING');
  expect(stepsOf(await world.up(job('exit 0', 'may')))).toEqual(['job update failed']);
  expect([world.instance('job')?.state, world.stopped.filter((one) => one.endsWith(' 1'))]).toEqual([
    'RUNNING',
    [],
  ]);
});

test.each([
  ['its first run', [], ['job/0 1']],
  ['a rerun', ['exit 4'], ['job/0 1', 'job/0 1']],
  ['an update', ['exit 0'], ['job/0 1', 'job/0 2']],
])(
  'a job does not run twice if the leader starts %s and crashes before recording it',
  async (_, runs, all) => {
    const world = await ApplicationWorld.begin();
    for (const run of runs) await world.up(job(run));
    const last = world.state.applications.get('shop');
    let unnoted = last;
    world.server.replica.subscribe((_touched, { applications }) => {
      if (unnoted === last) unnoted = applications.get('shop');
    });
    await world.apply(job('exit 4'));
    expect(unnoted?.value.apply.steps).toMatchObject([{ state: 'waiting' }]);
    await world.ended();
    await world.server.put(unnoted?.key ?? '', JSON.stringify(unnoted?.value));
    await world.elect();
    expect((await world.ended()).state).toBe('failed');
    expect(world.started).toEqual(all);
  },
);

test('a failed update does not claim that the previous version is running if it never started', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('web', { memoryMb: 9_000 })]));
  const { apply } = await world.up(buildShop([buildService('web', { run: 'exit 1' })]));
  expect(apply.steps[0]?.text).toContain('the previous version is not running either');
});

test('a service that has failed permanently is not shown as retrying, and the hint suggests a restart', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('job', { run: 'exit 1', completes: 'may', noRestart: true })]));
  expect(JSON.stringify(instanceProblems(world.state))).toMatch(/^(?!.*retrying).*1 instance crashed/);
  const { instances } = await world.call('why', { params: { guid }, query: {} });
  expect(instances[0]?.hint).toContain('To run it again: skep restart shop_job');
});

test('selecting a completed service does not rerun it, and the plan explains how to', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(job('exit 0'));
  expect((await world.plan(job('exit 0'))).warnings).toEqual([]);
  const body = { spec: job('exit 0'), only: ['job'] };
  expect(await world.call('planApplication', { params: { name: 'shop' }, body })).toMatchObject({
    hasChanges: false,
    warnings: ['job has already completed and will not run again. To run it: skep restart shop_job'],
  });
});
