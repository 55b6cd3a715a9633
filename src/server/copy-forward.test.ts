import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../test/kit/api-server.ts';
import {
  type ActualChange,
  buildActual,
  buildCell,
  buildDesired,
  buildState,
  clusterRecords,
} from '../../test/kit/builders.ts';
import { streamRights } from '../api/access.ts';
import type { StreamOptions } from '../client/urls.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { withoutExecArguments } from '../rules/hidden-values.ts';
import { indexToForwardTo, RecentForwards } from './copy-forward.ts';

const limits = { signal: new AbortController().signal };
const running = (index: number, cellId: string, more: ActualChange = {}) =>
  buildActual({
    guid: 'web',
    index,
    state: 'RUNNING',
    cellId,
    instanceGuid: `i${index}`,
    routable: true,
    ...more,
  });

test("forwards a connection to the LRP's lowest ready index", () => {
  const chosen = (...actual: ActualLrp[]) =>
    indexToForwardTo(
      buildState({ desired: [buildDesired()], actual, cells: [buildCell('a')] }),
      'web' as ProcessGuid,
    );
  const [unready, lost] = [running(0, 'a', { routable: false }), running(0, 'gone')];
  expect(chosen(running(2, 'a'), running(1, 'a'))).toBe(1);
  expect(chosen(unready, running(1, 'a'))).toBe(1);
  expect(chosen(lost, running(1, 'a', { routable: false }))).toBe(1);
  expect(
    chosen(buildActual({ index: 0 }), running(0, 'a', { presence: 'EVACUATING' }), running(1, 'a')),
  ).toBe(0);
  expect(() => chosen()).toThrow('web has no instance');
});

async function started() {
  const server = await startApiServer();
  onTestFinished(() => server.close());
  const records = {
    cells: [buildCell('new')],
    desired: [buildDesired({ guid: 'web' })],
    actual: [running(0, 'new')],
  };
  await server.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
  const open = async (query: StreamOptions) => (await server.client.openStream(query, limits)).close();
  return { server, open };
}

test('copies and forwards require the console permission and appear in the audit log', async () => {
  expect([streamRights.copyIn, streamRights.copyOut, streamRights.forward]).toEqual(Array(3).fill('console'));
  const { server, open } = await started();
  await open({ kind: 'copyIn', target: 'web/0', path: '/srv' });
  await open({ kind: 'copyOut', target: 'web/0', path: '/a[1]' });
  await open({ kind: 'forward', target: 'web', port: 80, check: true });
  for (const port of [80, 80, 81, 81]) await open({ kind: 'forward', target: 'web', port });
  const messages = async () => {
    const { rows } = await server.client.call('listEvents', { query: { subject: 'web/0' } }, limits);
    return rows.map(({ type, message }) => withoutExecArguments(type, message)).sort();
  };
  await expect
    .poll(messages)
    .toEqual([
      'requested to copy "/a[1]" from the container',
      'requested to copy files to "/srv" in the container',
      'requested to forward connections to port 80',
      'requested to forward connections to port 81',
    ]);
  expect(server.opened.at(-1)?.request).toEqual({
    kind: 'forward',
    instanceGuid: 'i0',
    port: 81,
    check: false,
  });
});

test('rejects requests without a port or path', async () => {
  const { server, open } = await started();
  await expect(open({ kind: 'forward', target: 'web' })).rejects.toThrow('forward requires a port');
  await expect(open({ kind: 'copyIn', target: 'web/0' })).rejects.toThrow('copyIn requires a path');
  expect(server.opened).toEqual([]);
});

test('a forward in use gets a new event after ten minutes', () => {
  const recent = new RecentForwards();
  expect([0, 599_999, 600_000, 600_001].map((now) => recent.isNew('a', now))).toEqual([
    true,
    false,
    true,
    false,
  ]);
});
