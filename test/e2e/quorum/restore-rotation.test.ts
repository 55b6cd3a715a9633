/** Tests that three TLS servers recover after restoring a backup taken during a CA rotation. */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { longTest } from '../../kit/long-run.ts';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

longTest(
  'the rotation stays finished, and the other servers join again',
  async () => {
    const cluster = await tlsCluster();
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') cluster.tell();
      await cluster.close();
    }, 120_000);
    const must = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await cluster.skep(args);
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const untilThree = () =>
      eventually('three servers vote', async () => {
        expect((await must('server', 'ls')).match(/^[abc] +(leader|voter) +answers/gm)).toHaveLength(3);
      });
    const untilRotation = (wanted: object) =>
      eventually(JSON.stringify(wanted), async () => {
        expect(JSON.parse(await must('cert', 'rotate-ca', 'status', '-o', 'json'))).toMatchObject(wanted);
      });
    const to = ['--join', `127.0.0.1:${cluster.ports.api}`];
    const others = [];
    for (const [name, address] of Object.entries({ b: '127.0.0.2', c: '127.0.0.3' }))
      others.push(
        cluster.start(name, address, [...to, '--token-file', await cluster.token('server', name + name)]),
      );
    await untilThree();
    const file = join(cluster.folder, 'middle.backup');
    await must('cert', 'rotate-ca', 'start');
    await untilRotation({ next: 'finish' });
    await must('backup', 'save', file);
    await must('cert', 'rotate-ca', 'finish');
    await untilRotation({ phase: 'steady' });
    for (const agent of cluster.agents) await cluster.kill(agent);

    const a = cluster.agent('a');
    const settings = join(a.folder, 'agent.yaml');
    await must('backup', 'restore', file, '--config', settings, '--yes');
    cluster.start(a.name, a.address);
    await untilRotation({});
    for (const { name, address, folder } of others) {
      renameSync(join(folder, 'data/etcd'), join(folder, 'data/etcd.old'));
      cluster.start(name, address, to);
    }
    expect(JSON.parse(await must('cert', 'rotate-ca', 'status', '-o', 'json')).phase).toBe('steady');
    await untilThree();
    // The old CA may have been compromised, so it must not be trusted again.
    expect(cluster.host(a).cluster.ca.match(/BEGIN CERTIFICATE/g)).toHaveLength(1);
    // The doctor can query the local server through its socket, without the certificate settings.
    expect((await cluster.skep(['doctor'])).stdout).toMatch(/^server a\n(?: .*\n)*? .* etcd/m);
  },
  600_000,
);
