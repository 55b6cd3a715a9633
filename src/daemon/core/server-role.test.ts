import { expect, test } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import { type HostFacts, trialLeftMs, whyNoServer, whyRemoved } from './server-role.ts';

type Settings = Parameters<typeof whyNoServer>[0];

const settings: Settings = {
  serverSetting: 'auto',
  etcdEndpoints: [],
  etcdBinary: undefined,
  dataDir: '/var/lib/skep',
  address: '10.0.0.2',
  join: ['10.0.0.1:7400'],
};
const gib = 2 ** 30;
const host: HostFacts = { isInstalled: () => true, servers: () => [], freeBytes: () => 5 * gib };

test.each<readonly [string, Partial<Settings>, Partial<HostFacts>, string | RegExp | undefined]>([
  ['an eligible host', {}, {}, undefined],
  ['disabled by the operator', { serverSetting: false }, {}, 'the host is configured with "server: false"'],
  ['external etcd', { etcdEndpoints: ['https://e:2379'] }, {}, 'the cluster uses an external etcd'],
  ['no etcd', {}, { isInstalled: () => false }, /^etcd is not installed/],
  ['loopback', { address: '127.0.0.1' }, {}, /^other hosts cannot reach its address 127.0.0.1/],
  ['on loopback, like all other hosts', { address: '127.0.0.1', join: ['127.0.0.2:7400'] }, {}, undefined],
  [
    'on loopback, while other servers are remote',
    { address: '127.0.0.1', join: [] },
    { servers: () => ['10.0.0.1:7400'] },
    /^other hosts cannot reach its address/,
  ],
  [
    'a full disk',
    {},
    { freeBytes: () => gib },
    'only 1024 MiB free in /var/lib/skep, but a server requires 2048 MiB',
  ],
])('whether a host can be a server: %s', (_, more, facts, why) => {
  const said = whyNoServer({ ...settings, ...more }, { ...host, ...facts });
  if (why instanceof RegExp) expect(said).toMatch(why);
  else expect(said).toBe(why);
});

test('checks for the etcd binary named in the settings', () => {
  const isInstalled = (program: string): boolean => program === '/opt/etcd';
  expect(whyNoServer({ ...settings, etcdBinary: '/opt/etcd' }, { ...host, isInstalled })).toBeUndefined();
});

test('the promotion deadline carries over a restart, with at least 30 seconds left', () => {
  const whole = defaults.serverStartDeadlineMs;
  expect(trialLeftMs(1_000, 1_000)).toBe(whole);
  expect(trialLeftMs(1_000, 1_000 + whole - 40_000)).toBe(40_000);
  expect(trialLeftMs(1_000, 1_000 + 2 * whole)).toBe(30_000);
  expect(trialLeftMs(9_000, 1_000)).toBe(whole);
});

test('treats only an Unauthorized response as proof of removal', () => {
  const away = new SkepError('Unavailable', 'nobody answers');
  const refused = new SkepError('Unauthorized', 'b is no longer a server');
  expect(whyRemoved([], 2)).toBeUndefined();
  expect(whyRemoved([], 0)).toBeUndefined();
  expect(whyRemoved([away], 2)).toBeUndefined();
  expect(whyRemoved([away, refused], 2)).toBe('b is no longer a server');
  expect(() => whyRemoved([away, away], 2)).toThrow('nobody answers');
});
