/** Tests the removal of a server that runs no containers, which the leader cannot send orders to. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { findOldServerState } from '../../../src/daemon/old-server-state.ts';
import { hasStore } from '../../../src/daemon/serving-file.ts';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

test('a demoted first server deletes its state, and creates no new cluster when it starts again', async () => {
  const cluster = await tlsCluster();
  onTestFinished(() => cluster.close());
  onTestFailed(() => cluster.tell());
  const first = cluster.agent('a');
  const dataDir = join(first.folder, 'data');
  await cluster.stop(first);
  cluster.withoutCell.add('a');
  cluster.start('a', first.address);
  await eventually('it leads again', async () =>
    expect((await cluster.skep(['server', 'ls'])).stdout).toMatch(/^a +leader/m),
  );

  const token = await cluster.token('server', 'token');
  cluster.start('b', '127.0.0.2', ['--join', `127.0.0.1:${cluster.ports.api}`, '--token-file', token]);
  await eventually('both servers vote', async () => {
    expect(cluster.log(cluster.agent('b'))).toContain('server.ready');
    expect((await cluster.skep(['server', 'ls'])).stdout).toMatch(/^b +(leader|voter) +answers/m);
  });
  await cluster.skep(['server', 'rm', 'a', '--yes'], {}, 'b');

  for (const isRestarted of [false, true]) {
    if (isRestarted) cluster.start('a', first.address);
    await eventually('the agent has ended', async () => expect(first.process?.exitCode).toBeTypeOf('number'));
    expect(cluster.log(first)).toContain('no remaining role');
    expect([hasStore(dataDir), findOldServerState(dataDir, false)]).toEqual([false, []]);
    expect(existsSync(join(dataDir, 'pki/secrets-key.json'))).toBe(false);
  }
});
