import { expect, test } from 'vitest';
import { ipv4Halves, ipv4Number, ipv4Overlaps, ipv4Range, ipv4RangeText, ipv4Text } from './ipv4-range.ts';

test.each(['0.0.0.0', '10.0.0.1', '198.19.128.255', '255.255.255.255'])(
  'round-trips %s through a number',
  (address) => {
    expect(ipv4Text(ipv4Number(address))).toBe(address);
  },
);

test('normalizes a range to its network address, and a single address to /32', () => {
  expect(ipv4RangeText(ipv4Range('198.19.7.9/16'))).toBe('198.19.0.0/16');
  expect(ipv4RangeText(ipv4Range('255.255.255.255/1'))).toBe('128.0.0.0/1');
  expect(ipv4RangeText(ipv4Range('10.0.0.1'))).toBe('10.0.0.1/32');
});

test('splits a range into two adjacent halves', () => {
  expect(ipv4Halves(ipv4Range('198.19.0.0/16')).map(ipv4RangeText)).toEqual([
    '198.19.0.0/17',
    '198.19.128.0/17',
  ]);
});

test('ranges overlap when they share an address', () => {
  const overlaps = (a: string, b: string) => ipv4Overlaps(ipv4Range(a), ipv4Range(b));
  expect(overlaps('10.0.0.0/8', '10.255.255.255')).toBe(true);
  expect(overlaps('10.9.0.0/16', '10.0.0.0/8')).toBe(true);
  expect(overlaps('10.0.0.0/24', '10.0.1.0/24')).toBe(false);
});
