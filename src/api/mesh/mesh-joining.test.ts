import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { meshEndpointSchema } from '../../model/mesh.ts';
import { endpointOf, nextAddress, twinAddress } from '../../model/mesh-range.ts';
import { admitToMesh, type MeshJoinRequest } from './mesh-joining.ts';
import { isOlderList } from './mesh-list.ts';

const range = '10.9.0.0/24';
const request = (more: Partial<MeshJoinRequest> = {}): MeshJoinRequest => ({
  publicKey: 'new',
  routes: [],
  ...more,
});
const first = admitToMesh(
  'a' as CellId,
  request({ publicKey: 'old', endpoint: '192.0.2.1:7403' }),
  range,
  [],
);
const admit = (more: Partial<MeshJoinRequest>, name = 'b') =>
  admitToMesh(name as CellId, request(more), range, [first]);

test('a new host gets the next address, and a retrying host keeps its address', () => {
  expect([first.address, admit({}).address, admit({}, 'a').address]).toEqual([
    '10.9.0.1',
    '10.9.0.2',
    '10.9.0.1',
  ]);
  expect(twinAddress(range, '10.9.0.2')).toBe('10.9.0.130');
});

test("reuses a removed host's address only when no other is free", () => {
  const all = Array.from({ length: 126 }, (_, at) => `10.9.0.${at + 1}`);
  expect(nextAddress(range, ['10.9.0.1', '10.9.0.3'])).toBe('10.9.0.4');
  expect(nextAddress(range, all.toSpliced(1, 1))).toBe('10.9.0.2');
  expect(nextAddress(range, all)).toBeUndefined();
});

test.each<[Partial<MeshJoinRequest>, string]>([
  [{ publicKey: 'old' }, 'b has the same WireGuard key as a'],
  [{ endpoint: '192.0.2.1:7403' }, 'b has the same endpoint 192.0.2.1:7403 as a'],
  [{ endpoint: '10.9.0.9:7403' }, 'endpoint 10.9.0.9 of b is inside the mesh'],
  [{ routes: ['10.0.0.0/8'] }, 'route 10.0.0.0/8 on b conflicts'],
  [{ routes: ['192.168.0.0/24', '10.9.0.200'] }, 'route 10.9.0.200 on b conflicts'],
])('refuses %j', (more, message) => {
  expect(() => admit(more)).toThrow(message);
});

test('an endpoint may be IPv6', () => {
  expect(admit({ endpoint: '[2001:db8::1]:7403' }).endpoint).toBe('[2001:db8::1]:7403');
});

test("a VPN's default route does not conflict with the mesh", () => {
  expect(admit({ routes: ['0.0.0.0/1', 'nonsense'] }).name).toBe('b');
});

test.each([
  ['203.0.113.5', '203.0.113.5:7403'],
  ['203.0.113.5:1', '203.0.113.5:1'],
  ['2001:DB8:0::1', '[2001:db8::1]:7403'],
  ['[2001:db8::1]:9', '[2001:db8::1]:9'],
  ...['example.com', '127.0.0.1', '0.0.0.0', '::', 'fe80::1', '203.0.113.5:0', '203.0.113.5:70000'].map(
    (text) => [text, undefined],
  ),
])('normalizes or rejects the endpoint %s', (text = '', endpoint) => {
  expect(endpointOf(text, 7403)).toBe(endpoint);
});

test.each(['192.0.2.1:7403\n[Peer]', 'face.de:7403', '192.0.2.1:99999', '192.0.2.1'])(
  'the endpoint schema rejects %j',
  (text) => expect(meshEndpointSchema.safeParse(text).success).toBe(false),
);

test('a list from after a restore is newer than any earlier list', () => {
  const list = (epoch: number, revision: number) => ({ epoch, revision, hosts: [], servers: [] });
  const others = [list(5, 9), list(5, 10), list(6, 1), list(0, 99)];
  expect(others.map((one) => isOlderList(one, list(5, 10)))).toEqual([true, false, false, true]);
});
