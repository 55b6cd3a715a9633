import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../base/log.ts';
import { etcdVersionIn, upgradePermitFile } from '../model/etcd-version.ts';
import { etcdProgram, forgetEtcdProgram } from './etcd-program.ts';

let dataDir: string;

function createRelease(version: string, permit?: string): string {
  const directory = mkdtempSync(join(dataDir, 'release-'));
  writeFileSync(join(directory, 'etcd'), `#!/bin/sh\necho etcd Version: ${version}`, { mode: 0o755 });
  if (permit !== undefined) writeFileSync(join(directory, upgradePermitFile), permit);
  return join(directory, 'etcd');
}

/** Returns the etcd version that a server with this release runs. */
async function start(release: string, etcdBinary?: string): Promise<string | undefined> {
  const { binary } = await etcdProgram({ dataDir, etcdBinary }, silentLog, release);
  return etcdVersionIn(readFileSync(binary, 'utf8'));
}

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'skep-etcd-program-'));
  await start(createRelease('3.4.23'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

test('the minor version goes up only with a permit and by a tested step, and never down', async () => {
  expect(await start(createRelease('3.5.16'))).toBe('3.4.23');
  expect(await start(createRelease('3.6.5', 'a'))).toBe('3.4.23');
  expect(await start(createRelease('3.5.16', 'b'))).toBe('3.5.16');
  expect(await start(createRelease('3.4.23', 'c'))).toBe('3.5.16');
});

test('after a rollback, a server upgrades again only with a new permit', async () => {
  const release = createRelease('3.5.16', 'a');
  await start(release);
  copyFileSync(join(dataDir, 'etcd-program/etcd-3.4'), join(dataDir, 'etcd-program/etcd'));

  expect(await start(release)).toBe('3.4.23');
  expect(await start(createRelease('3.5.16', 'b'))).toBe('3.5.16');
});

test('does not upgrade if the previous program cannot be saved', async () => {
  mkdirSync(join(dataDir, 'etcd-program/etcd-3.4'));
  await expect(start(createRelease('3.5.16', 'a'))).rejects.toThrow('etcd-3.4');
  expect(await start(createRelease('3.4.23'))).toBe('3.4.23');
});

test('removing etcdBinary keeps the minor version that it ran', async () => {
  const release = createRelease('3.4.23');
  expect(await start(release, createRelease('3.5.16'))).toBe('3.5.16');
  expect(await start(release)).toBe('3.5.16');
});

test("a host that is promoted again uses its release's bundled etcd", async () => {
  await forgetEtcdProgram(dataDir);
  expect(await start(createRelease('3.5.16'))).toBe('3.5.16');
});
