/** Tests growing the demo into a cluster: the only server changes its address, then a second one joins. */
import { expect, onTestFinished, test } from 'vitest';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

test('a server joins after the first server has changed its address', async () => {
  const cluster = await tlsCluster('127.0.0.1');
  onTestFinished(() => cluster.close());
  const token = await cluster.token('server', 'token-b');
  await cluster.stop(cluster.agent('a'));
  cluster.start('a', '127.0.0.3');
  cluster.start('b', '127.0.0.2', ['--join', `127.0.0.3:${cluster.ports.api}`, '--token-file', token]);
  await eventually('two servers vote', async () => {
    const { stdout } = await cluster.skep(['server', 'ls']);
    expect(stdout.match(/^[ab] +(leader|voter) +answers/gm), stdout).toHaveLength(2);
  });
});
