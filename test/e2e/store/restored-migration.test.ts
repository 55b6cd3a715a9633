/**
 * Tests that a migration runs only once across a secret change and a store restore. The agent restarts, so the only
 * record is on its disk.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { LocalAgent } from '../../../src/cli/run/local-cluster.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';

let cluster: E2eCluster;

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 1, servers: 1 });
});
afterAll(() => cluster?.stop());

async function skep(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.skep(args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

function fileWith(name: string, text: string): string {
  writeFileSync(join(cluster.folder, name), text);
  return join(cluster.folder, name);
}

function up(migration: string): Promise<string> {
  const common = { image: testImage, network_mode: 'none', stop_grace_period: '0s', volumes: ['data:/data'] };
  const services = {
    migrate: { ...common, command: ['sh', '-c', `echo ${migration} >>/data/runs`], secrets: ['pw'] },
    web: {
      ...common,
      command: ['sleep', '99999'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
  };
  const file = { name: 'shop', services, volumes: { data: {} }, secrets: { pw: { external: true } } };
  return skep('up', '-f', fileWith('compose.yaml', JSON.stringify(file)), '--yes');
}

const runs = () => skep('exec', 'shop_web/0', '--', 'cat', '/data/runs');

it('a migration runs once, and the plan warns if its data was reverted', { timeout: 400_000 }, async () => {
  const [agent] = cluster.agents as [LocalAgent];
  const [backup, archive] = [join(cluster.folder, 'store.skep-backup'), join(cluster.folder, 'data.tar')];
  await skep('secret', 'set', 'pw', '--from-file', fileWith('pw', 'first'));
  await up('v1');
  await skep('secret', 'set', 'pw', '--from-file', fileWith('pw', 'second'));
  await skep('volume', 'export', 'shop/data', archive);
  await skep('backup', 'save', backup);
  await up('v2');

  const etcd = cluster.etcdPid(agent);
  await cluster.kill(agent, 'SIGKILL');
  if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
  await skep('backup', 'restore', backup, '--config', agent.configPath, '--yes');
  cluster.start(agent);
  await cluster.settled();
  expect(await up('v2')).toContain('completed before the cluster state was restored');
  expect(await runs()).toBe('v1\nv2\n');

  expect(await skep('volume', 'import', 'shop/data', archive, '--yes')).toContain(
    'skep restart shop_migrate',
  );
  expect(await up('v2')).toContain('volume shop/data was reverted');
  expect(await runs()).toBe('v1\n');
});
