import { expect, test } from 'vitest';
import type { AddressReport } from '../../../model/public-address.ts';
import { type AddressHost, addressView, dutyOf, freeRouterId } from './public-addresses.ts';

const record = { address: '10.0.0.255', routerId: 255, at: 0, by: 'ann' };
const host = (
  name: string,
  report: Partial<AddressReport> = {},
  role: Partial<AddressHost> = {},
): AddressHost => ({
  host: name,
  isEdge: true,
  isDrained: false,
  reports: [
    { address: record.address, holds: false, isReady: true, isFinishing: false, via: name, ...report },
  ],
  ...role,
});
const duties = (...hosts: AddressHost[]) => hosts.map((one) => dutyOf(record, hosts, one.host));
const mayHold = (...hosts: AddressHost[]) => duties(...hosts).map((duty) => duty?.priority !== undefined);
const problems = (...hosts: AddressHost[]) => addressView(record, hosts).problems.join('\n');
const holds = { holds: true };
const drained = { isDrained: true };

test('a drained host releases the address only once all others are ready to relay to it', () => {
  const [a, b] = [host('a', holds, drained), host('b', { relayTo: 'a' })];
  expect(duties(a, b, host('c')).map((duty) => duty?.relayTo)).toEqual([undefined, 'a', 'a']);
  expect(mayHold(a, b, host('c'))).toEqual([true, true, true]);
  expect(mayHold(a, b, host('c', { relayTo: 'a' }))).toEqual([false, true, true]);
});

test('a drained host keeps the address if no other host is ready', () => {
  const broken = host('b', { isReady: false });
  expect(mayHold(host('a', holds, drained), broken)[0]).toBe(true);
  expect(mayHold(host('a', {}, drained), broken)[0]).toBe(true);
  expect(problems(host('a', holds, drained), broken)).toContain('a is drained but still holds floating IP');
});

test('a former edge host keeps its routes until another one holds the address', () => {
  const former = host('a', { isFinishing: true }, { isEdge: false });
  expect(duties(former, host('b'))[0]?.keepsRoutes).toBe(true);
  expect(duties(former, host('b', holds))[0]).toEqual({ address: record.address, routerId: 255 });
  expect(duties(host('a', {}, { isEdge: false }))).toEqual([undefined]);
});

test.each([3, 64, 100])('%i hosts have different priorities', (count) => {
  const hosts = Array.from({ length: count }, (_, at) => host(`h${at}`));
  expect(new Set(duties(...hosts).map((duty) => duty?.priority)).size).toBe(count);
});

test('reports a problem unless exactly one host holds the address', () => {
  expect(problems(host('a', holds), host('b'))).toBe('');
  expect(problems(host('a', holds), host('b', holds))).toContain('IP protocol 112');
  expect(problems(host('a'))).toContain('clients cannot connect');
  expect(problems(host('a'), host('b', {}, { reports: undefined }))).toContain('It may be on b');
});

test('assigns each address a unique router ID', () => {
  expect(['10.0.1.255', '10.0.1.0', '10.0.1.7'].map((one) => freeRouterId(one, [record]))).toEqual([1, 1, 7]);
});
