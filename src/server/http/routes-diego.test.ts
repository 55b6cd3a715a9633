/** API behaviours from Diego's test suite, tested over HTTP with an in-memory store. See scripts/conformance. */

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildActual, buildCell, buildTask } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { WatchMessage } from '../../api/endpoints.ts';
import { feed } from '../../client/feeds.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, presenceKey, taskKey } from '../../store/core/keys.ts';

let server: ApiServer;
let limits: { signal: AbortSignal };
beforeEach(async () => {
  server = await startApiServer();
  limits = { signal: server.signal };
});
afterEach(() => server.close());

const desireTask = (guid: string, change: object = {}) =>
  server.client.call('desireTask', { body: { guid, image: 'demo', ...change } }, limits);
const desireLrp = (guid: string, change: object = {}) =>
  server.client.call('desireLrp', { body: { guid, image: 'demo', ...change } }, limits);
const seedTask = (task: ReturnType<typeof buildTask>) =>
  server.seed({ puts: [{ key: taskKey(task.guid), value: encode('task', task) }] });
const seedInstance = (guid: string, index: number, domain: string) =>
  server.seed({
    puts: [
      {
        key: actualKey(guid as ProcessGuid, index),
        value: encode('actual', buildActual({ guid, index, domain, state: 'RUNNING', cellId: 'a' })),
      },
    ],
  });
const deleteTask = (guid: string) =>
  server.client.call('deleteTask', { params: { guid: guid as TaskGuid } }, limits);

describe('tasks', () => {
  test('[diego 3] rejects a duplicate guid even in another domain, and keeps the original task', async () => {
    const { task } = await desireTask('job');
    expect(await refusal(desireTask('job', { domain: 'other' }))).toMatchObject({ code: 'ResourceExists' });
    expect(await server.client.call('getTask', { params: { guid: task.guid } }, limits)).toEqual(task);
  });

  test.each([
    ['no guid', { image: 'demo' }, 'guid'],
    ['an empty guid', { guid: '', image: 'demo' }, 'guid'],
    ['an empty domain', { guid: 'job', image: 'demo', domain: '' }, 'domain'],
    ['no image', { guid: 'job' }, 'image'],
    ['an empty image', { guid: 'job', image: '' }, 'image'],
    ['an unknown action', { guid: 'job', image: 'demo', action: { kind: 'fly' } }, 'action.kind'],
  ])('[diego 4] with %s are refused', async (_name, body, field) => {
    const made = server.client.call('desireTask', { body: body as { guid: string; image: string } }, limits);
    expect(await refusal(made)).toMatchObject({ code: 'InvalidRequest', field });
  });

  test('[diego 19, 20] are listed by domain, by cell, and by both', async () => {
    await desireTask('one', { domain: 'a' });
    await desireTask('two', { domain: 'b' });
    await seedTask(buildTask({ guid: 'three', domain: 'b', cellId: 'cell-1' }));
    const list = async (query: object) =>
      (await server.client.call('listTasks', { query }, limits)).rows.map(({ guid }) => guid).sort();
    expect(await list({ domain: 'a' })).toEqual(['one']);
    expect(await list({ domain: 'b' })).toEqual(['three', 'two']);
    expect(await list({ domain: 'none' })).toEqual([]);
    expect(await list({})).toEqual(['one', 'three', 'two']);
    expect(await list({ domain: 'b', cell: 'cell-1' })).toEqual(['three']);
    expect(await list({ domain: 'a', cell: 'cell-1' })).toEqual([]);
  });

  test('[diego 23] deleting an unknown task fails', async () => {
    expect(await refusal(deleteTask('nope'))).toMatchObject({ code: 'ResourceNotFound' });
  });

  test('[diego 24] deletes a finished task in one call, whether or not it is resolving', async () => {
    await seedTask(buildTask({ guid: 'ended', state: 'COMPLETED' }));
    await seedTask(buildTask({ guid: 'resolving', state: 'RESOLVING' }));
    await deleteTask('ended');
    await deleteTask('resolving');
    expect(server.replica.state.tasks.size).toBe(0);
  });

  test('[diego 27] a finished task keeps its guid until it is deleted', async () => {
    await seedTask(buildTask({ guid: 'ended', state: 'COMPLETED' }));
    expect(await refusal(desireTask('ended'))).toMatchObject({ code: 'ResourceExists' });
    await deleteTask('ended');
    await desireTask('ended');
  });

  test('renames a task that failed a while ago so that its name can be reused', async () => {
    const ended = { state: 'COMPLETED', failed: true, attempt: 'a-1', cellId: 'cell-1' } as const;
    const firstCompletedAt = Date.UTC(2020, 11, 24, 3, 1);
    await seedTask(buildTask({ ...ended, guid: 'backup', firstCompletedAt }));
    await seedTask(buildTask({ ...ended, guid: 'fresh', firstCompletedAt: Date.now() }));
    await desireTask('backup');
    expect(await refusal(desireTask('fresh'))).toMatchObject({ code: 'ResourceExists' });
    const { rows } = await server.client.call('listTasks', { query: {} }, limits);
    expect(rows.map(({ guid, state }) => `${guid} ${state}`)).toEqual([
      'backup PENDING',
      'backup-1224-0301 COMPLETED',
      'fresh COMPLETED',
    ]);
  });

  test('a failed task shows in the status until its log is read', async () => {
    const ended = { state: 'COMPLETED', failed: true, firstCompletedAt: Date.now() } as const;
    await seedTask(buildTask({ ...ended, guid: 'backup' }));
    const isNews = async () =>
      (await server.client.call('status', {}, limits)).verdict?.items.some(({ list }) => list === 'tasks');
    expect(await isNews()).toBe(true);
    // The task never ran and has no log, but the attempt still marks it as seen.
    const opening = server.client.openStream({ kind: 'logs', target: 'backup', task: true }, limits);
    expect(await refusal(opening)).toMatchObject({ code: 'NotRunning' });
    await eventually(async () => expect(await isNews()).toBe(false));
  });

  test('[diego 28] accepts a task and writes its event with no brain or cell', async () => {
    expect((await desireTask('job')).task.state).toBe('PENDING');
    const { rows } = await server.client.call('listEvents', { query: { subject: 'job' } }, limits);
    expect(rows.map(({ type }) => type)).toEqual(['task.desired']);
  });

  test('[diego 290] a watch reports created, changed and deleted tasks', async () => {
    const feed = server.client.watch({ kind: 'tasks' }, limits)[Symbol.asyncIterator]();
    const rows = async () => {
      for (;;) {
        const { value } = (await feed.next()) as { value: WatchMessage };
        if (value.type !== 'stale')
          return value.rows.map(({ key, row }) => [key, (row as { state?: string })?.state]);
      }
    };
    expect(await rows()).toEqual([]);
    await desireTask('job');
    expect(await rows()).toEqual([['job', 'PENDING']]);
    await server.client.call('cancelTask', { params: { guid: 'job' as TaskGuid } }, limits);
    expect(await rows()).toEqual([['job', 'COMPLETED']]);
    await deleteTask('job');
    expect(await rows()).toEqual([['job', undefined]]);
    await feed.return?.();
  });
});

describe('LRPs', () => {
  test('[diego 94] rejects an update with invalid routes and changes nothing', async () => {
    const { desired } = await desireLrp('web');
    const params = { guid: desired.guid };
    const body = { routes: 'everywhere' } as object;
    expect(await refusal(server.client.call('updateLrp', { params, body }, limits))).toMatchObject({
      code: 'InvalidRequest',
      field: 'routes',
    });
    expect((await server.client.call('getLrp', { params }, limits)).desired).toEqual(desired);
  });

  test('[diego 70] lists LRPs and their instances by domain', async () => {
    const { desired } = await desireLrp('web', { domain: 'mine', annotation: 'note' });
    await seedInstance('web', 0, 'mine');
    const query = { domain: 'mine' };
    const lrps = await server.client.call('listLrps', { query }, limits);
    expect(lrps.rows.map((row) => row.desired)).toEqual([desired]);
    const instances = await server.client.call('listInstances', { query }, limits);
    expect(instances.rows).toMatchObject([{ guid: 'web', index: 0, state: 'RUNNING' }]);
  });
});

describe('instances', () => {
  beforeEach(async () => {
    await seedInstance('one', 0, 'a');
    for (const index of [0, 1]) await seedInstance('two', index, 'b');
    await seedInstance('three', 0, 'b');
  });
  const list = async (query: object) =>
    (await server.client.call('listInstances', { query }, limits)).rows.map(
      ({ guid, index }) => `${guid}/${index}`,
    );

  test('[diego 100] lists all instances or filters by domain', async () => {
    expect((await list({})).sort()).toEqual(['one/0', 'three/0', 'two/0', 'two/1']);
    expect(await list({ domain: 'a' })).toEqual(['one/0']);
    expect((await list({ domain: 'b' })).sort()).toEqual(['three/0', 'two/0', 'two/1']);
    expect(await list({ domain: 'empty' })).toEqual([]);
  });

  test('[diego 102] filters by guid and index, returning an empty list if none match', async () => {
    expect(await list({ guid: 'two', index: 1 })).toEqual(['two/1']);
    expect(await list({ guid: 'two', index: 2 })).toEqual([]);
    expect(await list({ guid: 'nope', index: 0 })).toEqual([]);
  });
});

test("[diego 285] each upsert resets a domain's TTL and can remove it", async () => {
  const upsert = (ttlSeconds: number) =>
    server.client.call('upsertDomain', { params: { name: 'mine' }, body: { ttlSeconds } }, limits);
  await upsert(1);
  await upsert(0);
  await upsert(3);
  const names = async () =>
    (await server.client.call('listDomains', {}, limits)).rows.map(({ name }) => name);
  expect(await names()).toEqual(['mine']);
  await expect.poll(names).toEqual([]);
  await upsert(1);
  await upsert(0);
  expect((await server.client.call('listDomains', {}, limits)).rows).toMatchObject([
    { name: 'mine', ttlSeconds: 0 },
  ]);
});

test("[diego 301, 363] listCells returns every cell's full presence", async () => {
  const cells = ['a', 'b'].map((id) => buildCell(id, { zone: `zone-${id}` }));
  const puts = cells.map((cell) => ({
    key: presenceKey(cell.cellId as CellId),
    value: encode('presence', cell),
  }));
  await server.seed({ puts });
  const { rows } = await server.client.call('listCells', { query: {} }, limits);
  expect(rows.map(({ presence }) => presence)).toEqual(cells);
});

test('[diego 289] a watch filtered by cell reports its current, arriving and departing instances, and all LRPs', async () => {
  const place = (index: number, cellId: string) => {
    const value = encode('actual', buildActual({ index, state: 'RUNNING', cellId }));
    return server.seed({ puts: [{ key: actualKey('web' as ProcessGuid, index), value }] });
  };
  const keysOf = (kind: 'instances' | 'lrps') => {
    const feed = server.client.watch({ kind, cell: 'a' }, limits)[Symbol.asyncIterator]();
    return async () => {
      const message = (await feed.next()).value as WatchMessage;
      return message.type === 'stale'
        ? []
        : message.rows.map(({ key, row }) => (row ? key : `${key} is gone`));
    };
  };
  await desireLrp('web');
  await place(0, 'a');
  await place(1, 'b');
  expect(await keysOf('lrps')()).toEqual(['web']);
  const next = keysOf('instances');
  expect(await next()).toEqual(['web/0']);
  await place(2, 'b');
  await place(1, 'a');
  expect(await next()).toEqual(['web/1']);
  await place(0, 'b');
  expect(await next()).toEqual(['web/0 is gone']);
});

test('[diego 295] the client distinguishes a malformed message from the end of the stream', async () => {
  const endOf = async (...messages: string[]) => {
    const { left, right } = socketPair();
    for (const message of messages) await right.send(message);
    right.close(1000, 'over');
    const read = async () => {
      for await (const _row of feed(async () => left, server.signal));
    };
    return await refusal(read());
  };
  expect(await endOf('{}', '{"half')).toMatchObject({
    code: 'Internal',
    message: expect.stringContaining('not JSON'),
  });
  expect(await endOf('{}')).toMatchObject({
    code: 'Unavailable',
    message: expect.stringContaining('closed the connection'),
  });
});
