/** The last server's agent must exit even if its connection to a dead server hangs. */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

test('exits after SIGTERM despite a hanging connection', async () => {
  const cluster = await tlsCluster();
  const held: Socket[] = [];
  const silent = createServer((socket) => held.push(socket.on('error', () => undefined)));
  onTestFinished(async () => {
    for (const socket of held) socket.destroy();
    silent.close();
    await cluster.close();
  });
  const token = await cluster.token('server', 'token');
  const dead = cluster.start('b', '127.0.0.2', [
    '--join',
    `127.0.0.1:${cluster.ports.api}`,
    '--token-file',
    token,
  ]);
  await eventually('both servers vote', async () => {
    expect(cluster.log(dead)).toContain('server.ready');
    expect((await cluster.skep(['server', 'ls'])).stdout).toMatch(/^b +(leader|voter) +answers/m);
  });
  await cluster.kill(dead);
  // Behind a tunnel, a dead host does not even refuse a connection.
  await eventually('its port is free', async () => {
    await once(silent.listen(cluster.ports.etcdClient, dead.address), 'listening');
  });
  await eventually('the last server asks the dead one', async () => {
    await cluster.skep(['server', 'ls']);
    expect(held).not.toEqual([]);
  });

  const last = cluster.agent('a');
  last.process?.kill('SIGTERM');
  await eventually('the agent has ended', async () => expect(last.process?.exitCode).toBe(0));
  // Every component had stopped, and only that connection kept the process alive.
  expect(cluster.log(last)).toMatch(/agent\.stopped[\s\S]*TCPSocketWrap.*agent\.exit_forced/);
});
