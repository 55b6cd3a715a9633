import { expect, test } from 'vitest';
import { type Facts, parseFacts } from './facts.ts';
import { isClosed, outerAddressOf, type Peer, resultOf, type Try, triesOf } from './ports.ts';
import { type Network, networkLines } from './ports-prose.ts';

const peer = (
  name: string,
  address: string | undefined,
  more: Partial<Peer> = {},
  facts: Partial<Facts> = {},
): Peer => ({
  destination: name,
  name,
  address,
  isServer: true,
  isArriving: true,
  getsRules: facts.firewall !== undefined,
  facts: { ...parseFacts(`addresses=${address ?? '192.168.1.5'}`), ...facts },
  ...more,
});
const [a, b] = [peer('a', '10.0.0.1'), peer('b', '10.0.0.2', {}, { firewall: 'ufw' })];
const needed = (tries: readonly Try[], from: Peer, to: Peer): string =>
  tries
    .filter((one) => one.from === from && one.to === to && one.loss === undefined)
    .map(({ port, outerPort = port, protocol }) => `${outerPort}/${protocol}`)
    .join(' ');

test('requires etcd ports between servers and service ports on all hosts, and skips pairs of existing members', () => {
  const [cell, member] = [peer('cell', '10.0.0.3', { isServer: false }), { ...b, isArriving: false }];
  const other = peer('other', '10.0.0.4', { isArriving: false });
  const tries = triesOf([a, member, cell, other], false);
  const services = '7454/tcp 29999/tcp 32767/tcp 32767/udp';
  expect(needed(tries, member, a)).toBe(`7400/tcp 7401/tcp 7402/tcp ${services}`);
  expect(needed(tries, cell, member)).toBe(`7400/tcp ${services}`);
  expect(needed(tries, member, cell)).toBe(services);
  expect(needed(tries, member, other)).toBe('');
});

test("probes mesh endpoints on the router's forwarded port", () => {
  const open = peer('open', '93.184.216.1', {}, { endpoint: '93.184.216.1:51820' });
  const [hidden, near] = [peer('hidden', undefined), peer('near', '192.168.1.6')];
  const tries = triesOf([open, hidden, near], true);
  expect(needed(tries, hidden, open)).toBe('51820/udp 7400/tcp');
  expect([needed(tries, open, hidden), needed(tries, open, near)]).toEqual(['', '']);
});

const tcp: Try = { protocol: 'tcp', port: 7400, from: a, to: b, address: '10.0.0.2' };

test.each([
  [tcp, ['greeted 0 1'], [], 'open'],
  [tcp, ['connected 0'], ['busy 7400'], 'open'],
  // The address belongs to another machine, or to the sender itself.
  [tcp, ['connected 0', 'greeted 0 0'], [], 'blocked'],
  [tcp, [], ['syn 7400 10.0.0.1'], 'filtered'],
  [tcp, [], ['syn 7400 10.0.0.9'], 'blocked'],
  [{ ...tcp, isForwarded: true }, [], ['syn 7400 10.0.0.1'], 'open'],
  [tcp, [], ['blind'], 'untried'],
  [{ ...tcp, protocol: 'udp' }, [], ['seen 0'], 'filtered'],
  [{ ...tcp, protocol: 'udp' }, [], ['got 0'], 'open'],
  [{ ...tcp, protocol: 'udp' }, [], ['got 1'], 'blocked'],
] as const)('probe %#: sender output %j and receiver output %j mean %s', (one, here, there, result) => {
  const heard = new Map([
    [a, new Set(['ready', ...here])],
    [b, new Set(['ready', ...there])],
  ]);
  expect(resultOf(one, 0, heard)).toBe(result);
});

test('reports a port as untried if the host has no Perl', () => {
  const heard = new Map([a, b].map((host) => [host, new Set([host === a ? 'ready' : 'lacking'])]));
  expect(resultOf(tcp, 0, heard)).toBe('untried');
});

test("tolerates a port filtered by the host's firewall only until Skep adds its rules", () => {
  const filtered = { ...tcp, result: 'filtered' } as const;
  const alone = { ...filtered, to: { ...b, getsRules: false } };
  expect([isClosed(filtered, false), isClosed(filtered, true), isClosed(alone, false)]).toEqual([
    false,
    true,
    true,
  ]);
});

test.each([
  ['10.0.0.1', ['93.184.216.1'], 22, '93.184.216.1'],
  ['10.0.0.1', ['2001:db8::1', '93.184.216.1'], 22, '93.184.216.1'],
  ['10.0.0.1', ['10.0.0.1'], 22, undefined],
  ['10.0.0.1', ['93.184.216.1'], 2222, undefined],
  ['10.0.0.1', ['127.0.0.1'], 22, undefined],
  ['93.184.216.7', ['93.184.216.1'], 22, undefined],
])('host %s, reached over SSH at %j port %i, has external address %s', (own, addresses, port, outer) =>
  expect(outerAddressOf(parseFacts(`addresses=${own}`), { addresses, port })).toBe(outer),
);

test('the plan lists new firewall rules and warns about a blocked optional port', () => {
  const member = peer('member', '10.0.0.3', { isArriving: false }, { firewall: 'firewalld' });
  const peers = [member, { ...a, isArriving: false }, b];
  const tried = triesOf(peers, false).map((one) => ({
    ...one,
    result: one.port === 7404 && one.to === b ? ('blocked' as const) : ('open' as const),
  }));
  const network: Network = { peers, range: undefined, tried, absent: ['away'], closedHere: [] };
  expect(networkLines(network).join('\n')).toMatchInlineSnapshot(`
    "Skep will add these firewall rules (skip with --no-firewall) and update them as hosts and routes change:
      HOST    FIREWALL   ALLOWS                           FROM
      member  firewalld  7400-7402/tcp, 7404-7405/tcp     10.0.0.2
      b       ufw        7400-7402/tcp, 7404-7405/tcp     10.0.0.3, 10.0.0.1
      b       ufw        route ports, such as 80 and 443  anywhere
    Warning: member, a cannot reach 7404/tcp on b (10.0.0.2): no packets arrive, so volume transfers will be slower.
    Ports not tested on: away. Run 'skep doctor' afterwards.
    Your provider's firewall must allow SSH and these ports:
      PORTS                             ON            FROM           FOR
      7400-7402/tcp                     member, a, b  cluster hosts  the API and etcd
      7404/tcp                          member, a, b  cluster hosts  volume transfers
      7405/tcp                          member, a, b  cluster hosts  PostgreSQL mirrors
      7454/tcp                          member, a, b  cluster hosts  failure detection
      20000-32767/tcp, 20000-32767/udp  member, a, b  cluster hosts  services
      80/tcp, 443/tcp                   member, a, b  anywhere       routes
      Cluster hosts: 10.0.0.3, 10.0.0.1, 10.0.0.2, and 1 more: see 'skep hosts'."
  `);
});
