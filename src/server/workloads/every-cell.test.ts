/** Tests per-host LRPs over HTTP: the allowed operations, and how an offline cell is reported. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import {
  buildActual,
  buildCell,
  buildDesired,
  type ClusterRecords,
  clusterRecords,
} from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';

const shipper = 'shipper' as ProcessGuid;
const [a, b] = ['a', 'b'] as CellId[] as [CellId, CellId];
const spec = { guid: shipper, image: 'busybox', everyCell: true };
const everywhere = buildDesired({ guid: shipper, everyCell: true, cells: [a, b], instances: 2 });
let server: ApiServer;
let limits: { signal: AbortSignal };
beforeEach(async () => {
  server = await startApiServer();
  limits = { signal: server.signal };
});
afterEach(() => server.close());

const seed = (records: ClusterRecords) =>
  server.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });

test('rejects a per-host LRP with an instance count', async () => {
  await seed({ cells: [buildCell('a')] });
  const three = server.client.call('desireLrp', { body: { ...spec, instances: 3 } }, limits);
  expect(await refusal(three)).toMatchObject({ code: 'InvalidRequest', field: 'instances' });
  expect(server.replica.state.desired.size).toBe(0);
});

test('cannot be scaled, but its routes can change', async () => {
  await seed({ desired: [everywhere] });
  const params = { guid: shipper };
  const scale = server.client.call('updateLrp', { params, body: { instances: 5 } }, limits);
  expect(await refusal(scale)).toMatchObject({
    code: 'InvalidRequest',
    message: 'shipper runs one instance on every eligible host, so it cannot be scaled',
  });
  await server.client.call('updateLrp', { params, body: { routes: { x: 'y' } } }, limits);
  expect(server.replica.state.desired.get(shipper)?.value).toMatchObject({
    instances: 2,
    routes: { x: 'y' },
  });
});

test('an update switches between a fixed count and per-host mode without restarts', async () => {
  const cells = [a, b].map((id) => buildCell(id));
  const runs = (index: number) => buildActual({ index, cellId: 'a', state: 'RUNNING', routable: true });
  await seed({ desired: [buildDesired({ instances: 2 })], actual: [runs(0), runs(1)], cells });
  const params = { guid: 'web' as ProcessGuid };
  const update = (body: RouteInput<'startUpdate'>['body']) =>
    server.client.call('startUpdate', { params, body }, limits);
  const web = () => server.replica.state.desired.get(params.guid)?.value;
  const body = { kind: 'update', ...params, everyCell: true } as const;
  expect(await server.client.call('plan', { body }, limits)).toMatchObject({
    summary: 'web would have one instance on each of 2 hosts; 1 would start on 1 host; 1 would stop',
    differences: [{ field: 'one on every cell', before: 'no', after: 'yes' }],
  });
  expect(await refusal(update({ everyCell: true, instances: 3 }))).toMatchObject({ field: 'instances' });
  expect(await update({ everyCell: true })).toMatchObject({ definition: 1, fields: [] });
  expect(web()).toMatchObject({ everyCell: true, instances: 2, generation: 1 });
  expect(await refusal(update({ instances: 3 }))).toMatchObject({
    hint: expect.stringContaining('skep update web --no-every-cell -n N'),
  });
  await update({ everyCell: false, instances: 5 });
  expect(web()).toMatchObject({ instances: 5 });
  expect(web()).not.toHaveProperty('everyCell');
  expect(server.replica.state.rollouts.size).toBe(0);
});

test('an instance on a lost cell is shown as waiting and does not block forgetting the cell', async () => {
  const on = (index: number, cellId: string, more = {}) =>
    buildActual({
      guid: shipper,
      index,
      cellId,
      home: cellId as CellId,
      state: 'RUNNING',
      routable: true,
      ...more,
    });
  const lostAt = Date.now() - 600_000;
  await seed({
    desired: [everywhere],
    cells: ['a'],
    actual: [on(0, 'a'), on(1, 'b', { presence: 'SUSPECT' })],
    roster: { v: 1, cells: { [a]: { zone: 'z' }, [b]: { zone: 'z', lostAt, settled: true } } },
  });
  const why = await server.client.call('why', { params: { guid: shipper }, query: {} }, limits);
  expect(why.summary).toMatch(
    /^1 of 2 ready; shipper\/1 is waiting for its host b, which has been down since /,
  );
  const { problems } = await server.client.call('status', {}, limits);
  expect(problems.join('\n')).toMatch(/1 host is down: b for 10 min.*skep host forget b/);
  expect(problems.join('\n')).not.toContain('replacement');
  await seed({ desired: [buildDesired()], actual: [buildActual({ state: 'RUNNING', cellId: 'b' })] });
  const forget = () => server.client.call('forgetCell', { params: { id: b } }, limits);
  expect((await refusal(forget())).message).toMatch(/some instances or tasks .*: 1 left/);
  await seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'a' })] });
  await forget();
  expect(server.replica.state.roster?.value.cells).toEqual({ a: { zone: 'z' } });
});

test('allows draining the only cell, since per-host instances need not move', async () => {
  const actual = [buildActual({ guid: shipper, cellId: 'a', home: a, state: 'RUNNING', routable: true })];
  await seed({ desired: [everywhere], cells: ['a'], actual });
  await server.client.call('drainCell', { params: { id: a }, body: {} }, limits);
  const { rows } = await server.client.call('getDrain', { params: { id: a } }, limits);
  expect(rows).toEqual([{ guid: shipper, index: 0, state: 'queued', isLast: true }]);
});
