/** Tests updates over HTTP: starting, validation and concurrent operators. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildActual, buildCell, buildDesired, clusterRecords } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { encode, encodeAt, type RecordValue } from '../../store/core/codec.ts';
import { actualKey, definitionKey, rolloutKey, taskKey } from '../../store/core/keys.ts';

const web = 'web' as ProcessGuid;
let server: ApiServer;
let limits: { signal: AbortSignal };
beforeEach(async () => {
  server = await startApiServer();
  server.heldImage = null;
  limits = { signal: server.signal };
  const running = { cellId: 'a', state: 'RUNNING', routable: true } as const;
  const records = clusterRecords({
    desired: [buildDesired({ instances: 2, image: 'web:1' })],
    actual: [buildActual(running), buildActual({ ...running, index: 1 })],
    cells: [buildCell('a')],
  });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
});
afterEach(() => server.close());

type UpdateRequest = RouteInput<'startUpdate'>['body'];
const begin = (body: UpdateRequest, guid = web) =>
  server.client.call('startUpdate', { params: { guid }, body }, limits);
const planned = (body: UpdateRequest, guid = web) =>
  server.client.call('plan', { body: { kind: 'update', guid, ...body } }, limits);
const steer = (order: 'pause' | 'continue' | 'abort') =>
  server.client.call('steerUpdate', { params: { guid: web, order } }, limits);
const history = async () =>
  (await server.client.call('listDefinitions', { params: { guid: web } }, limits)).definitions;
const restart = () => server.client.call('restart', { body: { lrps: [{ guid: web }] } }, limits);
const rollout = () => server.replica.state.rollouts.get(web)?.value;
const wanted = () => server.replica.state.desired.get(web)?.value;
const seed = (key: string, noun: RecordValue) => server.seed({ puts: [{ key, value: encodeAt(key, noun) }] });
const messages = (): string[] => [...server.replica.state.events.values()].map(({ message }) => message);
const second = { change: { image: 'web:2' } };

test('stores the new definition and its author, while instances keep the old one until replaced', async () => {
  const begun = await begin({ ...second, message: 'new logo', atOnce: 2 });
  expect(begun).toMatchObject({ definition: 2, fields: ['image'], id: rollout()?.id });
  expect(wanted()).toMatchObject({ generation: 2, image: 'web:2', instances: 2 });
  expect(rollout()).toMatchObject({
    kind: 'update',
    atOnce: 2,
    change: { from: 1, to: 2, stopFirst: false },
  });
  expect(await history()).toMatchObject([
    { number: 2, image: 'web:2', message: 'new logo', by: rollout()?.by, isWanted: true, instances: 0 },
    { number: 1, image: 'web:1', isWanted: false, instances: 2 },
  ]);
  expect(messages()).toEqual(['update to version 2: image web:1 → web:2 (new logo)']);
});

test("attributes version 1 to the LRP's creator", async () => {
  const guid = 'mine' as ProcessGuid;
  await server.client.call('desireLrp', { body: { guid, image: 'busybox' } }, limits);
  await begin({ change: { memoryMb: 64 } }, guid);
  const { definitions } = await server.client.call('listDefinitions', { params: { guid } }, limits);
  expect(definitions.map(({ number, by }) => [number, by])).toEqual([
    [2, expect.stringContaining('uid')],
    [1, expect.stringContaining('uid')],
  ]);
});

describe('rejects an update without changing anything', () => {
  test.each<[string, UpdateRequest, object]>([
    [
      'with a different definition from the one shown',
      { ...second, ifDefinition: 4 },
      { code: 'ResourceConflict', field: 'ifDefinition' },
    ],
    [
      'with an unknown definition',
      { to: 7 },
      { code: 'ResourceNotFound', hint: 'available versions are 1: skep history web' },
    ],
    ['with an old and a new definition', { ...second, to: 1 }, { code: 'InvalidRequest', field: 'to' }],
    [
      'with a canary of all instances',
      { ...second, canary: 2 },
      { code: 'InvalidRequest', hint: 'use 1 or fewer' },
    ],
    ['with an unknown field', { change: { imagee: 'web:2' } as never }, { code: 'InvalidRequest' }],
  ])('%s', async (_, request, expected) => {
    expect(await refusal(begin(request))).toMatchObject(expected);
    expect(await refusal(planned(request))).toMatchObject(expected);
    expect([rollout(), wanted()?.generation, messages()]).toEqual([undefined, 1, []]);
  });

  test('when there is no such LRP, or it is being removed', async () => {
    const unknown = { code: 'ResourceNotFound', hint: 'did you mean "web"?' };
    expect(await refusal(begin(second, 'wev' as ProcessGuid))).toMatchObject(unknown);
    expect(await refusal(planned(second, 'wev' as ProcessGuid))).toMatchObject(unknown);
    await server.client.call('removeLrp', { params: { guid: web } }, limits);
    const removed = { code: 'ResourceNotFound', message: 'service "web" is being removed' };
    expect(await refusal(begin(second))).toMatchObject(removed);
    expect(await refusal(planned(second))).toMatchObject(removed);
  });
});

test('an update that changes nothing restarts nothing', async () => {
  const same: UpdateRequest = { change: { image: 'web:1', labels: {}, env: [] } };
  expect(await planned(same)).toMatchObject({
    summary: 'nothing would change: web is already up to date',
    differences: [],
  });
  const notes = [expect.stringContaining('not pinned')];
  expect(await begin(same)).toEqual({ revision: expect.any(Number), definition: 1, fields: [], notes });
  expect(await begin({ to: 1 })).not.toHaveProperty('id');
  expect([rollout(), messages()]).toEqual([undefined, []]);
});

test('the number of instances can change with the definition, or alone', async () => {
  expect(await planned({ instances: 3 })).toMatchObject({
    moves: [{ index: 2, to: 'a' }],
    differences: [{ field: 'instances', before: '2', after: '3' }],
  });
  expect(await begin({ instances: 3 })).not.toHaveProperty('id');
  expect(wanted()).toMatchObject({ instances: 3, generation: 1 });
  await begin({ ...second, instances: 4, canary: 3 });
  expect(wanted()).toMatchObject({ instances: 4, generation: 2 });
  expect(messages()).toEqual([
    'instances 2 → 3',
    'update to version 2: image web:1 → web:2, instances 3 → 4',
  ]);
});

test.each([
  [10, 1],
  [11, 1],
  [35, 3],
])('with %i instances, replaces %i at a time by default', async (instances, atOnce) => {
  await begin({ ...second, instances });
  expect(rollout()).toMatchObject({
    atOnce,
    timeoutMs: 300_000,
    change: { steadyMs: 10_000, watchMs: 60_000 },
  });
});

describe('during an update', () => {
  test('a second update needs takeOver, and keeps the last good version as its rollback target', async () => {
    await begin(second);
    const third: UpdateRequest = { change: { image: 'web:3' } };
    const refused = {
      code: 'ResourceConflict',
      message: expect.stringMatching(
        /^an update of "web" to version 2 by .* is in progress: 0 of 2 instances replaced$/,
      ),
      hint: expect.stringContaining('--take-over'),
    };
    expect(await refusal(begin(third))).toMatchObject(refused);
    expect(await refusal(planned(third))).toMatchObject(refused);
    expect(await planned({ ...third, takeOver: true })).toMatchObject({
      warnings: expect.arrayContaining([
        expect.stringMatching(/^the update by .* is in progress, and this update would replace it$/),
      ]),
    });
    expect(await begin({ ...third, takeOver: true })).toMatchObject({ definition: 3 });
    expect(rollout()?.change).toMatchObject({ from: 1, to: 3 });
  });

  test('only one of two concurrent updates starts', async () => {
    const results = await Promise.allSettled([begin(second), begin({ change: { image: 'web:3' } })]);
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(server.replica.state.definitions.get(web)?.size).toBe(2);
  });

  test('restarts cannot be started or stopped, and a restart likewise blocks updates', async () => {
    await begin(second);
    expect(await refusal(restart())).toMatchObject({
      message: expect.stringMatching(/^an update of "web" to /),
    });
    const stop = server.client.call('stopRestart', { params: { guid: web } }, limits);
    expect(await refusal(stop)).toMatchObject({ hint: expect.stringContaining('skep cancel web') });
    await server.seed({ deletes: [rolloutKey(web)] });
    await restart();
    expect(await refusal(begin({ change: { image: 'web:3' } }))).toMatchObject({
      message: expect.stringMatching(/^a restart of "web" by .* is in progress/),
      hint: expect.stringContaining('skep cancel web'),
    });
  });

  test('the LRP can be scaled', async () => {
    await begin(second);
    await server.client.call('updateLrp', { params: { guid: web }, body: { instances: 5 } }, limits);
    expect(wanted()).toMatchObject({ instances: 5, generation: 2, image: 'web:2' });
    const view = await server.client.call('getLrp', { params: { guid: web } }, limits);
    expect(view.rollout).toMatchObject({ phase: 'replacing', of: 5, from: 1, to: 2 });
  });

  test('a paused update is reported as a problem', async () => {
    await begin(second);
    await steer('pause');
    const { problemList, problems, verdict } = await server.client.call('status', {}, limits);
    const since = server.replica.state.rollouts.get(web)?.value.change?.pause?.at ?? -1;
    expect(problemList).toContainEqual(
      expect.objectContaining({ code: 'update.waiting', subject: web, since }),
    );
    expect(problems.join()).toContain('web: the update to version 2 is paused');
    expect(verdict?.items).toContainEqual({
      level: 'warn',
      text: 'update of web needs attention',
      list: 'lrps',
    });
  });

  test('pause, continue and abort are idempotent', async () => {
    expect(await refusal(steer('pause'))).toMatchObject({ message: 'no update of "web" is in progress' });
    await begin(second);
    const phases: (string | undefined)[] = [];
    for (const order of ['pause', 'pause', 'continue', 'continue', 'abort', 'abort'] as const) {
      phases.push((await steer(order)).rollout.phase);
    }
    expect(phases).toEqual(['paused', 'paused', 'replacing', 'replacing', 'returning', 'returning']);
    expect(wanted()).toMatchObject({ generation: 1, image: 'web:1' });
    expect(await history()).toMatchObject([
      { number: 2, failed: { text: expect.stringMatching(/ requested a rollback$/) } },
      {},
    ]);
    expect(messages().slice(1)).toEqual([
      'the update to version 2 was paused',
      'the update to version 2 was resumed',
      'the update to version 2 was cancelled: rolling back to version 1',
    ]);
    expect(await planned({ to: 2, takeOver: true })).toMatchObject({
      warnings: expect.arrayContaining([
        expect.stringMatching(/^version 2 failed previously: .* requested a rollback$/),
      ]),
    });
  });
});

describe('a pre-update command', () => {
  const migrated: UpdateRequest = { ...second, before: ['migrate', '--all'] };
  const task = (name: string) => server.replica.state.tasks.get(name as TaskGuid)?.value;

  test('is a task with the new image', async () => {
    await begin(migrated);
    expect(task('web-before-2')).toMatchObject({
      image: 'web:2',
      entrypoint: ['migrate'],
      action: { args: ['--all'] },
      state: 'PENDING',
    });
    expect(rollout()?.change?.before).toEqual({ task: 'web-before-2', args: ['migrate', '--all'] });
    const view = await server.client.call('getLrp', { params: { guid: web } }, limits);
    expect(view.rollout).toMatchObject({ phase: 'preparing', before: 'web-before-2' });
  });

  test('never runs concurrently with another, and a superseding update waits for it', async () => {
    await begin(migrated);
    const third: UpdateRequest = { change: { image: 'web:3' }, takeOver: true };
    const refused = { hint: 'wait for the task to finish, or cancel it: skep task cancel web-before-2' };
    expect(await refusal(begin({ ...third, before: ['migrate'] }))).toMatchObject(refused);
    expect(await refusal(planned({ ...third, before: ['migrate'] }))).toMatchObject(refused);
    await begin(third);
    expect(rollout()?.change?.before?.task).toBe('web-before-2');
  });

  test('gets a unique name when the same definition is retried', async () => {
    await begin(migrated);
    await seed(taskKey('web-before-2' as TaskGuid), {
      ...task('web-before-2')!,
      state: 'COMPLETED',
      failed: true,
    });
    await begin({ to: 2, before: ['migrate'], takeOver: true });
    expect(task('web-before-2-2')).toMatchObject({ state: 'PENDING', image: 'web:2' });
    expect(task('web-before-2')).toMatchObject({ state: 'COMPLETED' });
  });
});

test('keeps the last 20 definitions, plus any that are running or are rollback targets', async () => {
  for (let number = 2; number <= 24; number++) {
    await begin({ change: { image: `web:${number}` } });
    const latest = server.replica.state.rollouts.get(web)!.value;
    // Instance 1 stays on definition 3.
    const definition = Math.min(number, 3);
    const now = buildActual({ index: 1, cellId: 'a', state: 'RUNNING', definition });
    await server.seed({
      puts: [
        {
          key: actualKey(web, 0, 'ordinary'),
          value: encode('actual', buildActual({ cellId: 'a', state: 'RUNNING', definition: number })),
        },
        { key: actualKey(web, 1, 'ordinary'), value: encode('actual', now) },
        {
          key: rolloutKey(web),
          value: encode('rollout', { ...latest, ended: { at: 1, done: 2, skipped: 0, of: 2 } }),
        },
      ],
    });
  }
  const numbers = (await history()).map(({ number }) => number);
  expect(numbers).toEqual([...Array.from({ length: 20 }, (_, place) => 24 - place), 3]);
  await begin({ to: 5 });
  expect(server.replica.state.definitions.get(web)?.size).toBe(21);
  expect(rollout()).toMatchObject({ kind: 'rollback', change: { from: 24, to: 5 } });
});

test('a definition of an earlier LRP with this name is not in the history', async () => {
  const old = buildDesired({ image: 'web:0' });
  const stale = { ...old, number: 2, at: 1, by: 'ann', message: '', epoch: 'before' };
  await seed(definitionKey(web, 2), stale as never);
  expect(await history()).toHaveLength(1);
  expect(await begin(second)).toMatchObject({ definition: 2 });
  expect(await history()).toMatchObject([{ image: 'web:2' }, { image: 'web:1' }]);
});

test("the pre-update command gets its service's network rules", async () => {
  const service = { mayReach: ['mail'], egress: [] };
  const records = clusterRecords({ desired: [buildDesired({ image: 'web:1', service })] });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
  const body = { ...second, before: ['migrate'] };
  await begin(body);
  expect(server.replica.state.tasks.get('web-before-2' as TaskGuid)?.value.service).toEqual(service);
});
