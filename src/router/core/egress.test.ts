import { expect, test } from 'vitest';
import type { EgressRule } from '../../model/service.ts';
import { egressChain } from './egress.ts';

const cases: [string, EgressRule, string[]][] = [
  ['everywhere', { protocol: 'all', destinations: ['0.0.0.0/0'] }, ['accept']],
  [
    'overlapping ranges, which are merged',
    { protocol: 'tcp', destinations: ['10.2.0.0/16', '10.0.0.0/8', '192.168.1.7'] },
    ['ip daddr { 10.0.0.0-10.255.255.255, 192.168.1.7 } meta l4proto tcp accept'],
  ],
  [
    'ports and port ranges',
    {
      protocol: 'udp',
      destinations: ['10.0.0.1'],
      ports: [
        { from: 53, to: 53 },
        { from: 80, to: 90 },
      ],
    },
    ['ip daddr { 10.0.0.1 } meta l4proto udp th dport { 53, 80-90 } accept'],
  ],
  [
    'ports of both protocols',
    { protocol: 'all', destinations: ['0.0.0.0/0'], ports: [{ from: 443, to: 443 }] },
    ['meta l4proto { tcp, udp } th dport { 443 } accept'],
  ],
  [
    'icmp',
    { protocol: 'icmp', destinations: ['10.0.0.1'] },
    ['ip daddr { 10.0.0.1 } meta l4proto icmp accept'],
  ],
  ['no address at all', { protocol: 'all', destinations: ['nonsense'] }, []],
  ['no port at all', { protocol: 'tcp', destinations: ['0.0.0.0/0'], ports: [{ from: 90, to: 80 }] }, []],
];

test.each(cases)('a container may connect to %s', (_, rule, expected) => {
  expect(egressChain([rule]).slice(1, -1)).toEqual(expected);
});

test('a container with no egress rules reaches only published ports', () => {
  expect(egressChain([])).toEqual([
    'ip daddr @cells meta l4proto . th dport @published accept',
    'goto refuse',
  ]);
});
