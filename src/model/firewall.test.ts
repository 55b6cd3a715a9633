import { expect, test } from 'vitest';
import { type FirewallNeeds, firewallWords, usualPorts } from './firewall.ts';

const words = (needs: Partial<FirewallNeeds>): string[] =>
  firewallWords({ ports: usualPorts, peers: [], routePorts: [], ...needs });

test('opens cluster ports to peers only, and route ports to everyone', () => {
  expect(words({ peers: ['10.0.0.2', undefined, 'fd00::3'], routePorts: [443] })).toEqual([
    'tcp,7400-7402,10.0.0.2',
    'tcp,7404-7405,10.0.0.2',
    'tcp,7400-7402,fd00::3',
    'tcp,7404-7405,fd00::3',
    'tcp,443,any',
  ]);
});

test('opens custom ports without opening the ports between them', () => {
  const ports = { ...usualPorts, api: 8443, etcdClient: 2379, etcdPeer: 2380 };
  expect(words({ ports, peers: ['10.0.0.2'] }).map((word) => word.split(',')[1])).toEqual([
    '2379-2380',
    '7404-7405',
    '8443',
  ]);
});

test.each([
  ['93.184.216.1', ['93.184.216.2'], ['93.184.216.2']],
  ['93.184.216.1', ['93.184.216.2', undefined], ['any']],
  ['93.184.216.1', ['192.168.1.5'], ['any']],
  ['192.168.1.4', ['192.168.1.5'], ['192.168.1.5']],
  [undefined, ['93.184.216.2', undefined], []],
])('endpoint %s with peers %j allows %j', (endpoint, peers, sources) => {
  const range = '198.18.0.0/16';
  expect(words({ peers, mesh: { range, endpoint } })).toEqual([
    ...sources.flatMap((from) => [`udp,7403,${from}`, `tcp,7400,${from}`]),
    `tcp,7400-7402,${range}`,
    `tcp,7404-7405,${range}`,
    `udp,7454,${range}`,
    'interface,skepwg',
  ]);
});
