/** Scenario 88: two real rsyslog servers on loopback, one TCP and one TLS, receive every line despite restarts. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { privateTls } from '../../kit/alerts/receivers.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { freePorts } from '../../kit/ports.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { loopbackHost } from '../quiet/hosts.ts';
import { Rsyslog } from './rsyslog.ts';

export const sinksRow: Playable = {
  id: 88,
  name: 'sinks',
  fault: 'TCP and TLS rsyslog servers restart, hang and crash during an update and an agent crash',
  outcome: 'Each log sink receives every line at least once',
  headline: /lines missing/,
  packages: ['rsyslog', 'rsyslog-gnutls'],
  play: playSinks,
};

/** Prints numbered lines, and ends with the total. */
const counts = `h=$(head -c 8 /proc/sys/kernel/random/uuid); i=0; trap 'stop=1' TERM
while [ -z "$stop" ]; do i=$((i+1)); echo "$h line $i"; [ $((i % 200)) = 0 ] && sleep 1; done; echo "$h end $i"`;
const containers = 4;

interface Fixture {
  readonly notes: Notes;
  readonly cluster: E2eCluster;
  readonly servers: readonly Rsyslog[];
}

async function types({ cluster, notes }: Fixture, line: string, ...rest: string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.skep([...line.split(' '), ...rest]);
  notes.say([`# skep ${line}`, ...(stdout + stderr).trimEnd().split('\n')].join(`\n${' '.repeat(16)}`));
  if (code !== 0) throw new Error(`skep ${line} exits with ${code}`);
  return stdout + stderr;
}

function tally(server: Rsyslog) {
  const seen = server
    .lines()
    .flatMap((line) => /^\S+ count default\/\d stdout (\w+ \w+ \d+)$/.exec(line)?.[1] ?? []);
  const all = new Set(seen);
  const ends = [...all].map((line) => line.split(' ')).filter(([, word]) => word === 'end');
  const written = ends.flatMap(([id, , last]) =>
    Array.from({ length: Number(last) }, (_, at) => `${id} line ${at + 1}`),
  );
  const missing = written.filter((line) => !all.has(line)).length;
  return { ends: ends.length, written: written.length, missing, twice: seen.length - all.size };
}

const eachGets = ({ servers }: Fixture, what: string, test: (server: Rsyslog) => boolean) =>
  eventually(what, async () => {
    if (!servers.every(test)) throw new Error(JSON.stringify(servers.map(tally)));
  });

async function flows(fixture: Fixture): Promise<void> {
  const before = new Map(fixture.servers.map((server) => [server, server.lines().length]));
  await eachGets(
    fixture,
    'lines flow',
    (server) => server.lines().length > (before.get(server) ?? 0) + 2_000,
  );
}

async function play(fixture: Fixture): Promise<void> {
  const { notes, cluster, servers } = fixture;
  const all = (act: (server: Rsyslog) => unknown) => Promise.all(servers.map(async (one) => await act(one)));
  await all((server) => server.start());
  for (const server of servers) {
    const { name, address } = server;
    const url = name === 'tls' ? `syslog-tls://${address} --ca ${server.path('ca')}` : `syslog://${address}`;
    await types(fixture, `sink add ${url} --name ${name}`);
  }
  await types(fixture, `run count ${testImage} --pull never -m 16 -n 2`, '--', 'sh', '-c', counts);
  await flows(fixture);
  const long = `head -c 3000000 /dev/zero | tr '\\0' x; echo; echo finished`;
  await types(fixture, `task run long ${testImage} --pull never -m 32 --detach`, '--', 'sh', '-c', long);
  const startedAt = Date.now();
  await eachGets(fixture, 'the task', (server) =>
    server.lines().some((line) => line.endsWith(' stdout finished')),
  );
  notes.time('a task is started → its last line is in rsyslog', Date.now() - startedAt, 15_000);
  for (const server of servers) {
    const parts = server
      .lines()
      .map((line) => /^\S+ long default\/task stdout\+? (x+)$/.exec(line)?.[1] ?? '');
    notes.holds(`${server.name}: a line of 3 MB arrives whole`, parts.join('').length === 3_000_000);
  }

  await all((server) => server.stop('SIGTERM').then(() => server.start()));
  await flows(fixture);
  await all((server) => server.freeze());
  await wait(40_000);
  await all((server) => server.stop('SIGKILL'));
  await types(fixture, 'update count -e COLOUR=blue --healthy-for 1s --watch-for 2s --yes');
  await eventually('the failure is a problem', async () => {
    if (!(await cluster.skep(['status', '-o', 'json'])).stdout.includes('"sink.failing"'))
      throw new Error('not yet');
  });
  const listed = await types(fixture, 'sink ls');
  notes.holds(
    '`skep sink ls` says why, and how far behind',
    /failing +0\/2 +cell-.*connection refused/s.test(listed),
  );
  await types(fixture, 'stop count --yes');
  const agent = cluster.agentNamed('cell-2');
  await cluster.kill(agent, 'SIGKILL');
  cluster.start(agent);
  await all((server) => server.start());
  await eachGets(fixture, 'the last lines', (server) => tally(server).ends === containers);
  await eventually('the sinks work', async () => {
    const { sinks } = await cluster.client().call('listSinks', {}, { signal: AbortSignal.timeout(10_000) });
    if (sinks.some(({ state }) => state !== 'ok')) throw new Error(JSON.stringify(sinks));
  });
  await types(fixture, 'sink ls');
  for (const server of servers) {
    const { written, missing, twice } = tally(server);
    notes.count(`${server.name}: of ${written} lines missing (${twice} duplicated)`, missing, 0);
  }
}

async function playSinks(notes: Notes): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-rsyslog-'));
  const [plain = 0, secure = 0] = await freePorts(2, ['127.0.0.1']);
  const servers = [new Rsyslog(directory, plain), new Rsyslog(directory, secure, await privateTls())];
  let cluster: E2eCluster | undefined;
  try {
    cluster = await e2eCluster({ cells: 2, servers: 1 });
    await play({ notes, cluster, servers });
    await checkQuiet(notes, [loopbackHost(cluster)]);
  } finally {
    await Promise.all([cluster?.stop(), ...servers.map((server) => server.stop('SIGKILL'))]);
    rmSync(directory, { recursive: true });
  }
}
