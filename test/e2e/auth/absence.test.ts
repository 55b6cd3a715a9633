/** A whole cluster that was off for 40 days: real agents, etcd and TLS, and certificates signed in the past. */

import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { type HostPki, PkiDirectory } from '../../../src/daemon/pki-files.ts';
import { signedInPast } from '../../kit/past-certificates.ts';
import { type TlsAgent, tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

const pkiOf = ({ folder }: TlsAgent) => new PkiDirectory(join(folder, 'data'));

test('servers, a cell and a former server rejoin automatically, but a revoked cell does not', async () => {
  const cluster = await tlsCluster();
  onTestFinished(() => cluster.close(), 120_000);
  onTestFailed(() => cluster.tell());
  const until = (args: string[], isRight: (out: string) => boolean) =>
    eventually(args.join(' '), async () => {
      const { code, stdout, stderr } = await cluster.skep(args);
      if (code !== 0 || !isRight(stdout)) throw new Error(stdout + stderr);
    });
  const hosts = [
    ['b', '127.0.0.2', 'server'],
    ['former', '127.0.0.3', 'server'],
    ['cell', '127.0.0.4', 'cell'],
    ['revoked', '127.0.0.4', 'cell'],
  ] as const;
  const flagsOf = (role: string) => [
    '--join',
    `127.0.0.1:${cluster.ports.api}`,
    `--server=${role === 'server'}`,
  ];
  for (const [name, address, role] of hosts)
    cluster.start(name, address, [
      ...flagsOf(role),
      '--token-file',
      await cluster.token(role, `token-${name}`),
    ]);
  await until(['status'], (out) => out.includes('5 present') && out.match(/ follower/g)?.length === 2);

  const server = { pki: pkiOf(cluster.agent('a')), etcd: `127.0.0.1:${cluster.ports.etcdClient}` };
  const disks = new Map<TlsAgent, HostPki>();
  for (const agent of cluster.agents)
    disks.set(agent, await signedInPast(server, { ...agent, held: pkiOf(agent).readHost() as HostPki }));
  await cluster.kill(cluster.agent('former'));
  await cluster.stop(cluster.agent('revoked'));
  await until(['server', 'remove', 'former', '--yes', '--force'], () => true);
  await until(['cert', 'revoke', 'revoked', '--yes'], () => true);
  await cluster.stop(cluster.agent('cell'));
  await Promise.all(['a', 'b'].map((name) => cluster.kill(cluster.agent(name))));
  for (const [agent, disk] of disks) pkiOf(agent).writeHost(disk);

  // The first cell starts before any server has a valid certificate.
  cluster.start('cell', '127.0.0.4', flagsOf('cell'));
  cluster.start('a', '127.0.0.1');
  cluster.start('b', '127.0.0.2', flagsOf('server'));
  await until(['status'], (out) => out.includes('3 present') && out.includes('former is down'));
  const { stdout } = await cluster.skep(['status']);
  expect(stdout).toContain('former is down, and its certificate has expired. It can rejoin automatically');
  expect(stdout).not.toMatch(/certificate for/);

  cluster.start('former', '127.0.0.3', flagsOf('server'));
  const revoked = cluster.start('revoked', '127.0.0.4', flagsOf('cell'));
  await until(['events'], (out) => out.includes('former rejoined as a regular host'));
  await eventually('the revoked cell is refused', async () =>
    expect(cluster.log(revoked)).toContain('revoked cannot rejoin automatically'),
  );
  await until(['cells', '-o', 'json'], (out) => {
    const rows = JSON.parse(out) as { presence?: { cellId: string } }[];
    return rows.flatMap(({ presence }) => presence?.cellId ?? []).join() === 'a,b,cell,former';
  });
}, 600_000);
