import { expect, test } from 'vitest';
import { type Facts, parseFacts } from './facts.ts';
import { type ClusterNow, installWords, planHosts, refusalsOf, type Seen, type Wishes } from './plan.ts';
import { planLines } from './plan-prose.ts';

const bare = (name: string, address: string, more: Partial<Facts> = {}): Seen => ({
  destination: `root@${name}`,
  facts: {
    ...parseFacts(`hostname=${name}\nmachine=Linux x86_64\nboot=${name}\naddresses=${address}`),
    ...more,
  },
});
const some = (count: number): Seen[] =>
  Array.from({ length: count }, (_, at) => bare(`n${at}`, `10.0.0.${at + 1}`));
const usual: Wishes = { mesh: undefined, addresses: new Map() };
const clusterOf = (servers: string[], cells: string[] = []): ClusterNow => ({
  id: 'c1',
  servers,
  hosts: [...servers, ...cells],
  hasMesh: false,
  door: '10.0.0.99',
});

test.each([
  [1, undefined, 'found both key'],
  [2, undefined, 'found both key, join cell key'],
  [4, undefined, 'found both key, join both key, join both key, join cell'],
  [2, clusterOf(['a']), 'join both key, join both key'],
  [1, clusterOf(['a'], ['b']), 'join both key'],
  [1, clusterOf(['a', 'b', 'c']), 'join cell'],
])('%i hosts for %j: %s', (count, cluster, wanted) => {
  const { hosts } = planHosts(some(count), cluster, usual);
  expect(hosts.map((host) => `${host.action} ${host.role}${host.keepsKey ? ' key' : ''}`).join(', ')).toBe(
    wanted,
  );
});

test('a run that was cut continues with the roles of the first', () => {
  const member = (name: string, isFinished: boolean): Seen =>
    bare(name, '', { cluster: 'c1', name, isFinished });
  const { hosts } = planHosts(
    [member('a', true), member('b', false), ...some(2)],
    clusterOf(['a', 'b']),
    usual,
  );
  expect(hosts.map(({ action, role }) => `${action} ${role}`)).toEqual([
    'keep both',
    'finish both',
    'join both',
    'join cell',
  ]);
});

test.each([
  ['reached=10.0.1.5\nrouted=10.0.2.5/24', '10.0.1.5'],
  ['reached=fd00::5\nrouted=10.0.2.5/24', '10.0.2.5'],
  ['reached=127.0.0.1', '10.0.0.5'],
])('the address after %j is %s', (text, address) =>
  expect(parseFacts(`${text}\naddresses=10.0.0.5 10.0.1.5 10.0.2.5`).addresses[0]).toBe(address),
);

test('only a host that stays alone may have a loopback address', () => {
  const wishes = { ...usual, addresses: new Map([['root@n0', '127.0.0.1']]) };
  const refused = (count: number, cluster?: string) => refusalsOf(some(count), cluster, wishes).length;
  expect([refused(1), refused(2), refused(1, 'c1')]).toEqual([0, 1, 1]);
});

test('hosts of one image get the names that were typed, and a name in use is refused', () => {
  const twins = some(2).map(({ destination, facts }) => ({
    destination,
    facts: { ...facts, hostname: 'debian' },
  }));
  expect(planHosts(twins, undefined, usual).hosts.map(({ name }) => name)).toEqual(['n0', 'n1']);
  expect(() => planHosts(some(1), clusterOf(['a'], ['n0']), usual)).toThrow('has a host n0 already');
});

const spread = [bare('office', '192.168.1.5'), bare('rented', '93.184.216.1'), bare('other', '94.130.0.1')];
const told = {
  cluster: undefined,
  version: '1.0.0',
  hostCount: 0,
  pinned: undefined,
  isKeyKept: true,
  allowsReboot: true,
};

test('a public host founds a mesh', () => {
  const plan = planHosts(spread, undefined, { ...usual, mesh: true });
  expect(plan.hosts.map((host) => installWords(host, plan.hasMesh, undefined).slice(2).join(' '))).toEqual([
    'rented --install-docker --mesh --endpoint 93.184.216.1',
    'other --install-docker --mesh --endpoint 94.130.0.1',
    'office --install-docker --mesh',
  ]);
  expect(planLines(plan, told).join('\n')).toContain('Open 7403/udp');
  expect(planLines(planHosts(spread, undefined, usual), told).join('\n')).toContain('add --mesh');
});

test('without the mesh, the plan warns of public addresses and of a key that it replaces', () => {
  const hosts = [...spread, bare('used', '10.0.0.1', { pinned: 'old' })];
  const text = planLines(planHosts(hosts, undefined, usual), told).join('\n');
  expect(text).toContain('unencrypted to the public addresses of rented, other');
  expect(text).toContain('used had pinned another key');
});

test('a host cannot bring the mesh into a cluster', () =>
  expect(() => planHosts(some(1), clusterOf(['a']), { ...usual, mesh: true })).toThrow('has no mesh'));

test.each([
  [{ boot: 'n0', hostname: 'n0' }, 'the same machine as root@n0'],
  [{ arch: undefined, machine: 'FreeBSD amd64' }, 'it is FreeBSD amd64'],
  [{ cluster: 'c1' }, 'its data of cluster c1 stayed'],
  [{ cluster: 'c2', release: 'r' }, 'another cluster, c2'],
  [{ addresses: [] }, 'no IPv4 address'],
])('refuses %j', (facts, reason) => {
  const refusals = refusalsOf([...some(1), bare('x', '10.0.0.9', facts)], 'c1', usual);
  expect(refusals.map(({ error }) => error.message)).toEqual([expect.stringContaining(reason)]);
});
