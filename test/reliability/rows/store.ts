/** Scenarios 5, 7, 20, 21, 25 and 27: faults in the store, its members and its readers, and a Skep upgrade. */

import { request } from 'node:https';
import type { Socket as TcpSocket } from 'node:net';
import { tlsConnection } from '../../../src/base/certificates.ts';
import { tlsOf } from '../../../src/cli/session/contexts.ts';
import { run } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import { hosts, servers, startAgent, stopAgent } from '../hosts/cluster.ts';
import { packNextVersion, type } from '../hosts/laptop.ts';
import { image } from '../hosts/load.ts';
import { nextVersion, version } from '../hosts/releases.ts';
import { addressOf, must, rig, shell } from '../hosts/rig.ts';
import { storeOptions } from '../hosts/store-watch.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const etcdctl = async (row: Row, ...words: readonly string[]): Promise<string> => {
  const options = storeOptions(row.lab.cluster.store, servers);
  const said = await run('etcdctl', [...options, '--command-timeout=5s', ...words], { deadlineMs: 20_000 });
  if (said.code !== 0) throw new Error(`etcdctl ${words[0]}: ${said.stderr}`);
  return said.stdout;
};

/** Returns the index and container ID of each running instance, to detect restarts. */
export async function running(row: Row, guid: string): Promise<string[]> {
  const containers = await row.lab.engines.running();
  return containers.flatMap((one) => (one.guid === guid ? [`${one.index} ${one.containerId}`] : [])).sort();
}

export const compacted: RowDefinition = {
  id: 21,
  name: 'store-compacted',
  fault: 'A server returns after the changes it missed were compacted',
  outcome: 'It reloads the full state',
  headline: /^healed/,
  async play(row) {
    const steady = await row.runs('steady', 6);
    const leader = await row.leader();
    const [cut, other] = servers.filter((server) => server !== leader) as [string, string];
    const had = (await row.instances(steady)).filter(({ cellId }) => cellId === cut).length;
    const from = Date.now();
    // The cell on that host reaches only its own server, which is cut off as well.
    const back = row.lose(cut);
    await Promise.all([leader, other].map((server) => rig('partition', cut, server)));
    await eventually('writes are acknowledged by the others', () => row.scales(steady, 8));
    const gone = await row.runs('gone-steady', 3);
    await row.untilRunning(steady, 8, 30_000);
    await row.lab.store.caughtUp();
    const revision = row.lab.store.history().changes.at(-1)?.revision ?? 0;
    await run('etcdctl', [...storeOptions(row.lab.cluster.store, [leader]), 'compaction', String(revision)], {
      deadlineMs: 10_000,
    });
    row.say(`compacted at revision ${revision}`);
    const healedAt = Date.now();
    await rig('heal');
    const same = await row.took('caught up', healedAt, 60_000, async () => {
      await row.lab.cluster.whole(2_000);
      for (const guid of [steady, gone]) {
        const told = await Promise.all(
          [cut, other].map((server) =>
            row.lab.cluster.client(server).call('listInstances', { query: { guid } }, call()),
          ),
        );
        const [mine, theirs] = told.map(({ rows }) => JSON.stringify(rows));
        if (mine !== theirs) throw new Error(`${guid}: ${mine} is not ${theirs}`);
      }
    });
    row.time('healed → caught up', same, 15_000);
    back();
    row.count('containers started instead of those of its own cell', row.restarts(from), had);
  },
};

const slowReaders = 20;

/** Opens a watch and never reads from it. */
function deafWatch(row: Row, server: string, kind: string): Promise<TcpSocket> {
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.from('reliability-test').toString('base64'),
  };
  const tls = tlsConnection(tlsOf(row.lab.cluster.context));
  return new Promise((resolve, reject) => {
    const asked = request({
      host: addressOf(server),
      port: 7400,
      path: `/v1/watch?kind=${kind}`,
      headers,
      ...tls,
    });
    asked.on('upgrade', (_response, socket) => {
      socket.pause();
      socket.on('error', () => undefined);
      resolve(socket as TcpSocket);
    });
    asked.on('response', (response) => reject(new Error(`status ${response.statusCode}`)));
    asked.on('error', reject);
    asked.end();
  });
}

const memoryMb = async (host: string): Promise<number> =>
  Number((await must(host, "awk '/VmRSS/ { print $2 }' /proc/$(cat /run/skep/agent.pid)/status")).trim()) /
  1_024;

export const slowConsumers: RowDefinition = {
  id: 20,
  name: 'slow-readers',
  fault: '20 clients subscribe to all changes but never read them',
  outcome: 'Other clients are still served',
  headline: /the slowest/,
  async play(row) {
    await row.runs('steady', 10);
    const before = await memoryMb('h1');
    const sockets = await Promise.all(
      Array.from({ length: slowReaders }, (_, at) =>
        deafWatch(row, 'h1', at % 2 === 0 ? 'lrps' : 'instances'),
      ),
    );
    const client = row.lab.cluster.client('h1');
    const noise: string[] = [];
    for (let at = 0; at < 10; at++) noise.push(await row.asks(`noise-${at}`, 0));
    const annotation = 'x'.repeat(8_000);
    const times: number[] = [];
    for (let turn = 0; turn < 150; turn += 1) {
      const from = Date.now();
      // Use large records, so that unread data soon overflows the kernel's buffers.
      await Promise.all(
        noise.map((guid) => {
          const update = { params: { guid }, body: { annotation: `${annotation}${turn}` } };
          return client.call('updateLrp', update, call()).catch(() => undefined);
        }),
      );
      times.push(Date.now() - from);
    }
    times.sort((a, b) => a - b);
    row.time('ten writes at once, median, meanwhile', times[Math.floor(times.length / 2)] ?? 0, 1_000);
    row.time('the slowest of ten concurrent writes', times.at(-1) ?? 0, 5_000);
    const after = await memoryMb('h1');
    row.count('memory of the server, more than before, MB', Math.round(after - before), 150);
    for (const socket of sockets) socket.destroy();
    await row.lab.cluster.whole();
  },
};

export const corruptRecords: RowDefinition = {
  id: 27,
  name: 'corrupt-records',
  fault: 'etcd contains corrupt records',
  outcome: 'Every server reports them and leaves the affected resources alone',
  headline: /listed by every server/,
  async play(row) {
    const steady = await row.runs('steady', 6);
    const kept = await running(row, steady);
    const original = await etcdctl(row, 'get', `/skep/v1/actual/${steady}/0`, '--print-value-only');
    const from = Date.now();
    const bad = [
      ['/skep/v1/desired/nonsense', '{"v":1,'],
      [`/skep/v1/actual/${steady}/0`, '{"v":99,"from":"tomorrow"}'],
      ['/skep/v1/task/nonsense', 'null'],
      ['/skep/v1/cell/nonsense/presence', '\u001b[31mred'],
    ] as const;
    for (const [key, value] of bad) await etcdctl(row, 'put', key, value);
    const told = await row.took('every server lists all four', Date.now(), 20_000, async () => {
      for (const server of servers) {
        const { corrupt } = await row.lab.cluster.status(server);
        const missing = bad.filter(([key]) => !corrupt.some((one) => one.key === key));
        if (missing.length > 0) throw new Error(`${server} does not list ${missing.join(', ')}`);
      }
    });
    row.time('written → listed by every server', told, 5_000);
    const work = await row.runs('other', 5);
    await row.scales(work, 2);
    await row.untilRunning(work, 2, 30_000);
    await row.wait(5_000);
    row.holds('nothing of the LRP was touched', (await running(row, steady)).join() === kept.join());
    const shown = await must('h1', 'skep status; skep ps; skep cells');
    row.holds('no escape sequence reaches a terminal', !shown.includes('\u001b['));
    for (const [key] of bad) {
      if (key.includes('/actual/')) await etcdctl(row, 'put', key, original.replace(/\n$/, ''));
      else await etcdctl(row, 'del', key);
    }
    await row.took('nothing is listed any more', Date.now(), 20_000, async () => {
      for (const server of servers) {
        if ((await row.lab.cluster.status(server)).corrupt.length > 0)
          throw new Error(`${server} lists some`);
      }
    });
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};

/** Writes through one server continuously. The returned function stops, and returns the longest time without success. */
function probeWrites(row: Row, server: string): () => Promise<number> {
  const client = row.lab.cluster.client(server);
  const input = { params: { name: row.prefix }, body: { ttlSeconds: 0 } };
  const stop = new AbortController();

  const probe = async (): Promise<number> => {
    let longestMs = 0;
    for (let lastAt = Date.now(); !stop.signal.aborted; await row.wait(200)) {
      const written = await client.call('upsertDomain', input, call()).catch(() => undefined);
      longestMs = Math.max(longestMs, Date.now() - lastAt);
      if (written !== undefined) lastAt = Date.now();
    }
    return longestMs;
  };

  const longest = probe();
  return () => {
    stop.abort();
    return longest;
  };
}

export const memberReplaced: RowDefinition = {
  id: 5,
  name: 'server-replaced',
  fault: 'A server and its disk are lost',
  outcome: 'After removal, the host rejoins with an empty disk as a voting member',
  headline: /→ three voters/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const leader = await row.leader();
    const gone = servers.find((server) => server !== leader && server !== 'h1') as string;
    const third = servers.find((server) => server !== leader && server !== gone) as string;
    const from = Date.now();
    const start = await row.cutPower(gone);
    await row.untilRunning(steady, 10, 60_000, [gone]);
    const refused = await shell(leader, `skep server remove ${third} --yes`);
    row.holds('removing a living one of the two is refused', refused.code !== 0, refused.stdout);
    row.say(refused.stderr.trim().split('\n')[0] ?? '');
    // Otherwise another host would be promoted to server, which is tested elsewhere.
    await must(leader, 'skep server auto off --yes');
    // Fill the leader's connection to the lost server, so that etcd is blocked writing to it during the removal.
    for (let count = 0; count < 5; count++) await etcdctl(row, 'put', '/skep-filler', 'x'.repeat(100_000));
    // The two remaining servers restart etcd in turn, and neither can write during the other's restart.
    const stopProbe = probeWrites(row, leader);
    const removal = await shell(leader, `skep server remove ${gone} --yes`);
    row.time('longest time without writes during the removal', await stopProbe(), 5_000);
    row.holds('the lost server is removed', removal.code === 0, removal.stderr);
    const status = await row.lab.cluster.anyStatus();
    row.holds(
      'two voters are left',
      status.servers.filter(({ health }) => health === 'leader' || health === 'follower').length === 2,
    );
    const startedAt = Date.now();
    await start();
    await stopAgent(gone);
    await must(gone, 'rm -rf /var/lib/skep/etcd');
    await startAgent(gone);
    await row.took('it is back as a cell', startedAt, 60_000, async () => {
      if ((await row.lab.cluster.status(leader)).cells.present < hosts.length) throw new Error('it is not');
    });
    // If it was stopped before learning of its removal, it is still configured as a server and rejoins automatically.
    const added = await shell(leader, `skep server add ${gone} --yes`);
    const isAdded = added.code === 0 || /is already a server/.test(added.stderr);
    row.holds('it is made a server again', isAdded, added.stderr);
    await must(leader, 'skep server auto on --yes');
    const whole = await row.took('three voters again', startedAt, 120_000, () => row.lab.cluster.whole());
    row.time('powered on with empty state → three voters', whole, 60_000);
    const slow = (row.load?.latencies ?? []).filter(({ askedAt }) => askedAt >= from).map(({ ms }) => ms);
    row.time('slowest acknowledged write meanwhile', Math.max(0, ...slow), 5_000);
  },
};

export const upgraded: RowDefinition = {
  id: 25,
  name: 'upgrade',
  fault: 'All five hosts are upgraded, then rolled back',
  outcome: 'No container restarts',
  headline: /one by one/,
  // The load starts after the build, which is not part of the upgrade.
  hasLoad: false,
  async play(row) {
    const file = await packNextVersion(row);
    row.startLoad();
    const steady = await row.runs('steady', 10);
    const from = Date.now();
    const back = hosts.map((host) => row.lose(host));
    const kept = await running(row, steady);

    // Unpacking a release and starting an agent take longer on a slow machine.
    const { slowdown } = row.lab;
    const limitMs = Math.round(90 + 60 * slowdown) * 1_000;
    for (const [what, flag, wanted] of [
      ['upgraded', '', nextVersion],
      ['taken back', ' --rollback', version],
    ] as const) {
      const begun = Date.now();
      await type(row, `skep upgrade ${file}${flag} --yes`);
      const check = `five hosts ${what}, one by one, with a slowdown of ${slowdown.toFixed(1)}`;
      row.time(check, Date.now() - begun, limitMs);
      await row.lab.cluster.whole();
      const found = await Promise.all(hosts.map((host) => must(host, 'skep --version')));
      row.count(`hosts without ${wanted}`, found.filter((one) => one.trim() !== wanted).length, 0);
      row.holds('the same containers', (await running(row, steady)).join() === kept.join());
    }
    for (const end of back) end();
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};

/** Raises etcd's NOSPACE alarm directly, which has the same effect as filling the 8 GB quota. */
async function raiseNoSpace(row: Row, server: string): Promise<void> {
  const { ca, pair } = row.lab.cluster.store;
  const files = ['--cacert', ca, '--cert', pair, '--key', pair];
  const url = `https://${addressOf(server)}:7401/v3/maintenance/alarm`;
  const body = JSON.stringify({ action: 'ACTIVATE', alarm: 'NOSPACE' });
  const said = await run('curl', ['-fsS', '-m', '5', ...files, '-d', body, url], { deadlineMs: 10_000 });
  if (said.code !== 0) throw new Error(`the alarm could not be raised: ${said.stderr}`);
}

export const outOfSpace: RowDefinition = {
  id: 7,
  name: 'store-full',
  fault: 'etcd is full',
  outcome: 'New workloads are rejected with that reason, and crashed containers restart',
  headline: /runs again/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const from = Date.now();
    await raiseNoSpace(row, 'h1');
    const refused = await shell('h1', `skep run ${row.prefix}-refused ${image} --memory 16M -- sleep 1000`);
    row.holds(
      'new work is refused with that reason',
      /space/i.test(refused.stderr),
      refused.stderr || refused.stdout,
    );
    row.say(refused.stderr.trim().split('\n')[0] ?? '');
    const victim = (await row.lab.engines.running()).find(({ guid }) => guid === steady);
    if (victim === undefined) throw new Error('nothing of it runs');
    row.kills.push({ containerId: victim.containerId, at: Date.now() });
    const killedAt = Date.now();
    await shell(victim.host, `docker kill ${victim.containerId}`);
    const again = await row.startedElsewhere(steady, victim.index, killedAt, 60_000);
    row.time('crash → runs again', again.at - killedAt, 10_000);
    await row.wait(Math.max(0, from + 20_000 - Date.now()));
    const doctor = await shell('h1', 'skep doctor -o json');
    row.holds('skep doctor tells of the alarm', /NOSPACE/.test(doctor.stdout), 'it does not');
    row.count(
      'cells that count as present',
      (await row.lab.cluster.status('h1')).cells.present,
      hosts.length,
      true,
    );
    const disarmedAt = Date.now();
    await etcdctl(row, 'alarm', 'disarm');
    const accepted = await row.took('a write is acknowledged', disarmedAt, 30_000, () =>
      row.scales(steady, 11),
    );
    row.time('alarm off → writes are acknowledged', accepted, 5_000);
    await row.untilRunning(steady, 11, 30_000);
    // Only the killed container should restart.
    row.count('restarts of running containers', row.restarts(from), 1);
  },
};
