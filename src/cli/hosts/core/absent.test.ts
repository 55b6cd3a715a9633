import { expect, test } from 'vitest';
import { type ClusterHosts, type ListedCertificate, mendingOf } from './absent.ts';
import { parseFacts } from './facts.ts';
import { type AddPlan, type HostPlan, installWords } from './plan.ts';

const host = {
  destination: 'root@b',
  name: 'b',
  action: 'keep',
  role: 'cell',
  facts: parseFacts(''),
} as HostPlan;
const [valid, expired] = [200, 50].map((notAfter) => ({ serial: '1', notAfter }));
const row = (more: Partial<ListedCertificate> = {}): ListedCertificate[] => [
  { serial: '1', name: 'b', roles: ['cell'], notAfter: 200, authorityName: 'current', ...more },
];
const cluster = (more: Partial<ClusterHosts>): ClusterHosts => ({
  seen: [],
  servers: [],
  certificates: row(),
  now: 100,
  ...more,
});

test.each([
  ['the host is connected', valid, { seen: ['b'] }, 'keep'],
  [
    'the host is connected, but a restored store lacks its certificate',
    valid,
    { seen: ['b'], certificates: [] },
    'keep',
  ],
  ['a host with a valid certificate is down', valid, {}, 'reconnect'],
  ['a server with a valid certificate is down', valid, { servers: ['b'] }, 'keep'],
  ["the host's certificate has expired", expired, { certificates: row({ notAfter: 50 }) }, 'rejoin'],
  ['the host was revoked', valid, { certificates: row({ revokedAt: 1 }) }, 'rejoin'],
  ['the host was revoked long ago', expired, { certificates: [] }, 'rejoin'],
  [
    'the host missed a CA rotation',
    valid,
    { certificates: row({ authorityName: 'previous' }) },
    'rejoin certificates',
  ],
  [
    'the cluster has a different key for the host',
    valid,
    { certificates: row({ serial: '2' }) },
    'rejoin certificates',
  ],
  ["a user has the host's name", expired, { certificates: row({ serial: '2', roles: ['admin'] }) }, 'rejoin'],
  ["a server's certificate has expired", expired, { servers: ['b'] }, 'rejoin servers'],
  ['an earlier run was interrupted', undefined, { certificates: [] }, 'rejoin'],
])('%s', (_name, own, more, expected) => {
  const { action, revokes = '' } = mendingOf(host, own, cluster(more));
  expect(`${action} ${revokes}`.trim()).toBe(expected);
});

test('never takes over the name of a running host', () => {
  expect(() => mendingOf(host, expired, cluster({ seen: ['b'] }))).toThrow(
    'the name b is in use by another host',
  );
});

test.each([
  ['', 'cell'],
  ['cell=no', 'server'],
])('a host with facts %j rejoins as a %s', (text, role) => {
  const plan = mendingOf({ ...host, facts: parseFacts(text) }, expired, cluster({}));
  expect(installWords(plan, {} as AddPlan, 'a:1').join(' ')).toBe(`${role} --rejoin --join a:1 --token -`);
});
