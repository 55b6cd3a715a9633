/** The cell's part of backups, exports and imports, with the real restic, tar and rsync. Only the engine is played. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import tar from 'tar-stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { BackupService } from '../../src/agent/backups/service.ts';
import { type ResticOptions, resticRepositories } from '../../src/agent/host/restic.ts';
import { secretFolder } from '../../src/agent/host/secret-folder.ts';
import { volumeFiles } from '../../src/agent/host/volume-files.ts';
import { volumeFolders } from '../../src/agent/host/volume-folders.ts';
import type { Runtime } from '../../src/agent/runtime.ts';
import { CellVolumes } from '../../src/agent/volumes/cell-volumes.ts';
import {
  type AskOf,
  type BackupAsk,
  dataOf,
  type Listing,
  type Made,
} from '../../src/api/core/backup-asks.ts';
import { packFrame } from '../../src/api/core/stream-frames.ts';
import { incoming } from '../../src/base/incoming.ts';
import { silentLog as log } from '../../src/base/log.ts';
import { systemClock as clock } from '../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../src/base/node/system-rng.ts';
import { eventually } from '../kit/e2e-cluster.ts';
import { cheapPassword, cheapRepository } from '../kit/restic.ts';
import { socketPair } from '../kit/socket-pair.ts';

const { signal } = new AbortController();
const names = { domain: 'default', name: 'data', epoch: 1 };
const volume = { id: 'v', data: 'now', ...names };
const set = { id: 'next', volumeId: 'v', ...names };
const files = volumeFiles(clock);

let root: string;
let data: string;
let repository: { target: string; keys: { password: string } };
/** What the container does just before it is paused. */
let lastWrite: () => void;
let commands: string[];
let isPaused: boolean;
let canSnapshot: boolean;
let freeBytes: number;

const folders = () => volumeFolders({ dataDir: root, clock });
const write = (name: string, text: string): void => fs.writeFileSync(join(data, name), text);
const inNext = (name: string): string => join(folders().pathOf(set.id), name);
const sets = async () => (await folders().list()).map(({ id }) => id).sort();

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), 'skep-backups-'));
  await folders().begin({ ...set, id: volume.data });
  await folders().stamp(volume.data, { isComplete: true } as never);
  data = folders().pathOf(volume.data);
  freeBytes = 2 ** 40;
  write('ledger', 'first');
  repository = { target: cheapRepository(join(root, 'backups/data')), keys: { password: cheapPassword } };
  [lastWrite, commands, isPaused, canSnapshot] = [() => undefined, [], false, false];
});
afterEach(() => fs.rmSync(root, { recursive: true, force: true }));

const container = () => ({
  id: 'c',
  state: 'running',
  isPaused,
  identity: { instanceGuid: 'i', volumes: [{ volumeId: 'v' }] },
});
const runtime = {
  list: async () => [container()],
  inspect: async () => container(),
  async pause() {
    lastWrite();
    isPaused = true;
  },
  async unpause() {
    isPaused = false;
  },
  async exec(_id: string, { args }: { args: string[] }) {
    commands.push(args[2] ?? '');
    return {
      output: [{ data: Buffer.from('it said so') }],
      exitCode: Promise.resolve(args[2] === 'false' ? 1 : 0),
    };
  },
} as unknown as Runtime;

/** @param input the frames that the client sends before it leaves, or before it waits for the answer */
async function serve(
  ask: BackupAsk,
  options: Partial<ResticOptions> = {},
  input: Uint8Array[] = [],
): Promise<Buffer> {
  const disk = folders();
  const copy = disk.copy.bind(disk);
  disk.disk = async () => ({ totalBytes: 2 ** 40, freeBytes, canSnapshot });
  disk.copy = (from, to) => copy(from, to, { isSnapshot: false, signal });
  const volumes = new CellVolumes({
    volumeFolders: disk,
    runtime,
    clock,
    log,
    signal,
    owner: () => ({}) as never,
  });
  const keyFolder = secretFolder({ socket: join(root, 'socket'), dataDir: root });
  const repositories = resticRepositories({
    backupFolders: [join(root, 'backups')],
    cacheFolder: join(root, 'cache'),
    keyFolder,
    clock,
    rng,
    ...options,
  });
  const secrets = { hider: () => (text: string) => text };
  const service = new BackupService(
    { volumes, runtime, secrets, clock, rng, log, signal },
    { repositories, files },
  );
  const { left, right } = socketPair();
  for (const frame of input) void left.send(frame).catch(() => undefined);
  if (input.length === 1) left.close();
  const answer = buffer(dataOf(incoming(left, 'the cell', clock, 180_000)));
  answer.catch(() => undefined);
  await service.serve(right, ask, signal).finally(() => right.close());
  return await answer;
}

const backUp = async (
  more: Partial<AskOf<'backUp'>> = {},
  options: Partial<ResticOptions> = {},
): Promise<Made> => {
  const ask = {
    action: 'backUp',
    volume,
    repository,
    mayCreate: false,
    pauseLimitMs: 170_000,
    writers: [],
    ...more,
  } as const;
  return JSON.parse(`${await serve({ ...ask, writers: [...ask.writers] }, options)}`) as Made;
};
const listed = async () =>
  (JSON.parse(`${await serve({ action: 'listBackups', repository })}`) as Listing).backups.map(
    ({ id }) => id,
  );
const snapshotCount = (): number => fs.readdirSync(join(repository.target, 'snapshots')).length;

async function withTmpfs(folder: string, options: string, work: () => Promise<void>): Promise<void> {
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', folder]);
  await work().finally(() => execFileSync('umount', [folder]));
}

describe('a backup', () => {
  test.each([false, true])(
    'holds the last write before the pause, and retention thins it out (snapshots: %s)',
    async (isOn) => {
      canSnapshot = isOn;
      fs.writeFileSync(join(data, 'large'), Buffer.alloc(1_000, 'x'), { mode: 0o640 });
      const writers = [{ guid: 'db', definition: 3, image: 'registry:5000/postgres:17@sha256:00' }];
      await backUp();
      lastWrite = () => write('ledger', 'later');
      const { backup, isLocal } = await backUp({ writers });
      expect({ ...backup, isLocal, isPaused }).toMatchObject({
        bytes: 1_005,
        writers,
        isLocal: true,
        isPaused: false,
      });
      write('ledger', 'after');
      await serve({ action: 'tidyBackups', volume, repository, keep: { last: 1 }, verifyPercent: 100 });
      expect([await listed(), snapshotCount(), await sets()]).toEqual([[backup.id], 1, ['now']]);
      await serve({ action: 'fetchBackup', set, repository, backupId: backup.id });
      expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('later');
      expect(fs.statSync(inNext('large')).mode & 0o777).toBe(0o640);
      expect((await folders().read(set.id))?.isComplete).toBe(false);
    },
  );

  test('holds files on another device, as overlayfs and subvolumes of btrfs have them, and so does an export', async () => {
    const inner = join(data, 'inner');
    fs.mkdirSync(inner);
    await withTmpfs(inner, 'rw', async () => {
      write('inner/file', 'rows');
      expect((await backUp()).backup.bytes).toBe('first'.length + 'rows'.length);
      await files.mirror(data, join(root, 'mirror'), undefined, signal);
      expect(fs.readFileSync(join(root, 'mirror/inner/file'), 'utf8')).toBe('rows');
    });
  });

  test('that reaches the limit of the pause offers no live pass, and runs the last command', async () => {
    const failing = backUp({
      pauseLimitMs: 1,
      commands: { instanceGuid: 'i', before: 'lock', after: 'unlock' },
    });
    await expect(failing).rejects.toThrow('was too short');
    expect([commands, isPaused, await listed()]).toEqual([['lock', 'unlock'], false, []]);
    expect(snapshotCount()).toBeGreaterThan(0);
  });

  test('fails when the first command does, and only reports a failure of the last', async () => {
    const failing = backUp({ commands: { instanceGuid: 'i', before: 'false', after: 'tidy' } });
    await expect(failing).rejects.toThrow('the command before the backup failed: status 1: it said so');
    expect([commands, snapshotCount()]).toEqual([['false', 'tidy'], 0]);
    expect((await backUp({ commands: { instanceGuid: 'i', after: 'false' } })).afterFailure).toContain(
      'status 1',
    );
  });

  test('gets past the lock of a dead restic, but not past that of a living one', async () => {
    const env = {
      PATH: process.env['PATH'],
      RESTIC_PASSWORD: cheapPassword,
      RESTIC_REPOSITORY: repository.target,
    };
    const other = spawn('restic', ['--no-cache', 'backup', '--stdin'], { env });
    const ended = once(other, 'close');
    try {
      await eventually('it has its lock', 60_000, async () =>
        expect(fs.readdirSync(join(repository.target, 'locks'))).toHaveLength(1),
      );
      await expect(backUp()).rejects.toThrow('is locked by another restic');
    } finally {
      other.kill('SIGKILL');
      await ended;
    }
    expect([(await backUp()).backup.id]).toEqual(await listed());
  });

  test('shows damage when it is verified', async () => {
    await backUp();
    const packs = fs.globSync(join(repository.target, 'data/*/*'));
    for (const pack of packs) fs.writeFileSync(pack, fs.readFileSync(pack).fill(0, 0, 8));
    await expect(
      serve({ action: 'tidyBackups', volume, repository, keep: { last: 1 }, verifyPercent: 100 }),
    ).rejects.toThrow('restic has failed');
  });
});

describe('a target', () => {
  test('that is gone is not made again', async () => {
    fs.rmSync(repository.target, { recursive: true });
    await expect(backUp()).rejects.toThrow('holds no repository');
    expect(fs.existsSync(repository.target)).toBe(false);
  });

  test('that is read-only says why it may be', async () => {
    await withTmpfs(join(root, 'backups'), 'ro', async () => {
      await expect(backUp({ mayCreate: true })).rejects.toThrow('Under systemd');
    });
  });

  test('that refuses the password says so', async () => {
    repository.keys.password = 'wrong';
    await expect(backUp({ mayCreate: true })).rejects.toThrow('refuses the password');
  });

  test('that does not answer is given up', async () => {
    const [key = ''] = fs.globSync(join(repository.target, 'keys/*'));
    fs.rmSync(key);
    execFileSync('mkfifo', [key]);
    await expect(backUp({}, { silenceMs: 200 })).rejects.toThrow('has taken and sent nothing');
  });

  test('needs restic', async () => {
    await expect(backUp({}, { program: 'no-restic' })).rejects.toThrow(
      'no-restic is not installed: apt-get install',
    );
  });

  test.each([
    ['elsewhere', 'only to folders below'],
    ['backups', 'only to folders below'],
    ['backups/link/x', 'only to folders below'],
    ['backups/full', 'holds other files'],
  ])('in the folder %s is refused', async (path, refusal) => {
    fs.symlinkSync(data, join(root, 'backups/link'));
    fs.cpSync(data, join(root, 'backups/full'), { recursive: true });
    repository.target = join(root, path);
    await expect(backUp({ mayCreate: true })).rejects.toThrow(refusal);
  });
});

test('a file that was written since the last flush is read again, although its size and time are the same', async () => {
  const [ledger, copy] = [join(data, 'ledger'), join(root, 'copy')];
  const since = await files.flush(data, signal);
  write('ledger', 'first');
  await files.mirror(data, copy, undefined, signal);
  const before = fs.statSync(ledger, { bigint: true });
  await files.flush(data, signal);
  await files.markWritten(data, since, signal);
  const after = fs.statSync(ledger, { bigint: true });
  expect([after.ctimeNs > before.ctimeNs, after.mtimeNs, after.mode]).toEqual([
    true,
    before.mtimeNs,
    before.mode,
  ]);
  // As a write through a shared mapping does.
  write('ledger', 'other');
  execFileSync('touch', ['-r', join(copy, 'ledger'), ledger]);
  await files.mirror(data, copy, since, signal);
  expect(fs.readFileSync(join(copy, 'ledger'), 'utf8')).toBe('other');
});

const end = packFrame('control', Buffer.from('{"kind":"endInput"}'));
const importing = (archive: Uint8Array, more = [end]) =>
  serve({ action: 'import', set }, {}, [packFrame('stdin', archive), ...more]);

function archiveOf(...entries: tar.Headers[]): Promise<Buffer> {
  const pack = tar.pack();
  for (const entry of entries) pack.entry(entry, entry.type === undefined ? Buffer.alloc(2_048) : '');
  pack.finalize();
  return buffer(pack);
}

test('an export holds the last write, and an import keeps owners, modes, links and attributes', async () => {
  const xattr = { 'SCHILY.xattr.user.colour': 'green' };
  const owner = process.getuid?.() === 0 ? 70 : process.getuid?.();
  const first = await archiveOf(
    { name: 'dir', type: 'directory', mode: 0o2750, uid: owner },
    { name: 'dir/file', mode: 0o600, uid: owner, pax: xattr } as tar.Headers,
    { name: 'hard', type: 'link', linkname: 'dir/file' },
    { name: 'soft', type: 'symlink', linkname: '/etc/nowhere' },
  );
  await files.unpack(
    data,
    (async function* () {
      yield first;
    })(),
    signal,
  );
  lastWrite = () => write('ledger', 'later');
  const exported = await serve({ action: 'export', volume, pauseLimitMs: 170_000 });
  expect([exported.includes('SCHILY.xattr.user.colour=green'), await sets()]).toEqual([true, ['now']]);
  await importing(gzipSync(exported));
  expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('later');
  expect(fs.statSync(inNext('dir'))).toMatchObject({ uid: owner, mode: 0o42750 });
  expect(fs.statSync(inNext('hard'))).toMatchObject({ uid: owner, mode: 0o100600, nlink: 2 });
  expect(fs.readlinkSync(inNext('soft'))).toBe('/etc/nowhere');
});

test.each<[string, (whole: Buffer) => Uint8Array]>([
  ['nothing', () => Buffer.alloc(0)],
  ['text', () => Buffer.alloc(2_000, 'no tar ')],
  ['a tar that ends in a file', (whole) => whole.subarray(0, 1_024)],
  ['a tar that ends after a file of zeros', (whole) => whole.subarray(0, 2_560)],
  ['a tar.gz without its checksum', (whole) => gzipSync(whole).subarray(0, -4)],
])('an import of %s leaves no set', async (_, spoil) => {
  await expect(importing(spoil(await archiveOf({ name: 'a' }, { name: 'b' })))).rejects.toThrow(
    'no complete tar',
  );
  expect(await sets()).toEqual(['now']);
});

test('an import waits for the end of the stream, also when tar has ended before', async () => {
  const padding = Array.from({ length: 16 }, () => packFrame('stdin', Buffer.alloc(2 ** 18)));
  await importing(await archiveOf({ name: 'a' }), [...padding, end]);
  expect(fs.statSync(inNext('a')).size).toBe(2_048);
});

test('neither an import nor an export fills the disk', async () => {
  freeBytes = 1_000;
  const part = packFrame('stdin', Buffer.alloc(1));
  await expect(importing(Buffer.alloc(1), [part])).rejects.toThrow('does not fit');
  await expect(serve({ action: 'export', volume, pauseLimitMs: 170_000 })).rejects.toThrow('MiB are free');
  expect(await sets()).toEqual(['now']);
});

test('an import whose client leaves before it says that this was all leaves no set', async () => {
  await expect(importing(await archiveOf({ name: 'a' }), [])).rejects.toThrow('was lost');
  expect(await sets()).toEqual(['now']);
});

test.each<[string, () => tar.Headers[]]>([
  ['".."', () => [{ name: '../../now/data/ledger' }]],
  ['an absolute link', () => [{ name: 'out', type: 'symlink', linkname: data }, { name: 'out/ledger' }]],
  [
    'a relative link',
    () => [{ name: 'out', type: 'symlink', linkname: '../../now/data' }, { name: 'out/ledger' }],
  ],
  ['a hard link', () => [{ name: 'out', type: 'link', linkname: join(data, 'ledger') }]],
])('an entry does not leave the set by %s', async (_, entries) => {
  await expect(importing(await archiveOf(...entries()))).rejects.toThrow('the archive');
  expect([fs.readFileSync(join(data, 'ledger'), 'utf8'), await sets()]).toEqual(['first', ['now']]);
});
