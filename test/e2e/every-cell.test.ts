/**
 * Tests an every-cell LRP on a real cluster as cells join, fail, return and are cordoned, drained and forgotten, and
 * through a rolling update. Each test builds on the previous one.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { CellId, ProcessGuid } from '../../src/model/ids.ts';
import { type DockerContainer, type E2eCluster, e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
const signal = new AbortController().signal;
const params = { guid: 'shipper' as ProcessGuid };
const sleep = ['--', '/bin/busybox', 'sleep', '100000'];
const cellNames = (): string[] => cluster.agents.map(({ name }) => name);
const agentAt = (place: number) => cluster.agents.at(place) as (typeof cluster.agents)[number];

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 4, servers: 1 });
});
afterAll(() => cluster?.stop());

const running = async (): Promise<DockerContainer[]> =>
  (await cluster.containers()).filter((one) => one.running && one.instance.startsWith('shipper/'));
const runsOn = async (): Promise<string[]> => (await running()).map(({ cell }) => cell).sort();
const shownAs = async (text: RegExp): Promise<void> =>
  eventually(`skep ps shows ${text}`, async () => {
    expect((await cluster.skep(['ps'])).stdout).toMatch(text);
  });

async function lose(place: number): Promise<string> {
  const agent = agentAt(place);
  await cluster.kill(agent, 'SIGKILL');
  await eventually('the cell is lost', async () => {
    const { rows } = await cluster.client().call('listCells', { query: {} }, { signal });
    expect(rows.map(({ presence }) => presence.cellId)).not.toContain(agent.name);
  });
  return agent.name;
}

test('runs on every cell, including one that joins later', async () => {
  const late = await lose(3);
  const forgotten = await cluster.skep(['cell', 'forget', late]);
  expect(forgotten, forgotten.stderr).toMatchObject({ code: 0 });
  const made = await cluster.skep([
    'run',
    'shipper',
    testImage,
    '--every-cell',
    '-m',
    '8',
    '--stop-grace',
    '1s',
    ...sleep,
  ]);
  expect(made, made.stderr).toMatchObject({ code: 0, stdout: 'shipper: 3 of 3 ready\n' });
  expect(await runsOn()).toEqual(cellNames().slice(0, 3));
  cluster.start(agentAt(3));
  await shownAs(/shipper +4\/4 +(running|updating)/);
  expect(await runsOn()).toEqual(cellNames());
});

test('cannot be scaled', async () => {
  const scaled = await cluster.skep(['scale', 'shipper', '2']);
  expect(scaled).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('shipper runs one instance on every eligible host'),
  });
});

test("does not reschedule a lost cell's instance, and keeps its container when the cell returns", async () => {
  const before = await running();
  const lost = await lose(2);
  await shownAs(/shipper +3\/4 +(updating, )?1 away/);
  const why = await cluster.skep(['why', 'shipper']);
  expect(why.stdout).toContain(`waiting for its host ${lost}`);
  cluster.start(agentAt(2));
  await shownAs(/shipper +4\/4 +(running|updating)/);
  expect(await running()).toEqual(before);
});

test('an update stops each old instance first, and skips a cordoned cell until it is uncordoned', async () => {
  const [first = ''] = cellNames();
  const id = first as CellId;
  await cluster.client().call('cordonCell', { params: { id }, body: {} }, { signal });
  const change = { env: [{ name: 'ROUND', value: '2' }] };
  const body = { change, steadyMs: 200, watchMs: 500 };
  await cluster.client().call('startUpdate', { params, body }, { signal });
  const definitions = async (): Promise<(number | undefined)[]> => {
    const on = await runsOn();
    expect(new Set(on).size).toBe(on.length);
    const { rows } = await cluster.client().call('listInstances', { query: params }, { signal });
    return rows.filter(({ state }) => state === 'RUNNING').map(({ definition }) => definition);
  };
  await eventually('the update has ended', async () => {
    expect(await definitions()).toEqual([1, 2, 2, 2]);
    const { rollout } = await cluster.client().call('getLrp', { params }, { signal });
    expect(rollout).toMatchObject({ phase: 'ended', done: 3, of: 3 });
  });
  await cluster.client().call('uncordonCell', { params: { id } }, { signal });
  await eventually('the last one follows', async () => {
    expect(await definitions()).toEqual([2, 2, 2, 2]);
  });
});

test('a drain stops the instance last, and undrain restores it', async () => {
  const cell = agentAt(1).name;
  const flags = ['-n', '4', '--max-per-cell', '2', '-m', '8', '--stop-grace', '1s'];
  const web = await cluster.skep(['run', 'web', testImage, ...flags, ...sleep]);
  expect(web, web.stderr).toMatchObject({ code: 0 });
  const draining = cluster.skep(['cell', 'drain', cell]);
  const seen = new Set<string>();
  let isOver = false;
  const over = draining.finally(() => (isOver = true));
  while (!isOver) {
    const here = (await cluster.containers({ cell })).filter((one) => one.running);
    seen.add([...new Set(here.map(({ instance }) => instance.replace(/\/.*/, '')))].sort().join());
  }
  expect(await over).toMatchObject({ code: 0 });
  expect([...seen]).not.toContain('web');
  expect(await cluster.containers({ cell })).toEqual([]);
  await shownAs(/shipper +3\/3 +(running|updating)/);
  expect((await cluster.skep(['cell', 'undrain', cell])).code).toBe(0);
  await shownAs(/shipper +4\/4 +(running|updating)/);
});

test('switches to a fixed count and back without restarting containers', async () => {
  const before = await running();
  const update = async (...flags: string[]) => {
    const done = await cluster.skep(['update', 'shipper', '-y', ...flags]);
    expect(done, done.stderr).toMatchObject({ code: 0 });
    return done;
  };
  await update('--no-every-cell', '-n', '2');
  await eventually('one has stopped', async () => expect(await running()).toHaveLength(2));
  const kept = await running();
  expect(before).toEqual(expect.arrayContaining(kept));
  expect((await update('--every-cell')).stdout).toBe('shipper: 4 of 4 ready\n');
  expect(await running()).toEqual(expect.arrayContaining(kept));
  expect(await runsOn()).toEqual(cellNames());
});

test('stops waiting for a lost cell once it is forgotten', async () => {
  const lost = await lose(3);
  await shownAs(/shipper +3\/4 +(updating, )?1 away/);
  await eventually('the other instances are replaced', async () => {
    const forgotten = await cluster.skep(['cell', 'forget', lost]);
    expect(forgotten, forgotten.stderr).toMatchObject({ code: 0 });
  });
  await shownAs(/shipper +3\/3 +(running|updating)/);
});
