/** Scheduled jobs on the real cells of the simulation. */
import { expect, test } from 'vitest';
import { unpackFrame } from '../../src/api/cells/stream-frames.ts';
import { routes } from '../../src/api/endpoints.ts';
import type { ProcessGuid, TaskGuid } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import { scheduleView } from '../../src/server/schedules/view.ts';
import { longTest } from '../kit/long-run.ts';
import { call, Scenario } from './scenario.ts';
import { firstApplicationSeed, report, simulate } from './simulate.ts';

const params = { name: 'night' };
const inside = { kind: 'in', service: 'lrp1', args: ['dump'] };

async function scenarioWith(job: object, more: object = {}) {
  const scene = await Scenario.open({ cells: 2 });
  await scene.run(1);
  const api = () => scene.leader.running?.api ?? expect.unreachable();
  const body = routes.setSchedule.body.parse({ cron: 'daily 03:00', job, ...more });
  await scene.asked(operations.setSchedule(api(), { params, body }, call));
  await scene.asked(operations.runSchedule(api(), { params }, call));
  const run = () => {
    const { state } = api().replica;
    return scheduleView(state, state.schedules.get('night')?.value ?? expect.unreachable(), scene.now)
      .runs[0];
  };
  await scene.until(() => run()?.state === 'running', 10_000);
  await scene.advance(1_000);
  const host = scene.host(run()?.cellId);
  const task = () => api().replica.state.tasks.get(run()?.task as TaskGuid)?.value;
  const log = async (): Promise<string[]> => {
    const request = {
      kind: 'logs',
      instanceGuid: task()?.attempt ?? '',
      follow: false,
      previous: false,
    } as const;
    const lines: string[] = [];
    const read = async (): Promise<void> => {
      for await (const data of (await api().dispatcher.openStream(host.cellId, request, call)).messages) {
        const frame = typeof data === 'string' ? undefined : unpackFrame(data);
        const said = JSON.parse(new TextDecoder().decode(frame?.payload));
        if (frame?.channel !== 'control' || said.kind === 'error') lines.push(said.text ?? said.message);
      }
    };
    await scene.asked(read());
    return lines;
  };
  const execs = () => host.engine.calls.filter((one) => one.startsWith('exec ')).length;
  return { scene, host, run, task, log, execs, process: host.engine.processes.at(-1) };
}

test('a job inside an instance survives a leader failure, and its output survives an agent restart', async () => {
  const { scene, host, run, log, execs, process } = await scenarioWith(inside);
  process?.say('dumping\n');
  scene.leader.kill();
  await scene.until(() => scene.leads, 10_000);
  await scene.advance(5_000);
  expect([run()?.state, await log()]).toEqual(['running', ['dumping']]);
  process?.say('done');
  process?.endInput();
  await scene.until(() => run()?.state === 'succeeded', 10_000);
  host.killAgent();
  host.startAgent();
  await scene.advance(5 * 60_000);
  expect([run()?.exitCode, await log(), execs()]).toEqual([0, ['dumping', 'done'], 1]);
});

test('the cell stops a command at its time limit and keeps its output', async () => {
  const { scene, run, task, process } = await scenarioWith(inside, { timeLimitMs: 30_000 });
  process?.say('slow\n');
  await scene.until(() => run()?.state === 'failed', 60_000);
  expect([run()?.reason, task()?.result]).toEqual(['it reached its time limit', 'slow\n']);
  expect(process?.signals).toEqual(['SIGTERM', 'SIGKILL']);
});

test('a cancelled command is stopped and not reported as failed', async () => {
  const { scene, run, process } = await scenarioWith(inside);
  const api = scene.leader.running?.api ?? expect.unreachable();
  await scene.asked(operations.cancelTask(api, { params: { guid: run()?.task as TaskGuid } }, call));
  await scene.advance(1_000);
  expect([run()?.state, process?.signals[0]]).toEqual(['cancelled', 'SIGTERM']);
});

test.each([0, 30_000])(
  'an agent that was down for %i ms stops the command and does not rerun it',
  async (ms) => {
    const { scene, host, run, execs } = await scenarioWith(inside);
    const ends = () => host.engine.calls.filter((one) => one.startsWith('endExecs')).length;
    host.killAgent();
    await scene.advance(ms);
    host.startAgent();
    await scene.advance(10_000);
    expect(run()?.reason).toContain(ms === 0 ? 'the agent restarted while' : 'cell disappeared');
    // One of the two calls cleans up leftover consoles.
    expect([execs(), ends()]).toEqual([1, 2]);
  },
);

test('a run fails with a reason if its instance stops', async () => {
  const { scene, host, run, process } = await scenarioWith(inside);
  host.engine.exit(host.engine.running()[0]?.id ?? '', 1);
  await process?.kill('SIGKILL');
  await scene.until(() => run()?.state === 'failed', 10_000);
  expect(run()?.reason).toContain('lrp1/0 stopped before the command');
});

test('the time limit stops the container of a job', async () => {
  const like = { kind: 'like', service: 'lrp1', change: {} };
  const { scene, host, run } = await scenarioWith(like, { timeLimitMs: 30_000 });
  const jobs = () => host.engine.running().filter(({ spec }) => spec.identity.kind === 'task');
  expect(jobs()).toHaveLength(1);
  await scene.advance(45_000);
  expect([run()?.reason, jobs()]).toEqual(['it reached its time limit', []]);
});

test.each([
  [30_000, 'running', 1],
  [120_000, 'failed', 0],
])('after the agent was down for %i ms, a run in its own container is %s', async (ms, state, count) => {
  const { scene, host, run } = await scenarioWith({ kind: 'like', service: 'lrp1', change: {} });
  host.killAgent();
  await scene.advance(ms);
  host.startAgent();
  await scene.advance(120_000);
  const jobs = host.engine.running().filter(({ spec }) => spec.identity.kind === 'task');
  expect([run()?.state, jobs.length]).toEqual([state, count]);
});

test('a manually started task also survives an agent restart', async () => {
  const scenario = await Scenario.open({ cells: 2 });
  const api = scenario.leader.running?.api ?? expect.unreachable();
  await scenario.run(1);
  const like = { params: { guid: 'lrp1' as ProcessGuid }, body: { guid: 'once' as TaskGuid } };
  await scenario.asked(operations.desireTaskLike(api, like, call));
  const task = () => api.replica.state.tasks.get('once' as TaskGuid)?.value;
  await scenario.until(() => task()?.state === 'RUNNING', 10_000);
  await scenario.advance(1_000);
  const host = scenario.host(task()?.cellId);
  host.killAgent();
  await scenario.advance(30_000);
  host.startAgent();
  await scenario.advance(120_000);
  expect(task()).toMatchObject({ state: 'RUNNING', failed: false });
});

test("keeps a successful run's container for its log until the schedule is removed", async () => {
  const { scene, host, run } = await scenarioWith({ kind: 'image', task: { image: 'job' } });
  const jobs = () => [...host.engine.containers.values()].filter(({ spec }) => spec.identity.kind === 'task');
  await scene.advance(5 * 60_000);
  expect([run(), jobs().length]).toMatchObject([{ state: 'succeeded', hasLog: true }, 1]);
  await scene.asked(
    operations.removeSchedule(scene.leader.running?.api ?? expect.unreachable(), { params }, call),
  );
  await scene.advance(60_000);
  expect(jobs()).toEqual([]);
});

for (const [day, seed, slot] of [
  ['spring', firstApplicationSeed + 10, '2027-03-28T01:00'],
  ['autumn', firstApplicationSeed + 11, '2027-10-31T00:30'],
] as const) {
  longTest(
    `under faults, the ${day} clock change yields one 02:30 slot and loses none`,
    async () => {
      const result = await simulate({ seed, minutes: 66 });
      expect(result.failure && report(result, 100)).toBeUndefined();
      const halves = result.lines.filter((line) => line.includes(' of half: '));
      expect(halves).toEqual([expect.stringContaining(slot)]);
      expect(result.lines.filter((line) => line.includes(' of inside: ')).length).toBeGreaterThan(60);
    },
    1_200_000,
  );
}
