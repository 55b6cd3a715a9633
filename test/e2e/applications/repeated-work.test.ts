/** Failed updates and workers behave as they do under Compose. Real CLI, etcd and Docker. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

const newImage = `skep-test/converter-${process.pid}:2`;
const caseMs = 600_000;

const docker = (...args: string[]) => execFileSync('docker', args, { encoding: 'utf8' });

let cluster: E2eCluster;
beforeAll(async () => {
  const container = docker('create', testImage, 'true').trim();
  docker('commit', '--change', 'EXPOSE 80', container, newImage);
  docker('rm', container);
  cluster = await e2eCluster({ cells: 1, servers: 1 });
});
afterAll(async () => {
  await cluster?.stop();
  docker('rmi', '--force', newImage);
});

const skep = (...words: string[]) => cluster.skep(words, { deadlineMs: 400_000 });

function up(name: string, service: object, script: string, ...flags: string[]) {
  const command = ['sh', '-c', script.replaceAll('$', '$$$$')];
  const app = { image: testImage, stop_grace_period: '0s', command, ...service };
  const file = join(cluster.folder, `${name}.yml`);
  writeFileSync(file, JSON.stringify({ name, services: { app }, volumes: { data: {} } }));
  return skep('up', '-f', file, '--yes', ...flags);
}

test(
  'a conversion that outlasts its health check finishes, and the old version never sees its files',
  async () => {
    const healthcheck = { test: 'test -e /tmp/ready', interval: '1s', timeout: '20s', retries: 2 };
    const update = { steadyMs: 0, watchMs: 0 };
    const service = { healthcheck, volumes: ['data:/data'], 'x-skep': { update } };
    const each = 'for n in $(seq 40); do';
    const serve = 'touch /tmp/ready; exec sleep 999';
    await up('files', service, `echo 1 >>/data/starts; ${each} echo old >/data/f$n; done; ${serve}`);

    const wait = 'until [ $n != 22 -o -e /data/go ]; do sleep 0.2; done';
    const convert = `echo 2 >>/data/starts; ${each} ${wait}; echo new >/data/f$n; done; ${serve}`;
    const failed = await up('files', { ...service, image: newImage }, convert, '--no-snapshot');
    expect([failed.code, failed.stderr]).toEqual([
      1,
      expect.stringContaining('did not roll back to version 1'),
    ]);
    expect((await skep('status')).stdout).toContain('the update failed and is paused');

    const inside = async (script: string) =>
      (await skep('exec', 'files_app', '--', 'sh', '-c', script)).stdout;
    await inside('touch /data/go');
    await eventually('all files are converted', async () =>
      expect(await inside('cat /data/starts; cat /data/f* | grep -c new')).toBe('1\n2\n40\n'),
    );
  },
  caseMs,
);

test(
  'a billing job that fails runs once',
  async () => {
    const failed = await up('billing', {}, 'echo invoice; exit 1');
    expect([failed.code, failed.stderr]).toEqual([1, expect.stringContaining('not retried automatically')]);
    expect((await skep('logs', 'billing_app')).stdout.match(/invoice/g)).toHaveLength(1);
  },
  caseMs,
);

test(
  'a worker stops before its replacement starts',
  async () => {
    const service = { container_name: 'mailer', 'x-skep': { update: { steadyMs: 0, watchMs: 0 } } };
    const work = (version: number) => `while :; do echo version${version}; sleep 0.1; done`;
    await up('mail', service, work(1));
    const updated = await up('mail', service, work(2));
    expect(updated.code).toBe(0);

    const { stdout } = await skep('logs', 'mail_app', '--history', '-n', 'all');
    expect(stdout.match(/(?<=version)\d/g)?.join('')).toMatch(/^1+2+$/);
  },
  caseMs,
);

test(
  "the image's ports make it a server only if it keeps the image's command",
  async () => {
    const planOf = async (service: object) => (await up('plan', service, 'true', '--plan')).stdout;
    expect(await planOf({ image: newImage })).toContain('restart: no');
    expect(await planOf({ image: newImage, command: undefined })).toMatch(
      /^(?!.*restart: no).*instances: 1/s,
    );
  },
  caseMs,
);

test(
  'skep update --on-failure pause keeps a failed update for the operator',
  async () => {
    await skep('run', 'plain', testImage, '--stop-grace', '0s', '--', 'sleep', '999');
    const { code, stderr } = await skep('update', 'plain', '--on-failure', 'pause', '--yes', '--', 'false');
    expect([code, stderr]).toEqual([9, expect.stringContaining('skep cancel plain')]);
  },
  caseMs,
);
