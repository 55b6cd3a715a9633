import { expect, test } from 'vitest';
import { listenerInode, parseCmdline, parseStat } from './proc.ts';

const fields = (state: string, start: number): string =>
  `${state} 1 9 9 0 -1 4194560 1 0 0 0 1 2 0 0 20 0 9 0 ${start} 11000 900`;

test('stat: parses the start time regardless of the process name', () => {
  expect(parseStat(`9 (etcd) ${fields('S', 12345)}`)).toEqual({ startTime: 12345, dead: false });
  expect(parseStat(`9 (a) b (c d) ${fields('R', 7)}`)).toEqual({ startTime: 7, dead: false });
});

test('stat: a zombie is dead', () => {
  expect(parseStat(`9 (etcd) ${fields('Z', 1)}`)?.dead).toBe(true);
});

test('stat: rejects malformed text', () => {
  expect(parseStat('')).toBeUndefined();
  expect(parseStat('9 (etcd) S 1')).toBeUndefined();
});

test('cmdline: preserves spaces within arguments', () => {
  expect(parseCmdline('/usr/bin/etcd\0--name=a b\0--x\0')).toEqual(['/usr/bin/etcd', '--name=a b', '--x']);
});

const table = [
  '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode',
  '   0: 0100007F:1CE9 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4242 1 0 100 0 0 10 0',
  '   1: 0100007F:1CE9 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 4243 1 0 20 4 30 10 -1',
  '   2: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4244 1 0 100 0 0 10 0',
  '',
].join('\n');

test('tcp: finds a listener on a specific or wildcard address', () => {
  expect(listenerInode(table, '127.0.0.1', 7401)).toBe('4242');
  expect(listenerInode(table, '127.0.0.2', 80)).toBe('4244');
});

test('tcp: an IPv6 wildcard listener also matches IPv4 addresses', () => {
  const all =
    '   0: 00000000000000000000000000000000:1CE9 00000000000000000000000000000000:0000 0A 0:0 0:0 0 0 0 77 1';
  expect(listenerInode(all, '127.0.0.3', 7401)).toBe('77');
});

test('tcp: finds a listener on an IPv6 address', () => {
  const row = (address: string, inode: number) => `   0: ${address}:1CE9 0:0000 0A 0:0 0:0 0 0 0 ${inode} 1`;
  const both = [row('00000000000000000000000001000000', 7), row('000000FD000000000000000001000000', 8)];
  expect(listenerInode(both.join('\n'), '::1', 7401)).toBe('7');
  expect(listenerInode(both.join('\n'), 'fd00::1', 7401)).toBe('8');
  expect(listenerInode(both.join('\n'), 'fd00::2', 7401)).toBeUndefined();
});

test('tcp: ignores other addresses and established connections', () => {
  expect(listenerInode(table, '127.0.0.2', 7401)).toBeUndefined();
  expect(listenerInode(table, '127.0.0.1', 40000)).toBeUndefined();
});
