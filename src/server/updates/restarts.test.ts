/** Tests restarts over HTTP: starting, validation and progress reporting. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildActual, buildDesired, buildDrained, clusterRecords } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { endRollout } from '../../model/rollout.ts';
import { encode } from '../../store/core/codec.ts';
import { rolloutKey } from '../../store/core/keys.ts';

const [web, db] = ['web', 'db'] as ProcessGuid[] as [ProcessGuid, ProcessGuid];
let server: ApiServer;
let limits: { signal: AbortSignal };
beforeEach(async () => {
  server = await startApiServer();
  limits = { signal: server.signal };
  const running = { cellId: 'a', state: 'RUNNING', routable: true } as const;
  const records = clusterRecords({
    desired: [buildDesired({ instances: 2 }), buildDesired({ guid: 'db' })],
    actual: [
      buildActual(running),
      buildActual({ ...running, index: 1 }),
      buildActual({ ...running, guid: 'db' }),
    ],
    cells: ['a'],
    specs: [buildDrained('a', { instances: 5, at: 1 })],
  });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
});
afterEach(() => server.close());

const begin = (...lrps: { guid: ProcessGuid; indexes?: number[] }[]) =>
  server.client.call('restart', { body: { lrps } }, limits);
const stop = (guid: ProcessGuid) => server.client.call('stopRestart', { params: { guid } }, limits);
const messages = (): string[] => [...server.replica.state.events.values()].map(({ message }) => message);
const changes = async () => (await server.client.call('status', {}, limits)).changes;

test('shows progress in the LRP, the status and the event log until cancelled', async () => {
  const { restarts } = await begin({ guid: web });
  const view = async () => (await server.client.call('getLrp', { params: { guid: web } }, limits)).rollout;
  const expected = { kind: 'restart', id: restarts[0]?.id, done: 0, of: 2, skipped: 0, turns: [], atOnce: 1 };
  expect(await view()).toMatchObject(expected);
  expect(await changes()).toMatchObject([
    { kind: 'drain', name: 'a', done: 2, of: 5 },
    { kind: 'restart', name: 'web', done: 0, of: 2, by: expect.stringContaining('uid') },
  ]);
  expect(await stop(web)).toMatchObject({ done: 0, of: 2 });
  expect(await view()).toMatchObject({ problem: { code: 'stopped' }, endedAt: expect.any(Number) });
  expect(await changes()).toHaveLength(1);
  expect(messages()).toEqual([
    'restart of 2 instances, 1 at a time',
    expect.stringMatching(/^the restart requested by .* was cancelled: 0 of 2 instances replaced$/),
  ]);
});

test('a failed restart shows its reason until dismissed', async () => {
  await begin({ guid: web });
  const rollout = server.replica.state.rollouts.get(web)!.value;
  const problem = { code: 'crashed', index: 0, text: 'the replacement of web/0 crashed' };
  const value = encode('rollout', endRollout(rollout, { done: 1, skipped: 0, of: 2 }, Date.now(), problem));
  await server.seed({ puts: [{ key: rolloutKey(web), value }] });
  expect((await changes())?.at(-1)).toMatchObject({ name: 'web', done: 1, problem: problem.text });
  await stop(web);
  expect(server.replica.state.rollouts.size).toBe(0);
});

test('queues several restarts in sequence, or none if any is invalid', async () => {
  expect(await refusal(begin({ guid: db }, { guid: web, indexes: [2] }))).toMatchObject({
    code: 'ResourceNotFound',
    message: 'instance web/2 not found: valid indexes are 0 to 1',
  });
  expect(await refusal(begin({ guid: db }, { guid: 'none' as ProcessGuid }))).toMatchObject({
    code: 'ResourceNotFound',
  });
  expect(await refusal(begin({ guid: db }, { guid: db }))).toMatchObject({ code: 'InvalidRequest' });
  expect(server.replica.state.rollouts.size).toBe(0);
  const { restarts } = await begin({ guid: db }, { guid: web, indexes: [1, 1] });
  const second = server.replica.state.rollouts.get(web)?.value;
  expect(second).toMatchObject({ after: { guid: 'db', id: restarts[0]?.id }, indexes: [1] });
  expect(await refusal(begin({ guid: web }))).toMatchObject({
    code: 'ResourceConflict',
    message: expect.stringMatching(/^a restart of "web" by .* is in progress: 0 of 1 instances replaced$/),
  });
});
