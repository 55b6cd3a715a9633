/**
 * Runs one step tree repeatedly, killing the agent or the whole cell at a different point each time: after a progress
 * write, a step start, a signal, a transfer or a log line.
 */
import { expect, test } from 'vitest';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { TaskGuid } from '../../src/model/ids.ts';
import type { Step } from '../../src/model/step-tree.ts';
import { taskSpecSchema } from '../../src/model/task.ts';
import { operations } from '../../src/server/http/operations.ts';
import { longTest } from '../kit/long-run.ts';
import { codependent, parallel, serial, timeout, tried } from '../kit/steps/steps.ts';
import { call, Scenario } from './scenario.ts';

const run = (path: string, ms = 100, status = 0): Step => ({
  kind: 'run',
  path,
  args: [`${ms}`, `${status}`],
});
const setup = serial({ kind: 'download', from: 'http://files/app', to: '/app' }, run('prepare'));
const main = serial(
  { kind: 'emitProgress', startMessage: 'begins', action: parallel(run('a'), run('b', 300)) },
  tried(timeout(500, run('slow', 1e6))),
  tried(codependent(run('c'), run('d', 1e6))),
  // Finishes within its timeout, even if no agent is running to observe it.
  timeout(2_000, run('quick')),
  { kind: 'upload', from: '/out', to: 'http://files/out' },
  run('last'),
);
const order = [
  'download /app',
  'run prepare',
  'run a',
  'run b',
  'run quick',
  'upload /out',
  'run last',
  'end 0',
];
const small = { image: 'web', memoryMb: 10, diskMb: 10 };

type Death = 'agent' | 'cell';

/**
 * Returns whether anything was killed. It restarts after 3 s or, for a cell, sometimes only after it is considered
 * lost.
 */
async function strike(
  scenario: Scenario,
  death: Death,
  count: number,
  story: () => Promise<void>,
): Promise<boolean> {
  let [hasDied, isOver] = [false, false];
  const { hosts } = scenario.cluster;
  for (const host of hosts) host.dieAfterEngineCalls(count);
  const look = (): void => {
    const dead = hosts.find(({ agent }) => agent === undefined);
    if (dead === undefined) return void (isOver || scenario.after(20, look));
    hasDied = true;
    for (const host of hosts) host.dieAfterEngineCalls(Number.POSITIVE_INFINITY);
    if (death === 'cell') dead.lose();
    scenario.after(death === 'cell' && count % 2 === 0 ? 20_000 : 3_000, () => dead.startAgent());
  };
  look();
  await story();
  isOver = true;
  return hasDied;
}

function apiOf({ leader }: Scenario) {
  if (leader.running === undefined) throw new Error('no server to ask');
  return leader.running.api;
}

const doneIn = (scenario: Scenario) => scenario.cluster.hosts.flatMap(({ steps }) => steps.done);

async function killAtEachPointOfATask(death: Death): Promise<void> {
  let [count, successes] = [0, 0];
  for (let hasDied = true; hasDied; ) {
    const scenario = await Scenario.open({ servers: 1, cells: 2 });
    const api = apiOf(scenario);
    const task = () => api.replica.state.tasks.get('job' as TaskGuid)?.value;
    hasDied = await strike(scenario, death, ++count, async () => {
      const body = taskSpecSchema.parse({ ...small, guid: 'job', setup, main });
      await scenario.asked(operations.desireTask(api, { body }, call));
      await scenario.until(() => task()?.state === 'COMPLETED', 300_000);
    });
    const { failed, failureReason } = task() ?? {};
    await scenario.advance(death === 'cell' ? 22_000 : 4_000);
    const all = doneIn(scenario).map(({ what }) => what);
    // An interrupted download is repeated before the next step.
    const done = all.filter((what, at) => !(what.startsWith('download') && all[at + 1] === what));
    expect(done, `${death} dies at ${count}`).toEqual([...new Set(done)]);
    if (failed === false) {
      successes += 1;
      expect(done.filter((what) => order.includes(what)).toSorted()).toEqual(order.toSorted());
      expect(done.filter((what) => order.slice(4).includes(what))).toEqual(order.slice(4));
    } else if (death === 'agent')
      expect(failureReason).toMatch(/before the task started|may not have been delivered/);
  }
  expect(count).toBeGreaterThan(20);
  if (death === 'agent') expect(successes).toBeGreaterThanOrEqual(count - 3);
}

test('a task continues without repeating a step if the agent dies between any two steps', () =>
  killAtEachPointOfATask('agent'));

longTest('a task repeats no step if the cell dies between any two steps', () =>
  killAtEachPointOfATask('cell'),
);

longTest('an instance runs after one complete setup if the agent or cell dies during setup', async () => {
  for (const death of ['agent', 'cell'] as const) {
    for (let [count, hasDied] = [1, true]; hasDied; count++) {
      const scenario = await Scenario.open({ servers: 1, cells: 2 });
      hasDied = await strike(scenario, death, count, async () => {
        const body = desiredLrpSpecSchema.parse({ ...small, guid: 'web', setup });
        await scenario.asked(operations.desireLrp(apiOf(scenario), { body }, call));
        await scenario.advance(40_000);
      });
      expect(scenario.running).toHaveLength(1);
      const [{ cellId, containerId, crashCount } = {}] = scenario.running;
      const own = scenario.host(cellId).steps.done.filter((one) => one.containerId === containerId);
      expect(own.map(({ what }) => what).join()).toMatch(/^(download \/app,){1,2}run prepare,end command$/);
      if (death === 'agent') expect(crashCount).toBe(0);
      if (count === 1) expect(hasDied).toBe(true);
    }
  }
});

async function runningTask(more: object) {
  const scene = await Scenario.open({ servers: 1, cells: 1 });
  const body = taskSpecSchema.parse({ ...small, guid: 'job', ...more });
  await scene.asked(operations.desireTask(apiOf(scene), { body }, call));
  await scene.until(() => doneIn(scene).length > 0, 60_000);
  const task = () => apiOf(scene).replica.state.tasks.get('job' as TaskGuid)?.value;
  return { scene, task, host: scene.host(task()?.cellId ?? '') };
}

test.each([
  ['its command', { setup: run('first', 5_000) }],
  ['a step', { main: serial(run('first', 5_000), run('second')) }],
])('a task that was cancelled while its agent stalled does not start %s', async (_what, steps) => {
  const { scene, host } = await runningTask(steps);
  host.agent?.process.pause();
  await scene.advance(30_000);
  await scene.asked(operations.cancelTask(apiOf(scene), { params: { guid: 'job' as TaskGuid } }, call));
  host.agent?.process.resume();
  await scene.advance(30_000);
  expect([doneIn(scene).map(({ what }) => what), host.engine.running()]).toEqual([['run first'], []]);
});

test('a task that finished in time succeeds, even if its time limit passed while the agent was stalled', async () => {
  const { scene, host, task } = await runningTask({ setup: run('first'), timeLimitMs: 30_000 });
  await scene.advance(2_000);
  host.agent?.process.pause();
  host.engine.exit(host.engine.running()[0]?.id ?? '', 0);
  await scene.advance(45_000);
  host.agent?.process.resume();
  await scene.until(() => task()?.state === 'COMPLETED', 60_000);
  expect(task()).toMatchObject({ failed: false, exitCode: 0 });
});
