/** Tests HTTP/2, trusted proxies, rewrites and forward auth, from the flags through to an edge host's route list. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell, buildDesired, type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { type EdgeList, edgeListSchema } from '../../api/routes/edge-shapes.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import { shareList } from '../../router/addresses.ts';
import type { Dispatcher } from '../../server/context.ts';
import { edgeListOf } from '../../server/routes/list.ts';
import { edgeSettingsKey, httpsSettingsKey } from '../../store/core/keys.ts';

const edge = 'c-1' as CellId;
let api: ApiServer;

const dispatcher: Partial<Dispatcher> = {
  isConnected: () => true,
  lateCells: () => [],
  openStream: () => Promise.reject(new Error('the cell does not tell')),
  edge: { reports: () => new Map([[edge, { rows: [], isCurrent: true }]]), onReport: () => () => undefined },
};
const seed = (records: ClusterRecords) =>
  api.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
const edgeCell = buildCell(edge, { ...featureFields(), address: '10.0.0.1' });

/** `~` stands for a space within an argument. */
async function skep(line: string): Promise<string> {
  const words = line.split(' ').map((word) => word.replaceAll('~', ' '));
  const run = runCli(words, { server: api.socketPath });
  return `${(await run.code) === 0 ? 'done' : 'failed'}: ${run.out.text}${run.err.text}`;
}

function served(): EdgeList['routes'] {
  const taken: EdgeList[] = [];
  const list = edgeListSchema.parse(edgeListOf(api.replica.state, edge));
  shareList(list, { take: (one) => taken.push(one) }, undefined, () => undefined);
  return taken.flatMap(({ routes }) => routes);
}

beforeEach(async () => {
  api = await startApiServer({ dispatcher: testDispatcher(dispatcher) });
  const desired = Object.entries({ web: [80], auth: [9_091], two: [80, 81] }).map(([guid, ports]) =>
    buildDesired({ guid, instances: 1, ports }),
  );
  await seed({ cells: [edgeCell], desired });
  await api.seed({ puts: [{ key: edgeSettingsKey, value: JSON.stringify({ v: 1, hosts: [edge] }) }] });
});
afterEach(() => api.close());

test('options reach the edge host, appear in the list and can be removed', async () => {
  const flags = [
    'http2',
    'trusted-proxy 10.0.0.0/8,2001:db8::/32',
    'rewrite ^/old/(.*)~/new/$1',
    'forward-auth auth/check?a=b',
    'forward-auth-header Remote-User',
  ];
  await skep(`route add a.test web=7 --https off --${flags.join(' --')}`);
  const targets = [{ guid: 'web', port: 80, weight: 7 }];
  const plain = { protocol: 'http', host: 'a.test', path: '', https: 'off', targets };
  const forwardAuth = { guid: 'auth', port: 9_091, path: '/check?a=b', headers: ['Remote-User'] };
  const rewrite = [{ from: '^/old/(.*)', to: '/new/$1' }];
  expect(served()).toEqual([
    { ...plain, http2: true, trustedProxies: ['10.0.0.0/8', '2001:db8::/32'], rewrite, forwardAuth },
  ]);
  expect(await skep('routes a.test')).toContain(
    'rewrites ^/old/(.*) to /new/$1; HTTP/2 to the instances; forward auth via auth:9091/check?a=b (sets Remote-User); trusted proxies 10.0.0.0/8, 2001:db8::/32',
  );
  await skep('route set a.test --forward-auth two:81/');
  expect(served()[0]?.forwardAuth).toEqual({ ...forwardAuth, guid: 'two', port: 81, path: '/' });
  await skep('route set a.test --no-forward-auth-header');
  expect(served()[0]?.forwardAuth).toEqual({ guid: 'two', port: 81, path: '/' });
  await skep(`route set a.test ${flags.map((flag) => `--no-${flag.split(' ')[0]}`).join(' ')}`);
  expect(served()).toEqual([plain]);
});

test.each([
  ['a.test web --rewrite ^/a', 'regular expression and replacement'],
  ['a.test web --rewrite (a~/b', 'is not a valid regular expression: unterminated group'],
  ['a.test web --rewrite a)|(b~/b', 'is not a valid regular expression'],
  ['a.test web --rewrite (*LIMIT_MATCH=9)a~/b', 'has unsupported syntax at "(*LIMIT_MATC"'],
  ['a.test web --rewrite (a)\\1~/b', 'has unsupported syntax at "\\1"'],
  ['a.test web --rewrite (?=a)~/b', 'unsupported syntax'],
  ['a.test web --rewrite [^](]~/b', 'unsupported syntax'],
  ['a.test web --rewrite ()()()()()()()()~/b', 'more than 7 capture groups'],
  ['a.test web --rewrite (a)~/$2', 'the --rewrite replacement refers to $2'],
  ['a.test web --rewrite a~/%[src]', 'must be a path'],
  ['a.test web --trusted-proxy cloudflare', 'an address or range'],
  ['a.test web --forward-auth https://auth.example.com/check', 'a service and path'],
  ['a.test web --forward-auth auth', 'a service and path'],
  ['a.test web --rewrite a~/b?c', 'only the path can be rewritten'],
  ['a.test web --rewrite ^/café~/b', 'Encode é as %C3%A9'],
  ['a.test web --rewrite a~/ü', 'Encode ü as %C3%BC'],
  ['a.test web --forward-auth nobody/check', 'service "nobody" not found'],
  ['a.test web --forward-auth two/check', 'for example: --forward-auth two:80'],
  ['a.test web --forward-auth-header Remote-User', 'has no forward auth service'],
  ['a.test web --forward-auth auth/ --forward-auth-header Content-Length', 'forward auth cannot set'],
  [':5432 web --forward-auth auth/', 'a TCP route, which does not support forward auth'],
])('rejects route add %s', async (line, reason) => {
  expect(await skep(`route add ${line}`)).toContain(reason);
  expect(served()).toEqual([]);
});

test('why reports an unavailable forward auth service', async () => {
  await skep('route add a.test web --https off --forward-auth auth/check');
  expect(await skep('why http://a.test/')).toContain(
    'all requests are denied: forward auth service auth has no ready instance on port 9091',
  );
});

test.each(['rm auth -y -d', 'stop auth -d', 'scale auth 0 -d'])(
  'skep %s warns about routes that lose forward auth',
  async (line) => {
    await skep('route add a.test web --https off --forward-auth auth/check');
    expect(await skep(line.replace('auth', 'two'))).not.toContain('forward auth');
    expect(await skep(line)).toContain(
      'auth provides forward auth for a.test. Without this service, all requests to the affected routes are denied',
    );
  },
);

test('update reports dropping a port used for forward auth', async () => {
  await skep('route add a.test web --https off --forward-auth auth/check');
  expect(await skep('update auth -p 81 -y -d')).toContain('auth would no longer expose port 9091');
});

test('warns about an ineffective allowlist and a wildcard without a DNS provider', async () => {
  const add = 'web --https off --allow-from 10.0.0.0/8 --trusted-proxy';
  expect(await skep(`route add a.test ${add} 0.0.0.0/0`)).toContain(
    'Every client is treated as a trusted proxy',
  );
  expect(await skep(`route add b.test ${add} 10.0.0.1`)).not.toContain('Every client');
  const https = { v: 1, directory: 'https://ca.test/directory', acmeFor: ['wild.test'] };
  await api.seed({ puts: [{ key: httpsSettingsKey, value: JSON.stringify(https) }] });
  expect(await skep('route add *.own.test web')).not.toContain('DNS');
  expect(await skep('route add *.wild.test web')).toContain('skep https dns PROVIDER');
});
