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
  ['it is there', valid, { seen: ['b'] }, 'keep'],
  [
    'it is there, and a restored store lacks its certificate',
    valid,
    { seen: ['b'], certificates: [] },
    'keep',
  ],
  ['a host with a good certificate is down', valid, {}, 'reconnect'],
  ['a server with a good certificate is away', valid, { servers: ['b'] }, 'keep'],
  ['its certificate has expired', expired, { certificates: row({ notAfter: 50 }) }, 'rejoin'],
  ['it was revoked', valid, { certificates: row({ revokedAt: 1 }) }, 'rejoin'],
  ['it was revoked long ago', expired, { certificates: [] }, 'rejoin'],
  [
    'it has missed a new CA',
    valid,
    { certificates: row({ authorityName: 'previous' }) },
    'rejoin certificates',
  ],
  ['the cluster lists another key', valid, { certificates: row({ serial: '2' }) }, 'rejoin certificates'],
  ['a user has its name', expired, { certificates: row({ serial: '2', roles: ['admin'] }) }, 'rejoin'],
  ['a server cannot return', expired, { servers: ['b'] }, 'rejoin servers'],
  ['an earlier run was cut', undefined, { certificates: [] }, 'rejoin'],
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
