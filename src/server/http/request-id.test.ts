/** Tests that request IDs propagate from the CLI to events, logs and cell assignments. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { recordingLog } from '../../../test/kit/recording-log.ts';
import { RequestLog } from '../../agent/request-log.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { requestTrailMs } from '../../model/event.ts';
import { EventLog } from '../../store/core/event-log.ts';
import { requestsBehind } from '../dispatcher/core/requests.ts';

const { log, lines } = recordingLog();
const fixture = cliFixture({ log });
const as = (id: string, words: string) => fixture.skep(words.split(' '), { env: { SKEP_REQUEST_ID: id } });
const get = (headers = {}) => fetch(`http://${fixture.api.listening.address}/v1/lrps?domain=a`, { headers });

test("[diego 366] logs a request's ID, path, status and duration, and finds its events by ID", async () => {
  await as('deploy-1', 'run web app -n 0 -d');
  await as('deploy-2', 'run db app -n 0 -d');
  const fields = { requestId: 'deploy-1', method: 'POST', path: '/v1/lrps', status: 200 };
  expect(lines).toContainEqual({
    event: 'api.request',
    fields: { ...fields, durationMs: expect.any(Number), actor: expect.any(String) },
  });
  const found = await fixture.skep(['events', '--request', 'deploy-1', '-n', '1', '-o', 'json']);
  expect(JSON.parse(found.out)).toMatchObject([{ subject: 'web', requestId: 'deploy-1' }]);
  expect((await fixture.skep(['events', '--request', 'other'])).err).toContain('No event');
});

test("every response carries the client's request ID or a generated one", async () => {
  const idOf = async (headers = {}) => (await get(headers)).headers.get('skep-request-id');
  expect(await idOf({ 'skep-request-id': 'ci:7.a_b' })).toBe('ci:7.a_b');
  expect(new Set([await idOf(), await idOf(), null]).size).toBe(3);
  expect(await idOf({ 'skep-request-id': 'a b' })).toMatch(/^\w{16}$/);
  const broken = await fetch(`http://${fixture.api.listening.address}/v1/lrps/%ff`, {
    headers: { 'skep-request-id': 'ci-8' },
  });
  expect([broken.status, broken.headers.get('skep-request-id')]).toEqual([400, 'ci-8']);
});

test.each(['a b', '-a', 'a"b', 'ä', 'x'.repeat(65)])('rejects the ID %j and never logs it', async (id) => {
  const answer = await get({ 'skep-request-id': id });
  expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining('1 to 64 letters')]);
  expect(lines.map(({ fields }) => fields['requestId'])).not.toContain(id);
  expect(await as(`${id}\r\n`, 'ps')).toMatchObject({
    code: 2,
    err: expect.stringContaining('SKEP_REQUEST_ID'),
  });
});

test('a command prints its request ID only when the outcome of a change is unknown', async () => {
  expect((await as('mine', 'scale nope 2')).err).not.toContain('mine');
  fixture.api.notReady = 'loading the cluster state';
  const [read, change] = [await as('mine', 'task show job'), await as('mine', 'task run job app -d')];
  fixture.api.notReady = undefined;
  expect(read).toMatchObject({ code: 7, err: expect.not.stringContaining('mine') });
  expect(change.err).toContain("  request: mine; for details, run 'skep events --request mine");
});

test("a deployment's request ID propagates to the leader, the brain and cell reports", async () => {
  const world = await ApplicationWorld.begin();
  world.requestId = 'up-1';
  await world.up(buildShop([buildService('db')]));
  const events = [...world.state.events.values()].filter(({ requestId }) => requestId === 'up-1');
  expect(events.map(({ type }) => type)).toEqual(
    expect.arrayContaining(['lrp.desired', 'instance.placed', 'instance.running', 'application.ended']),
  );
});

const asked = (change: Partial<ClusterEvent>): ClusterEvent => ({
  v: 1,
  type: 'lrp.changed',
  subject: 'web',
  at: 0,
  message: '',
  actor: 'ann',
  ...change,
});

test('a request ID stops propagating after a timeout, another change or the deletion of its event', () => {
  const journal = new EventLog(10);
  const { requests } = journal;
  const behind = (now: number, cause?: ClusterEvent['cause']) =>
    requests.behind({ type: 'instance.placed', subject: 'web/0', cause }, now);
  journal.put('1', asked({ requestId: 'one' }));
  journal.put('2', asked({ type: 'task.desired', requestId: 'task' }));
  journal.put('3', asked({ type: 'cell.draining', subject: 'a', requestId: 'drain' }));
  expect([behind(1), behind(requestTrailMs)]).toEqual(['one', undefined]);
  expect(behind(1, { code: 'drained', cellId: 'a' })).toBe('drain');
  expect(behind(1, { code: 'cell-lost', cellId: 'a' })).toBeUndefined();
  journal.put('4', asked({ at: 1, actor: 'autoscaling' }));
  expect(behind(2)).toBeUndefined();
  journal.delete('2');
  expect(requests.of('task', 'web', 1)).toBeUndefined();
});

test("a cell tags an LRP's log lines with the request ID until a change arrives without one", () => {
  const journal = new EventLog(10);
  journal.put('1', asked({ requestId: 'one' }));
  const told = { lrps: [{ actual: buildActual(), desired: buildDesired() }], tasks: [], gone: [] };
  const recorded = recordingLog();
  const cell = new RequestLog(recorded.log, { monotonic: () => 0 });
  for (const _server of 'ab') cell.take({ ...told, ...requestsBehind(journal.requests, told, 1) });
  cell.log.warn('instance.crashed', { instance: 'web/0' });
  cell.log.warn('task.rejected', { task: 'web' });
  cell.take(told);
  cell.log.info('instance.stopping', { instance: 'web/0' });
  expect(recorded.lines.map(({ event, fields }) => `${event} ${String(fields['requestId'])}`)).toEqual([
    'cell.assigned one',
    'instance.crashed one',
    'task.rejected undefined',
    'instance.stopping undefined',
  ]);
});
