/** Tests callbacks with the real handlers, brain and retry rounds on a virtual clock, with fake cells and receivers. */

import { expect, onTestFinished, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildTask } from '../../../test/kit/builders.ts';
import { CellRequests } from '../../../test/kit/cells/cell-requests.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { testContext, testDispatcher } from '../../../test/kit/server-context.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { sendData } from '../../agent/links/send.ts';
import { HttpError } from '../../agent/steps/core/step-error.ts';
import type { SendHttp } from '../../agent/steps/ports.ts';
import { sendRound } from '../../agent/workloads/callback.ts';
import type { CallbackRequest } from '../../api/cells/callback-shapes.ts';
import { untilAborted } from '../../base/clock.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';
import { type Task, type TaskInput, taskSpecSchema } from '../../model/task.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import { createBrain } from '../../scheduler/brain.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey, presenceKey, taskKey } from '../../store/core/keys.ts';
import { explainTask } from '../../wording/status/why-task.ts';
import { operations } from '../http/operations.ts';
import { callbackProblems } from '../workloads/problems.ts';
import { callbackSender } from './loop.ts';

const guid = 'job' as TaskGuid;
const url = 'https://ci.test/done?key=hunter2';
type Answer = number | 'silence' | 'refused';

/** @param answers the receiver's responses in order. The last one repeats */
async function fixture(answers: Answer[], cells: CellPresence[] = [knowingCell('a'), knowingCell('b')]) {
  const server = new CellRequests();
  const { bbs, replica, clock, life } = server;
  onTestFinished(() => life.abort());
  const task = (): Task | undefined => replica.state.tasks.get(guid)?.value;
  const posts: (CallbackRequest & { cellId: string; state: string | undefined })[] = [];
  const broken = new Set<string>();
  const openStream = async (cellId: CellId, request: CallbackRequest) => {
    if (broken.has(cellId)) throw new Error('its engine hangs');
    const { left, right } = socketPair();
    const closed = new AbortController();
    void right.closed.then(() => closed.abort());
    const send: SendHttp = async ({ signal }, read) => {
      const answer = answers[posts.length] ?? answers.at(-1) ?? 0;
      posts.push({ ...request, cellId, state: task()?.state });
      if (answer === 'refused') throw new HttpError('unsent', 'connection refused');
      if (answer === 'silence') await untilAborted(signal);
      return await read({ status: Number(answer), headers: {}, body: undefined as never });
    };
    sendRound(send, clock, request, closed.signal).then(
      (end) => sendData(right, end),
      () => undefined,
    );
    return left;
  };
  const dispatcher = testDispatcher({ isConnected: () => true, openStream });
  const tools = { bbs, replica, clock, rng: seededRng(1), log: silentLog, vault: testVault() };
  const context = testContext({ ...tools, dispatcher });
  const call = { actor: 'ann', signal: life.signal };
  const settled = async <T>(work: Promise<T>): Promise<T> =>
    (await Promise.all([work, clock.advance(500)]))[0];
  await server.begin();
  for (const cell of cells) await server.put(presenceKey(cell.cellId), encode('presence', cell));
  await server.put(leaderKey, encode('leader', { v: 1, server: 'host-a', raftTerm: 1, since: 0 }));
  await clock.settle();
  const fence = { key: leaderKey, revision: replica.state.leader?.revision ?? 0 };
  void createBrain({ ...tools, serverName: 'host-a' }).lead({ fence, signal: life.signal, raftTerm: 1 });
  void callbackSender.run(context, life.signal);
  return {
    ...tools,
    context,
    call,
    settled,
    task,
    posts,
    broken,
    events: () => [...replica.state.events.values()].map(({ type, message }) => `${type}: ${message}`),
    desire(more: Partial<TaskInput> = {}) {
      const body = taskSpecSchema.parse({ guid, image: 'app', completionCallbackUrl: url, ...more });
      return settled(operations.desireTask(context, { body }, call));
    },
    async ended(more: Partial<Task> = {}) {
      const times = { createdAt: 5, firstCompletedAt: clock.now(), updatedAt: clock.now() };
      const record = {
        ...buildTask({ guid, state: 'COMPLETED', cellId: 'b', completionCallbackUrl: url }),
        ...times,
      };
      await settled(server.put(taskKey(guid), encode('task', { ...record, ...more })));
    },
  };
}

test.each([200, 204])('[diego 61, 69] after status %i the task is deleted', async (status) => {
  const { ended, posts, task, events } = await fixture([status]);
  await ended({ result: 'r', annotation: 'note', exitCode: 0, env: [{ name: 'A', value: 'private' }] });
  expect(posts).toMatchObject([{ cellId: 'b', url, state: 'RESOLVING' }]);
  const times = { created_at: 5_000_000, exit_code: 0 };
  const body = {
    task_guid: guid,
    failed: false,
    failure_reason: '',
    result: 'r',
    annotation: 'note',
    ...times,
  };
  expect(JSON.parse(posts[0]?.body ?? '')).toEqual(body);
  expect(JSON.stringify(posts)).not.toContain('private');
  expect(task()).toBeUndefined();
  expect(events()).toContain(
    `task.deleted: its callback was sent, and the endpoint responded with status ${status}`,
  );
});

test('[diego 63] retries after a 503', async () => {
  const { ended, posts, task, clock } = await fixture([503, 200]);
  await ended();
  await clock.advance(2_000);
  expect([posts.length, task()]).toEqual([2, undefined]);
});

test.each<[Answer, number]>([
  [429, 3],
  [502, 3],
  [503, 3],
  [504, 3],
  ['silence', 3],
  ['refused', 1],
])(
  '[diego 58, 64] %s gets %i attempts per round for several rounds, then is reported as failed',
  async (answer, tries) => {
    const { ended, posts, task, clock, replica, events, desire } = await fixture([answer]);
    await ended({ result: 'kept' });
    await clock.advanceUntil(() => task()?.callbackError !== undefined, 60_000);
    await clock.advance(25_000);
    expect([posts.length, task()?.state]).toEqual([tries, 'COMPLETED']);
    expect(explainTask(replica.state, task() as Task).summary).toContain('its callback will be retried');
    await clock.advanceUntil(() => task()?.callbackGaveUpAt !== undefined, 180_000);
    const sent = posts.length;
    expect(sent).toBeGreaterThanOrEqual(3 * tries);
    await clock.advance(2 * defaults.taskKeptMs);
    expect([posts.length, task()?.result]).toEqual([sent, 'kept']);
    const problems = callbackProblems(replica.state, clock.now());
    expect(problems).toMatchObject([{ code: 'task.callback', subject: guid }]);
    expect(events()).toContainEqual(expect.stringMatching(/^task.callback: gave up delivering its callback/));
    expect(JSON.stringify([events(), problems, withoutValues(task())])).not.toContain('hunter2');
    await desire();
    expect(task()?.state).toBe('PENDING');
  },
);

test.each([308, 401, 404, 500])('[diego 62] does not retry after %i, and keeps the task', async (status) => {
  const { ended, posts, task } = await fixture([status]);
  await ended();
  expect(posts).toHaveLength(1);
  expect(task()).toMatchObject({
    callbackGaveUpAt: expect.any(Number),
    callbackError: expect.stringContaining(`${status}`),
  });
});

test('[diego 59] repeats a round that a dead leader left unfinished, however old the task is', async () => {
  const { ended, posts, task, clock } = await fixture([200]);
  await ended({ state: 'RESOLVING', firstCompletedAt: 0 });
  await clock.advance(25_000);
  expect([posts.length, task()?.state]).toEqual([0, 'RESOLVING']);
  await clock.advance(6_000);
  expect([posts.length, task()]).toEqual([1, undefined]);
});

test('[diego 65] nothing is sent while RESOLVING cannot be stored', async () => {
  const { ended, posts, clock, context, bbs } = await fixture([200]);
  const commit = () => Promise.reject(new Error('the disk is full'));
  Object.assign(context, { bbs: { read: bbs.read.bind(bbs), commit } });
  await ended();
  await clock.advance(60_000);
  expect(posts).toEqual([]);
  Object.assign(context, { bbs });
  await clock.advance(60_000);
  expect(posts).toHaveLength(1);
});

test('a late response does not delete a new task with the same name', async () => {
  const { ended, task, clock, settled, context, call, desire } = await fixture(['silence', 200]);
  await ended();
  await settled(operations.deleteTask(context, { params: { guid } }, call));
  await desire();
  await clock.advance(20_000);
  expect(task()?.state).toBe('PENDING');
});

test("[diego 47] sends a cancelled task's callback, with the secret that its URL references", async () => {
  const { desire, posts, settled, context, call } = await fixture([200]);
  const secret = {
    params: { name: 'ci' },
    query: { kind: 'secret' },
    body: { base64: btoa('s3'), update: true },
  } as const;
  await settled(operations.setSecret(context, secret, call));
  await desire({ secrets: [{ name: 'ci', ref: 'KEY' }], completionCallbackUrl: 'http://ci.test/${KEY}' });
  await settled(operations.cancelTask(context, { params: { guid } }, call));
  expect(posts).toMatchObject([
    { url: 'http://ci.test/s3', body: expect.stringContaining('task was cancelled') },
  ]);
});

test("[diego 67] sends the callback of an unplaceable task under the task's network rules", async () => {
  const { desire, posts, task, clock } = await fixture([200]);
  await desire({ memoryMb: 1_000_000, domain: 'shop', service: { egress: [] } });
  await clock.advanceUntil(() => task() === undefined, 3_600_000);
  expect(posts).toMatchObject([
    {
      task: { domain: 'shop', service: { egress: [] } },
      body: expect.stringContaining('insufficient resources'),
    },
  ]);
});

test("without the task's cell, prefers a cell that its placement allows and never uses a reserved one", async () => {
  const reserved = { ...knowingCell('a'), requiredTags: ['bank'], optionalTags: ['ssd'] };
  const cells = [reserved, knowingCell('c'), { ...knowingCell('d'), optionalTags: ['ssd'] }];
  const { ended, posts, broken, task, clock } = await fixture([200], cells);
  const more = { placement: placementSchema.parse({ tags: ['ssd'] }) };
  await ended(more);
  broken.add('d');
  await ended(more);
  broken.add('c');
  await ended(more);
  await clock.advance(5 * 60_000);
  expect(task()?.callbackError).toBe('host c could not send the callback: its engine hangs');
  broken.delete('d');
  await clock.advance(31_000);
  expect(posts.map(({ cellId }) => cellId)).toEqual(['d', 'c', 'd']);
});

test.each<[string, Partial<TaskInput>, CellPresence?]>([
  ['invalid callback URL', { completionCallbackUrl: 'http://[hunter2' }],
  ['invalid callback URL', { completionCallbackUrl: 'http://ci.test/${UNKNOWN}' }],
  ['interactive', { interactive: true }],
  ['no network', { networkMode: 'none' }],
  ['static busybox', {}, { ...knowingCell('a'), ...featureFields(['stepTools']) }],
])('rejects a callback: %s', async (said, more, cell = knowingCell('a')) => {
  const { message } = await refusal((await fixture([], [cell])).desire(more));
  expect(message).toContain(said);
  expect(message).not.toContain('hunter2');
});
