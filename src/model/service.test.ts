import { expect, test } from 'vitest';
import { addressAt, placeOf, serviceRangeSchema, serviceSettingsSchema } from './service.ts';

test.each([
  ['198.19.0.0/16', undefined],
  ['10.66.0.0/16', undefined],
  ['172.31.0.0/16', undefined],
  ['192.168.0.0/16', undefined],
  ['10.66.0.0/24', 'must be a /16 range'],
  ['10.66.0.0', 'must be a /16 range'],
  ['fd00::/16', 'must be a /16 range'],
  ['10.66.7.0/16', 'must begin with 10.66.0.0'],
  ['172.32.0.0/16', 'must be a private range'],
  ['8.8.0.0/16', 'must be a private range'],
])('validates the range %s: %s', (range, problem) => {
  const { success, error } = serviceRangeSchema.safeParse(range);
  expect([success, error?.issues[0]?.message]).toEqual([
    problem === undefined,
    problem === undefined ? undefined : expect.stringContaining(problem),
  ]);
});

test('converts between addresses and offsets in a range', () => {
  expect(addressAt('10.66.0.0/16', 256)).toBe('10.66.1.0');
  expect(placeOf('10.66.0.0/16', '10.66.1.0')).toBe(256);
  expect([placeOf('10.66.0.0/16', '10.67.0.0'), placeOf('10.66.0.0/16', '10.65.255.255')]).toEqual([
    undefined,
    undefined,
  ]);
});

test.each([
  [
    { protocol: 'icmp', ports: [{ from: 1, to: 2 }] },
    'ports can only be specified when the protocol is tcp or udp',
  ],
  [{ protocol: 'tcp', ports: [{ from: 9, to: 2 }] }, 'must list the lower port of the range first'],
])('rejects the egress rule %j: %s', (rule, problem) => {
  const egress = [{ destinations: ['10.0.0.0/8'], ...rule }];
  expect(serviceSettingsSchema.safeParse({ egress }).error?.issues[0]?.message).toBe(problem);
});
