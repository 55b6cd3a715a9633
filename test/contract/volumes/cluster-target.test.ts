/** Tests the store and image backup repositories, using restic from the PATH. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { resticFileRepositories } from '../../../src/agent/host/restic-files.ts';
import { secretDirectory } from '../../../src/agent/host/secret-directory.ts';
import { reportsFullTarget } from '../../../src/api/backups/damage.ts';
import { claimTarget, type FileRepository, readText } from '../../../src/base/file-repository.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import { ownerIn } from '../../../src/model/backup-manifest.ts';
import type { BackupKeys } from '../../../src/model/volume-backup.ts';
import { beginCell, cell, signal } from '../../kit/volumes/backup-cell.ts';
import { fakeS3 } from '../../kit/volumes/fake-s3.ts';
import { cheapPassword, cheapRepository } from '../../kit/volumes/restic.ts';
import { sftpServer } from '../../kit/volumes/sftp-server.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';

beforeEach(beginCell);

function open<T>(target: string, keys: BackupKeys, use: (open: FileRepository) => Promise<T>): Promise<T> {
  const keyDirectory = secretDirectory({ socket: join(cell.root, 'socket'), dataDir: cell.root });
  const options = {
    backupFolders: [join(target, '..')],
    cacheFolder: join(cell.root, 'cache'),
    keyDirectory,
    clock,
    rng,
  };
  return resticFileRepositories(options).open({ target, keys }, signal, use);
}

const inFolder = <T>(use: (open: FileRepository) => Promise<T>, folder = cell.root) =>
  open(cheapRepository(join(folder, 'store')), { password: cheapPassword }, use);

test('on S3, a second password opens the same files and gives the same seed, until it is removed', async () => {
  const target = `s3:${(await fakeS3('right')).url}/bucket/all/store`;
  const as = <T>(password: string, use: (open: FileRepository) => Promise<T>) =>
    open(target, { password, s3: { keyId: 'right', secret: 'secret' } }, use);
  await expect(as('café au lait', (store) => store.snapshots())).rejects.toMatchObject({
    code: 'ResourceNotFound',
  });
  const seed = await as('café au lait', async (store) => {
    await store.create();
    await store.addPassword('drawn');
    return await store.seed();
  });
  await as('drawn', async (store) => {
    const id = await store.write({ a: Buffer.from('one'), b: Buffer.from('two') }, ['x']);
    expect([await readText(store, id, 'b'), await store.seed()]).toEqual(['two', seed]);

    // Every version of restic must report a key in the same form.
    const keys = await store.otherKeys();
    expect(keys).toEqual([expect.stringMatching(/^[0-9a-f]{8}$/)]);
    for (const key of keys) await store.removeKey(key);
  });
  await expect(as('café au lait', (store) => store.snapshots())).rejects.toMatchObject({
    code: 'ResourceExists',
  });
}, 300_000);

test('the latest ownership claim wins and survives pruning', () =>
  inFolder(async (store) => {
    for (const id of ['old', 'new', 'new']) await claimTarget(store, { id, clusterId: 'c' });
    const ids = [
      await store.write({ a: Buffer.from('1') }, ['x']),
      await store.write({ b: Buffer.from('2') }, ['x']),
    ];
    await store.forget(ids);
    await store.prune();
    expect(ownerIn(await store.snapshots())).toMatchObject({ id: 'new', generation: 2 });
  }));

test('does not apply the tags of an interrupted stream', () =>
  inFolder(async (images) => {
    async function* tar(isWhole: boolean) {
      yield Buffer.from('layers');
      if (!isWhole) throw new Error('the engine has died');
    }
    await expect(images.writeStream('image.tar', tar(false), ['broken'])).rejects.toThrow('engine has died');
    await images.writeStream('image.tar', tar(true), ['whole', 'image=a']);
    const finished = (await images.snapshots()).filter(({ tags }) => !tags.includes('skep-unfinished'));
    expect(finished.map(({ tags }) => tags)).toEqual([['whole', 'image=a']]);
    expect(await readText(images, finished[0]?.id ?? '', 'image.tar')).toBe('layers');
  }));

test('check detects a missing pack without reading the data', () =>
  inFolder(async (store) => {
    await store.write({ a: randomBytes(100_000) }, ['x']);
    await store.check(0);
    execFileSync('find', [join(cell.root, 'store/data'), '-type', 'f', '-size', '+90k', '-delete']);
    await expect(store.check(0)).rejects.toThrow();
  }));

test('reports a full target and keeps the existing snapshots', async () => {
  const disk = smallDisk(16);
  onTestFinished(() => disk.close());
  await inFolder(async (store) => {
    const id = await store.write({ a: Buffer.from('kept') }, ['x']);
    await expect(store.write({ a: randomBytes(20 * 2 ** 20) }, ['x'])).rejects.toThrow(
      'store has no space left',
    );
    expect((await store.snapshots()).map((one) => one.id)).toEqual([id]);
    expect(await readText(store, id, 'a')).toBe('kept');
  }, disk.path);
}, 300_000);

test('recognises a full SFTP target, and frees space in it', async () => {
  const disk = smallDisk(16);
  onTestFinished(() => disk.close());
  const nas = await sftpServer();
  const keyFile = join(nas.folder, 'key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', keyFile]);
  nas.authorise(readFileSync(`${keyFile}.pub`, 'utf8'));
  const ssh = {
    key: readFileSync(keyFile, 'utf8'),
    hostKeys: [readFileSync(nas.hostKeyFile, 'utf8').trim()],
  };
  const target = nas.target.replace(nas.directory, cheapRepository(join(disk.path, 'store')));

  await open(target, { password: cheapPassword, ssh }, async (store) => {
    const write = () => store.write({ a: randomBytes(7 * 2 ** 20) }, ['x']);
    const first = await write();
    await expect(write()).rejects.toSatisfy(reportsFullTarget);

    await store.forget([first]);
    await store.prune({ repack: false });
    await write();
    await store.check(100);
  });
}, 300_000);
