/** Scenarios 1 to 4, 19 and 29: the servers and their store are partitioned or lose power. */
import { messageOf, SkepError } from '../../../src/base/core/errors.ts';
import { eventually } from '../../kit/wait.ts';
import { servers, signalAgent, startAgent } from '../hosts/cluster.ts';
import { sleeper } from '../hosts/load.ts';
import { powerCutAt, rig, shell } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const followersOf = (leader: string): string[] => servers.filter((server) => server !== leader);

/** Returns the time from `from` until a write is acknowledged and its instance starts. */
async function nextPlacement(row: Row, name: string, from: number): Promise<number> {
  let guid = '';
  await eventually('a write is acknowledged', async () => {
    guid = await row.asks(`${name}-${Date.now() % 1e6}`, 1);
  });
  await row.startedElsewhere(guid, 0, from, 30_000);
  return Date.now() - from;
}

export const leaderKilled: RowDefinition = {
  id: 1,
  name: 'leader-killed',
  fault: 'The leader is killed, then its host loses power',
  outcome: 'Another server takes over and schedules new workloads',
  headline: /new work starts/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const first = await row.leader();
    const killedAt = Date.now();
    const back = row.lose(first);
    await signalAgent(first, 'KILL');
    const change = await row.newLeader(killedAt, first);
    row.time('agent and etcd killed → new leader', change.seenAt - killedAt, 3_000);
    row.time('killed → new work starts', await nextPlacement(row, 'a', killedAt), 5_000);
    await startAgent(first);
    await row.lab.cluster.whole();
    back();
    await row.untilRunning(steady, 10, 30_000);
    row.count('restarts of running containers, agent back in time', row.restarts(killedAt), 0);
    await row.wait(2_000);

    const second = await row.leader();
    const measureRecovery = async (): Promise<void> => {
      const next = await row.newLeader(Date.now(), second);
      const cutAt = powerCutAt(second);
      row.time('power cut → new leader', next.seenAt - cutAt, 3_000);
      row.time('power cut → new work starts', await nextPlacement(row, 'b', cutAt), 5_000);
    };
    // The rig keeps cleaning up for seconds after the cut, which must not delay the request.
    const [start] = await Promise.all([row.cutPower(second), measureRecovery()]);
    await row.untilRunning(steady, 10, 40_000, [second]);
    await start();
  },
};

export const leaderPaused: RowDefinition = {
  id: 2,
  name: 'leader-hangs',
  fault: 'The leader hangs, then resumes',
  outcome: 'Another server takes over, and the old leader steps down',
  headline: /new leader/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    for (const etcdToo of [false, true]) {
      const leader = await row.leader();
      const from = Date.now();
      const back = row.lose(leader);
      await signalAgent(leader, 'STOP', etcdToo);
      const change = await row.newLeader(from, leader);
      // If only the agent hangs, its etcd remains the leader, so failover has to wait for the 5 s lease to expire.
      row.time(
        `${etcdToo ? 'both' : 'the agent'} stopped → new leader`,
        change.seenAt - from,
        etcdToo ? 3_000 : 8_000,
      );
      await row.wait(Math.max(0, from + 12_000 - Date.now()));
      const resumedAt = Date.now();
      await signalAgent(leader, 'CONT', etcdToo);
      await row.lab.cluster.whole();
      back();
      await row.untilRunning(steady, 10, 40_000);
      const status = await row.lab.cluster.anyStatus();
      row.holds('one leader after it woke', status.leader !== undefined, String(status.leader?.server));
      row.count('leader changes after it woke', row.leaderChanges(resumedAt), 1);
    }
  },
};

export const minority: RowDefinition = {
  id: 3,
  name: 'leader-cut-off',
  fault: 'The leader is isolated from the other servers',
  outcome: 'Another server takes over. The old leader rejects changes and marks its responses as stale',
  headline: /new work starts/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const leader = await row.leader();
    const had = (await row.instances(steady)).filter(({ cellId }) => cellId === leader).length;
    const from = Date.now();
    // The cell on that host can reach only its own isolated server, so it is considered lost.
    const back = row.lose(leader);
    await Promise.all(followersOf(leader).map((other) => rig('partition', leader, other)));
    const isMarked = row.took('the minority says that it may be old', from, 30_000, async () => {
      if ((await row.lab.cluster.status(leader)).stale === '') throw new Error('it does not');
    });
    const change = await row.newLeader(from, leader);
    row.time('cut → the majority has a leader', change.seenAt - from, 3_000);
    row.time('isolated → new work starts', await nextPlacement(row, 'a', from), 5_000);
    await refusesWrites(row, leader);
    const stale = await isMarked;
    row.time('cut → reads of the minority are marked as old', stale, 10_000);
    await row.wait(3_000);
    const healedAt = Date.now();
    await rig('heal');
    await row.timeWhole('healed → all three current', healedAt, 60_000, 10_000);
    back();
    row.count('containers started instead of those of the host that was cut off', row.restarts(from), had);
    row.count('leader changes in all', row.leaderChanges(from), 2);
  },
};

/** Checks that this server promptly rejects a write as Unavailable. */
async function refusesWrites(row: Row, server: string): Promise<void> {
  const askedAt = Date.now();
  const guid = `${row.prefix}-refused-${askedAt % 1e6}`;
  try {
    await row.lab.cluster.client(server).call('desireLrp', { body: sleeper(guid, 1) }, call(15_000));
    row.holds('a write without quorum is refused', false, 'it was acknowledged');
  } catch (error) {
    const isClear = error instanceof SkepError && error.code === 'Unavailable';
    row.holds('a write without quorum is refused with its reason', isClear, messageOf(error));
    row.say(messageOf(error));
  }
  row.time('… in', Date.now() - askedAt, 2_000);
}

export const majorityLost: RowDefinition = {
  id: 4,
  name: 'majority-lost',
  fault: 'Two of three servers lose power',
  outcome: 'Changes are rejected. Containers keep running, and crashed ones restart',
  headline: /without quorum/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const [, second, third] = servers;
    const from = Date.now();
    const starts = [await row.cutPower(second), await row.cutPower(third)];
    await row.wait(4_000);
    await refusesWrites(row, 'h1');
    const status = await row.lab.cluster.status('h1');
    row.holds('reads are answered and marked as old', status.stale !== '');
    row.say(status.problems[0] ?? '');
    const victim = (await row.lab.engines.running()).find(
      ({ guid, host }) => guid === steady && host === 'h4',
    );
    if (victim === undefined) throw new Error('nothing of it runs on h4');
    row.kills.push({ containerId: victim.containerId, at: Date.now() });
    const killedAt = Date.now();
    await shell('h4', `docker kill ${victim.containerId}`);
    const again = await row.startedElsewhere(steady, victim.index, killedAt, 60_000);
    row.holds('a crash is mended by its own cell', again.host === 'h4', again.host);
    row.time('crash → runs again, without quorum', again.at - killedAt, 10_000);
    await row.wait(5_000);
    const ran = await row.lab.engines.running();
    row.count(
      'containers that run on, on hosts with power',
      ran.filter(({ guid }) => guid === steady).length,
      6,
      true,
    );
    const startedAt = Date.now();
    for (const start of starts) await start();
    await row.timeWhole('power back → recovered', startedAt, 90_000, 30_000);
    row.say(`without quorum for ${((startedAt - from) / 1_000).toFixed(0)} s`);
  },
};

export const serverFlaps: RowDefinition = {
  id: 19,
  name: 'servers-flap',
  fault: 'The network between servers flaps',
  outcome: 'Leadership stays stable, and no container restarts',
  headline: /leader changes/,
  async play(row) {
    await row.runs('steady', 10);
    const leader = await row.leader();
    const [follower] = followersOf(leader) as [string];
    const from = Date.now();
    for (let turn = 0; turn < 10; turn++) {
      await rig('partition', leader, follower);
      await row.wait(900);
      await rig('heal', leader, follower);
      await row.wait(900);
    }
    await row.wait(3_000);
    row.count('leader changes by ten flaps to one follower', row.leaderChanges(from), 1);
    const second = Date.now();
    const now = await row.leader();
    for (let turn = 0; turn < 5; turn++) {
      // On a busy machine the partition can last seconds, in which case the cell is lost.
      const back = row.lose(now);
      await Promise.all(followersOf(now).map((other) => rig('partition', now, other)));
      await row.wait(150);
      await Promise.all(followersOf(now).map((other) => rig('heal', now, other)));
      back();
      await row.wait(1_500);
    }
    await row.wait(2_000);
    row.count('leader changes after five interruptions of 0.25 s to both', row.leaderChanges(second), 1);
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};

export const allKilled: RowDefinition = {
  id: 29,
  name: 'all-killed',
  fault: 'All agents and etcd members are killed, then all servers lose power',
  outcome: 'Containers survive the kill, and the cluster recovers when power returns',
  headline: /servers back/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const killedAt = Date.now();
    const backs = row.others().map((host) => row.lose(host));
    await Promise.all(row.others().map((host) => signalAgent(host, 'KILL')));
    await row.wait(1_000);
    const ran = (await row.lab.engines.running()).filter(({ guid }) => guid === steady);
    row.count('containers that run while nothing of Skep does', ran.length, 10, true);
    const startedAt = Date.now();
    for (const host of row.others()) await startAgent(host);
    const whole = await row.took('whole', startedAt, 90_000, () => row.lab.cluster.whole());
    row.time('all agents started → recovered', whole, 20_000);
    await row.untilRunning(steady, 10, 30_000);
    for (const back of backs) back();
    row.count('restarts of running containers', row.restarts(killedAt), 0);
    await row.wait(2_000);

    const starts = await Promise.all(servers.map((server) => row.cutPower(server)));
    await row.wait(3_000);
    const poweredAt = Date.now();
    for (const start of starts) await start();
    const again = await row.took('whole', poweredAt, 120_000, () => row.lab.cluster.whole());
    row.time('three servers back on → recovered', again, 30_000);
    row.time('… → all instances run', await row.untilRunning(steady, 10, 60_000), 30_000);
  },
};
