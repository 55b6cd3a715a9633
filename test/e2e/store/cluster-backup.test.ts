/**
 * Tests `skep backup to` with real etcd, Docker, restic and sshd, then reads the backup with plain restic and the
 * passphrase.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseManifest } from '../../../src/api/backups/parse-manifest.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { sftpServer } from '../../kit/volumes/sftp-server.ts';

const passphrase = 'five or more random words';
const ownImage = `skep-test/own:${process.pid}`;
let cluster: E2eCluster;

const docker = (args: string, input?: Buffer): string =>
  execFileSync('docker', args.split(' '), { input }).toString().trim();
const removeOwnImage = () => docker(`rmi --force ${docker(`image inspect --format {{.Id}} ${ownImage}`)}`);

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1 });
  const container = docker(`create ${testImage} true`);
  docker(`commit ${container} ${ownImage}`);
  docker(`rm ${container}`);
}, 300_000);
afterAll(async () => {
  await cluster?.stop();
  removeOwnImage();
}, 120_000);

/** Writes each number to both volumes, so they never differ by more than one. */
const counter = 'n=0; while :; do n=$((n+1)); echo $n >> /a/log; echo $n >> /b/log; usleep 20000; done';

test('one command backs up the store, mutually consistent volumes and a local-only image', async () => {
  const nas = await sftpServer();
  const at = (name: string): string => join(nas.folder, name);
  const skep = async (words: string, { code = 0, script = '', input = '' } = {}): Promise<string> => {
    const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
    const result = await cluster.skep(args, { input, env: { HOME: nas.folder }, deadlineMs: 900_000 });
    expect(result, result.stderr).toMatchObject({ code });
    return `${result.stdout}${result.stderr}`;
  };
  const restic = (path: string, password: string, ...args: string[]): Buffer =>
    execFileSync('restic', ['--no-cache', '-r', join(nas.directory, path), ...args], {
      env: { PATH: process.env['PATH'], RESTIC_PASSWORD: password },
      maxBuffer: 2 ** 28,
    });
  await skep('secret set token', { input: 'value' });
  await skep(`run db ${ownImage} -v a:/a -v b:/b --stop-grace 0s`, { script: counter });
  expect(await skep('status')).toContain('skep backup to TARGET); a, b have no backup');

  writeFileSync(at('passphrase'), `${passphrase}\n`);
  const to = `backup to ${nas.target} --passphrase-file ${at('passphrase')} --keep last=100 --pause-limit 5m --yes`;
  expect(await skep(to, { code: 2 })).toContain('cannot confirm the host key');
  const withHostKey = `${to} --host-key ${nas.hostKeyFile}`;
  const [line = ''] = /restrict ssh-ed25519 .*/.exec(await skep(withHostKey, { code: 2 })) ?? [];
  nas.authorise(line);
  const said = await skep(withHostKey);
  expect(said).toMatch(
    /2 volumes \(a, b\).*1 image \(skep-test\/own.*Recovery details.*skep host add --restore sftp:/s,
  );
  expect(said).toMatch(/contains the cluster state, 2 volumes and 1 image.*nothing is missing/s);
  expect(await skep('backup show')).toMatch(/Checked .* nothing was missing.* 2 +1 .* complete/s);

  const inStore = (file: string) =>
    restic('store', passphrase, 'dump', '--tag=skep-cluster', 'latest', `/${file}`);
  writeFileSync(at('store'), inStore('cluster.skep-backup'));
  expect(await skep(`backup verify ${at('store')} --passphrase-file ${at('passphrase')}`)).toContain(
    'passphrase is correct',
  );
  const { volumes, images, imagesPassword } = parseManifest(inStore('manifest.json').toString());
  const [a = 0, b = 0] = volumes.map(({ repository, backup }) =>
    'path' in repository
      ? restic(repository.path, repository.password, 'dump', backup.id, '/data/log').toString().split('\n')
          .length
      : 0,
  );
  expect(a).toBeGreaterThan(1);
  expect(Math.abs(a - b)).toBeLessThanOrEqual(1);

  await skep('rm db --yes');
  const id = docker(`image inspect --format {{.RootFS.Layers}}{{.Created}} ${ownImage}`);
  removeOwnImage();
  docker('load', restic('images', imagesPassword, 'dump', images[0]?.snapshot ?? '', '/image.tar'));
  expect(docker(`image inspect --format {{.RootFS.Layers}}{{.Created}} ${ownImage}`)).toBe(id);
  expect(await skep('volume restore a --yes')).toContain('is now active');

  await skep('backup off --yes');
  const again = withHostKey.replace(' --keep last=100', '');
  expect(await skep(`${again} --plan`)).toContain('Retention: last=100');
  expect(await skep(`${again} --keep last=1 --plan`)).toContain('deletes about 1 of the 1');

  const server = cluster.agentNamed('cell-1');
  const wal = readFileSync(execFileSync('find', [server.folder, '-name', '*.wal']).toString().trim());
  expect([wal.includes(nas.target), wal.includes(passphrase)]).toEqual([true, false]);
  expect(cluster.logTail(server, 1_000_000)).not.toContain(passphrase);
}, 1_500_000);
