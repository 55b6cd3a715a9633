/** Tests backing up and restoring bind mounts through the CLI, with real etcd, Docker and restic. */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';

// Skep treats /tmp as a system path.
const top = mkdtempSync('/var/tmp/skep-binds-');
const at = (...names: string[]): string => join(top, 'srv', ...names);
let cluster: E2eCluster;

beforeAll(async () => {
  const cell = { allowFolders: [at()], backupFolders: [join(top, 'target')] };
  for (const name of ['www/cache', 'www/uploads', 'films']) mkdirSync(at(name), { recursive: true });
  mkdirSync(join(top, 'target'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'tmpfs', join(top, 'target')]);
  cluster = await e2eCluster({ cells: 1, servers: 1, settings: { cell } });
}, 300_000);
afterAll(async () => {
  await cluster?.stop();
  execFileSync('umount', [join(top, 'target')]);
  rmSync(top, { recursive: true });
}, 120_000);

async function skep(words: string, code = 0): Promise<string> {
  const result = await cluster.skep(words.split(' '), { deadlineMs: 900_000 });
  expect(result, result.stderr).toMatchObject({ code });
  return `${result.stdout}${result.stderr}`;
}

/** Writes each number to both directories, so they never differ by more than one. */
const counter = 'while :; do echo >> /www/log; echo >> /uploads/log; usleep 20000; done';

function writeProject(...mounts: string[]): string {
  const web = { image: testImage, command: ['sh', '-c', counter], stop_grace_period: '0s', volumes: mounts };
  writeFileSync(join(top, 'compose.yaml'), JSON.stringify({ name: 'site', services: { web } }));
  return `up -f ${join(top, 'compose.yaml')}`;
}

test('bind mounts are backed up from one instant, and restored only where there are no files', async () => {
  const mounts = [`${at('www')}:/www`, `${at('www/uploads')}:/uploads`];
  writeFileSync(at('www/index.html'), 'hello');
  writeFileSync(at('www/cache/page'), 'cached');
  writeFileSync(at('films/film'), Buffer.alloc(3 * 2 ** 20));
  execFileSync('sh', ['-c', 'chown 33:34 "$0" && chmod 2750 "$0"', at('www')]);
  await skep(`${writeProject(...mounts)} --yes`);

  writeFileSync(join(top, 'passphrase'), 'five or more random words');
  const to = `backup to ${top}/target/all --passphrase-file ${top}/passphrase --exclude ${at('www/cache')}`;
  expect(await skep(`${to} --yes`)).toMatch(
    /2 bind mounts.*srv\/www on cell-1 \(\d.*contains the cluster state, 0 volumes, 2 bind mounts/s,
  );
  expect(await skep(`${writeProject(...mounts, `${at('films')}:/films`)} --plan`, 11)).toMatch(
    /backups will include \S+films on cell-1 \(3/,
  );

  await skep(`backup restore-dir ${at('www')} --to ${at('rescue')}`);
  const [outer = 0, inner = 0] = ['log', 'uploads/log'].map((name) => statSync(at('rescue', name)).size);
  expect(inner).toBeGreaterThan(0);
  expect([0, 1]).toContain(outer - inner);
  expect(readdirSync(at('rescue')).sort()).toEqual(['index.html', 'log', 'uploads']);
  expect(statSync(at('rescue'))).toMatchObject({ uid: 33, gid: 34, mode: 0o42750 });

  expect(await skep(`backup restore-dir ${at('www')} --to ${at('films')}`, 4)).toContain('already has files');
  expect(await skep(`backup restore-dir ${at('www')} --to ${top}/other`, 2)).toContain('cell.allowFolders');
  expect([readdirSync(at('films')), existsSync(`${top}/other`)]).toEqual([['film'], false]);
  expect(await skep('app restore site --plan')).toContain('keeps its current files');

  await skep('down site --yes');
  rmSync(at('www'), { recursive: true });
  mkdirSync(at('www/uploads'), { recursive: true });
  await skep('app restore site --yes');
  expect(readFileSync(at('www/index.html'), 'utf8')).toBe('hello');
  expect(statSync(at('www/uploads/log')).size).toBeGreaterThanOrEqual(inner);

  writeFileSync(join(top, 'target/other'), Buffer.alloc(370 * 2 ** 20));
  await cluster.skep(['backup', 'now'], { deadlineMs: 900_000 });
  expect(await skep('backup show')).toMatch(/has only an earlier backup: .*reserved for volumes/s);
}, 1_500_000);
