import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ipAddress, isIp, isLinkLocal, networkRange } from './ip.ts';
import { serviceSettingsSchema } from './service.ts';

test.each([
  ['10.0.0.1', '10.0.0.1'],
  ['FD00:0:0:0:0:0:0:01', 'fd00::1'],
  ['10.77.00.01', '10.77.0.1'],
  ['fd00::', 'fd00::'],
  ['0:0:0:0:0:0:0:1', '::1'],
  ['::', '::'],
  ['2001:db8:0:0:1:0:0:0', '2001:db8:0:0:1::'],
  ['2001:db8:0:1:1:1:1:1', '2001:db8:0:1:1:1:1:1'],
  ['10:0:0:5:0:0:0:7', '10:0:0:5::7'],
])('normalizes %s to %s', (text, kept) => {
  expect(ipAddress(text)).toBe(kept);
  expect(ipAddress(kept)).toBe(kept);
});

test.each([
  'here',
  '10.0.0',
  '10.0.0.256',
  '010.0.0.1',
  '0x10.0.0.1',
  '167772161',
  '::ffff:010.0.0.1',
  '1:2:3',
  '1::2::3',
  '1:2:3:4:5:6:7:8:9',
  '1:2:3:4:5:6:7::8',
  'fe80::1%eth0',
  '12345::1',
  '',
])('rejects %j as an address', (text) => expect(ipAddress(text)).toBeUndefined());

test('recognizes link-local addresses', () => {
  expect(['fe80::1', 'fd00::1', 'fe80.lan'].map(isLinkLocal)).toEqual([true, false, false]);
});

test('accepts arbitrary valid IPv4 and IPv6 addresses', () => {
  fc.assert(fc.property(fc.oneof(fc.ipV4(), fc.ipV6()), isIp));
});

test.each([
  '10.0.0.0/33',
  '10.0.0.0/',
  '10.0.0.0/008',
  '10.0.0.0/8/8',
  '10/8',
  '010.0.0.0/8',
  'fd00::/8',
  '',
])('rejects %j as a range', (text) => expect(networkRange(text)).toBeUndefined());

test('accepts a stored range with leading zeros and normalizes it', () => {
  const settings = (range: string) => ({
    publish: [{ hostPort: 8088, containerPort: 80, protocol: 'tcp', allowFrom: [range] }],
    egress: [{ protocol: 'all', destinations: [range] }],
  });
  expect(serviceSettingsSchema.parse(settings('09.77.00.0/08'))).toEqual(settings('9.77.0.0/8'));
});
