import { expect, test } from 'vitest';
import { problemLines } from '../../api/status/problem.ts';
import { engineProblems, type ServerFacts, serverProblems } from './cluster-problems.ts';
import { firstLine } from './first-line.ts';

const servers = ['a', 'b', 'c'].map((server) => ({ server, health: 'follower' }));
const well: ServerFacts = { server: 'a', stale: '', hasLeader: true, servers };
const silent = (...names: string[]) =>
  servers.map((one) => (names.includes(one.server) ? { ...one, health: 'unknown' } : one));
const cutOff = servers.map((one) =>
  one.server === 'b' ? { ...one, health: 'unknown', isBehind: true } : one,
);
const noQuorum = 'no quorum: changes are blocked';

test('reports no problems for healthy servers', () => {
  expect(serverProblems(well)).toEqual([]);
});

test.each<[what: string, change: Partial<ServerFacts>, first: string, said: string]>([
  ['stale cluster state', { stale: 'no quorum' }, 'server a is out of sync', 'may be stale: no quorum'],
  ['no leader', { hasLeader: false }, 'no leader', 'no leader'],
  [
    'one server of three lost',
    { servers: silent('b') },
    'server b is not responding',
    'one more server failure would cause a loss of quorum',
  ],
  [
    'two servers of three lost',
    { servers: silent('b', 'c') },
    noQuorum,
    'no quorum: etcd is not responding on b, c (2 of 3 servers)',
  ],
  ['the only server lost', { servers: silent('a').slice(0, 1) }, noQuorum, 'journalctl -u skep'],
  [
    'a server that responds but is isolated',
    { servers: cutOff },
    'server b is isolated',
    'b is isolated from the other servers (1 of 3 servers): one more server failure would cause a loss of quorum',
  ],
  [
    'one unresponsive and one isolated server',
    { servers: [...cutOff.slice(0, 2), ...silent('c').slice(2)] },
    noQuorum,
    'no quorum: etcd is not responding on c, and b is isolated from the other servers (2 of 3 servers), so changes',
  ],
  [
    'members that cannot be queried',
    { servers: [], untold: 'no answer' },
    'server health is unknown',
    'server health is unknown: no answer',
  ],
])('reports %s', (_name, change, first, said) => {
  const problems = serverProblems({ ...well, ...change });
  expect(problemLines(problems)).toEqual([expect.stringContaining(said)]);
  expect(firstLine(problems, ['well']).items.map(({ text }) => text)).toEqual([first]);
});

test("an unresponsive server's problem keeps its subject and start time when quorum is also lost", () => {
  for (const lost of [silent('b'), silent('b', 'c')]) {
    expect(serverProblems({ ...well, servers: lost, silentSince: { b: 7 } })).toContainEqual(
      expect.objectContaining({ code: 'server.silent', subject: 'b', since: 7 }),
    );
  }
});

test('suggests restarting the engine that each host runs', () => {
  const cells = ['docker 20.10.24', 'podman 4.3.1', 'unknown'].map((name, index) => ({
    cellId: `h${index}`,
    engine: { ok: false, name },
  }));

  expect(engineProblems(cells).map(({ hint }) => hint)).toEqual([
    expect.stringContaining('systemctl restart docker'),
    expect.stringContaining('restart the Podman service'),
    expect.stringContaining('systemctl restart docker'),
  ]);
});
