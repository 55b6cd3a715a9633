import { expect, test } from 'vitest';
import { doorsOf, type Facts, parseFacts } from './facts.ts';
import {
  type AddPlan,
  type ClusterNow,
  type HostPlanOptions,
  installWords,
  outerDoorsOf,
  planHosts,
  refusalsOf,
  type Seen,
} from './plan.ts';
import { endText, planLines } from './plan-prose.ts';

const bare = (name: string, address: string, more: Partial<Facts> = {}): Seen => ({
  destination: `root@${name}`,
  facts: {
    ...parseFacts(`hostname=${name}\nmachine=Linux x86_64\nboot=${name}\naddresses=${address}`),
    ...more,
  },
});
const some = (count: number): Seen[] =>
  Array.from({ length: count }, (_, at) => bare(`n${at}`, `10.0.0.${at + 1}`));
const usual: HostPlanOptions = { mesh: undefined, addresses: new Map() };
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
  [2, clusterOf(['a'], ['b']), 'join both key, join cell'],
  [1, clusterOf(['a', 'b', 'c']), 'join cell'],
])('plans %i hosts for cluster %j as %s', (count, cluster, wanted) => {
  const { hosts } = planHosts(some(count), cluster, usual);
  expect(hosts.map((host) => `${host.action} ${host.role}${host.keepsKey ? ' key' : ''}`).join(', ')).toBe(
    wanted,
  );
});

test('resumes an interrupted run with the original roles', () => {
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
])('given %j, prefers the address %s', (text, address) =>
  expect(parseFacts(`${text}\naddresses=10.0.0.5 10.0.1.5 10.0.2.5`).addresses[0]).toBe(address),
);

test('doorsOf omits servers behind NAT', () => {
  const servers = [
    { apiAddress: '198.18.0.3:7400' },
    { apiAddress: '198.18.0.1:7400', outerAddress: 'a:7400' },
  ];
  expect(doorsOf(servers)).toEqual(['a:7400']);
  expect(doorsOf([{ apiAddress: '10.0.0.1:7400' }])).toEqual(['10.0.0.1:7400']);
});

test('allows a loopback address only in a single-host cluster', () => {
  const options = { ...usual, addresses: new Map([['root@n0', '127.0.0.1']]) };
  const refused = (count: number, cluster?: string) => refusalsOf(some(count), cluster, options).length;
  expect([refused(1), refused(2), refused(1, 'c1')]).toEqual([0, 1, 1]);
});

test('names hosts with identical hostnames after their SSH destinations, and rejects a name in use', () => {
  const twins = some(2).map(({ destination, facts }) => ({
    destination,
    facts: { ...facts, hostname: 'debian' },
  }));
  expect(planHosts(twins, undefined, usual).hosts.map(({ name }) => name)).toEqual(['n0', 'n1']);
  expect(() => planHosts(some(1), clusterOf(['a'], ['n0']), usual)).toThrow('host n0 already exists');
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

const privately = new Map(spread.map(({ destination }, at) => [destination, `10.0.0.${at + 1}`]));

test.each([
  ['public addresses', spread, undefined, usual, true],
  ['a single public host, since a mesh cannot be added later', spread.slice(2), undefined, usual, true],
  ['public addresses and --no-mesh', spread, undefined, { ...usual, mesh: false }, false],
  ['public hosts with a private network', spread, undefined, { ...usual, addresses: privately }, false],
  ['private addresses', some(3), undefined, usual, false],
  ['private addresses and --mesh', some(3), undefined, { ...usual, mesh: true }, true],
  ['an existing cluster without a mesh', spread, clusterOf(['a']), usual, false],
  ['an existing cluster with a mesh', some(1), { ...clusterOf(['a']), hasMesh: true }, usual, true],
])('decides whether to use a mesh: %s', (_, hosts, cluster, options, hasMesh) =>
  expect(planHosts(hosts, cluster, options).hasMesh).toBe(hasMesh),
);

const wordsOf = (plan: AddPlan, door: string | undefined): string[] =>
  plan.hosts.map((host) => installWords(host, plan, host.action === 'found' ? undefined : door).join(' '));

test('bootstraps a mesh from a host with a public IP', () => {
  const plan = planHosts(spread, undefined, usual);
  expect(wordsOf(plan, 'rented:7400')).toEqual([
    'both --name rented --install-docker --mesh --endpoint 93.184.216.1',
    'both --name other --install-docker --mesh --endpoint 94.130.0.1 --join rented:7400 --token -',
    'both --name office --install-docker --mesh --join rented:7400 --token -',
  ]);
  expect(planLines(plan, told).join('\n')).toContain('goes through a WireGuard mesh');
  expect(planLines(plan, told).join('\n')).toContain('instead of using a WireGuard mesh');
});

test('checks each host as the first server, with an endpoint, until the cluster exists', () =>
  expect(wordsOf(planHosts(spread, undefined, usual), undefined)[2]).toContain('--endpoint 192.168.1.5'));

const inCloud = some(3).map((host, at) => ({ ...host, outer: `93.184.216.${at + 1}` }));

test.each([
  [usual, '--mesh --endpoint 93.184.216.2'],
  [{ ...usual, shareNetwork: true }, '--advertise-addr 10.0.0.2'],
  [{ ...usual, shareNetwork: true, mesh: true }, '--mesh --endpoint 93.184.216.2'],
  [{ ...usual, mesh: false }, '--advertise-addr 10.0.0.2'],
])('hosts behind 1:1 NAT with %j get %s', (options, words) =>
  expect(wordsOf(planHosts(inCloud, undefined, options), 'door')[1]).toContain(`docker ${words} --join`),
);

test('allows marking a host as behind NAT only in a mesh', () => {
  const options = { ...usual, addresses: new Map([['root@n0', 'none']]) };
  const { hosts } = planHosts(inCloud, undefined, options);
  expect(hosts.map(({ name, address }) => `${name} ${address}`)).toEqual([
    'n1 93.184.216.2',
    'n2 93.184.216.3',
    'n0 undefined',
  ]);
  expect(() => planHosts(inCloud, undefined, { ...options, mesh: false })).toThrow(
    'must be directly reachable',
  );
});

test('uses the external address in the context for a server that knows only its internal one', () => {
  const { hosts } = planHosts(inCloud, undefined, { ...usual, shareNetwork: true });
  const server = (name: string, apiAddress: string) => ({ server: name, apiAddress, health: 'follower' });
  const servers = [server('n0', '10.0.0.1:7400'), server('old', '10.0.0.9:7400')];
  expect(outerDoorsOf({ clusterId: 'c1', servers }, hosts)).toEqual(['93.184.216.1:7400', '10.0.0.9:7400']);
});

test('uses a mesh with IPv6 endpoints when a host is IPv6-only', () => {
  const six = (name: string, text: string): Seen => ({
    destination: name,
    facts: parseFacts(`hostname=${name}\nmachine=Linux x86_64\n${text}`),
  });
  const hosts = [
    six('both', 'addresses=10.0.0.1\naddresses6=fd00:0000:0000:0000:0000:0000:0000:0011'),
    six('only', 'reached=fd00::13\naddresses=172.17.0.1\nbridged=172.17.0.1\naddresses6=fd00::12 fd00::13'),
  ];
  expect(wordsOf(planHosts(hosts, undefined, usual), 'door')).toEqual([
    expect.stringContaining('--mesh --endpoint fd00::11'),
    expect.stringContaining('--mesh --endpoint fd00::13'),
  ]);
});

test.each([
  [usual, true],
  [{ ...usual, leavesFirewalls: true }, false],
])('with %j, manages the rules of an active firewall: %s', (options, keeps) => {
  const hosts = [bare('a', '10.0.0.1', { firewall: 'ufw' }), bare('b', '10.0.0.2')];
  const words = wordsOf(planHosts(hosts, undefined, options), 'door');
  expect(words.map((one) => one.includes('--firewall'))).toEqual([keeps, false]);
});

const offices = [bare('home', '192.168.2.5'), bare('shop', '192.168.3.5')];
const meshOf = (servers: string[], cells: string[]): ClusterNow => ({
  ...clusterOf(servers, cells),
  hasMesh: true,
  door: '93.184.216.1',
});

test.each([
  ['after two public hosts', [...spread, ...offices], undefined, 'both both both cell cell'],
  ['after one public host', [...spread.slice(2), ...offices], undefined, 'both cell cell'],
  ['that join a server and a cell', offices, meshOf(['a'], ['b']), 'cell cell'],
])('lets the cluster choose servers if two would be behind NAT: hosts %s', (_, hosts, cluster, roles) => {
  const plan = planHosts(hosts, cluster, usual);
  expect(plan.hosts.map(({ role }) => role).join(' ')).toBe(roles);
  expect(planLines(plan, told).join('\n').includes('promoted to servers automatically')).toBe(
    !roles.startsWith('both both both'),
  );
});

test.each([
  [spread, 'No public IP found on office'],
  [offices, 'The WireGuard endpoints of home, shop are only reachable from the same network'],
])('a mesh plan explains the effect of private addresses: %#', (hosts, said) => {
  const text = planLines(planHosts(hosts, undefined, { ...usual, mesh: true }), told).join('\n');
  expect(text).toContain('ENDPOINT');
  expect(text).toContain(said);
});

test('passes --mesh-range only to the first server, and accepts it again only when resuming', () => {
  const options = { ...usual, meshRange: '10.213.0.0/16' };
  const words = wordsOf(planHosts(spread, undefined, options), 'rented:7400');
  expect(words.map((one) => one.includes('--mesh-range 10.213.0.0/16'))).toEqual([true, false, false]);
  const cluster = meshOf(['a'], []);
  expect(() => planHosts(offices, cluster, options)).toThrow("the mesh network's IP range cannot be changed");
  const founder = bare('a', '', { cluster: 'c1', name: 'a' });
  expect(planHosts([founder, ...offices], cluster, options).hosts).toHaveLength(3);
});

test('warns about public IPs without a mesh and about replacing a pinned key', () => {
  const hosts = [...spread, bare('used', '10.0.0.1', { pinned: 'old' })];
  const text = planLines(planHosts(hosts, undefined, { ...usual, mesh: false }), told).join('\n');
  expect(text).toContain('unencrypted to the public IPs of rented, other');
  expect(text).toContain('a different upgrade signing key is pinned on used');
});

test.each([
  [false, 'has no mesh'],
  [true, 'has a mesh'],
])('rejects a mesh option that conflicts with a cluster with hasMesh %s', (hasMesh, said) =>
  expect(() => planHosts(some(1), { ...clusterOf(['a']), hasMesh }, { ...usual, mesh: !hasMesh })).toThrow(
    said,
  ),
);

test.each([
  [{ boot: 'n0', hostname: 'n0' }, 'the same machine as root@n0'],
  [{ arch: undefined, machine: 'FreeBSD amd64' }, 'unsupported platform FreeBSD amd64'],
  [{ cluster: 'c1' }, 'still has data from cluster c1'],
  [{ cluster: 'c2', release: 'r' }, 'belongs to cluster c2'],
  [{ addresses: [] }, 'no IP address'],
])('rejects a host with %j', (facts, reason) => {
  const refusals = refusalsOf([...some(1), bare('x', '10.0.0.9', facts)], 'c1', usual);
  expect(refusals.map(({ error }) => error.message)).toEqual([expect.stringContaining(reason)]);
});

test('the plan lists the new hosts that will store the signing key', () => {
  const text = planLines(planHosts(some(2), clusterOf(['a']), usual), told).join('\n');
  expect(text).toContain('The upgrade signing key will be stored on n0, n1,');
});

test('the final message names the added hosts instead of counting them', () => {
  expect(endText([{ name: 'h4' }])).toMatch(/^h4 is in the cluster\./);
  expect(endText([{ name: 'h4' }, { name: 'h5' }])).toMatch(/^h4, h5 are in the cluster\./);
});
