import { expect, test } from 'vitest';
import type { CellId } from '../../../../model/ids.ts';
import { parseFacts } from '../../core/facts.ts';
import type { HostPlan } from '../../core/plan.ts';
import { addressesFor } from './addresses.ts';

const host = (name: string, addresses: string, change: Partial<HostPlan> = {}): HostPlan => ({
  name,
  destination: name,
  facts: parseFacts(`addresses=${addresses}`),
  action: 'join',
  role: 'both',
  address: addresses.split(' ')[0],
  keepsKey: false,
  ...change,
});

test('prefers the 1:1 NAT external address, then a public address, then the first', () => {
  const hosts = [
    host('cloud', '192.168.1.2', { outer: '51.15.0.1' }),
    host('rented', '10.0.0.2 51.15.0.2'),
    host('home', '10.0.0.3 10.0.1.3', { address: undefined }),
  ];
  const all = ['51.15.0.1', '51.15.0.2', '10.0.0.3'];
  expect(addressesFor(hosts, [], {})).toEqual({ servers: all, edge: all });
});

test("directs clients to an edge host's replacement, or else to the servers", () => {
  const hosts = [host('a', '10.0.0.1'), host('b', '10.0.0.2', { role: 'cell', outer: '51.15.0.2' })];
  expect(addressesFor(hosts, ['old'], { old: 'b' as CellId })).toEqual({
    servers: ['10.0.0.1'],
    edge: ['51.15.0.2'],
  });
  expect(addressesFor(hosts, ['old'], {}).edge).toEqual(['10.0.0.1']);
});
