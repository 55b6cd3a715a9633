/**
 * One tree runs again and again. Each time its agent or its whole cell dies after another change: a write of its progress,
 * the start of a step, a signal, a transfer, a line of the log.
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
  // It ends in time, also when no agent sees that.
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

/** Returns whether somebody died. What dies comes back after 3 s, or a cell after it counted as lost. */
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
    // A download that was cut off is done again before anything follows it.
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

test('the agent dies between any two steps: the task continues, and no step runs twice', () =>
  killAtEachPointOfATask('agent'));

longTest('the cell dies between any two steps: no step of the task runs twice', () =>
  killAtEachPointOfATask('cell'),
);

longTest(
  'the agent or the cell dies during a set-up: the instance runs in the end, after one whole set-up',
  async () => {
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
  },
);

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
])('a task that was cancelled while its agent stalled does not begin %s', async (_what, steps) => {
  const { scene, host } = await runningTask(steps);
  host.agent?.process.pause();
  await scene.advance(30_000);
  await scene.asked(operations.cancelTask(apiOf(scene), { params: { guid: 'job' as TaskGuid } }, call));
  host.agent?.process.resume();
  await scene.advance(30_000);
  expect([doneIn(scene).map(({ what }) => what), host.engine.running()]).toEqual([['run first'], []]);
});

test('a task that ended in time has succeeded, although its limit passed while the agent was away', async () => {
  const { scene, host, task } = await runningTask({ setup: run('first'), timeLimitMs: 30_000 });
  await scene.advance(2_000);
  host.agent?.process.pause();
  host.engine.exit(host.engine.running()[0]?.id ?? '', 0);
  await scene.advance(45_000);
  host.agent?.process.resume();
  await scene.until(() => task()?.state === 'COMPLETED', 60_000);
  expect(task()).toMatchObject({ failed: false, exitCode: 0 });
});
