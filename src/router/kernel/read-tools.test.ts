import { expect, test } from 'vitest';
import { readConnections, readDroppingChains, readListeners, readTries } from './read-tools.ts';

test('parses listening sockets and their programs', () => {
  const text = `udp   UNCONN 0      0      127.0.0.53%lo:53       0.0.0.0:*    users:(("systemd-resolve",pid=602,fd=13))
tcp   LISTEN 0      511          0.0.0.0:8080     0.0.0.0:*    users:(("nginx",pid=11,fd=6),("nginx",pid=10,fd=6))
tcp   LISTEN 0      4096            [::]:22          [::]:*
tcp   LISTEN 0      4096               *:9100           *:*    users:(("a b",pid=1,fd=3))
`;
  expect(readListeners(text)).toEqual([
    { protocol: 'udp', address: '127.0.0.53%lo', port: 53, program: 'systemd-resolve' },
    { protocol: 'tcp', address: '0.0.0.0', port: 8080, program: 'nginx' },
    { protocol: 'tcp', address: '[::]', port: 22, program: '' },
    { protocol: 'tcp', address: '*', port: 9100, program: 'a b' },
  ]);
});

test('counts connections by their destination after NAT', () => {
  const text = [
    'tcp      6 431999 ESTABLISHED src=10.0.0.2 dst=198.19.1.5 sport=40000 dport=5432 src=198.19.128.5 dst=10.0.0.2 sport=5432 dport=40000 [ASSURED] mark=4096 use=1',
    'tcp      6 300 ESTABLISHED src=198.19.128.6 dst=198.19.1.5 sport=40001 dport=5432 src=198.19.128.5 dst=198.19.128.6 sport=5432 dport=40001 [ASSURED] mark=4096 use=1',
    'tcp      6 300 ESTABLISHED src=198.19.128.5 dst=1.1.1.1 sport=40001 dport=443 src=1.1.1.1 dst=10.0.0.1 sport=443 dport=40001 [ASSURED] mark=0 use=1',
    '',
  ].join('\n');
  expect([...readConnections(text)]).toEqual([
    ['198.19.128.5', 2],
    ['1.1.1.1', 1],
  ]);
  expect(readConnections('').size).toBe(0);
});

test('finds third-party input and forward chains with a drop policy', () => {
  const chain = (family: string, table: string, hook: string, policy: string) => ({
    chain: { family, table, name: hook, handle: 1, type: 'filter', hook, prio: 0, policy },
  });
  const all = [
    { metainfo: { version: '1.0.6' } },
    chain('inet', 'admin', 'input', 'drop'),
    chain('inet', 'admin', 'output', 'drop'),
    chain('inet', 'admin', 'forward', 'accept'),
    chain('ip', 'filter', 'forward', 'drop'),
    chain('ip6', 'filter', 'forward', 'drop'),
    { chain: { family: 'inet', table: 'admin', name: 'jumped', handle: 2 } },
  ];
  expect(readDroppingChains(JSON.stringify({ nftables: all }))).toEqual([
    { family: 'inet', table: 'admin', name: 'input' },
  ]);
});

test('parses the source, port and age of each probe', () => {
  const listed = `table ip skep {
	set tries {
		type ipv4_addr . inet_proto . inet_service
		timeout 30s
		elements = { 10.0.0.2 . 6 . 7454 expires 30s,
			     10.0.0.3 . 17 . 32767 timeout 30s expires 28s996ms, 10.0.0.3 . 6 . 29999 expires 40ms }`;
  expect(readTries(listed)).toEqual([
    { address: '10.0.0.2', protocol: 'tcp', port: 7454, ageMs: 0 },
    { address: '10.0.0.3', protocol: 'udp', port: 32_767, ageMs: 1_004 },
    { address: '10.0.0.3', protocol: 'tcp', port: 29_999, ageMs: 29_960 },
  ]);
});
