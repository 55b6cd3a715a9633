/** Tests that bind mounts give way to volumes in a remote target, whose free space Skep cannot measure. */

import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { fakeS3 } from '../../kit/volumes/fake-s3.ts';

const mebibyte = 2 ** 20;

test('a volume is backed up to a bucket that a bind mount has filled', async () => {
  // Skep treats /tmp as a system path.
  const top = mkdtempSync('/var/tmp/skep-full-');
  onTestFinished(() => rmSync(top, { recursive: true }));
  const films = join(top, 'films');
  mkdirSync(films);
  const bucket = await fakeS3('key', 10 * mebibyte);
  const cluster = await e2eCluster({ cells: 1, servers: 1, settings: { cell: { allowFolders: [films] } } });
  onTestFinished(() => cluster.stop(), 120_000);

  const env = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' };
  const skep = async (words: string, code = 0): Promise<string> => {
    const result = await cluster.skep(words.split(' '), { deadlineMs: 900_000, env });
    expect(result, result.stdout + result.stderr).toMatchObject({ code });
    return `${result.stdout}${result.stderr}`;
  };

  const volumes = ['data:/data', `${films}:/films`];
  const web = { image: testImage, command: ['sleep', '9999'], stop_grace_period: '0s', volumes };
  const project = { name: 'site', services: { web }, volumes: { data: {} } };
  writeFileSync(join(top, 'compose.yaml'), JSON.stringify(project));
  writeFileSync(join(top, 'passphrase'), 'five or more random words');
  writeFileSync(join(films, 'film'), randomBytes(7 * mebibyte));
  await skep(`up -f ${top}/compose.yaml --yes`);
  await skep(`backup to s3:${bucket.url}/bucket/all --passphrase-file ${top}/passphrase --yes`);

  await skep('exec site_web -- dd if=/dev/urandom of=/data/rows bs=1M count=5');
  const output = await skep('backup now', 9);
  expect(output).toMatch(/bind mount \S+ on cell-1 has no backup: .* has no space left/);
  expect(output).not.toContain('volume site/data has');
  expect(output).toContain('contains the cluster state, 1 volume');
  expect((await cluster.skep(['status'])).stdout).toContain('was full');
}, 1_500_000);
