/**
 * The store is lost on all three servers and restored on one while another host stays down. Nothing may be assumed
 * about or placed on that host. Containers missing from the backup are reported, and `skep rm` stops them, including on
 * that host once it returns.
 */
import { renameSync } from 'node:fs';
import { connect, type TcpNetConnectOpts } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { LocalAgent } from '../../../src/cli/run/local-cluster.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let first: LocalAgent;
let second: LocalAgent;
let away: LocalAgent;
/** Host ports of the instances missing from the backup, by index. */
let ports: TcpNetConnectOpts[];

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 3, servers: 3 });
  [first, second, away] = cluster.agents as [LocalAgent, LocalAgent, LocalAgent];
});
afterAll(() => cluster?.stop());

const call = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 15_000 });
const serves = '/bin/busybox httpd -p 8080 -h /etc; trap "exit 0" TERM; sleep 100000 & wait';

async function skep(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.skep(args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

const run = (name: string): Promise<string> =>
  skep('run', name, testImage, '-n', '3', '-m', '32', '-p', '8080', '--', 'sh', '-c', serves);

const instancesOf = async (guid: string) =>
  (await cluster.client().call('listInstances', { query: { guid } }, call())).rows;

const containersOf = async (name: string): Promise<string[]> =>
  (await cluster.containers())
    .filter(({ instance }) => instance.startsWith(`${name}/`))
    .map(({ id, cell, startedAt }) => `${cell} ${id} ${startedAt}`)
    .sort();

const isTaken = (port: TcpNetConnectOpts): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });

async function loseStore(agent: LocalAgent): Promise<void> {
  const etcd = cluster.etcdPid(agent);
  await cluster.kill(agent, 'SIGKILL');
  if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
  renameSync(join(agent.folder, 'data/etcd'), join(agent.folder, 'data/etcd.lost'));
}

/** Each wait has its own deadline. This timeout allows for fifty processes on two cores. */
const unhurried = { timeout: 400_000 };

it('nothing is placed on a host that has not been seen since the restore', unhurried, async () => {
  await run('web');
  const file = join(cluster.folder, 'cluster.skep-backup');
  await skep('backup', 'save', file);
  await run('late');
  const late = await instancesOf('late');
  expect(new Set(late.map(({ cellId }) => cellId)).size).toBe(3);
  ports = late.map(({ netInfo }) => ({
    host: netInfo?.address ?? '',
    port: netInfo?.ports[0]?.hostPort ?? 0,
  }));
  const before = await containersOf('web');

  await Promise.all([first, second, away].map(loseStore));
  await skep('backup', 'restore', file, '--config', first.configPath, '--yes');
  cluster.start(first);
  cluster.start(second);
  await eventually('two cells are back and the third is waited for', async () => {
    const { leader, cells } = await cluster.client().call('status', {}, call());
    expect([leader?.server, cells]).toEqual([first.name, { present: 2, engineDown: 0, lost: 1 }]);
  });
  expect(await skep('cells')).toMatch(new RegExp(`^${away.name} +not seen .*since the restore`, 'm'));
  expect(await skep('status')).toContain(`not connected since the restore or recovery: ${away.name}`);
  await run('after');
  const cells = (await instancesOf('after')).map(({ cellId }) => cellId);
  expect(new Set(cells)).toEqual(new Set([first.name, second.name]));
  expect(await containersOf('web')).toEqual(before);
});

it(
  'reports containers missing from the backup, and skep rm stops them on every host',
  unhurried,
  async () => {
    await eventually('the two that are heard of are named', async () => {
      expect(await skep('status')).toMatch(/unknown containers still running: 2 \(late\/\d, late\/\d\)/);
    });
    expect(await Promise.all(ports.map(isTaken))).toEqual([true, true, true]);
    expect(await skep('rm', 'late', '--yes')).toContain('late has been removed');
    expect(await skep('status')).not.toContain('unknown containers');
    expect((await containersOf('late')).map((line) => line.split(' ')[0])).toEqual([away.name]);
    cluster.start(away);
    await eventually('the third ends its own too', async () => {
      expect(await containersOf('late')).toEqual([]);
    });
    expect(await Promise.all(ports.map(isTaken))).toEqual([false, false, false]);
    // The cell only reports the exit after the container is gone.
    await eventually('the servers know that', async () => {
      const status = await cluster.client().call('status', {}, call());
      expect(status.strays).toBeUndefined();
      expect(status.notes).toEqual([]);
    });
  },
);
