/** Tests `skep route`, `skep routes`, `skep why ROUTE` and `--route` with simulated edge hosts. */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell, buildDesired, type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { EdgeTraffic } from '../../api/routes/edge-shapes.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import type { Dispatcher } from '../../server/context.ts';
import { edgeListOf } from '../../server/routes/list.ts';
import { refuseRoutedPorts } from '../../server/routes/ports.ts';
import { edgeSettingsKey, serviceKey } from '../../store/core/keys.ts';
import { shaCrypt } from './passwords.ts';

const ids = ['c-1', 'c-2'] as CellId[];
const cellsThatKnow = (...knows: string[]) =>
  ids.map((id, at) => buildCell(id, { knows, address: `10.0.0.${at + 1}` }));
const files = {
  good: `\ufeff# staff\r\nbob:$2y$05$${'a'.repeat(53)}\r\n`,
  slow: `bob:$2y$14$${'a'.repeat(53)}`,
  plain: 'bob:no-hash-at-all',
  empty: '\n',
};

let api: ApiServer;
/** Ports in use by another program on c-2. */
let busy: number[];
let program: string;
let traffic: EdgeTraffic[];
let dns: string[];

const dispatcher: Partial<Dispatcher> = {
  isConnected: () => true,
  lateCells: () => [],
  async openStream(cellId, request) {
    const { left, right } = socketPair();
    if (request.kind === 'tryPorts') {
      await right.send(packFrame('stdout', Buffer.from(JSON.stringify(request.tries.map(() => '')))));
      return left;
    }
    if (request.kind !== 'listeners') throw new Error('the cell does not tell');
    const taken = request.ports
      .filter(({ port }) => cellId === 'c-2' && busy.includes(port))
      .map((port) => ({ ...port, program }));
    await right.send(packFrame('stdout', Buffer.from(JSON.stringify({ taken }))));
    return left;
  },
  edge: {
    reports: () => new Map(ids.map((id, at) => [id, { rows: traffic[at] ?? [], isCurrent: true }])),
    onReport: () => () => undefined,
  },
};

const seed = (records: ClusterRecords) =>
  api.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
const told = (cellId = 'c-1') => edgeListOf(api.replica.state, cellId as CellId).routes;
const service = (guid: string) => ({
  key: serviceKey(guid as ProcessGuid),
  value: JSON.stringify({ v: 1, guid, address: '198.19.1.1' }),
});

async function skep(line: string, input = ''): Promise<string> {
  const run = runCli(line.split(' '), { server: api.socketPath, files });
  run.stdin.type(input);
  run.stdin.type(undefined);
  const code = await run.code;
  return `${code === 0 ? 'done' : 'failed'}: ${run.out.text}${run.err.text}`;
}

beforeEach(async () => {
  program = 'nginx (pid 8)';
  [busy, traffic, dns] = [[], [], ['10.0.0.1']];
  api = await startApiServer({ dispatcher: testDispatcher(dispatcher), addressesOf: async () => dns });
  const ports = { blue: [80], green: [8080], two: [80, 81], none: [] };
  const desired = Object.entries(ports).map(([guid, list]) =>
    buildDesired({ guid, instances: 1, ports: list }),
  );
  await seed({ cells: cellsThatKnow('services'), desired });
  const edge = { key: edgeSettingsKey, value: JSON.stringify({ v: 1, hosts: ids }) };
  await api.seed({ puts: [edge, service('blue'), service('green'), runningPut('blue', 0)] });
});
afterEach(() => api.close());

test.each([
  ['Shop.TEST.', 'shop.test'],
  ['*.Bücher.test', '*.xn--bcher-kva.test'],
  ['https://shop.test:443//Api/v1/?page=2#top', 'shop.test/Api/v1'],
  ['DB.test:443', 'db.test:443'],
])('normalizes %s to %s', async (typed, name) => {
  expect(await skep(`route add ${typed} blue`)).toContain(`done: ${name} routes to blue:80`);
  expect(await skep(`route add ${name} green`)).toContain('already routes to blue:80');
  await skep(`route rm ${typed} -y`);
  expect(told()).toEqual([]);
});

test.each([
  ['a..test blue', 'does not start with a valid hostname'],
  ['5432 blue', 'For TCP: :5432'],
  ['https://ann:secret@a.test blue', '"https://…@a.test" is not a valid route name'],
  ['https://a.test:8443 blue', 'always use 80 and 443'],
  ['a.test/../b blue', 'has an invalid path'],
  ['blue a.test', 'Specify the route first'],
  ['a.test blu', 'service "blu" not found'],
  ['a.test two', 'multiple ports: 80, 81'],
  ['a.test none', 'skep update none --expose PORT'],
  ['a.test blue --port 81', 'does not expose port 81'],
  ['a.test blue=0', 'all weights are 0'],
  ['a.test blue blue', 'specified more than once'],
  [':80 blue', 'reserved for HTTP routes'],
  ['* blue --https both', 'no certificate can cover all hostnames'],
  ['a.test/a$/b blue', 'has an invalid path'],
  [':7400 blue', 'it is reserved for Skep'],
  [':5432 blue --htpasswd good', 'does not support passwords'],
  ['a.test blue --htpasswd slow', 'too much CPU time'],
  ['a.test blue --htpasswd plain', 'htpasswd -5'],
  ['a.test blue --htpasswd empty', 'no users found'],
  ['a.test blue --user ann --password-stdin', 'must be a single line'],
])('rejects route add %s', async (line, reason) => {
  expect(await skep(`route add ${line}`)).toContain(reason);
  expect(told()).toEqual([]);
});

test('keeps options until they are explicitly removed', async () => {
  const flags = [
    'strip-path',
    'sticky',
    'per-instance',
    'timeout 5m',
    'max-body 2k',
    'rate-limit 9',
    'allow-from 10.0.0.0/8',
    'request-header A:1',
    'response-header Server:',
    'proxy-protocol v2',
  ];
  await skep(`route add a.test/x two:81 --https both --${flags.join(' --')}`);
  await skep('route set a.test/x two=90 green=10 --request-header a:token');
  await skep('update two --route a.test/x');
  const targets = [
    { guid: 'two', port: 81, weight: 90 },
    { guid: 'green', port: 8080, weight: 10 },
  ];
  const plain = { protocol: 'http', host: 'a.test', path: '/x', https: 'both', targets };
  expect(told()).toEqual([
    {
      ...plain,
      stripPath: true,
      sticky: true,
      perInstance: true,
      timeoutMs: 300_000,
      maxBodyBytes: 2_048,
      rateLimit: 9,
      allowFrom: ['10.0.0.0/8'],
      requestHeaders: [{ name: 'a', value: 'token' }],
      responseHeaders: [{ name: 'Server', value: '' }],
      proxyProtocol: 'v2',
    },
  ]);
  const forViewers = withoutValues(await api.client.call('listRoutes', { query: {} }, api));
  expect(JSON.stringify(forViewers)).not.toContain('token');
  await skep(`route set a.test/x ${flags.map((flag) => `--no-${flag.split(' ')[0]}`).join(' ')}`);
  expect(told()).toEqual([plain]);
});

test('sends password hashes only to edge hosts and guards against removing the last user', async () => {
  // Reference hash generated by libc.
  expect(shaCrypt('grüße '.repeat(12), '0123456789abcdef')).toBe(
    '$6$rounds=1000$0123456789abcdef$9ioOhrVHnnBsPLxRahyV102r.j98ANDIxIqIgl.8H2hkymuGuTlaGzOv0ytxVshL8DsT2TX0H/.sUkqLARUl31',
  );
  const added = await skep(
    'route add a.test blue --htpasswd good --user ann --password-stdin -o json',
    'pw\n',
  );
  const hash = told()[0]?.users?.[1]?.hash ?? '';
  expect(hash).toBe(shaCrypt('pw', hash.split('$')[3] ?? ''));
  const dump = JSON.stringify(await api.client.call('debugState', { query: {} }, api));
  expect(added + dump + (await skep('why a.test -o json'))).not.toMatch(/\$6\$|\$2y/);
  expect(await skep('route set a.test --user-rm ann --user-rm bob')).toContain('without a password');
  await skep('route set a.test --no-password');
  expect(told()[0]).not.toHaveProperty('users');
});

test.each([
  ['route add a.test blue', 'route add a.test green'],
  ['route add a.test blue', 'route add a.test:443 green'],
  ['route add :5432 blue', 'run db db:1 -p 5432:5432 -d'],
])('only one of two conflicting concurrent commands succeeds: %s, %s', async (...lines) => {
  const commit = api.bbs.commit.bind(api.bbs);
  const both = Promise.withResolvers<void>();
  const spy = vi.spyOn(api.bbs, 'commit').mockImplementation(async (...args) => {
    if (spy.mock.calls.length === 2) both.resolve();
    await both.promise;
    return await commit(...args);
  });
  const [first, second] = (await Promise.all(lines.map((line) => skep(line)))).sort();
  expect(first).toMatch(/^done/);
  expect(second).toMatch(/^failed.*(already routes|already in use|publishes it)/);
});

test('a UDP host port does not conflict with a route', async () => {
  const fixedPorts = [{ containerPort: 443, hostPort: 443, protocol: 'udp' as const }];
  await skep('route add a.test blue');
  expect(refuseRoutedPorts(api.replica.state, buildDesired({ guid: 'quic', fixedPorts }))).toEqual([]);
});

test('rejects port conflicts between routes, other programs and LRPs', async () => {
  busy = [80];
  expect(await skep('route add a.test blue')).toContain(
    'need port 80, but it is in use by nginx (pid 8) on c-2',
  );
  await skep('route edge c-1 --proxy-from 10.9.0.0/16');
  await skep('route add a.test blue');
  expect([told().length, told('c-2').length]).toEqual([1, 0]);
  expect(await skep('route edge c-1 c-2')).toContain('nginx (pid 8) on c-2');
  expect(await skep('route edge')).toContain('PROXY protocol: 10.9.0.0/16');
  expect(await skep('run web web:1 -p 443:80 -d')).toContain('in use by route a.test');
  expect(await skep('run web web:1 --host-port 80:80 -p 5432:1 -d')).toContain('web cannot start there');
  expect(await skep('route add :5432 blue')).toContain('but web publishes it');
  expect(await skep('update blue -p 81 -y -d')).toContain('blue would no longer expose port 80');
});

test("ignores Skep's own HAProxy just after the last route is removed, but not another HAProxy", async () => {
  await skep('route add a.test blue');
  [busy, program] = [[80, 443, 5432], 'haproxy'];
  expect(await skep('route add :5432 blue')).toContain('in use by haproxy on c-2');
  await skep('route rm a.test -y');
  expect(await skep('route add a.test green')).toMatch(/^done/);
});

test('keeps a route when its LRP is removed and shifts traffic to the other targets', async () => {
  await skep('route add a.test blue green');
  expect(await skep('rm green -y -d')).toContain('Route a.test was kept');
  expect(told()[0]?.targets).toMatchObject([{ guid: 'blue' }]);
  expect(await skep('routes')).toContain('blue:80 100%, green:8080 removed');
  await skep('rm blue -y -d');
  expect(await skep('routes')).toContain('a.test: blue was removed');
});

test('skep run validates the route before creating anything and exposes its port', async () => {
  await skep('route add a.test blue');
  expect(await skep('run web web:1 -p 80 --route a.test')).toContain('already routes');
  expect(await skep('run web web:1 --route b.test -d')).toContain('--route-port 80');
  expect(await skep('run web web:1 --route b.test --route-port 3000 -d')).toContain(
    'b.test routes to web:3000',
  );
});

test("defaults to the image's exposed port", async () => {
  const exposed = [{ containerPort: 2368, hostPort: 30_001, protocol: 'tcp' }];
  await api.seed({
    puts: [
      runningPut('none', 0, { netInfo: { address: '10.0.0.1', instanceAddress: '', ports: [], exposed } }),
    ],
  });
  expect(await skep('route add a.test none')).toContain('routes to none:2368');
});

test('aggregates metrics across edge hosts, weighting latency by request rate', async () => {
  await skep('route add a.test blue --per-instance');
  traffic = [
    { rate: 30, errorRate: 1, latencyMs: 10, open: 1 },
    { rate: 10, errorRate: 0, latencyMs: 50, open: 2 },
  ].map((one) => [{ route: 'a.test', guid: 'blue', ...one, instances: [{ index: 0, ...one }] }]);
  const shown = await skep('routes a.test');
  expect(shown).toMatch(/a\.test +blue:80 +1\/1 +40 +1 +20 +3 +pending\n.*blue\/0[ -]+40 +1 +20 +3/s);
  expect(shown).toContain('must trust: 10.0.0.1, 10.0.0.2, 198.19.128.0/17');
});

test("skep why finds a URL's route and shows where a request fails", async () => {
  await skep('route add *.a.test blue --https off');
  await skep('route add *.a.test/api green --https off');
  expect(await skep('why http://x.a.test/apiary')).toMatch(/^done.*blue\/0 on c-1 is accepting connections/s);
  expect(await skep('why x.a.test/api/%20')).toMatch(/^failed.*no {2}green: none of its/s);
  dns = ['10.0.0.1', '10.0.0.9'];
  expect(await skep('why x.a.test')).toMatch(/^failed: no .*10\.0\.0\.9, which is not a known edge host/);
  expect(await skep('why b.test')).toContain('route b.test not found');
});

test('reports when no host can be an edge host', async () => {
  await seed({ cells: cellsThatKnow() });
  await api.seed({ deletes: [edgeSettingsKey] });
  expect(await skep('route add a.test blue')).toMatch(/^failed: .*no host can act as an edge host/s);
  expect(await skep('route edge c-1')).toContain('c-1 cannot be an edge host');
});

test('route front lets HTTP routes share ports with an existing proxy', async () => {
  const front = () => edgeListOf(api.replica.state, 'c-2' as CellId).front;
  busy = [80, 443, 5432];
  expect(await skep('route add a.test blue')).toMatch(/^failed: .*nginx \(pid 8\) on c-2.*skep route front/s);
  expect(await skep('route front')).toMatch(/^failed: /);
  expect(front()).toBeUndefined();
  expect(await skep('route front --yes')).toContain('existing proxy from 198.19.0.1');
  expect(await skep('route add a.test blue')).toMatch(/^done: /);
  expect(await skep('route add :5432 blue')).toMatch(/^failed: .*port 5432/);
  expect(await skep('route edge --proxy-from 10.9.0.0/16')).toContain('forwarded to your existing proxy');
  expect(front()).toEqual({});
  expect(await skep('route front --off --yes')).toContain('not forwarding traffic to another proxy');
  expect(front()).toBeUndefined();
});
