/** Tests backups and restores on a cell, using restic from the PATH. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { DiskCopy } from '../../../src/agent/host/disk-copy.ts';
import type { ResticOptions } from '../../../src/agent/host/restic-program.ts';
import { type AskOf, type Listing, type Made } from '../../../src/api/volumes/backup-asks.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { BackupKeys } from '../../../src/model/volume-backup.ts';
import {
  adoptData,
  beginCell,
  cell,
  directories,
  files,
  inNext,
  nextRelease,
  serve,
  set,
  sets,
  shell,
  signal,
  twoReleases,
  volume,
  write,
} from '../../kit/volumes/backup-cell.ts';
import { fakeS3 } from '../../kit/volumes/fake-s3.ts';
import { cheapPassword, cheapRepository } from '../../kit/volumes/restic.ts';
import { eventually } from '../../kit/wait.ts';

let repository: { target: string; keys: BackupKeys };

beforeEach(beginCell);
beforeEach(() => {
  repository = {
    target: cheapRepository(join(cell.root, 'backups/data')),
    keys: { password: cheapPassword },
  };
});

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
    'includes the last write before the pause, and retention prunes older ones (snapshots: %s)',
    async (isOn) => {
      cell.canSnapshot = isOn;
      fs.writeFileSync(join(cell.data, 'large'), Buffer.alloc(1_000, 'x'), { mode: 0o640 });
      const writers = [{ guid: 'db', definition: 3, image: 'registry:5000/postgres:17@sha256:00' }];
      await backUp();
      cell.lastWrite = () => write('ledger', 'later');
      const { backup, isLocal } = await backUp({ writers });
      expect({ ...backup, isLocal, isPaused: cell.isPaused }).toMatchObject({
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
      expect((await directories().read(set.id))?.isComplete).toBe(false);
    },
  );

  test('is exempt from retention while a cluster backup references it', async () => {
    const [named, , newest] = [await backUp(), await backUp(), await backUp()].map(({ backup }) => backup.id);
    await serve({ action: 'tidyBackups', volume, repository, keep: { last: 1 }, spared: [named ?? ''] });
    expect(await listed()).toEqual([newest, named]);
  });

  test.each([false, true])('captures two volumes at the same point in time (snapshots: %s)', async (isOn) => {
    cell.canSnapshot = isOn;
    const other = { ...volume, id: 'w', name: 'dumps', data: 'other' };
    await directories().begin({ ...other, id: other.data, volumeId: other.id });
    await directories().stamp(other.data, { isComplete: true } as never);
    let pauses = 0;
    cell.lastWrite = () => {
      write('ledger', `data ${++pauses}`);
      fs.writeFileSync(join(directories().pathOf(other.data), 'ledger'), `dumps ${pauses}`);
    };
    const parts = [volume, other].map((one) => ({
      volume: one,
      repository: { ...repository, target: cheapRepository(join(cell.root, 'backups', one.id)) },
      mayCreate: false,
      writers: [],
    }));
    const made = JSON.parse(
      `${await serve({ action: 'backUpTogether', parts, pauseLimitMs: 170_000 })}`,
    ) as Made[];
    const held = parts.map((part, place) =>
      shell(
        `RESTIC_PASSWORD=${cheapPassword} restic --no-cache -r ${part.repository.target} dump ${made[place]?.backup.id} /data/ledger`,
      ),
    );
    expect([held, pauses, await sets()]).toEqual([['data 1', 'dumps 1'], 1, ['now', 'other']]);
  });

  test('includes files on another device, as with overlayfs and btrfs subvolumes, and so does an export', async () => {
    const inner = join(cell.data, 'inner');
    fs.mkdirSync(inner);
    await withTmpfs(inner, 'rw', async () => {
      write('inner/file', 'rows');
      expect((await backUp()).backup.bytes).toBe('first'.length + 'rows'.length);
      await new DiskCopy(systemClock, cell.data, join(cell.root, 'mirror'), false).finish([], signal);
      expect(fs.readFileSync(join(cell.root, 'mirror/inner/file'), 'utf8')).toBe('rows');
    });
  });

  test.each([2 ** 40, 2 ** 20])(
    'of many small files is read from a copy only if there is space (%d bytes free)',
    async (free) => {
      cell.freeBytes = free;
      const count = vi.spyOn(files, 'count').mockResolvedValue({ entries: 30_000, diskBytes: 1_000 });
      onTestFinished(() => count.mockRestore());
      const setsInPause: number[] = [];
      cell.lastWrite = () => {
        write('ledger', 'last');
        setsInPause.push(fs.readdirSync(join(cell.root, 'volumes')).filter((name) => name[0] !== '.').length);
      };
      const { backup } = await backUp();
      const dump = `RESTIC_PASSWORD=${cheapPassword} restic --no-cache -r ${repository.target} dump ${backup.id} /data/ledger`;
      expect([shell(dump), setsInPause, await sets()]).toEqual(['last', [free > 2 ** 30 ? 2 : 1], ['now']]);
    },
  );

  test.each([
    ['a local copy', 2 ** 40, 2],
    ['a long pause, if there is no room for a copy', 0, 1],
  ])('that exceeds the default limit falls back to %s', async (_how, freeBytes, copiesInPause) => {
    const pauses: string[][] = [];
    cell.freeBytes = freeBytes;
    cell.lastWrite = () => {
      write('ledger', 'last write');
      pauses.push(
        fs
          .readdirSync(directories().root)
          .filter((id) => fs.existsSync(join(directories().root, id, 'data'))),
      );
    };
    const { backup } = await backUp({ pauseLimitMs: 1, lastResortMs: 170_000 });

    expect(pauses.map(({ length }) => length)).toEqual([copiesInPause]);
    expect([await sets(), cell.isPaused]).toEqual([['now'], false]);
    cell.freeBytes = 2 ** 40;
    await serve({ action: 'fetchBackup', set, repository, backupId: backup.id });
    expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('last write');
  });

  test('that exceeds a chosen limit even with a local copy fails, and removes the copy', async () => {
    await expect(backUp({ pauseLimitMs: 1 })).rejects.toThrow('the pause reached its limit');
    expect([await sets(), cell.isPaused, await listed()]).toEqual([['now'], false, []]);
  });

  test('that has no room for a copy and would exceed the limit fails without pausing, lists no backup and runs the after command', async () => {
    const pause = vi.fn();
    cell.lastWrite = pause;
    cell.freeBytes = 0;
    const failing = backUp({
      pauseLimitMs: 1,
      commands: { instanceGuid: 'i', before: 'lock', after: 'unlock' },
    });
    await expect(failing).rejects.toThrow('is too short: reading the changes takes about');
    expect(pause).not.toHaveBeenCalled();
    expect([cell.commands, cell.isPaused, await listed()]).toEqual([['lock', 'unlock'], false, []]);
    expect(snapshotCount()).toBeGreaterThan(0);
  });

  test('fails if the before command fails, but only reports a failed after command', async () => {
    const failing = backUp({ commands: { instanceGuid: 'i', before: 'false', after: 'tidy' } });
    await expect(failing).rejects.toThrow('the --before backup command failed: exit status 1: it said so');
    expect([cell.commands, snapshotCount()]).toEqual([['false', 'tidy'], 0]);
    expect((await backUp({ commands: { instanceGuid: 'i', after: 'false' } })).afterFailure).toContain(
      'status 1',
    );
  });

  test('fails if Redis refuses the hook, although redis-cli exits with 0', async () => {
    cell.commandOutput = 'NOAUTH Authentication required.\n';
    const failing = backUp({ commands: { instanceGuid: 'i', before: 'redis-cli save' } });
    await expect(failing).rejects.toThrow('Redis requires a password');
  });

  test('is saved as partial when its dump pipeline fails', async () => {
    const { backup, dumpFailure } = await backUp({ commands: { instanceGuid: 'i', before: 'false | gzip' } });
    expect(dumpFailure).toContain('exit status 1');
    expect([backup.isPartial, await listed()]).toEqual([true, [backup.id]]);
  });

  test('gets past a stale restic lock, but not an active one', async () => {
    const env = {
      PATH: process.env['PATH'],
      RESTIC_PASSWORD: cheapPassword,
      RESTIC_REPOSITORY: repository.target,
    };
    const other = spawn('restic', ['--no-cache', 'backup', '--stdin'], { env });
    const ended = once(other, 'close');
    try {
      await eventually('it has its lock', async () =>
        expect(fs.readdirSync(join(repository.target, 'locks'))).toHaveLength(1),
      );
      await expect(backUp()).rejects.toThrow('is locked by another restic');
    } finally {
      other.kill('SIGKILL');
      await ended;
    }
    expect([(await backUp()).backup.id]).toEqual(await listed());
  });

  test('fails verification if it is corrupt', async () => {
    await backUp();
    const packs = fs.globSync(join(repository.target, 'data/*/*'));
    for (const pack of packs) fs.writeFileSync(pack, fs.readFileSync(pack).fill(0, 0, 8));
    await expect(
      serve({ action: 'tidyBackups', volume, repository, keep: { last: 1 }, verifyPercent: 100 }),
    ).rejects.toThrow('restic failed');
  });
});

describe('a restore', () => {
  const restore = (backupId: string, options: Partial<ResticOptions> = {}) =>
    serve({ action: 'fetchBackup', set, repository, backupId }, options);
  const listing = `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %n %T@\\n' -exec cksum {} ';' | sort`;
  /** Wraps restic to run the script in the target directory after a restore. */
  const resticThat = (script: string) => {
    const program = join(cell.root, 'restic');
    const after = `for word; do case $word in --target=*) cd "\${word#*=}"; ${script};; esac; done`;
    fs.writeFileSync(program, `#!/bin/sh -e\nrestic "$@"\n${after}\n`, { mode: 0o755 });
    return { program };
  };

  test.each([false, true])('recovers an adopted Docker volume in full (snapshots: %s)', async (isOn) => {
    cell.canSnapshot = isOn;
    await adoptData();
    shell(`mkdir -p _data data/empty; ln ledger data/hard; ln -s /etc soft; mkfifo pipe; mknod null c 1 3; touch none
      echo x >"$(printf 'n\\nl\\377')"; echo y >grün; chown 70:71 . ledger; chmod 700 .`);
    await restore((await backUp()).backup.id);
    expect(shell(listing, inNext('.'))).toBe(shell(listing));
    expect(fs.readdirSync(inNext('..')).sort()).toEqual(['data', 'set.json']);
  });

  test.each([
    ['directory', nextRelease],
    ['file', 'cp -p next/conf current/conf'],
  ])('from snapshots includes a %s replaced by one with the same sizes and mtimes', async (_, script) => {
    cell.canSnapshot = true;
    shell(twoReleases);
    await backUp();
    shell(script);
    await restore((await backUp()).backup.id);
    expect(fs.readFileSync(inNext('current/conf'), 'utf8')).toBe('price=99\n');
  });

  test('from snapshots includes a write through a shared mapping that changed no timestamp', async () => {
    cell.canSnapshot = true;
    shell('mkfifo in out', cell.root);
    const script = `import mmap, os
page = mmap.mmap(os.open('${cell.data}/ledger', os.O_RDWR), 5)
while True:
  page[:] = open('in', 'rb').read()
  open('out', 'w').close()`;
    const writer = spawn('python3', ['-c', script], { cwd: cell.root });
    onTestFinished(() => void writer.kill());
    await once(writer, 'spawn');
    const store = (text: string) => `printf ${text} >${cell.root}/in; cat ${cell.root}/out`;

    // The second write comes right after the pause, while the page is still dirty.
    cell.lastWrite = () => void shell(store('dirty'));
    const program = join(cell.root, 'restic');
    const wrapper = `#!/bin/sh\ncase "$*" in *--ignore-ctime*) ${store('later')};; esac\nexec restic "$@"\n`;
    fs.writeFileSync(program, wrapper, { mode: 0o755 });
    await backUp({}, { program });
    cell.lastWrite = () => undefined;

    await restore((await backUp()).backup.id);
    expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('later');
  });

  test('from snapshots includes an ordinary write without a full read', async () => {
    cell.canSnapshot = true;
    await backUp();
    write('ledger', 'later');
    const { id } = (await backUp()).backup;
    const restic = `RESTIC_PASSWORD=${cheapPassword} restic --no-cache -r ${repository.target}`;
    expect(shell(`${restic} cat snapshot ${id}`)).toContain('"parent"');
    expect(shell(`${restic} dump ${id} /data/ledger`)).toBe('later');
  });

  test('recovers an empty volume', async () => {
    shell('rm ledger; chown 70 .');
    await restore((await backUp()).backup.id);
    expect([fs.readdirSync(inNext('.')), fs.statSync(inNext('.')).uid]).toEqual([[], 70]);
  });

  test('recovers a volume whose data directory is a symlink', async () => {
    shell('mv data ../../-elsewhere; ln -s ../../-elsewhere data', join(cell.data, '..'));
    await restore((await backUp()).backup.id);
    expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('first');
  });

  test("preserves a sparse file's holes, content and mtime", async () => {
    shell('truncate -s 20M sparse; echo x >>sparse; truncate -s 30M sparse; touch -d @1000000000.25 sparse');
    const before = shell('cksum <sparse');
    await restore((await backUp()).backup.id);
    const { blocks, mtimeMs } = fs.statSync(inNext('sparse'));
    expect([shell('cksum <sparse', inNext('.')), mtimeMs]).toEqual([before, 1_000_000_000_250]);
    // restic only skips whole 512 KiB chunks.
    expect(blocks * 512).toBeLessThan(2 * 2 ** 20);
  });

  test.each([
    ['rm -r *', 'did not restore a directory'],
    ['mv data ../away; ln -s ../away data', 'did not restore a directory'],
    ['rm data/ledger', '(0 entries, 0 bytes) does not match backup'],
    ['mv data/ledger data/other', 'does not match backup'],
  ])(
    'fails and leaves no data set if restic succeeds but its output is altered by: %s',
    async (script, refusal) => {
      await expect(restore((await backUp()).backup.id, resticThat(script))).rejects.toThrow(refusal);
      expect(await sets()).toEqual(['now']);
    },
  );

  test.each([
    ['ln -s ../volumes data', 'a symlink'],
    ['touch data', 'a file'],
    ['mkdir data; touch set.json', 'multiple entries'],
  ])('rejects a backup created with: %s', async (script, what) => {
    const restic = `RESTIC_PASSWORD=${cheapPassword} restic --no-cache -r ${repository.target}`;
    shell(`mkdir odd; cd odd; ${script}; ${restic} backup --tag skep-backup *`, cell.root);
    const [id = ''] = await listed();
    await expect(restore(id)).rejects.toThrow(`contains ${what} instead of a volume directory`);
    expect(await sets()).toEqual(['now']);
  });

  test('cannot be completed if its data directory has become a symlink', async () => {
    await restore((await backUp()).backup.id);
    shell('mv data away; ln -s away data', inNext('..'));
    await expect(directories().complete(set.id, { signal })).rejects.toThrow('is a symlink');
    expect((await directories().read(set.id))?.isComplete).toBe(false);
  });
});

describe('a target on S3', () => {
  async function onS3(keyId = 'right') {
    const s3 = await fakeS3('right');
    repository = { target: `s3:${s3.url}/bucket`, keys: { password: 'p', s3: { keyId, secret: 'secret' } } };
    return s3;
  }

  test('has its bucket created by the first backup', async () => {
    await onS3();
    await expect(backUp()).rejects.toThrow('does not contain a repository');
    const { backup } = await backUp({ mayCreate: true });
    await serve({ action: 'fetchBackup', set, repository, backupId: backup.id });
    expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('first');
  });

  test('reports a rejected access key', async () => {
    await onS3('wrong');
    await expect(listed()).rejects.toThrow('rejected the access key');
  });

  test('reports a refused connection', async () => {
    await (await onS3()).close();
    await expect(listed()).rejects.toThrow('connection refused');
  });
});

describe('a backup target', () => {
  test('is not recreated if it has disappeared', async () => {
    fs.rmSync(repository.target, { recursive: true });
    await expect(backUp()).rejects.toThrow('does not contain a repository');
    expect(fs.existsSync(repository.target)).toBe(false);
  });

  test('on a read-only file system reports the likely cause', async () => {
    await withTmpfs(join(cell.root, 'backups'), 'ro', async () => {
      await expect(backUp({ mayCreate: true })).rejects.toThrow('Under systemd');
    });
  });

  test('reports a wrong password', async () => {
    repository.keys = { password: 'wrong' };
    await expect(backUp({ mayCreate: true })).rejects.toThrow('rejected the password');
  });

  test('reports that it has become read-only', async () => {
    const folder = repository.target;
    execFileSync('mount', ['--bind', '-o', 'ro', folder, folder]);
    await expect(backUp().finally(() => execFileSync('umount', [folder]))).rejects.toThrow('is read-only');
  });

  test('reports corruption with a readable message', async () => {
    fs.truncateSync(join(repository.target, 'config'));
    await expect(listed()).rejects.toThrow(/data: config file has zero size, invalid repository\?$/);
  });

  test('that keeps failing times out with the last error', async () => {
    const program = join(cell.root, 'restic');
    const line = 'Save(<data/00>) returned error, retrying after 1s: 503 Slow Down';
    fs.writeFileSync(program, `#!/bin/sh\necho '${line}' >&2; exec sleep 600\n`, { mode: 0o755 });
    await expect(backUp({}, { program, silenceMs: 2_000 })).rejects.toThrow(
      `Last output from restic: ${line}`,
    );
  });

  test('times out if it does not respond', async () => {
    const [key = ''] = fs.globSync(join(repository.target, 'keys/*'));
    fs.rmSync(key);
    execFileSync('mkfifo', [key]);
    await expect(backUp({}, { silenceMs: 200 })).rejects.toThrow('no data was transferred');
  });

  test('needs restic', async () => {
    await expect(backUp({}, { program: 'no-restic' })).rejects.toThrow(
      'no-restic is not installed. To install it: apt-get install',
    );
  });

  test.each([
    ['elsewhere', 'only allows backups under'],
    ['backups', 'only allows backups under'],
    ['backups/link/x', 'only allows backups under'],
    ['backups/full', 'contains files that are not part of a backup repository'],
  ])('in the directory %s is rejected', async (path, refusal) => {
    fs.symlinkSync(cell.data, join(cell.root, 'backups/link'));
    fs.cpSync(cell.data, join(cell.root, 'backups/full'), { recursive: true });
    repository.target = join(cell.root, path);
    await expect(backUp({ mayCreate: true })).rejects.toThrow(refusal);
  });
});
