import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

test('the first server does not create a new cluster while its data disk is missing', async () => {
  const cluster = await tlsCluster();
  onTestFinished(() => cluster.close());
  const agent = cluster.agent('a');
  const [data, disk] = [join(agent.folder, 'data'), join(agent.folder, 'disk')];
  await cluster.settled();
  await cluster.stop(agent);

  renameSync(data, disk);
  cluster.start(agent.name, agent.address);
  // systemd restarts the agent after status 1.
  await eventually('the agent exits', async () => expect(agent.process?.exitCode).toBe(1));
  expect(cluster.log(agent)).toContain('mount the disk');
  expect(existsSync(data)).toBe(false);

  renameSync(disk, data);
  cluster.start(agent.name, agent.address);
  await cluster.settled();
  expect(cluster.log(agent).match(/agent\.founded/g)).toHaveLength(1);
}, 600_000);
