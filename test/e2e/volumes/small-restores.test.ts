/** Tests restoring files and volumes from each kind of restore point, with real etcd, Docker and restic. */

import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import type { E2eCluster } from '../../kit/e2e-cluster.ts';
import { e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { cheapPassword, cheapRepository } from '../../kit/volumes/restic.ts';
import { sftpServer } from '../../kit/volumes/sftp-server.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1 });
}, 300_000);
afterAll(() => cluster?.stop(), 120_000);

async function skep(words: string, { code = 0, script = '', input = '' } = {}): Promise<string> {
  const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
  const result = await cluster.skep(args, { input, deadlineMs: 900_000 });
  expect(result, result.stderr).toMatchObject({ code });
  return `${result.stdout}${result.stderr}`;
}
const inWeb = (script: string) => skep('exec web', { script });

test('restores files from a backup, a standby copy and an old copy', async () => {
  const nas = await sftpServer();
  const at = (name: string): string => join(nas.folder, name);
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('key')]);
  nas.authorise(readFileSync(at('key.pub'), 'utf8'));
  cheapRepository(nas.directory);

  await skep(`run web ${testImage} -v up:/up --stop-grace 0s`, { script: 'sleep 9999' });
  await inWeb(
    'mkdir -p /up/2026/q; cd /up/2026; printf one >a.pdf; chmod 640 a.pdf; touch q/empty; ln -s /etc etc',
  );
  await inWeb('chown 1234500513 /up/2026; chmod 2775 /up/2026');
  const credentials = `--ssh-key ${at('key')} --host-key ${nas.hostKeyFile} --password-stdin`;
  await skep(`volume backup-config up --to ${nas.target} ${credentials} --pause-limit 5m`, {
    input: cheapPassword,
  });
  const backedUpAt = new Date().toISOString();
  await inWeb('printf two >/up/2026/a.pdf');
  await skep('volume standby up --every 1h --now --pause-limit 5m --yes');
  await inWeb('rm -r /up/2026; touch /up/later');

  expect(await skep('volume files up /2026')).toMatch(/0640 .* a\.pdf.*Using backup/s);
  expect(await skep(`volume get up /2026/a.pdf - --at ${backedUpAt}`)).toMatch(/^oneUsing backup/);
  expect(await skep('volume get up /2026/a.pdf - --at now')).toMatch(/^twoUsing standby copy/);

  // A link in the destination is replaced, not followed.
  writeFileSync(at('precious'), 'untouched');
  symlinkSync(at('precious'), at('a.pdf'));
  await skep(`volume get up /2026/a.pdf ${at('a.pdf')}`);
  expect(await skep(`volume get up /2026 ${nas.folder}`)).toMatch(/Extended attributes.*hard links become/);
  await skep(`volume get up@standby / ${at('whole')}`);
  const files = ['precious', 'a.pdf', '2026/a.pdf', '2026/q/empty', 'whole/2026/a.pdf'];
  expect(files.map((name) => readFileSync(at(name), 'utf8'))).toEqual(['untouched', 'one', 'one', '', 'two']);

  await skep('volume get up /2026 web:/up');
  expect(await inWeb('stat -c "%a %u" /up/2026')).toBe('2775 1234500513\n');
  expect(await inWeb('cd /up/2026; cat a.pdf; stat -c %a a.pdf; readlink etc')).toBe('one640\n/etc\n');
  expect(await skep('events')).toContain('a download of /2026/a.pdf');

  await skep('volume restore up --yes');
  expect(await skep('volume files up --changed -o name')).toContain('later');
  expect(await skep(`volume get up / ${at('lost')} --changed`)).toContain('power failure may have truncated');
  expect(execFileSync('find', [at('lost')], { encoding: 'utf8' })).toContain('later');
  expect(await skep('volume get up / web:/up --changed', { code: 2 })).toContain(
    'cannot write to a container',
  );

  await inWeb('mkdir /up/cache; touch /up/cache/x; ln -s "$(printf \'caf\\351\')" /up/odd');
  await skep('volume standby up --now');
  await skep('volume restore up@1 --as rescue --yes');
  expect(await skep(`task run look ${testImage} -v rescue:/r`, { script: 'ls /r' })).toContain('later');
  await inWeb('rm /up/cache/x');
  await skep('volume restore up@standby --yes');
  await inWeb('test -e /up/cache/x');

  expect(await skep('volume backup-config up --exclude /up/cache', { code: 2 })).toContain(
    'use --exclude /cache',
  );
  await skep('volume backup-config up --exclude /cache --before pg_dumpall|gzip>/up/dump.gz');
  expect(await skep('volume backup up', { code: 9 })).toMatch(/is partial .*pg_dumpall: not found/);
  expect(await skep('volume files up -o name')).toMatch(
    /^2026\ndump.gz\nodd\n.*excludes these paths: \/cache.*is partial/s,
  );
  expect(await skep('volume show up')).toContain('not valid UTF-8, such as /odd');
  expect(await skep('volume backup-config up --keep last=1 --plan')).toContain(
    'deletes at least 2 of its 2 backups',
  );

  execFileSync('find', [join(nas.directory, 'data'), '-type', 'f', '-exec', 'shred', '-xn1', '{}', '+']);
  await skep('volume backup-config up --before true');
  expect(await skep('volume backup up --verify', { code: 1 })).toContain('repository is damaged');
}, 1_500_000);

longTest(
  'files survive an emptied standby copy, and then an emptied volume',
  async () => {
    const volume = async () =>
      JSON.parse((await cluster.skep(['volume', 'show', 'docs', '-o', 'json'])).stdout) as VolumeView;
    const retained = async (reason: string) =>
      (await volume()).sets.find(({ retainedFor }) => retainedFor === reason)?.id;
    const inWiki = (script: string) => skep('exec wiki', { script });

    await skep(`run wiki ${testImage} -v docs:/docs --stop-grace 0s`, { script: 'sleep 9999' });
    await inWiki('cd /docs; seq 2500 | xargs touch');
    await skep('volume standby docs --every 1h --now --pause-limit 5m --yes');
    expect(await skep('volume files docs@standby --changed')).toContain('No changed files');

    const { id, cellId } =
      (await volume()).sets.find(({ kind }) => kind === 'standby') ?? expect.unreachable();
    execFileSync('find', [
      join(cluster.folder, cellId, 'data', 'volumes', id, 'data'),
      '-type',
      'f',
      '-delete',
    ]);
    await eventually('the damaged copy is replaced', async () => expect(await retained('damaged')).toBe(id));
    expect(await skep(`volume rm docs@${id} --yes`)).toContain('The active data has every file');

    await inWiki('rm /docs/*; touch /docs/new');
    await skep('volume standby docs --now');
    const previous = await retained('emptied');
    expect(await skep(`volume rm docs@${previous} --plan`)).toContain('has 2500 files');
    await skep(`volume use docs ${previous} --yes`);
    await eventually('the files are back', () => inWiki('test -e /docs/2500'));
    expect(await skep('volume files docs@1 --changed')).toMatch(/missing +new/);
  },
  900_000,
);
