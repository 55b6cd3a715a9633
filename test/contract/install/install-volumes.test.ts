/** Tests how install.sh --purge handles a host's volumes. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { pointsName } from '../../../src/agent/host/point-directories.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';

const parts = fileURLToPath(new URL('../../../packaging/install', import.meta.url));
const definitions = `
. "$PARTS/disk.sh"; . "$PARTS/volumes.sh"; . "$PARTS/storage.sh"; . "$PARTS/uninstall.sh"
OPT=$DATA-opt
data_folder() { printf '%s' "$DATA"; }
step() { :; }; step_ok() { :; }; change() { :; }; reload_units() { :; }`;
const script = `${definitions}
find_volumes; announce_volumes; ask_about_volumes; remove_data`;

test.each([
  ['--yes alone', 'data/volumes', { YES: '1' }, '', true],
  ['the answer no', 'data/disk/volumes', {}, 'n\n', true],
  ['the answer yes', 'data/volumes', {}, 'y\n', false],
  ['--delete-volumes', 'disk', { YES: '1', DELETE_VOLUMES: '1' }, '', false],
])('purge respects %s for volumes in %s', async (_name, place, flags, input, isKept) => {
  const root = mkdtempSync(join(tmpdir(), 'skep-purge-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  mkdirSync(at('data/pki'), { recursive: true });
  const folders = volumeDirectories({ dataDir: at('data'), volumeDir: at(place), clock: systemClock });
  await folders.begin({ id: 's1', volumeId: 'v1', domain: 'shop', name: 'db', epoch: 1 });
  writeFileSync(at(`${place}/other`), '');
  const paths = {
    PARTS: parts,
    DATA: at('data'),
    CONFIG: at('etc/a'),
    LOG: at('log/a'),
    DOCKERD_PID: at('pid'),
  };
  const env = {
    PATH: process.env['PATH'],
    PURGE: '1',
    YES: '',
    DRY_RUN: '',
    DELETE_VOLUMES: '',
    ...paths,
    ...flags,
  };
  const said = execFileSync('sh', ['-euc', script], { env, input, stdio: 'pipe' }).toString();
  expect(said).toContain(`shop/db  ${folders.pathOf('s1')}`);
  expect(said).toContain('the drain first moves');
  expect([existsSync(folders.pathOf('s1')), existsSync(at('data/pki'))]).toEqual([isKept, false]);
  expect(existsSync(at('disk/other'))).toBe(place === 'disk');
});

test.each([
  ['inside the data directory', 'data/data-volumes', true],
  ['inside the data directory, after an older release removed the marker', 'data/a/b/c/d/e/f', false],
  ['on another disk', 'disk', true],
])('a second purge lists and keeps the volumes %s', async (_name, place, hasNote) => {
  const root = mkdtempSync(join(tmpdir(), 'skep-purge-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const data = join(root, 'data');
  mkdirSync(data);
  const folders = volumeDirectories({ dataDir: data, volumeDir: join(root, place), clock: systemClock });
  await folders.begin({ id: 's1', volumeId: 'v1', domain: 'shop', name: 'db', epoch: 1 });
  if (!hasNote) rmSync(join(data, 'volume-folder'));
  const paths = { CONFIG: `${root}/etc/a`, LOG: `${root}/log/a`, DOCKERD_PID: `${root}/pid` };
  const env = {
    PATH: process.env['PATH'],
    PARTS: parts,
    DATA: data,
    PURGE: '1',
    YES: '1',
    DRY_RUN: '',
    ...paths,
  };
  for (const deletes of ['', '', '1']) {
    const said = execFileSync('sh', ['-euc', script], {
      env: { ...env, DELETE_VOLUMES: deletes },
    }).toString();
    expect(said).toContain(`shop/db  ${folders.pathOf('s1')}`);
    expect(existsSync(folders.pathOf('s1'))).toBe(deletes === '');
  }
  expect(existsSync(data)).toBe(false);
});

test.each([
  ['a server', 'cluster.json'],
  ['a host that is not a server', 'pki/host.json'],
])('uninstall finds the containers of %s, which may write to its volumes', (_name, file) => {
  const data = mkdtempSync(join(tmpdir(), 'skep-purge-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  mkdirSync(join(data, 'pki'));
  writeFileSync(join(data, file), '{"v":1,"clusterId":"skep-1"}\n');
  const find = `. "$PARTS/uninstall.sh"; data_folder() { printf '%s' "$DATA"; }; our_containers`;
  const env = { PATH: process.env['PATH'], PARTS: parts, DATA: data, ENGINE: 'echo' };
  expect(execFileSync('sh', ['-euc', find], { env }).toString()).toContain('label=skep.cluster=skep-1\n');
});

test('purge leaves a dedicated volume disk mounted and keeps unrelated files on it', async () => {
  const root = mkdtempSync(join(tmpdir(), 'skep-purge-'));
  const [data, disk] = [join(root, 'data'), join(root, 'data/volumes')];
  for (const folder of [disk, join(data, 'pki')]) mkdirSync(folder, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', disk]);
  onTestFinished(() => {
    execFileSync('umount', [disk]);
    rmSync(root, { recursive: true });
  });
  const folders = volumeDirectories({ dataDir: data, clock: systemClock });
  await folders.begin({ id: 's1', volumeId: 'v1', domain: 'shop', name: 'db', epoch: 1 });
  writeFileSync(join(disk, 'other'), '');
  const paths = { CONFIG: `${root}/etc/a`, LOG: `${root}/log/a`, DOCKERD_PID: `${root}/pid` };
  const flags = { PURGE: '1', YES: '1', DRY_RUN: '', DELETE_VOLUMES: '1' };
  const env = { PATH: process.env['PATH'], PARTS: parts, DATA: data, ...paths, ...flags };
  execFileSync('sh', ['-euc', script], { env, stdio: 'pipe' });
  expect([readdirSync(data), readdirSync(disk)]).toEqual([['volumes'], ['other']]);
});

test('purge keeps an unmounted storage pool unless the volumes are deleted', () => {
  const root = mkdtempSync(join(tmpdir(), 'skep-purge-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const name of ['pki', 'volumes.pool']) mkdirSync(at(`data/${name}`), { recursive: true });
  writeFileSync(at('data/volumes.pool/pool.img'), '');
  writeFileSync(at('data/volume-folder'), at('data/volumes'));
  writeFileSync(at('data/pool.json'), JSON.stringify({ mountPoint: at('data/volumes') }));

  const paths = {
    DATA: at('data'),
    CONFIG: at('etc/a'),
    LOG: at('log/a'),
    DOCKERD_PID: at('pid'),
    UNIT: at('unit'),
  };
  const env = {
    PATH: process.env['PATH'],
    PARTS: parts,
    INIT: 'none',
    PURGE: '1',
    YES: '1',
    DRY_RUN: '',
    ...paths,
  };
  const purge = (deletes: string) =>
    execFileSync('sh', ['-euc', script], { env: { ...env, DELETE_VOLUMES: deletes } }).toString();

  expect(purge('')).toContain('the storage pool');
  expect(readdirSync(at('data'))).toEqual(['pool.json', 'volume-folder', 'volumes.pool']);

  purge('1');
  expect(existsSync(at('data'))).toBe(false);
});

test.each([
  ['names the renamed data of an adopted volume', ''],
  ['returns an adopted volume to Docker when told to delete volumes', '1'],
])('purge %s', async (_name, DELETE_VOLUMES) => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skep-purge-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [DATA, path] = [`${root}/data`, `${root}/docker/volumes/shop_db/_data`];
  for (const directory of [DATA, path]) mkdirSync(directory, { recursive: true });
  writeFileSync(`${path}/rows`, '');
  const folders = volumeDirectories({ dataDir: DATA, clock: systemClock });
  await folders.adopt(
    { id: 's1', volumeId: 'v1', domain: 'shop', name: 'db', epoch: 1 },
    { name: 'shop_db', path },
  );
  await folders.detach('s1');

  const paths = {
    PARTS: parts,
    DATA,
    CONFIG: `${root}/etc/a`,
    LOG: `${root}/log/a`,
    DOCKERD_PID: `${root}/pid`,
  };
  const env = { PATH: process.env['PATH'], PURGE: '1', YES: '1', DRY_RUN: '', DELETE_VOLUMES, ...paths };
  const said = execFileSync('sh', ['-euc', script], { env, stdio: 'pipe' }).toString();
  expect(said).toContain(`shop/db  ${root}/docker/skep-volumes/s1`);
  expect(readdirSync(DELETE_VOLUMES ? path : folders.pathOf('s1'))).toEqual(['rows']);
});

test('deletes the restore points in a custom volume directory, and keeps its volumes', async () => {
  const root = mkdtempSync(join(tmpdir(), 'skep-points-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [data, disk] = [join(root, 'data'), join(root, 'a disk')];
  mkdirSync(data);
  const folders = volumeDirectories({ dataDir: data, volumeDir: disk, clock: systemClock });
  await folders.begin({ id: 's1', volumeId: 'v1', domain: 'shop', name: 'db', epoch: 1 });
  mkdirSync(join(disk, pointsName, 'rp-12345678'), { recursive: true });

  const steps = `${definitions}
    find_volumes; has_restore_points; delete_restore_points; ! has_restore_points`;
  const env = { PATH: process.env['PATH'], PARTS: parts, DATA: data, CONFIG: `${root}/etc/a` };
  execFileSync('sh', ['-euc', steps], { env, stdio: 'pipe' });
  expect([existsSync(join(disk, pointsName)), existsSync(folders.pathOf('s1'))]).toEqual([false, true]);
});
