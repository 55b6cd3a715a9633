/** End-to-end tests of backup, restore, export and import, with real etcd, Docker and restic. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { cheapPassword, cheapRepository } from '../../kit/volumes/restic.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let backups: string;
/** A second tag of the test image, which stands in for an older database version. */
const olderImage = `skep-test/older:${process.pid}`;

beforeAll(async () => {
  backups = mkdtempSync(join(tmpdir(), 'skep-backups-'));
  cluster = await e2eCluster({ cells: 2, servers: 1, settings: { cell: { backupFolders: [backups] } } });
  execFileSync('docker', ['tag', testImage, olderImage]);
});
afterAll(async () => {
  await cluster?.stop();
  execFileSync('docker', ['rmi', '--no-prune', olderImage]);
  rmSync(backups, { recursive: true, force: true });
});

async function skep(words: string, { input = '', script = '', last = '', code = 0 } = {}): Promise<string> {
  const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
  if (last !== '') args.push(last);
  const result = await cluster.skep(args, { input, deadlineMs: 170_000 });
  expect(result, result.stderr).toMatchObject({ code });
  return `${result.stdout}${result.stderr}`;
}

const limits = () => ({ signal: AbortSignal.timeout(60_000) });
const volume = (name = 'data') =>
  cluster.client().call('getVolume', { params: { domain: 'default', name } }, limits());
/** Simulates a database that rejects files written by a newer version. */
const database = '[ "$(cat /data/version)" -gt "$VERSION" ] && exit 3; sleep 600 & wait';

test('backs up a volume, reports failures, and restores it, even for an older image or with its host down', async () => {
  const target = cheapRepository(join(backups, 'data'));
  await skep('volume create data --host cell-2');
  await skep(`run db ${testImage} -v data:/data -e VERSION=2 --stop-grace 0s`, { script: database });
  await skep('exec db/0', { script: 'echo 2 > /data/version' });
  const before = '[ -e /data/dump ] || { touch /data/dump; sleep 600; }';
  const settings = `--to ${target} --password-stdin --pause-limit 5m --before`;
  const backingUp = skep(`volume backup-config data ${settings}`, { input: cheapPassword, last: before });
  const [home, { data }] = [cluster.agentNamed('cell-2'), await volume()];
  await eventually('the command runs', () => access(join(home.folder, 'data/volumes', data, 'data/dump')));
  await cluster.kill(home, 'SIGKILL');
  cluster.start(home);
  expect(await backingUp).toMatch(/the same host as the volume \(cell-2\).*created backup.*verified 100%/s);

  await skep('volume backup-config data --before false');
  expect(await skep('volume backup data --verify', { code: 1 })).toContain(
    'the --before backup command failed',
  );
  expect((await cluster.client().call('status', {}, limits())).problems.join()).toContain(
    'its last backup failed',
  );
  const metrics = await fetch(`http://${cluster.agentNamed('cell-1').api}/metrics`);
  expect(await metrics.text()).toContain('skep_volume_backup_failed{volume="data"} 1');

  await skep('exec db/0', { script: 'echo 1 > /data/version' });
  await skep(`update db --image ${olderImage} -e VERSION=1 --healthy-for 0s --watch-for 0s --yes`);
  const said = await skep('volume restore data --yes', { code: 1 });
  expect(said).toMatch(
    /All writes since .* retained as a separate copy on cell-2.*Warning: The data in this backup was written by skep-test\/busybox:1/s,
  );
  expect(said).toMatch(
    /db is crashing.*was restored from backup.*skep update db --image skep-test\/busybox:1/s,
  );
  expect(said).toContain('the previous data is retained on cell-2 as data@1');
  expect(said).toContain(`skep volume use data ${data}`);

  await skep('rm db --yes');
  await cluster.kill(home, 'SIGKILL');
  await eventually('the home is away', async () => expect((await volume()).homeState).toBe('away'));
  expect(await skep('volume restore data --yes', { code: 7 })).toContain('--host');
  expect(await skep('volume restore data --host cell-1 --yes')).toContain('may still be writing');
  expect(await volume()).toMatchObject({ home: 'cell-1', epoch: 3 });

  // As in a new cluster: only the target and its password are known.
  await skep(`volume restore fresh --from ${target} --yes`, { input: cheapPassword });
  const archive = join(backups, 'fresh.tar');
  await skep(`volume export fresh ${archive}`);
  await skep(`volume import copy ${archive}`);
  const read = await skep(`task run read ${testImage} -v copy:/data`, {
    script: 'cat /data/version; ls /data',
  });
  expect(read).toContain('2\ndump\nversion\n');
  expect(await skep('audit')).toMatch(/fresh.*requested a full export/);
}, 600_000);

test("a Compose project takes over another project's volume, and can list, prune and restore its backups", async () => {
  const file = join(backups, 'compose.yaml');
  const db = { image: testImage, command: ['sleep', '600'], stop_grace_period: '0s', volumes: ['pg:/data'] };
  writeFileSync(file, JSON.stringify({ services: { db }, volumes: { pg: { name: 'skep-test-pg' } } }));
  // The first test left a host down, and that host might have a Docker volume with this name.
  await skep(`up -f ${file} blog --empty skep-test-pg --yes`);
  await skep('exec blog_db/0', { script: 'echo first > /data/post' });
  await skep('down blog --yes');
  const target = cheapRepository(join(backups, 'pg'));
  await skep(`volume backup-config blog/skep-test-pg --to ${target} --password-stdin --keep last=2`, {
    input: cheapPassword,
  });
  await skep('volume backup blog/skep-test-pg');
  const listed = async (name: string) =>
    JSON.parse(await skep(`volume backups ${name}/skep-test-pg -o json`)) as { id: string; volume: string }[];
  const [second, first] = await listed('blog');

  const said = await skep(`up -f ${file} news --yes`, { code: 4 });
  await skep(/reuse the data: skep (.*)/.exec(said)?.[1] ?? '');
  await skep(`up -f ${file} news --yes`);
  expect(await skep('exec news_db/0', { script: 'cat /data/post; echo later > /data/post' })).toContain(
    'first',
  );
  await skep('volume backup news/skep-test-pg');
  const rows = await listed('news');
  expect(rows).toMatchObject([
    { volume: 'news/skep-test-pg' },
    { id: second?.id, volume: 'news/skep-test-pg' },
  ]);
  expect(rows[0]?.id).not.toBe(first?.id);
  await skep(`volume restore news/skep-test-pg ${second?.id} --yes`);
  expect(await skep('exec news_db/0', { script: 'cat /data/post' })).toContain('first');
}, 600_000);

test('shows a generated password once, and never writes it to etcd or the log in plain text', async () => {
  await skep('volume create empty');
  const command = `volume backup-config empty --to ${join(backups, 'empty')}`;
  const [, password = ''] =
    /Repository password: (\w{32})\n.*the backups cannot be restored/s.exec(await skep(command)) ?? [];
  expect(password).not.toBe('');
  expect(await skep(command)).not.toContain(password);
  const agent = cluster.agentNamed('cell-1');
  const wal = execFileSync('find', [agent.folder, '-name', '*.wal']).toString().trim();
  const stored = readFileSync(wal);
  expect([stored.includes(join(backups, 'empty')), stored.includes(password)]).toEqual([true, false]);
  expect(cluster.logTail(agent, 100_000)).not.toContain(password);
});
