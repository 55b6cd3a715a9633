/** Restores a whole application from a restore point and a backup, with real etcd, Docker and restic. */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { sftpServer } from '../../kit/volumes/sftp-server.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';
import { eventually } from '../../kit/wait.ts';

/** Without a network, a copy can be isolated on a loopback cluster too. */
const composeFile = (version: number) => `
name: shop
services:
  web:
    image: ${testImage}
    command: [sleep, '9999']
    network_mode: none
    restart: always
    deploy: {update_config: {delay: 0s, monitor: 0s}}
    stop_grace_period: 0s
    environment: {VERSION: '${version}'}
    secrets: [word]
    volumes: [db:/db, uploads:/uploads]
volumes: {db: {}, uploads: {}}
secrets: {word: {file: word}}
`;

test('restores the volumes, revision and secrets of an application together, and undoes it', async () => {
  // Points need free space, which the machine's own disk may lack.
  const disk = smallDisk(256);
  onTestFinished(() => disk.close());
  const own = Object.fromEntries(
    ['cell-1', 'cell-2'].map((name) => [name, { cell: { volumeDir: join(disk.path, name) } }]),
  );
  const cluster = await e2eCluster({ cells: 2, servers: 1, own });
  onTestFinished(() => cluster.stop(), 120_000);
  const nas = await sftpServer();
  const at = (name: string): string => join(nas.folder, name);

  async function skep(words: string, { code = 0, script = '' } = {}): Promise<string> {
    const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
    const result = await cluster.skep(args, { deadlineMs: 900_000 });
    expect(result, result.stderr).toMatchObject({ code });
    return `${result.stdout}${result.stderr}`;
  }
  async function deployAndWrite(version: number): Promise<void> {
    writeFileSync(at('word'), `word-${version}`);
    writeFileSync(at('compose.yaml'), composeFile(version));
    await skep(`up -f ${at('compose.yaml')} --yes`);
    await skep('exec shop_web', { script: `echo ${version} | tee /db/rows >/uploads/photo` });
  }
  async function expectVersion(version: number, service = 'shop_web'): Promise<void> {
    const script = 'echo $VERSION $(cat /run/secrets/word) $(cat /db/rows /uploads/photo)';
    expect(await skep(`exec ${service}`, { script })).toBe(
      `${version} word-${version} ${version} ${version}\n`,
    );
  }

  await deployAndWrite(1);
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('key')]);
  nas.authorise(readFileSync(at('key.pub'), 'utf8'));
  writeFileSync(at('passphrase'), 'five or more random words');
  const login = `--ssh-key ${at('key')} --host-key ${nas.hostKeyFile} --passphrase-file ${at('passphrase')}`;
  await skep(`backup to ${nas.target} ${login} --pause-limit 5m --yes`);
  const afterBackup = new Date().toISOString();

  await deployAndWrite(2);
  await skep('volume standby shop/db --every 1h --pause-limit 5m --now --yes');
  await eventually('the standby host has a point', async () => {
    const { points } = await cluster
      .client()
      .call('listRestorePoints', { params: { name: 'shop' } }, { signal: AbortSignal.timeout(60_000) });
    expect(points).toHaveLength(1);
  });
  const afterPoint = new Date().toISOString();

  await deployAndWrite(3);
  await skep('backup shop');
  expect(await skep('restore shop --yes', { code: 2 })).toMatch(
    / backup .* restore point .* backup .*nothing was restored/s,
  );
  expect(await skep('backup ls shop/db')).toMatch(/ backup .* restore point .* backup /s);
  expect(await skep('backup ls')).toMatch(/restore point +shop/);

  await skep(`restore shop --at ${afterPoint} --as rescue --yes`);
  await expectVersion(2, 'rescue_web');
  await skep('down rescue --yes');

  expect(await skep(`restore shop --at ${afterPoint} --yes`)).toMatch(/from restore point.*This discards/s);
  await expectVersion(2);
  await skep('restore shop --undo --yes');
  await expectVersion(3);
  expect(await skep(`restore shop --at ${afterBackup} --yes`)).toContain('from backup');
  await expectVersion(1);

  await skep('backup save');
  expect(await skep('backup ls --state-files -o name')).toContain('.skep-backup');
}, 1_500_000);
