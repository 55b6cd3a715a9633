import { expect, test } from 'vitest';
import type { ServiceView } from '../../../api/networking/service-shapes.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { parseDialled, type TraceFacts, traceService } from './service-trace.ts';

const at = (index: number, change = {}) => ({
  index,
  instanceGuid: `i-${index}`,
  cell: `host-${index}` as CellId,
  ready: true,
  ports: [{ containerPort: 5432, hostPort: 30_001, protocol: 'tcp' as const }],
  ...change,
});

const db: ServiceView = {
  guid: 'shop-db' as ProcessGuid,
  application: 'Shop',
  address: '198.19.1.5',
  names: ['db', 'database'],
  named: true,
  instances: [at(0, { address: '198.19.1.6' }), at(1, { ready: false })],
  wanted: 2,
};

const facts: TraceFacts = {
  services: [db],
  portless: new Set(['worker']),
  from: 'Shop',
  mayReach: new Set(),
  lateCells: [],
  withoutAddresses: new Set(),
  listening: new Map(),
  troubles: new Map(),
};

function trace(to: string, change: Partial<TraceFacts> = {}): string[] {
  const dialled = parseDialled(to);
  if (dialled === undefined) throw new Error(`cannot be read: ${to}`);
  const { steps } = traceService(dialled, { ...facts, ...change });
  return steps.map(({ ok, text, hint }) => `${ok ? 'ok' : 'no'} ${text}${hint ? ` | ${hint}` : ''}`);
}

test('traces a name to its ready instances', () => {
  expect(trace('db:5432')).toEqual([
    'ok db is service shop-db in application Shop, at 198.19.1.5',
    'ok containers in application Shop are allowed to connect',
    'ok shop-db/0 on host-0 is accepting connections',
    'ok shop-db/1 on host-1 is running but not ready | for details: skep why shop-db/1',
  ]);
});

test.each(['database', 'DB.shop', 'db.shop.skep.internal', '198.19.1.5', 'shop-db-1', 'db.shop_default'])(
  '%s resolves to the same service',
  (name) => {
    expect(trace(`${name}:5432`)[0]).toContain('is service shop-db');
  },
);

test.each([
  [['5432', '127.0.0.1:5432'], /^ok shop-db\/0 on host-0 is accepting connections/],
  [['127.0.0.1:5432'], /^no .* only listens on 127.0.0.1:5432, .* listen on 0.0.0.0:5432/],
  [
    ['15432', '127.0.0.11:40000'],
    /^no .* is not listening on port 5432 \| connect to a port that the service listens on: 15432$/,
  ],
  [[], /^no .* is not listening on port 5432 \| .*skep logs shop-db\/0/],
])('traces an instance that listens on %j', (listens, said) => {
  expect(trace('db:5432', { listening: new Map([['i-0', listens]]) })[2]).toMatch(said);
});

test('an instance name resolves to only that instance', () => {
  expect(trace('0.db:5432')).toHaveLength(3);
  expect(trace('0.db.shop.skep.internal:5432')[0]).toContain('at 198.19.1.6');
  expect(trace('1.db:5432').at(-1)).toMatch(/^no shop-db\/1 on host-1 is running but not ready/);
});

test.each<[string, string, Partial<TraceFacts>, RegExp]>([
  ['an unknown name', 'cache:6379', {}, /^no service cache not found in application Shop/],
  [
    'an LRP without ports',
    'worker:80',
    {},
    /service worker exposes no ports\. To expose one: skep update worker --expose PORT/,
  ],
  ['a name in another application', 'db:5432', { from: 'web' }, /with that name: db\.shop\.skep\.internal/],
  ['access denied', 'db.shop:5432', { from: 'web' }, /^no containers in application web are not allowed/],
  [
    'a port that nothing serves',
    'db:99',
    {},
    /^no no instance exposes port 99\/tcp; available ports: 5432\/tcp/,
  ],
  [
    'a port in a Compose application',
    'db:99',
    { services: [{ ...db, guid: 'Shop_db' as ProcessGuid }] },
    /\| add the port to the Compose file: expose: \[99\/tcp\]$/,
  ],
  ['the wrong protocol', 'db:5432/udp', {}, /^no no instance exposes port 5432\/udp/],
  [
    'no instance',
    'db:5432',
    { services: [{ ...db, instances: [] }] },
    /^no none of its 2 instances is running/,
  ],
  [
    'hosts without service addresses',
    'db:99',
    { withoutAddresses: new Set(['host-0', 'host-1'] as CellId[]) },
    /^no shop-db\/0 is unreachable: service networking is not available on its host, host-0/,
  ],
  [
    'a host with outdated rules',
    'db:5432',
    { lateCells: ['host-9' as CellId] },
    /^no connections from host-9 may go/,
  ],
  [
    'a host without rules',
    'db:5432',
    { troubles: new Map([['host-9' as CellId, [{ code: 'network.off', reason: 'nft is not installed' }]]]) },
    /^no host-9: service networking is unavailable on this host: nft is not installed/,
  ],
])('reports where a connection fails: %s', (_what, to, change, expected) => {
  expect(trace(to, change).some((line) => expected.test(line))).toBe(true);
});

test.each(['db', 'db:', 'db:0', 'db:70000', 'db:80/sctp', 'a b:80', ':80'])(
  'rejects %s as an invalid NAME:PORT',
  (text) => {
    expect(parseDialled(text)).toBeUndefined();
  },
);

test('an instance that started before its host had service addresses needs a restart', () => {
  const needs = (reason: string) => new Map([['host-0' as CellId, [{ code: 'network.restart', reason }]]]);
  const portless = { ...db, instances: [at(0, { ports: [] })] };
  expect(trace('db:5432', { services: [portless], troubles: needs('shop-db') }).slice(2)).toEqual([
    expect.stringMatching(/^no host-0: shop-db started before .* \| skep restart shop-db$/),
  ]);
  const web = { ...db, guid: 'shop-web' as ProcessGuid, names: ['web'] };
  expect(trace('db:5432', { services: [db, web], troubles: needs('shop-web') }).at(-1)).toMatch(
    /^no .*skep restart shop-web$/,
  );
  expect(trace('db:5432', { troubles: needs('blog-web') })).toEqual(trace('db:5432'));
});
