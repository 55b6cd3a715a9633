/**
 * Tests restarts, updates and rollbacks of real instances under HTTP load. No request may fail, and a change must
 * continue after the client that started it exits.
 */
import { spawn } from 'node:child_process';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import type { LrpView } from '../../../src/api/endpoints.ts';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { skepProgram } from '../../kit/program.ts';
import { type HttpLoad, readyOf, startHttpLoad } from '../../kit/routes/http-load.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let load: HttpLoad;
const count = 4;

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1 });
  const httpd = ['--', '/bin/busybox', 'httpd', '-f', '-p', '8080', '-h', '/etc'];
  const flags = ['-n', String(count), '-p', '8080', '--check', 'tcp:8080'];
  const made = await cluster.skep(['run', 'web', testImage, ...flags, ...httpd]);
  expect(made, made.stderr).toMatchObject({ code: 0 });
});
afterAll(() => cluster?.stop());
beforeEach(() => {
  load = startHttpLoad(async () => readyOf(await instances(), '/passwd'));
});
afterEach(() => load.stop());

const signal = new AbortController().signal;
const params = { guid: 'web' as ProcessGuid };
const viewOf = () => cluster.client().call('getLrp', { params }, { signal });
const instances = async (): Promise<ActualLrp[]> =>
  (await cluster.client().call('listInstances', { query: { guid: 'web' } }, { signal })).rows;
const containersNow = async () => new Set((await cluster.containers()).map(({ id }) => id));

/** Waits until the rollout has ended and the last old instance has stopped. */
async function ended(id: string | undefined): Promise<NonNullable<LrpView['rollout']>> {
  const rollout = await eventually('it has ended', async () => {
    const now = (await viewOf()).rollout;
    if (now?.endedAt === undefined || (id !== undefined && now.id !== id))
      throw new Error(JSON.stringify(now));
    return now;
  });
  await eventually('only the replacements are left', async () => {
    expect(await instances()).toHaveLength(count);
    expect(await cluster.containers()).toHaveLength(count);
  });
  return rollout;
}

/** Checks that no request failed, after waiting for enough requests in case the change was quick. */
async function failedNothing(): Promise<void> {
  await eventually('clients have asked often', async () => {
    expect(load.asked).toBeGreaterThan(5 * count);
  });
  await load.stop();
  expect(load.failed).toEqual([]);
  expect(load.least).toBeGreaterThanOrEqual(count);
}

/** Shorter waits than an operator would use. */
const quick = { steadyMs: 500, watchMs: 3_000 } as const;
const update = (change: Record<string, unknown>) =>
  cluster.client().call('startUpdate', { params, body: { change, ...quick } as never }, { signal });

/** Starts `skep restart` and kills it when it reaches the second instance. */
async function killedClient(): Promise<void> {
  const [program, ...args] = skepProgram;
  const env = { ...process.env, SKEP_SERVER: cluster.agents[0]?.api, NO_COLOR: '1' };
  const client = spawn(program, [...args, 'restart', 'web'], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const exit = new Promise((resolve) => client.once('exit', (_code, by) => resolve(by)));
  let said = '';
  client.stderr.on('data', (data: Buffer) => {
    said += data.toString();
    if (said.includes('web/1 is being replaced')) client.kill('SIGKILL');
  });
  expect(await exit, said).toBe('SIGKILL');
}

test('a restart continues after its client is killed, with no failed requests', async () => {
  const old = await containersNow();
  await killedClient();
  const rollout = await ended(undefined);
  expect(rollout).toMatchObject({ done: count, of: count });
  expect(rollout).not.toHaveProperty('problem');
  expect([...(await containersNow())].filter((id) => old.has(id))).toEqual([]);
  await failedNothing();
  const events = await cluster.skep(['events', 'web']);
  expect(events.stdout).toMatch(
    /restart of 4 instances, 1 at a time[\s\S]*finished: 4 of 4 instances replaced/,
  );
});

test('an update moves all instances to the new definition, with no failed requests', async () => {
  const old = await containersNow();
  const { id, definition, fields } = await update({ env: [{ name: 'COLOUR', value: 'blue' }] });
  expect([definition, fields]).toEqual([2, ['env']]);
  const rollout = await ended(id);
  expect(rollout).toMatchObject({ from: 1, to: 2, done: count, of: count });
  expect(rollout).not.toHaveProperty('problem');
  expect((await instances()).map((one) => one.definition)).toEqual(Array(count).fill(2));
  expect([...(await containersNow())].filter((container) => old.has(container))).toEqual([]);
  await failedNothing();
  expect(await update({ env: [{ name: 'COLOUR', value: 'blue' }] })).toMatchObject({
    definition: 2,
    fields: [],
  });
});

test('a crashing definition is rolled back automatically without stopping old instances', async () => {
  const old = await containersNow();
  const { id } = await update({ action: { kind: 'run', args: ['/bin/busybox', 'false'] } });
  const rollout = await ended(id);
  expect(rollout.problem).toMatchObject({
    code: 'crashed',
    text: expect.stringMatching(/exited with status 1/i),
  });
  expect((await viewOf()).desired).toMatchObject({ generation: 2, env: [{ name: 'COLOUR', value: 'blue' }] });
  expect(await containersNow()).toEqual(old);
  await failedNothing();
});

test('an update to a missing image reports it without stopping old instances', async () => {
  const old = await containersNow();
  const { id } = await update({ image: 'localhost:1/skep-test/missing:1' });
  const rollout = await ended(id);
  expect(rollout.problem?.text).toContain('localhost:1/skep-test/missing');
  expect(await containersNow()).toEqual(old);
  await failedNothing();
});
