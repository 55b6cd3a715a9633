/** `GET /v1/usage`, with cells that answer on their streams. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildTask,
  clusterRecords,
} from '../../../test/kit/builders.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { KeptUsage } from '../../api/cells/usage-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId } from '../../model/ids.ts';

let server: ApiServer;
beforeEach(async () => {
  server = await startApiServer();
});
afterEach(() => server.close());

const frame = (channel: 'stdout' | 'control', data: unknown): Uint8Array =>
  packFrame(channel, new TextEncoder().encode(JSON.stringify(data)));

/** Makes each cell respond as soon as it is queried. */
function answerWith(answers: Readonly<Record<string, readonly Uint8Array[]>>): void {
  server.opened.push = (...streams) => {
    for (const { cell, cellId } of streams) {
      for (const answer of answers[cellId] ?? []) void cell.send(answer);
      if (answers[cellId] === undefined) cell.close(1000, '');
    }
    return Array.prototype.push.apply(server.opened, streams);
  };
}

const kept = (...rows: [name: string, cpuPercent: number][]): Uint8Array =>
  frame('stdout', {
    everyMs: 15_000,
    ageMs: 4_000,
    kept: rows.map(([name, cpuPercent]) => ({
      name,
      instanceGuid: `${name}-guid`,
      cpuPercent: [null, cpuPercent],
      memoryMb: [10, 11],
      memoryLimitMb: 64,
    })),
  } satisfies KeptUsage);

const running = (index: number, cellId: string): ActualLrp =>
  buildActual({ index, cellId, state: 'RUNNING', instanceGuid: `web-${index}` });

async function seed(actual: readonly ActualLrp[]): Promise<void> {
  const records = clusterRecords({
    desired: [buildDesired({ instances: actual.length })],
    actual,
    tasks: [buildTask({ guid: 'backup', cellId: 'a', state: 'RUNNING', attempt: 'try1' })],
    cells: [buildCell('a'), buildCell('b')],
  });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
}

const ask = (query: object) => server.client.call('getUsage', { query }, { signal: server.signal });

test("queries an LRP's cells for its instances, and sorts by highest usage", async () => {
  await seed([running(0, 'a'), running(1, 'b'), running(2, 'a'), buildActual({ index: 3 })]);
  answerWith({ a: [kept(['web/0', 5], ['web/2', 7])], b: [kept(['web/1', 90])] });
  const before = Date.now();
  const { rows, problems } = await ask({ guid: 'web' });
  expect(problems).toEqual([]);
  expect(rows.map(({ name, cell }) => [name, cell])).toEqual([
    ['web/1', 'b'],
    ['web/2', 'a'],
    ['web/0', 'a'],
  ]);
  expect(rows[0]).toMatchObject({ everyMs: 15_000, cpuPercent: [null, 90], memoryLimitMb: 64 });
  expect(rows[0]?.at).toBeGreaterThanOrEqual(before - 4_000);
  expect(rows[0]?.at).toBeLessThanOrEqual(Date.now() - 4_000);
  expect(server.opened.map(({ cellId, request }) => [cellId, request])).toEqual([
    ['a', { kind: 'stats', kept: { of: ['web-0', 'web-2'] } }],
    ['b', { kind: 'stats', kept: { of: ['web-1'] } }],
  ]);
});

test('returns usage for one instance, a task or a whole cell', async () => {
  await seed([running(0, 'a'), running(1, 'b')]);
  answerWith({ a: [kept(['x', 5])], b: [kept(['web/1', 90])] });
  expect((await ask({ guid: 'web', index: 1 })).rows.map(({ name }) => name)).toEqual(['web/1']);
  await ask({ task: 'backup' });
  await ask({ cell: 'a' });
  expect(server.opened.map(({ request }) => request)).toEqual([
    { kind: 'stats', kept: { of: ['web-1'] } },
    { kind: 'stats', kept: { of: ['try1'] } },
    { kind: 'stats', kept: {} },
  ]);
});

test('reports an unresponsive cell and still returns the others', async () => {
  await seed([running(0, 'a'), running(1, 'b')]);
  answerWith({ a: [kept(['web/0', 5])] });
  const { rows, problems } = await ask({ guid: 'web' });
  expect(rows.map(({ name }) => name)).toEqual(['web/0']);
  expect(problems).toEqual([{ cell: 'b', reason: 'the host sent no response' }]);
});

test("queries only a large LRP's top 100 instances by CPU", async () => {
  const all = Array.from({ length: 130 }, (_, index) => running(index, index < 30 ? 'a' : 'b'));
  await seed(all);
  for (const cell of ['a', 'b'] as CellId[]) {
    const of = all.flatMap(({ cellId, instanceGuid = '' }) => (cellId === cell ? [instanceGuid] : []));
    const cpu = of.map(() => (cell === 'a' ? 10 : 500));
    const lists = { of, cpu, memoryMb: cpu, memoryPercent: cpu };
    server.figures.take(cell, { type: 'figures', isAll: true, ...lists }, () => undefined);
  }
  answerWith({ b: [kept()] });
  await ask({ guid: 'web' });
  const asked = server.opened.map(({ request }) => request.kind === 'stats' && request.kept?.of?.length);
  expect(asked).toEqual([100]);
});

test.each([
  [{}, 'InvalidRequest', 'exactly one of guid, task or cell is required'],
  [{ guid: 'web', cell: 'a' }, 'InvalidRequest', 'exactly one of guid, task or cell is required'],
  [{ cell: 'a', index: 0 }, 'InvalidRequest', 'index requires guid'],
  [{ guid: 'wep' }, 'ResourceNotFound', 'service "wep" not found'],
  [
    { guid: 'web', index: 7 },
    'ResourceNotFound',
    'service "web" has no instance 7: the only valid index is 0',
  ],
  [{ task: 'nosuch' }, 'ResourceNotFound', 'task "nosuch" not found'],
  [{ cell: 'c' }, 'ResourceNotFound', 'host "c" not found'],
])('rejects %j with %s', async (query, code, message) => {
  await seed([running(0, 'a')]);
  await expect(ask(query)).rejects.toMatchObject({ code, message });
});
