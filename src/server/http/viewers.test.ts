/** Viewers see the names of variables, and never a value. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { startTlsServer, type TlsServer } from '../../../test/kit/tls-server.ts';
import { viewKinds } from '../../api/views/view-shapes.ts';
import type { Client } from '../../client/client.ts';
import { actualKey, eventKey } from '../../store/core/keys.ts';
import { differencesOf, differenceText } from '../../wording/updates/definition-diff.ts';

let server: TlsServer;
let viewer: Client;
let operator: Client;
const limits = { signal: new AbortController().signal };
const params = { guid: 'web' };
const image = 'web:1';
const envOf = (value: string) => [
  { name: 'PASSWORD', value },
  { name: 'SAME', value: 'hunter0' },
];
const routes = { own: { env: [null] } };

beforeAll(async () => {
  const plan = async () => ({ summary: '', moves: [], stops: [], unplaced: [], tasks: 0 });
  server = await startTlsServer({ more: { planner: { plan } } });
  viewer = server.client(await server.holder('vera', ['viewer']));
  operator = server.client(await server.holder('otto', ['operator']));
  await operator.call('desireLrp', { body: { guid: 'web', image, env: envOf('hunter1'), routes } }, limits);
  await operator.call('startUpdate', { params, body: { change: { env: envOf('hunter2') } } }, limits);
  await operator.call('desireTask', { body: { guid: 'job', image, env: envOf('hunter3') } }, limits);
});
afterAll(() => server.close());

const update = { kind: 'update', guid: 'web', takeOver: true } as const;

test.each<[string, (client: Client) => Promise<unknown>]>([
  ['the list of LRPs', (client) => client.call('listLrps', {}, limits)],
  ['an LRP', (client) => client.call('getLrp', { params }, limits)],
  ['the history', (client) => client.call('listDefinitions', { params }, limits)],
  ['the list of tasks', (client) => client.call('listTasks', {}, limits)],
  ['a task', (client) => client.call('getTask', { params: { guid: 'job' } }, limits)],
  ['the debug state', (client) => client.call('debugState', {}, limits)],
  ['the plan of a rollback', (client) => client.call('plan', { body: { ...update, to: 1 } }, limits)],
])('%s shows values only to operators', async (_, ask) => {
  const seen = JSON.stringify(await ask(viewer));
  expect(seen).toContain('PASSWORD');
  expect(seen).not.toContain('hunter');
  expect(JSON.stringify(await ask(operator))).toContain('hunter');
});

test('keeps an empty `value` field, and leaves data that only resembles variables alone', async () => {
  const { desired } = await viewer.call('getLrp', { params }, limits);
  expect(desired.env[0]).toEqual({ name: 'PASSWORD', value: '' });
  expect(desired).toMatchObject({ envHidden: true, routes });
});

test.each([
  ['lrps', 'desireLrp'],
  ['tasks', 'desireTask'],
] as const)('a watch of %s hides values in both the snapshot and changes', async (kind, route) => {
  for await (const message of viewer.watch({ kind }, limits)) {
    expect(JSON.stringify(message)).toContain('{"name":"PASSWORD","value":""}');
    expect(JSON.stringify(message)).not.toContain('hunter');
    if (message.type === 'change') break;
    await operator.call(route, { body: { guid: kind, image, env: envOf('hunter4') } }, limits);
  }
});

test('events, explanations and views contain no values', async () => {
  const asked = Promise.all([
    viewer.call('listEvents', {}, limits),
    viewer.call('why', { params }, limits),
    ...viewKinds.map((kind) =>
      viewer.call(
        'view',
        { query: { q: JSON.stringify({ kind, window: { start: 0, count: 99 } }) } },
        limits,
      ),
    ),
  ]);
  const ticking = setInterval(() => void server.clock.advance(1), 5);
  expect(JSON.stringify(await asked.finally(() => clearInterval(ticking)))).not.toContain('hunter');
});

test('a viewer still sees which variable an update changed', async () => {
  const [after, before] = (await viewer.call('listDefinitions', { params }, limits)).definitions;
  expect(before && after && differencesOf(before, after).map(differenceText)).toEqual([
    'env PASSWORD (hidden, from definition 1) → (hidden, from definition 2)',
  ]);
});

test.each(['hunter2', 'wrong'])(
  'a plan does not reveal to a viewer whether the value is %s',
  async (guess) => {
    const asked = viewer.call('plan', { body: { ...update, change: { env: envOf(guess) } } }, limits);
    expect(await refusal(asked)).toMatchObject({ code: 'Unauthorized' });
  },
);

const logging = (url: string) => ({ driver: 'loki', options: { 'loki-url': url } });

test('a viewer sees log option names, including in plans, but cannot probe their values', async () => {
  const params = { guid: 'logged' };
  await operator.call('desireLrp', { body: { ...params, image, logging: logging('hunter5') } }, limits);
  expect((await viewer.call('getLrp', { params }, limits)).desired.logging).toEqual(logging('(hidden)'));
  expect((await operator.call('getLrp', { params }, limits)).desired.logging).toEqual(logging('hunter5'));
  const plan = (to: ReturnType<typeof logging> | null) =>
    viewer.call('plan', { body: { ...update, ...params, change: { logging: to } } }, limits);
  expect((await plan(null)).differences?.map(differenceText)).toEqual([
    'log driver loki (hidden) → json-file',
  ]);
  expect(await refusal(plan(logging('hunter5')))).toMatchObject({ code: 'Unauthorized' });
});

test('redacts options from mount errors stored by an older release, even without the volume', async () => {
  const said =
    'failed to mount local volume: mount //nas/x:/v, data: user=ann,password=hunter6: no such device';
  const crashReason = `failed to run container: ${said}`;
  const crashCause = { code: 'refused', said };
  const actual = buildActual({
    guid: 'web',
    index: 0,
    state: 'CRASHED',
    crashCount: 1,
    crashReason,
    crashCause,
  });
  const event = {
    v: 1,
    type: 'instance.crashed',
    at: 1,
    subject: 'web/0',
    message: crashReason,
    cause: crashCause,
  };
  const puts = [
    { key: actualKey(actual.guid, 0, 'ordinary'), value: JSON.stringify(actual) },
    { key: eventKey(1, 'old'), value: JSON.stringify(event) },
  ];
  const [outcome] = await server.bbs.commit([{ compare: [], puts }], limits);
  await server.replica.waitFor(outcome?.committed ? outcome.revision : 0, 5_000, limits.signal);
  for (const route of ['listInstances', 'listEvents', 'debugState', 'why'] as const) {
    const seen = JSON.stringify(await viewer.call(route as 'why', { params }, limits));
    expect(seen).toContain('failed to mount local volume: no such device');
    expect(seen).not.toContain('hunter');
  }
});

test('a viewer sees the program, its flags and which argument changed, but cannot probe argument values', async () => {
  const params = { guid: 'cache' };
  const action = (password: string) => ({
    kind: 'run' as const,
    args: ['redis', '--port', '1', '--requirepass', password],
  });
  await operator.call('desireLrp', { body: { ...params, image, action: action('hunter7') } }, limits);
  await operator.call('startUpdate', { params, body: { change: { action: action('hunter8') } } }, limits);
  expect((await operator.call('getLrp', { params }, limits)).desired.action).toEqual(action('hunter8'));
  const [after, before] = (await viewer.call('listDefinitions', { params }, limits)).definitions;
  const line = (from: number) =>
    `redis --port '(hidden, from definition 1)' --requirepass '(hidden, from definition ${from})'`;
  expect(before && after && differencesOf(before, after)).toEqual([
    { field: 'command', before: line(1), after: line(2) },
  ]);
  const plan = (request: object) =>
    viewer.call('plan', { body: { ...update, ...params, ...request } }, limits);
  expect((await plan({ to: 1 })).differences?.map(differenceText)).toEqual(['command (hidden) → (hidden)']);
  expect(await refusal(plan({ change: { action: action('hunter8') } }))).toMatchObject({
    code: 'Unauthorized',
  });
});
