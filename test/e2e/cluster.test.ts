/**
 * Core cluster tests with three servers, real etcd and real containers. The tests share the cluster but not their LRPs.
 * An independent checker verifies the store's invariants throughout.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { seededRng } from '../../src/base/core/rng.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import { etcdBbs } from '../../src/store/etcd/etcd-bbs.ts';
import { type E2eCluster, e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { type ClaimsChecker, claimsChecker } from '../kit/scheduler/claims-checker.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
let checker: ClaimsChecker;
let closeBbs: () => void;

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 3, servers: 3 });
  const endpoints = cluster.agents.map((agent) => `http://${agent.address}:${cluster.ports.etcdClient}`);
  const bbs = etcdBbs({ endpoints, clock: systemClock, log: silentLog, rng: seededRng(1) });
  closeBbs = () => bbs.close();
  checker = claimsChecker(bbs);
});

afterAll(async () => {
  await checker?.stop();
  closeBbs?.();
  await cluster?.stop();
});

const sleeper = ['--', 'sleep', '100000'];

/** Returns any server that is responding with current data. */
async function anyServer(): Promise<LocalAgent> {
  return eventually('a server answers', async () => {
    for (const agent of cluster.agents) {
      if (agent.process === undefined) continue;
      try {
        const status = await cluster.client(agent).call('status', {}, call());
        if (status.leader !== undefined && status.stale === '') return agent;
      } catch {
        continue;
      }
    }
    throw new Error('none does');
  });
}

const call = (): { signal: AbortSignal; deadlineMs: number } => ({
  signal: AbortSignal.timeout(10_000),
  deadlineMs: 5_000,
});

async function instancesOf(guid: string) {
  const answer = await cluster.client(await anyServer()).call('listInstances', { query: { guid } }, call());
  return answer.rows;
}

async function untilRunning(guid: string, count: number) {
  return eventually(`${count} instances of ${guid} run`, async () => {
    const rows = await instancesOf(guid);
    const running = rows.filter(
      (row) => row.state === 'RUNNING' && row.presence === 'ORDINARY' && !row.retire,
    );
    if (running.length !== count || rows.length !== count) {
      throw new Error(rows.map((row) => `${row.index}:${row.state}:${row.presence}`).join(' ') || 'none');
    }
    return running;
  });
}

/**
 * Retries a command until the cluster acknowledges it. Exit status 7 (unreachable) leaves the outcome unknown. `done`
 * is a retry's exit status if the earlier attempt succeeded.
 */
async function insist(args: readonly string[], done: number): Promise<void> {
  let unsure = false;
  const result = await eventually(`skep ${args.join(' ')} is answered`, async () => {
    const answer = await cluster.skep(args, { agent: await anyServer() });
    if (answer.code !== 7) return answer;
    unsure = true;
    throw new Error(answer.stderr);
  });
  expect(result.code, result.stderr).toBe(unsure && result.code === done ? done : 0);
}

async function run(guid: string, instances: number): Promise<void> {
  const options = ['-n', String(instances), '--stop-grace', '1s'];
  await insist(['run', guid, testImage, ...options, ...sleeper], 4);
  checker.acknowledged(guid, instances);
}

async function scale(guid: string, instances: number): Promise<void> {
  await insist(['scale', guid, String(instances)], 0);
  checker.acknowledged(guid, instances);
}

async function remove(guid: string): Promise<void> {
  await insist(['rm', guid, '--yes'], 3);
  checker.acknowledged(guid, undefined);
}

function perCell(rows: readonly { cellId?: string | undefined }[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const row of rows) counts[row.cellId ?? 'none'] = (counts[row.cellId ?? 'none'] ?? 0) + 1;
  return counts;
}

async function leaderAgent(): Promise<LocalAgent> {
  const agent = await anyServer();
  const status = await cluster.client(agent).call('status', {}, call());
  return cluster.agentNamed(status.leader?.server ?? '');
}

describe('a cluster of three servers', () => {
  it('spreads six instances evenly, matching the containers in Docker', async () => {
    await run('spread', 6);
    const rows = await untilRunning('spread', 6);
    expect(perCell(rows)).toEqual({ 'cell-1': 2, 'cell-2': 2, 'cell-3': 2 });
    const containers = (await cluster.containers()).filter((one) => one.instance.startsWith('spread/'));
    expect(containers.map((one) => one.instance).sort()).toEqual(
      [0, 1, 2, 3, 4, 5].map((i) => `spread/${i}`),
    );
    await remove('spread');
    await eventually('its containers are gone', async () => {
      const left = (await cluster.containers({ all: true })).filter((one) =>
        one.instance.startsWith('spread/'),
      );
      expect(left).toEqual([]);
    });
  });

  it('[diego 137] restarts a container that was killed externally', async () => {
    await run('killed', 2);
    const [victim] = await untilRunning('killed', 2);
    process.kill(
      (await cluster.containers()).find((one) => one.id === victim?.containerId)?.pid ?? 0,
      'SIGKILL',
    );
    await eventually('it runs again in another container', async () => {
      const again = (await instancesOf('killed')).find((row) => row.index === victim?.index);
      expect(again).toMatchObject({ state: 'RUNNING', crashCount: 1 });
      expect(again?.containerId).not.toBe(victim?.containerId);
      expect(again?.crashReason).toContain('Exited with status 137');
    });
    await remove('killed');
  });

  it('[diego 111-112] scales to 30 and to 0', async () => {
    await run('wide', 3);
    await scale('wide', 30);
    const rows = await untilRunning('wide', 30);
    expect(perCell(rows)).toEqual({ 'cell-1': 10, 'cell-2': 10, 'cell-3': 10 });
    await scale('wide', 0);
    await untilRunning('wide', 0);
    expect((await cluster.containers()).filter((one) => one.instance.startsWith('wide/'))).toEqual([]);
    await remove('wide');
  });

  it('elects a new leader when the leader and its etcd die, and schedules new workloads', async () => {
    await run('before', 3);
    const kept = await cluster.containers();
    const leader = await leaderAgent();
    const etcdPid = cluster.etcdPid(leader);
    expect(etcdPid).toBeDefined();
    const killedAt = systemClock.now();
    process.kill(etcdPid ?? 0, 'SIGKILL');
    await cluster.kill(leader, 'SIGKILL');
    await run('after', 1);
    const tookMs = systemClock.now() - killedAt;
    console.log(`leader killed → new work runs, through the CLI: ${tookMs} ms`);
    expect((await leaderAgent()).name).not.toBe(leader.name);
    const now = new Map((await cluster.containers()).map((one) => [one.id, one.startedAt]));
    for (const container of kept) expect(now.get(container.id)).toBe(container.startedAt);
    cluster.start(leader);
    await cluster.settled();
    await remove('before');
    await remove('after');
  });

  it('[diego 202] adopts the containers of an agent that was killed: same ids, same pids, no restart', async () => {
    await run('adopted', 3);
    await untilRunning('adopted', 3);
    const agent = cluster.agents[1] as LocalAgent;
    const before = await cluster.containers({ cell: agent.name });
    expect(before.length).toBeGreaterThan(0);
    await cluster.kill(agent, 'SIGKILL');
    expect(await cluster.containers({ cell: agent.name })).toEqual(before);
    cluster.start(agent);
    await cluster.settled();
    await eventually('the agent answers again', () => cluster.client(agent).call('status', {}, call()));
    const rows = await untilRunning('adopted', 3);
    expect(rows.map((row) => row.crashCount)).toEqual([0, 0, 0]);
    expect(await cluster.containers({ cell: agent.name })).toEqual(before);
    await remove('adopted');
  });

  it("[diego 255, 260] replaces a lost cell's instances, and keeps one per index when it returns", async () => {
    await run('lost', 6);
    await untilRunning('lost', 6);
    const agent = cluster.agents[2] as LocalAgent;
    await cluster.kill(agent, 'SIGKILL');
    await eventually('all six run on the other two cells', async () => {
      const running = (await instancesOf('lost')).filter(
        (row) => row.state === 'RUNNING' && row.presence === 'ORDINARY',
      );
      expect(running.filter((row) => row.cellId !== agent.name)).toHaveLength(6);
    });
    cluster.start(agent);
    await cluster.settled();
    await eventually('one container an index remains', async () => {
      const names = (await cluster.containers())
        .map((one) => one.instance)
        .filter((name) => name.startsWith('lost/'));
      expect(names.sort()).toEqual([0, 1, 2, 3, 4, 5].map((index) => `lost/${index}`));
    });
    await untilRunning('lost', 6);
    await remove('lost');
  });

  it('keeps acknowledged state and adopts containers after a full cluster restart', async () => {
    await run('all', 6);
    await scale('all', 4);
    await untilRunning('all', 4);
    const before = await cluster.containers();
    const pids = cluster.agents.map((agent) => cluster.etcdPid(agent));
    await Promise.all(cluster.agents.map((agent) => cluster.kill(agent, 'SIGKILL')));
    for (const pid of pids) if (pid !== undefined) process.kill(pid, 'SIGKILL');
    expect(await cluster.containers()).toEqual(before);
    for (const agent of cluster.agents) cluster.start(agent);
    await cluster.settled();
    const rows = await untilRunning('all', 4);
    expect(rows.map((row) => row.crashCount)).toEqual([0, 0, 0, 0]);
    const now = new Map((await cluster.containers()).map((one) => [one.id, one.startedAt]));
    for (const container of before) expect(now.get(container.id)).toBe(container.startedAt);
    await remove('all');
  });

  it('never lost an acknowledged write or had two claims for one index', async () => {
    await eventually('the checker has seen the last write', async () => expect(checker.lost()).toEqual([]));
    expect(checker.violations).toEqual([]);
    expect(checker.checkedRevisions).toBeGreaterThan(50);
  });
});
