import { expect, test } from 'vitest';
import { foreignRoutes, type Route } from './foreign-routes.ts';

const range = '198.19.0.0/16';

const cases: [string, Route, string[]][] = [
  [
    'a route that contains the service range',
    { dst: '198.18.0.0/15', dev: 'tun0' },
    ['198.18.0.0/15 dev tun0'],
  ],
  [
    'a route to part of the service range',
    { dst: '198.19.7.0/24', gateway: '10.0.0.9', dev: 'eth0' },
    ['198.19.7.0/24 via 10.0.0.9 dev eth0'],
  ],
  ['a route to a single address', { dst: '198.19.0.9', dev: 'eth0' }, ['198.19.0.9 dev eth0']],
  ["one of Skep's own routes", { dst: '198.19.128.0/24', dev: 'skep-1' }, []],
  ['the default route', { dst: 'default', gateway: '10.0.0.9', dev: 'eth0' }, []],
  ["a VPN's catch-all route", { dst: '128.0.0.0/1', dev: 'tun0' }, []],
  ['an unrelated route', { dst: '10.0.0.0/8', dev: 'eth0' }, []],
];

test.each(cases)('%s', (_, route, expected) => {
  expect(foreignRoutes(range, [route])).toEqual(expected);
});

test('ignores overlapping routes once Skep has the range', () => {
  const ours = { dst: range, dev: 'lo' };
  expect(foreignRoutes(range, [{ dst: '198.18.0.0/15', dev: 'tun0' }, ours])).toEqual([]);
});
