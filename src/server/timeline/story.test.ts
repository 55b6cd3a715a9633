/** Tests `skep why --at` through the real API: redaction by role, and what outlasts the definitions. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { refusal } from '../../../test/kit/refusal.ts';
import { startTlsServer, type TlsServer } from '../../../test/kit/tls-server.ts';
import type { Client } from '../../client/client.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { definitionKey, desiredKey } from '../../store/core/keys.ts';

let server: TlsServer;
let viewer: Client;
let operator: Client;
const limits = { signal: new AbortController().signal };
const secretly = (value: string) => ({
  env: [{ name: 'PASSWORD', value }],
  action: { kind: 'run' as const, args: ['serve', `--password=${value}`] },
  logging: { driver: 'splunk', options: { token: value } },
});

beforeAll(async () => {
  server = await startTlsServer();
  viewer = server.client(await server.holder('vera', ['viewer']));
  operator = server.client(await server.holder('otto', ['operator']));
  for (const guid of ['web', 'gone']) {
    await operator.call('desireLrp', { body: { guid, image: 'web:1', ...secretly('hunter1') } }, limits);
    await server.clock.advance(10);
    const change = { memoryMb: 77, ...secretly('hunter2') };
    await operator.call('startUpdate', { params: { guid }, body: { change } }, limits);
  }
});
afterAll(() => server.close());

const ask = (client: Client, name: string, query: object = {}) =>
  client.call('story', { params: { name }, query: { at: server.clock.now(), ...query } }, limits);

test('shows diff values only to users who can change the LRP, and never in events', async () => {
  const { change } = await ask(operator, 'web');
  expect(change?.by).toContain('otto');
  expect(change?.differences).toContainEqual({ field: 'env PASSWORD', before: 'hunter1', after: 'hunter2' });
  const seen = await ask(viewer, 'web');
  expect(seen.change?.differences.map(({ field }) => field)).toEqual(
    change?.differences.map(({ field }) => field),
  );
  expect(JSON.stringify([seen, await operator.call('listEvents', {}, limits)])).not.toContain('hunter');
});

test('the diff is still available after the LRP and its definitions are deleted', async () => {
  const guid = 'gone' as ProcessGuid;
  const deletes = [desiredKey(guid), definitionKey(guid, 1), definitionKey(guid, 2)];
  await server.bbs.commit([{ compare: [], puts: [], deletes }], limits);
  await server.clock.settle();
  const { change, missing } = await ask(operator, 'gone');
  expect(change?.differences).toContainEqual(expect.objectContaining({ field: 'memory', after: '77 MiB' }));
  expect(missing.join()).toContain('variable values and commands in the diff');
});

test.each([
  ['wbe', {}, 'ResourceNotFound', 'no record of service'],
  ['web', { kind: 'cell' }, 'ResourceNotFound', 'host "'],
  ['web', { kind: 'task', index: 0 }, 'InvalidRequest', 'only services have instances'],
  ['web', { at: Date.UTC(2999, 0) }, 'InvalidRequest', 'in the future'],
])('%s with %o is refused', async (name, query, code, words) =>
  expect(await refusal(ask(viewer, name, query))).toMatchObject({
    code,
    message: expect.stringContaining(words),
  }),
);

test('an event time range is inclusive at both ends', async () => {
  const list = (query: object) => viewer.call('listEvents', { query }, limits);
  const { rows, oldestAt = 0 } = await list({});
  expect((await list({ since: oldestAt, until: oldestAt })).rows).toEqual(
    rows.filter(({ at }) => at === oldestAt),
  );
  expect((await list({ until: oldestAt - 1 })).rows).toEqual([]);
  expect((await list({ since: Date.UTC(2999, 0) })).rows).toEqual([]);
});
