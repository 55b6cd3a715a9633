import { expect, test } from 'vitest';
import type { ServerRow } from '../../api/auth/server-shapes.ts';
import { parseFacts } from '../hosts/core/facts.ts';
import type { Visited } from '../hosts/members.ts';
import type { Cli } from '../session/cli.ts';
import { backUpServers, pendingServers, refuseOverrides } from './etcd-upgrade.ts';

const row = (server: string, change: Partial<ServerRow> = {}): ServerRow => ({
  server,
  role: 'voter',
  isReachable: true,
  isLeader: false,
  etcdVersion: '3.4.23',
  ...change,
});

test('an interrupted upgrade resumes with the remaining servers', () => {
  const rows = [row('a', { etcdVersion: '3.5.16' }), row('b')];
  expect(pendingServers(rows, ['a', 'b'], '3.5')).toEqual(['b']);
});

test.each<[string, Partial<ServerRow>, string]>([
  ['skipping a version', {}, '3.6'],
  ['an untested step', { etcdVersion: '3.5.30' }, '3.6'],
  ['a downgrade', { etcdVersion: '3.5.16' }, '3.4'],
  ['an unknown version', { etcdVersion: undefined }, '3.5'],
  ['a server that is down', { isReachable: false }, '3.5'],
  ['a server that is cut off', { isBehind: true }, '3.5'],
  ['an unchecked link', { arePeersUnchecked: true }, '3.5'],
  ['a broken link', { unreachablePeers: ['b'] }, '3.5'],
  ['a learner', { role: 'learner' }, '3.5'],
  ['a server that cannot receive the release', { server: 'b' }, '3.5'],
])('rejects an unsafe etcd upgrade: %s', (_what, change, target) => {
  expect(() => pendingServers([row('a', change)], ['a'], target)).toThrow(
    expect.objectContaining({ code: 'InvalidStateTransition' }),
  );
});

test('etcdBinary is refused unless it already has the new version', () => {
  const facts = parseFacts('etcdBinary=/usr/bin/etcd\netcd=etcd Version: 3.5.16');
  const hosts = [{ destination: 'a', facts } as Visited];
  expect(() => refuseOverrides(hosts, ['3.5.30'])).toThrow('/usr/bin/etcd');
  expect(() => refuseOverrides(hosts, ['3.5.16'])).not.toThrow();
});

test('a failed or missing backup stops the upgrade', async () => {
  const cli = { io: { clock: { now: () => 0 } }, signal: new AbortController().signal } as Cli;
  const remote = { must: (_script: string): Promise<string> => Promise.reject(new Error('disk full')) };
  await expect(backUpServers(cli, [{ destination: 'a', remote } as Visited], '3.5')).rejects.toThrow(
    'disk full',
  );
  await expect(backUpServers(cli, [], '3.5')).rejects.toMatchObject({ code: 'InvalidStateTransition' });
});
