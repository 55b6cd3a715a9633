/**
 * Tests three IPv6-only servers with real agents, etcd and Docker: joining over TLS, ports, logs, exec and losing a
 * server.
 */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { freePorts } from '../../kit/ports.ts';
import { knock, type TlsCluster, tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: TlsCluster;
const names = ['a', 'b', 'c'];

afterEach(({ task }) => {
  if (task.result?.state === 'fail') cluster?.tell();
});
beforeAll(async () => {
  cluster = await tlsCluster('::1');
});
afterAll(() => cluster?.close());

const done = async (...args: string[]): Promise<string> => {
  const result = await cluster.skep(args);
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout;
};

test('hosts join with tokens', async () => {
  for (const name of ['b', 'c']) {
    const token = await cluster.token('server', `token-${name}`);
    const [api = 0, etcdClient = 0, etcdPeer = 0] = await freePorts(3, ['::1']);
    const to = ['--join', `[::1]:${cluster.ports.api}`, '--token-file', token];
    cluster.start(name, '::1', to, { api, etcdClient, etcdPeer });
  }
  await eventually('three servers vote', async () => {
    const stdout = await done('server', 'ls');
    if (stdout.match(/^[abc] +(leader|voter) +answers/gm)?.length !== 3) throw new Error(stdout);
  });
  expect(await knock(cluster.ports.api, {})).toBe('ECONNREFUSED');
});

test('ports, logs and exec work over IPv6', async () => {
  const program = ['--', 'sh', '-c', 'echo alive; exec httpd -f -p 80 -h /etc'];
  await done(
    'run',
    'web',
    testImage,
    '-n',
    '3',
    '-m',
    '16',
    '-p',
    '80',
    '--check',
    'http:80/passwd',
    ...program,
  );
  const rows = JSON.parse(await done('ps', 'web', '-o', 'json')) as readonly ActualLrp[];
  expect(rows).toHaveLength(3);
  for (const { netInfo } of rows) {
    expect(netInfo?.address).toBe('::1');
    const answer = await fetch(`http://[::1]:${netInfo?.ports[0]?.hostPort}/passwd`);
    expect(await answer.text()).toContain('root');
  }
  expect((await done('logs', 'web')).match(/alive/g)).toHaveLength(3);
  expect(await done('exec', 'web/2', '--', 'echo', 'inside')).toContain('inside');
});

test("a user's context keeps working when a server is lost", async () => {
  const file = join(cluster.folder, 'olga.json');
  await done('user', 'add', 'olga', '--role', 'operator', '--file', file);
  await done('ctx', 'add', file, '--name', 'olga');
  const leader = /^([abc]) +leader/m.exec(await done('server', 'ls'))?.[1] ?? 'a';
  await cluster.kill(cluster.agent(leader));
  const left = names.filter((name) => name !== leader);
  await eventually('another server takes the change', async () => {
    const asOlga = ['--context', 'olga', 'scale', 'web', '4', '--detach'];
    const { code, stderr } = await cluster.skep(asOlga, { SKEP_SERVER: '' });
    if (code !== 0) throw new Error(stderr);
  });
  await eventually('all run on the others', async () => {
    const { stdout, stderr } = await cluster.skep(['ps', 'web', '-o', 'json'], {}, left[0]);
    const rows = (stdout === '' ? [] : JSON.parse(stdout)) as readonly ActualLrp[];
    const well = rows.filter(({ state, cellId = '' }) => state === 'RUNNING' && left.includes(cellId));
    if (well.length !== 4) throw new Error(stdout + stderr);
  });
});
