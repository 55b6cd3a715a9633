/** Network commands exit 0 only once the change has taken effect on the hosts, which the tests simulate. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell, buildDesired, type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { until } from '../../../test/kit/wait.ts';
import { edgeLacks } from '../../api/status/in-force.ts';
import type { Clock } from '../../base/clock.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import type { CellPresence } from '../../model/cell.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Dispatcher } from '../../server/context.ts';
import type { EdgeReport } from '../../server/routes/feed.ts';
import { put } from '../../server/write.ts';
import { applicationKey, edgeSettingsKey, serviceKey } from '../../store/core/keys.ts';

const [first, second] = ['c-1', 'c-2'] as [CellId, CellId];
const well: EdgeReport = { rows: [], isCurrent: true, gaps: [] };
let api: ApiServer;
let report: () => EdgeReport;
let behind: CellId[];
let unreached: Map<CellId, CellId[] | undefined>;

const dispatcher: Partial<Dispatcher> = {
  isConnected: () => true,
  lateCells: () => [],
  cellsBehind: () => behind,
  unreached: () => unreached,
  openStream: () => Promise.reject(new Error('the cell does not tell')),
  edge: {
    reports: () =>
      new Map([
        [first, well],
        [second, report()],
      ]),
    onReport: () => () => undefined,
  },
};

/** Skips each pause between polls and advances the clock by two seconds instead. */
function hurriedClock(): Clock {
  let skipped = 0;
  return {
    ...systemClock,
    monotonic: () => systemClock.monotonic() + skipped,
    sleep: async (ms, signal) => {
      if (ms === 200) skipped += 2_000;
      else await systemClock.sleep(ms, signal);
    },
  };
}

async function skep(line: string, input = ''): Promise<string> {
  const run = runCli(line.split(' '), { server: api.socketPath, clock: hurriedClock() });
  run.stdin.type(input);
  run.stdin.type(undefined);
  return `${await run.code}: ${run.out.text}${run.err.text}`;
}

const seed = (records: ClusterRecords) =>
  api.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
const cell = (id: CellId, more: Partial<CellPresence> = {}) =>
  buildCell(id, { ...featureFields(), address: `10.0.0.${id.at(-1)}`, ...more });
const edge = (...hosts: string[]) => ({ key: edgeSettingsKey, value: JSON.stringify({ v: 1, hosts }) });

beforeEach(async () => {
  [report, behind, unreached] = [() => well, [], new Map()];
  api = await startApiServer({
    dispatcher: testDispatcher(dispatcher),
    addressesOf: async () => ['10.0.0.1'],
  });
  await seed({
    cells: [cell(first), cell(second)],
    desired: [buildDesired({ guid: 'web', instances: 1, ports: [80] })],
  });
  const service = {
    key: serviceKey('web' as ProcessGuid),
    value: JSON.stringify({ v: 1, guid: 'web', address: '198.19.1.1' }),
  };
  await api.seed({ puts: [edge(first, second), service, runningPut('web', 0)] });
  await skep('route add ok.test web');
  await skep('route add other.test web');
});
afterEach(() => api.close());

test.each([
  'route add new.test web',
  'route set ok.test --allow-from 10.9.9.9',
  'route rm ok.test -y',
  'route edge --proxy-from 10.9.0.0/16',
  'route front -y',
  'update web --route new.test',
  'run api api:1 -d -p 80 --route new.test',
])('%s fails with the cause while a proxy is broken', async (line) => {
  report = () => ({ ...well, gaps: [{ reason: 'HAProxy 2.4.22 is too old' }] });
  expect(await skep(line)).toMatch(
    /^9: .*not taken effect:\n {2}edge host c-2: HAProxy 2.4.22 is too old\n/s,
  );
});

test('a broken route fails only the command that changes it', async () => {
  const gaps = [
    { port: 51_266, reason: 'port 51266 belongs to an outgoing connection' },
    { route: 'other.test', reason: 'HAProxy rejected the configuration of other.test' },
  ];
  report = () => ({ ...well, gaps });
  expect(await skep('route add :51266 web')).toMatch(
    /^9: .*ip_local_reserved_ports.*c-2: port 51266 belongs/s,
  );
  expect(await skep('route set other.test --sticky')).toMatch(/^9: .*rejected the configuration/s);
  expect(await skep('route set ok.test --allow-from 10.9.9.9')).toMatch(/^0: .*only from 10.9.9.9/s);
  expect(await skep('routes')).toMatch(
    /:51266: port 51266 is already in use on c-2.*other.test: HAProxy on c-2 rejected/s,
  );
});

test("skep up fails when one of the application's routes cannot be served", async () => {
  const file = 'services: { web: { image: "web:1", expose: [80], x-skep: { routes: [":5432"] } } }';
  const up = skep('up -f - shop --yes --delete-data', file);
  const stored = await until(() => api.replica.state.applications.get('shop')?.value);
  // Act as the leader: create the route and finish the deployment.
  await skep('route add :5432 web');
  report = () => ({ ...well, gaps: [{ port: 5_432, reason: 'port 5432 belongs to postgres' }] });
  const apply = { ...stored.apply, steps: [], endedAt: stored.apply.at };
  await api.seed({ puts: [put(applicationKey('shop'), { ...stored, apply })] });
  expect(await up).toMatch(/^9: .*not taken effect:.*c-2: port 5432 belongs to postgres/s);
  expect(await up).not.toContain('is up');
});

test.each([
  ['own.test', /^0: .*is up/s],
  ['ok.test/admin', /^9: .*not taken effect:.*gone: .*may still be serving/s],
])(
  'skep up restricting %s with an edge host offline fails only if the URL was already served',
  async (name, result) => {
    await api.seed({ puts: [edge(first, 'gone')] });
    const routes = `[{ name: ${name}, allowFrom: [10.9.9.9] }]`;
    const file = `services: { web: { image: "web:1", expose: [80], x-skep: { routes: ${routes} } } }`;
    const up = skep('up -f - shop --yes --delete-data', file);
    const stored = await until(() => api.replica.state.applications.get('shop')?.value);
    await skep(`route add ${name} web --allow-from 10.9.9.9`);
    const apply = { ...stored.apply, steps: [], endedAt: stored.apply.at };
    await api.seed({ puts: [put(applicationKey('shop'), { ...stored, apply })] });
    expect(await up).toMatch(result);
  },
);

test('waits for a slow edge host but eventually times out', async () => {
  let looks = 0;
  report = () => ({ ...well, isCurrent: ++looks > 12 });
  expect(await skep('route set ok.test --sticky')).toMatch(/^0: /);
  report = () => ({ ...well, isCurrent: false });
  expect(await skep('route set ok.test --no-sticky')).toMatch(
    /^6: .*not taken effect yet.*c-2: the host has not loaded/s,
  );
});

test('a command waits only for its own change, not for later ones', async () => {
  // The host always lags, serving the revision from three polls ago.
  const seen = [0, 0, 0].map(() => api.replica.state.revision);
  report = () => {
    seen.push(api.replica.state.revision);
    return { ...well, isCurrent: false, revision: seen.shift() };
  };
  expect(await skep('route add new.test web')).toMatch(/^0: new.test routes to web/);
  const { revision } = api.replica.state;
  report = () => ({ ...well, isCurrent: false, revision });
  expect(await skep('route add next.test web')).toMatch(/^6: /);
});

test('an offline edge host fails a new access restriction but not a new route', async () => {
  await api.seed({ puts: [edge(first, 'gone')] });
  expect(await skep('route add new.test web')).toMatch(/^0: .*gone: its agent is down/s);
  expect(await skep('route add own.test web --allow-from 10.9.9.9')).toMatch(/^0: /);
  expect(await skep('route add new.test/admin web --allow-from 10.9.9.9')).toMatch(
    /^9: .*may still be serving/s,
  );
  expect(await skep('route set ok.test --allow-from 10.9.9.9')).toMatch(
    /^9: .*gone: .*may still be serving/s,
  );
});

test('a certificate missing on an edge host affects only the command that added it', async () => {
  report = () => ({
    ...well,
    gaps: [{ certificate: 'ok.test', reason: 'HAProxy refuses it', isUnderWay: false }],
  });
  const { edge: view, rows } = await api.client.call('listRoutes', { query: {} }, api);
  expect(edgeLacks(view, { routes: rows, certificates: ['other.test'] })).toEqual([]);
  expect(edgeLacks(view, { certificates: ['ok.test'] })).toEqual([
    { text: 'edge host c-2: HAProxy refuses it', isUnderWay: false },
  ]);
});

test('waits for a published port and its --allow-from to take effect on every host', async () => {
  expect(await skep('update web -p 8080:80 -y')).toMatch(/^0: /);
  behind = [second];
  expect(await skep('update web -p 8080:80 --allow-from 10.0.0.0/8 -y')).toMatch(
    /^6: .*c-2: firewall rules are out of date/s,
  );
  behind = [];
  await seed({
    cells: [cell(second, { troubles: [{ code: 'network.port', figure: 8081, reason: 'nginx' }] })],
  });
  expect(await skep('update web -p 8081:80 -y')).toMatch(/^9: .*c-2: published port 8081 .*nginx/s);
});

test("limits a route's headers to 8 KiB", async () => {
  const header = (name: string) => `--response-header ${name}:${'x'.repeat(4_000)}`;
  expect(await skep(`route set ok.test ${header('A')} ${header('B')}`)).toMatch(/^0: /);
  expect(await skep(`route set ok.test ${header('C')}`)).toMatch(/^2: .*exceed 8 KiB/s);
});

test('why reports an unresponsive host', async () => {
  unreached.set(first, [second]);
  expect(await skep('why web:80')).toMatch(
    /^1: .*web\/0 receives no new connections from c-2: its host, c-1, is not/s,
  );
  unreached.set(first, undefined);
  expect(await skep('why http://ok.test')).toContain('web/0 receives no new connections from other hosts');
});

test('why suggests switching the HTTP version when requests fail', async () => {
  const row = { guid: 'web' as ProcessGuid, rate: 2, errorRate: 2, latencyMs: 1, open: 0 };
  await skep('route add :5432 web');
  report = () => ({ ...well, rows: ['ok.test', ':5432'].map((route) => ({ ...row, route })) });
  expect(await skep('why http://ok.test')).toMatch(/100% .* failed.*gRPC\), set --http2/s);
  await skep('route set ok.test --http2');
  expect(await skep('why http://ok.test')).toMatch(/only supports HTTP\/1\.1, set --no-http2/);
  const { steps } = await api.client.call('traceRoute', { query: { name: ':5432' } }, api);
  expect(steps.at(-1)?.hint).toBe('skep logs web');
});

test('suggests restarting a service that started before its host had service addresses', async () => {
  await seed({ cells: [cell(second, { troubles: [{ code: 'network.restart', reason: 'other' }] })] });
  expect(await skep('update web -p 8080:80 -y')).toMatch(/^0: /);
  await seed({ cells: [cell(second, { troubles: [{ code: 'network.restart', reason: 'web' }] })] });
  expect(await skep('update web -p 8081:80 -y')).toMatch(
    /^9: .*c-2: web started before .*\n {2}hint: skep restart web\n$/s,
  );
});

test('status reports routes as unreachable on a host advertising 127.0.0.1 and shows the fix', async () => {
  expect(await skep('status')).not.toContain('127.0.0.1');
  await seed({ cells: [first, second].map((id) => buildCell(id, featureFields(['serviceNetworking']))) });
  expect(await skep('status')).toMatch(
    /✗ routes and ports are unreachable.*PROBLEM .*c-1 advertises the address 127.0.0.1.*install.sh --advertise-addr/s,
  );
  for (const name of ['ok.test', 'other.test']) await skep(`route rm ${name} -y`);
  expect(await skep('status')).not.toContain('routes and ports are unreachable');
  await skep('update web -p 8080:80 -y');
  expect(await skep('status')).toContain('c-1 advertises the address 127.0.0.1');
});

test('shows a /0 range as "from anywhere"', async () => {
  expect(await skep('route set ok.test --allow-from 10.9.9.9/0')).toContain('from anywhere (10.9.9.9/0)');
});

test('attributes a port 80 conflict to an HTTP route even when a TCP route exists', async () => {
  await skep('route add :40000 web');
  expect(await skep('run q q:1 -d -p 80:80')).toMatch(/in use by route \w+\.test/);
});
