/** End-to-end tests of volumes and bind mounts, with real etcd, Docker and XFS. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { docker, imageWithVolume } from '../../kit/cells/docker.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let disk: SmallDisk;
let volumeImage: string;
/** A Docker volume that outlives the cluster. */
let recovered: string | undefined;
const on = (...parts: string[]) => join(disk.path, ...parts);

beforeAll(async () => {
  disk = smallDisk(320, 'xfs');
  mkdirSync(on('shared'));
  const cell = { volumeDir: on('volumes'), allowFolders: [on('shared')], services: false };
  cluster = await e2eCluster({ cells: 1, servers: 1, settings: { cell } });
  volumeImage = await imageWithVolume(imageData);
});
afterAll(async () => {
  await cluster?.stop();
  await disk?.close();
  if (recovered) await docker('rm', '-f', `skep-keeps-${recovered}`);
  if (recovered) await docker('volume', 'rm', recovered);
  if (volumeImage) await docker('rmi', volumeImage);
});

async function skep(words: string, script = '', code = 0): Promise<string> {
  const result = await cluster.skep([
    ...words.split(' '),
    ...(script === '' ? [] : ['--', '/bin/sh', '-c', script]),
  ]);
  expect(result, result.stdout + result.stderr).toMatchObject({ code });
  return result.stdout + result.stderr;
}

const volume = (name: string) =>
  cluster
    .client()
    .call('getVolume', { params: { domain: 'default', name } }, { signal: AbortSignal.timeout(60_000) });
const fileOf = async (name: string, file: string) => on('volumes', (await volume(name)).data, 'data', file);
const logs = 'echo "v$V" >>/data/log; exec sleep 3600';

test('populates a new volume from the image, and holds back an instance while its data is missing', async () => {
  await skep(`run db ${testImage} --stop-grace 0s -e V=1 -v data:/data -v tools:/bin`, logs);
  expect(existsSync(await fileOf('tools', 'sh'))).toBe(true);
  const [first] = await cluster.containers();
  const mounts = execFileSync('docker', [
    'inspect',
    '-f',
    '{{range .Mounts}}{{.Type}} {{end}}',
    first?.id ?? '',
  ]);
  expect(mounts.toString().trim()).toBe('bind bind');

  renameSync(on('volumes'), on('unmounted'));
  mkdirSync(on('volumes'));
  execFileSync('docker', ['kill', first?.id ?? '']);
  await eventually('why says it', async () =>
    expect(await skep('why db/0')).toContain('Mount the disk that contains them'),
  );
  expect(await cluster.containers()).toEqual([]);
  renameSync(on('unmounted'), on('volumes'));
  await eventually('it runs on its data', async () =>
    expect(readFileSync(await fileOf('data', 'log'), 'utf8')).toBe('v1\nv1\n'),
  );
}, 600_000);

test('an update takes a snapshot, and a rollback restores it even if the leader dies midway', async () => {
  const quick = '-y --healthy-for 0s --watch-for 0s';
  expect(await skep(`update db ${quick} -e V=2 --stop-grace 2s`)).toContain(
    'Skep will take a snapshot of data, tools',
  );
  const newer = await fileOf('data', 'log');
  expect(await skep('rollback db --data', '', 2)).toMatch(
    /Volume data will be rolled back to .* UTC\. Writes from the last/,
  );

  await skep('rollback db --data -y -d');
  await eventually('it is held', async () =>
    expect((await volume('data')).hold ?? (await volume('data')).ended).toBeDefined(),
  );
  const agent = cluster.agentNamed('cell-1');
  await cluster.kill(agent, 'SIGKILL');
  cluster.start(agent);
  await cluster.settled();
  await eventually('it has returned', async () =>
    expect(readFileSync(await fileOf('data', 'log'), 'utf8')).toBe('v1\nv1\nv1\n'),
  );
  expect(readFileSync(newer, 'utf8')).toBe('v1\nv1\nv2\n');

  await skep('volume use data data@1 -y');
  await eventually('it runs on the newer data', async () =>
    expect(readFileSync(newer, 'utf8')).toBe('v1\nv1\nv2\nv1\n'),
  );
}, 600_000);

test('an automatic rollback explains how to roll back the data too', async () => {
  const broken = 'echo half >>/data/log; exit 1';
  expect(await skep('update db -y --healthy-for 2s', broken, 1)).toContain(
    'to roll back the data too: skep rollback db --data',
  );
  await skep('rollback db --data -y');
  expect(readFileSync(await fileOf('data', 'log'), 'utf8')).not.toContain('half');
}, 600_000);

test('a task can mount an allowed host directory, but not a symlink that points outside it', async () => {
  writeFileSync(on('shared', 'note'), 'from the host');
  mkdirSync(on('private'));
  symlinkSync(on('private'), on('shared', 'link'));
  expect(
    await skep(`task run reads ${testImage} -v ${on('shared')}:/in:ro`, 'cat /in/note; touch /in/x || true'),
  ).toMatch(/from the host[^]*Read-only|Read-only[^]*from the host/);
  expect(await skep(`task run escapes ${testImage} -v ${on('shared', 'link')}:/in`, 'true', 1)).toContain(
    `resolves to ${on('private')}, and host cell-1 does not allow`,
  );
}, 600_000);

test('a symlink cannot escape a granted directory', async () => {
  for (const name of ['shop', 'blog']) mkdirSync(on('shared', name));
  symlinkSync('../blog', on('shared', 'shop', 'link'));
  const task = (name: string, code: number) =>
    skep(`task run ${name} ${testImage} --app shop -v ${on('shared', 'shop', 'link')}:/in`, 'true', code);
  const grant = (name: string) => `user grant shop --host-dir ${on('shared', name)}`;
  await skep(grant('shop'));
  expect(await task('beyond', 1)).toContain(grant('blog'));
  await skep(grant('blog'));
  await task('granted', 0);
}, 600_000);

test('[diego 41, 321] data that a task writes to a shared volume outlives the task', async () => {
  await skep(`run sharing ${testImage} -v both:/data --stop-grace 0s`, 'exec sleep 3600');
  await skep(`task run writes ${testImage} -v both:/out`, 'echo from the task >/out/note');
  await skep('task rm writes --yes');
  expect(await skep('exec sharing/0', 'cat /data/note')).toBe('from the task\n');
  expect(readFileSync(await fileOf('both', 'note'), 'utf8')).toBe('from the task\n');
}, 600_000);

/** The image declares its data directory as a `VOLUME`, inside the directory that users mount. */
const imageData = '/var/lib/db/data';
const appends = `echo start >>${imageData}/log; exec sleep 3600`;
const logOf = (guid: string) => skep(`exec ${guid}/0`, `cat ${imageData}/seed ${imageData}/log`);

test('data in a VOLUME without a mount survives a crash and a restart, and is kept after an update', async () => {
  expect(await skep(`run loose ${volumeImage} --stop-grace 0s`, appends)).toContain(
    `loose stores data in an anonymous volume at ${imageData}`,
  );
  expect(await skep('status')).toContain(`NOTE  loose stores data in an anonymous volume at ${imageData}`);
  await docker('kill', await docker('ps', '-q', '--filter', `ancestor=${volumeImage}`));
  await eventually('it runs again', async () => expect(await logOf('loose')).toBe('image\nstart\nstart\n'));
  await skep('restart loose');
  expect(await logOf('loose')).toBe('image\nstart\nstart\nstart\n');

  await skep('update loose -e A=1 --delete-data -y --healthy-for 0s --watch-for 0s');
  expect(await logOf('loose')).toBe('image\nstart\n');
  const kept = async () => (await cluster.skep(['volume', 'kept', '-o', 'name'])).stdout.match(/\w+/g) ?? [];
  await eventually('the first is kept', async () => expect(await kept()).toHaveLength(1));
  [recovered] = await kept();
  await skep(`volume kept ${recovered} --to saved`);
  expect(await skep(`task run looks ${testImage} -v saved:/in`, 'cat /in/log')).toContain(
    'start\nstart\nstart\n',
  );

  expect(await skep('rm loose -y')).toContain(`loose will no longer have access to its data in ${imageData}`);
  await eventually('status says it', async () =>
    expect(await skep('status')).toContain(`loose/0 in ${imageData} on cell-1`),
  );
  const [second = ''] = await kept();
  await skep(`volume kept ${second} --rm -y`);
  expect(await docker('volume', 'ls', '-q')).not.toContain(second);
  expect(await kept()).toEqual([]);

  // Docker cannot remove an adopted volume until Skep has returned its data.
  await eventually('the task has released it', () => skep('volume rm saved -y'));
  await eventually('Docker has the data again', () =>
    docker('run', '--rm', '-v', `${recovered}:/in`, testImage, 'test', '-f', '/in/log'),
  );
}, 600_000);

test("a sidecar's VOLUME survives a restart, and an update prompts about its data, even after a stop", async () => {
  const action = (script: string) => ({ kind: 'run' as const, args: ['/bin/sh', '-c', script] });
  const sidecars = [{ name: 'db', image: volumeImage, action: action(appends), stopGraceMs: 0 }];
  const body = {
    guid: 'pair',
    image: testImage,
    action: action('exec sleep 3600'),
    stopGraceMs: 0,
    sidecars,
  };
  await cluster.client().call('desireLrp', { body }, { signal: AbortSignal.timeout(60_000) });
  await eventually('status says it', async () =>
    expect(await skep('status')).toContain(`pair stores data in an anonymous volume at db:${imageData}`),
  );
  await skep('restart pair');
  expect(await skep('exec pair/0:db', `cat ${imageData}/log`)).toBe('start\nstart\n');

  const question = `pair will start without its existing data in db:${imageData}`;
  expect(await skep('update pair -e A=1 -y', '', 2)).toContain(question);
  await skep('stop pair');
  expect(await skep('update pair -e A=1 -y', '', 2)).toContain(question);
  await skep(`volume kept ${(await skep('volume kept -o name')).match(/\w+/)?.[0]} --rm -y`);
  await skep('update pair -e A=1 -y');
}, 600_000);

test('a VOLUME nested in a mounted volume is stored there, and is not shared with other instances', async () => {
  await skep(
    `run below ${volumeImage} --stop-grace 0s --user app -v above:/var/lib/db --shared-mount /var/lib/db`,
    appends,
  );
  await skep('update below -e A=1 -y --healthy-for 0s --watch-for 0s');
  await skep('scale below 2');
  await skep('restart below/0');
  expect(readFileSync(await fileOf('above', 'data/log'), 'utf8')).toBe('start\nstart\nstart\n');
  expect(await logOf('below')).toBe('image\nstart\nstart\nstart\n');
  expect(await skep('exec below/1', `cat ${imageData}/log`)).toBe('start\n');
}, 600_000);

test('the agent exits cleanly on SIGTERM after populating a volume', async () => {
  await skep(`task run fills ${testImage} -v fresh:/bin`, 'true');
  const agent = cluster.agentNamed('cell-1');
  const child = agent.process;
  await cluster.kill(agent, 'SIGTERM');
  expect(child?.exitCode).toBe(0);
});
