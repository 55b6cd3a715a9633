import { expect, test } from 'vitest';
import { buildCell, buildState } from '../../../../test/kit/builders.ts';
import { triesMax } from '../../../api/status/port-tries.ts';
import { featureFields } from '../../../model/host-features.ts';
import { type RouteSpec, routeSpecSchema } from '../../../model/route.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type NeededPort, routePorts, serverPorts, servicePorts, tryingCells } from './needed-ports.ts';

const cell = (number: number, more = {}) =>
  buildCell(`h${number}`, { address: `10.0.0.${number}`, ...featureFields(), ...more });
const records = <T>(values: Record<string, T>) =>
  new Map(Object.entries(values).map(([name, value]) => [name, { value }]));

/** h1 is the server, and so the edge host. */
const stateOf = (cells: ReturnType<typeof cell>[], mesh: Record<string, { endpoint?: string }> = {}) =>
  Object.assign(buildState({ cells }), {
    servers: records({ h1: { server: 'h1', apiAddress: '10.0.0.1:7400' } }),
    meshHosts: records(mesh),
  }) as ClusterState;

const route = (more = {}): RouteSpec =>
  routeSpecSchema.parse({ host: 'shop.test', targets: [{ guid: 'web', port: 80 }], ...more });

function needed(state: ClusterState, routes = [route()]): NeededPort[] {
  const cells = tryingCells(state);
  return [...serverPorts(state, cells), ...servicePorts(state, cells), ...routePorts(state, cells, routes)];
}

const lines = (ports: readonly NeededPort[]): string[] =>
  ports.map(({ from, address, port, protocol }) => `${from.cellId} ${address}:${port}/${protocol}`);

test('two hosts test the API port, service ports in both directions and route ports', () => {
  const between = (from: string, to: string) =>
    ['7454/tcp', '29999/tcp', '32767/tcp', '32767/udp'].map((port) => `${from} ${to}:${port}`);
  expect(lines(needed(stateOf([cell(1), cell(2)])))).toEqual([
    'h2 10.0.0.1:7400/tcp',
    ...between('h2', '10.0.0.1'),
    ...between('h1', '10.0.0.2'),
    'h2 10.0.0.1:80/tcp',
    'h2 10.0.0.1:443/tcp',
  ]);
});

test.each([
  ['alone', [cell(1)]],
  ['on loopback', [cell(1, { address: '127.0.0.1' }), cell(2, { address: '127.0.0.2' })]],
])('a host that is %s tests no ports', (_name, cells) => {
  expect(needed(stateOf(cells))).toEqual([]);
});

test('a mesh tests only external addresses and skips hosts behind NAT', () => {
  const cells = [cell(1, { outerAddress: '203.0.113.1' }), cell(2)];
  expect(lines(needed(stateOf(cells, { h1: { endpoint: '203.0.113.1:7403' }, h2: {} })))).toEqual(
    [7400, 80, 443].map((port) => `h2 203.0.113.1:${port}/tcp`),
  );
  expect(needed(stateOf(cells, { h1: {}, h2: { endpoint: '203.0.113.2:7403' } }))).toEqual([]);
});

test.each([{ allowFrom: ['192.0.2.0/24'] }, { trustedProxies: ['192.0.2.0/24'] }])(
  'skips a route with %o, which a firewall may block for other hosts',
  (more) => {
    const ports = needed(stateOf([cell(1), cell(2)]), [route(more)]);
    expect(ports.filter(({ purpose }) => purpose === 'routes')).toEqual([]);
  },
);

test("each host's port tests fit in one request in a large cluster", () => {
  const cells = Array.from({ length: 200 }, (_, place) => cell(place + 1));
  const routes = cells.map((_, place) => route({ host: undefined, protocol: 'tcp', listen: 1_000 + place }));
  const byHost = Map.groupBy(needed(stateOf(cells), routes), ({ from }) => from.cellId);
  expect(byHost.size).toBe(64);
  expect(Math.max(...[...byHost.values()].map(({ length }) => length))).toBeLessThanOrEqual(triesMax);
});
