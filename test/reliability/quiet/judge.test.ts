import { expect, test } from 'vitest';
import { elapsedMs, findNoise, quietMs, type Snapshot } from './judge.ts';

const at = 1_000_000;
const agent = { ageMs: at, command: '/opt/skep/current/node /opt/skep/current/skep.mjs agent --config a' };
const h1: Snapshot = { name: 'h1', address: '10.0.0.11', at, log: [], processes: [agent], problems: [] };
const h2: Snapshot = { ...h1, name: 'h2', address: '10.0.0.12' };

const logged = (level: number, ageMs: number, msg: string, fields = {}) => ({
  log: [JSON.stringify({ level, time: new Date(at - ageMs), agent: 'h1', ...fields, msg })],
});
const running = (ageMs: number, command: string) => ({ processes: [agent, { ageMs, command }] });
const reported = (code: string, subject: string, more = {}) => ({
  problems: [{ code, subject, text: '', ...more }],
});

test.each<[string, Partial<Snapshot>]>([
  ['an old warning', logged(40, quietMs, 'link.down')],
  ['an informational line', logged(30, 0, 'api.request')],
  ["systemd's own line", { log: ['Started skep.service.'] }],
  ['a long-running program', running(quietMs, 'nft monitor tables')],
  ['a one-off command', running(0, 'nft list ruleset')],
  ['the record of a failover', reported('volume.failed-over', 'data:1')],
])('a cluster with %s is quiet', (_what, change) => {
  expect(findNoise([{ ...h1, ...change }, h2])).toEqual([]);
});

test.each<[string, Partial<Snapshot>]>([
  ['logs network.watch_ended', logged(40, 60_000, 'network.watch_ended')],
  ['logs names.server_started', logged(30, 0, 'names.server_started')],
  ['logs agent.failed', { ...logged(50, 0, 'agent.failed'), processes: [] }],
  ['started /usr/sbin/haproxy', running(5_000, '/usr/sbin/haproxy -W')],
  ['started ip -oneline monitor', running(0, 'ip -oneline monitor link')],
  ['reports network.names', reported('network.names', 'h1')],
  ['reports cell.lost', reported('cell.lost', 'h20')],
  ['does not report its status', { problems: undefined }],
])('a host that %s is noisy, even while another is down', (finding, change) => {
  expect(
    findNoise([
      { ...h1, ...change },
      { ...h2, processes: [] },
    ]),
  ).toEqual([expect.stringContaining(`h1 ${finding}`)]);
});

test.each<Partial<Snapshot>>([
  logged(40, 0, 'link.down', { server: '10.0.0.12:7400' }),
  reported('cell.lost', 'h2'),
  reported('lrp.unhealthy', 'web', { causedBy: [{ code: 'cell.lost', subject: 'h2' }] }),
])('a report about a host is noise only once that host is back: %j', (change) => {
  expect(
    findNoise([
      { ...h1, ...change },
      { ...h2, processes: [] },
    ]),
  ).toEqual([]);
  expect(findNoise([{ ...h1, ...change }, h2])).toHaveLength(1);
});

test('elapsed time follows the clocks of the hosts that are running', () => {
  const off = { ...h2, at: Number.NaN };
  expect(elapsedMs([h1, off], [{ ...h1, at: at + 20_000 }, off])).toBe(20_000);
  expect(elapsedMs([off], [off])).toBe(0);
});
