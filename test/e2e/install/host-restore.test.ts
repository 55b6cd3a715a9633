/**
 * Tests `skep host add --restore` with valid and invalid backups, through real sshd and restic. Reliability rows 130
 * and 131 restore whole clusters.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { idOfKey, lockOf, randomKey, sealValue, wrapKey } from '../../../src/base/node/sealing.ts';
import {
  clusterTag,
  type Manifest,
  manifestFile,
  manifestText,
  storeFile,
} from '../../../src/model/backup-manifest.ts';
import { backupDefaults } from '../../../src/model/volume-backup.ts';
import { writeBackupFile } from '../../../src/store/backup-file.ts';
import { backupBytes } from '../../../src/store/backup-writer.ts';
import { encode } from '../../../src/store/core/codec.ts';
import {
  backupKeysKey,
  caSetKey,
  certificatePrefix,
  keyringKey,
  sealedKey,
  serverKey,
  userPrefix,
} from '../../../src/store/core/keys.ts';
import { buildDesired, clusterRecords } from '../../kit/builders.ts';
import { run } from '../../kit/e2e-cluster.ts';
import { sshHosts } from '../../kit/install/ssh-hosts.ts';
import { skepProgram } from '../../kit/program.ts';
import { because, noRoot } from '../../kit/skips.ts';
import { releasedBackups, releasedPassphrase } from '../../kit/store/released-backups.ts';
import { startTlsServer } from '../../kit/tls-server.ts';
import { cheapRepository, cheapPassword as password } from '../../kit/volumes/restic.ts';
import { buildVolume, mountOf, volumeTexts } from '../../kit/volumes/volume-play.ts';

const hosts = sshHosts();
const top = mkdtempSync(join(tmpdir(), 'skep-restore-'));
/** Where `top` is mounted on the hosts. It is read-only, like a full target. */
const mounted = '/var/backups/skep';
afterAll(() => {
  hosts.remove();
  rmSync(top, { recursive: true });
});

const [key, lock] = [randomKey(), lockOf(password)];
const ring = {
  v: 1,
  passphrase: lock,
  keys: [{ id: idOfKey(key), epoch: 0, wraps: { [lock.publicKey]: wrapKey(key, lock.publicKey) } }],
};
const sealed = (at: string, text: string) => ({ [at]: sealValue(key, at, Buffer.from(text)) });
const data = buildVolume('data', 'old');

/** Returns the id of the snapshot. */
function snapshot(repository: string, cwd: string, ...words: string[]): string {
  const env = {
    ...process.env,
    RESTIC_PASSWORD: password,
    RESTIC_REPOSITORY: cheapRepository(join(top, repository)),
  };
  const said = execFileSync('restic', ['--no-cache', 'backup', '--json', ...words], {
    cwd,
    env,
    encoding: 'utf8',
  });
  return /"snapshot_id":"(\w{8})/.exec(said)?.[1] ?? '';
}

function backUpVolume(repository: string, bytes = 5): string {
  const folder = mkdtempSync(join(top, 'data-'));
  writeFileSync(join(folder, 'rows'), 'rows');
  return snapshot(repository, folder, `--tag=skep-backup,volume=data,bytes=${bytes}`, 'rows');
}

async function writeStore(
  path: string,
  raw: Record<string, string> = {},
  clusterId = 'skep-old',
): Promise<void> {
  const records = clusterRecords({
    cells: ['old'],
    desired: [buildDesired({ guid: 'db', mounts: [mountOf('data'), mountOf('queue')] })],
    raw: {
      ...volumeTexts(data, buildVolume('queue', 'old')),
      [caSetKey]: '{}',
      [keyringKey]: JSON.stringify(ring),
      ...sealed(sealedKey('secret', 'word/1'), 'sesame'),
      ...raw,
    },
  }).map(([name, value]) => ({ key: name, value, leased: false }));
  async function* pages() {
    yield { revision: 1, records };
  }
  const origin = { clusterId, server: 'old', version: '0.3.0', at: Date.now() };
  await writeBackupFile(path, backupBytes(pages(), origin), new AbortController().signal);
}

interface Change {
  readonly manifest?: object;
  readonly records?: Record<string, string>;
  readonly bytes?: number;
  readonly clusterId?: string;
}

/** Adds a backup to the target, and returns its id. */
async function backUp(name: string, change: Change = {}): Promise<string> {
  const folder = mkdtempSync(join(top, 'files-'));
  await writeStore(join(folder, storeFile), change.records, change.clusterId);
  const backup = {
    id: backUpVolume(`${name}/volumes/v`, change.bytes),
    at: 1,
    volume: 'data',
    bytes: 5,
    writers: [],
  };
  const volumes: Manifest['volumes'] = [
    { ...data, home: 'old', repository: { path: 'volumes/v', password }, backup, mountedWith: [] },
  ];
  const about = { release: '0.4.0', clusterId: 'skep-old', at: Date.now(), hasMesh: false, hosts: [] };
  const manifest = { ...about, volumes, imagesPassword: password, images: [], gaps: [], ...change.manifest };
  writeFileSync(join(folder, manifestFile), manifestText(manifest));
  return snapshot(`${name}/store`, folder, `--tag=${clusterTag}`, storeFile, manifestFile);
}

/** Runs the restore command against a new host, and checks that the host is unchanged. */
async function restore(name: string, words: string[] = ['--yes'], phrase = password) {
  const before = `mount -t tmpfs tmpfs /var/backups && mkdir ${mounted} && mount --bind -o ro ${top} ${mounted}`;
  const host = `${name}${readdirSync(top).length}`;
  const root = hosts.add(host, { before, address: '10.9.2.1' });
  const file = join(mkdtempSync(join(top, 'phrase-')), 'phrase');
  writeFileSync(file, phrase);
  const source = words.includes('--restore') ? [] : ['--restore', `${mounted}/${name}`];
  const [node, ...program] = skepProgram;
  const line = [...program, 'host', 'add', ...source, '--passphrase-file', file, ...words, host];
  const { code, stdout, stderr } = await run(node, line, { env: hosts.env, deadlineMs: 150_000 });
  expect(readdirSync(root)).toEqual([]);
  return { code, text: stdout + stderr };
}

describe.skipIf(because(noRoot))('skep host add --restore', () => {
  it('plans from a read-only target, requires confirmation and can select an earlier backup', async () => {
    const [first, second] = [await backUp('good'), await backUp('good')];
    const { code, text } = await restore('good', []);
    expect(text).toMatch(new RegExp(`Backup ${second} of cluster skep-old[^]*volume data .* good\\d+\\n`));
    expect(text).toMatch(
      /volume queue: it has no backup[^]*the old hosts are powered off\. .* Cannot prompt/,
    );
    expect(code).toBe(2);
    expect(await restore('good', ['--plan', '--at', first])).toMatchObject({
      code: 0,
      text: expect.stringContaining(`Backup ${first}`),
    });
    expect((await restore('good', ['--at', 'ffffffff'])).text).toMatch(
      new RegExp(`backup not found in the backup target\\n.*${second} .*${first} `),
    );
  });

  it("plans the backup's bind mounts, and omits users whose revocation is in the target", async () => {
    const expiry = Date.now() + 86_400_000;
    const userRecords = (name: string) => ({
      [userPrefix + name]: JSON.stringify({
        v: 1,
        name,
        role: 'admin',
        console: false,
        createdAt: 0,
        createdBy: '',
        expiresAt: expiry,
      }),
      [certificatePrefix + name]: JSON.stringify({
        v: 1,
        serial: name,
        name,
        roles: ['admin'],
        notAfter: expiry,
        issuedAt: 0,
        issuedBy: '',
        keyHash: '',
      }),
    });
    const backup = { id: 'aaaaaaaa', at: 1, volume: 'a', bytes: 5, writers: [] };
    const directory = {
      host: 'old',
      path: '/srv/www',
      users: ['db'],
      repository: { path: 'directories/a', password },
      backup,
    };
    await backUp('binds', {
      manifest: { directories: [directory] },
      records: { ...userRecords('ann'), ...userRecords('bob') },
    });
    const note = Buffer.from(JSON.stringify([{ serial: 'ann', at: 1 }])).toString('base64url');
    snapshot('binds/store', top, `--tag=skep-revocations,value=${note}`, 'binds/store/config');

    expect((await restore('binds', ['--plan'])).text).toMatch(
      /bind mount \/srv\/www .* binds\d+\n[^]*will regain access: bob \(admin\)\./,
    );
  });

  it('rejects a wrong passphrase', async () => {
    await backUp('locked');
    expect(await restore('locked', ['--yes'], 'guess')).toMatchObject({
      code: 2,
      text: expect.stringContaining('incorrect passphrase'),
    });
  });

  it('rejects an empty target, or one whose first backup is incomplete', async () => {
    mkdirSync(join(top, 'empty'));
    expect((await restore('empty')).text).toContain('no cluster backups found');
    backUpVolume('half/volumes/v');
    cheapRepository(join(top, 'half/store'));
    expect((await restore('half')).text).toContain('has no complete backup');
  });

  it('reports a volume whose repository is missing, before changing anything', async () => {
    await backUp('torn');
    rmSync(join(top, 'torn/volumes'), { recursive: true });
    expect((await restore('torn', ['--plan'])).text).toMatch(
      /Will not be restored:\n {2}volume data: .* does not contain a repository/,
    );
  });

  it.each([
    [
      'a later release',
      { manifest: { storeFormat: 99, release: '9.0.0' } },
      'this backup was created by a newer Skep version: 9.0.0',
    ],
    ['a store in another cluster', { clusterId: 'skep-other' }, 'parts from different clusters'],
    ['more data than the disk takes', { bytes: 2 ** 50 }, 'no host has enough free space'],
  ])('rejects a backup with %s', async (what, change, words) => {
    const name = what.replaceAll(' ', '').slice(0, 8);
    await backUp(name, change);
    expect((await restore(name)).text).toContain(words);
  });

  it("finds a backup file's volumes in their own targets, and rejects a truncated or newer file", async () => {
    backUpVolume('own');
    const repository = { target: `${mounted}/own`, keys: { password } };
    const path = join(top, 'one.skep-backup');
    await writeStore(path, {
      ...volumeTexts({ ...data, backup: { ...backupDefaults, target: repository.target, since: 1 } }),
      ...sealed(backupKeysKey('backup', data), JSON.stringify(repository)),
    });
    expect((await restore('file', ['--restore', path, '--plan'])).text).toMatch(/volume data .* file\d+\n/);
    expect((await restore('file', ['--restore', path], 'guess')).text).toContain(
      'incorrect backup passphrase',
    );
    truncateSync(path, 300);
    expect((await restore('file', ['--restore', path])).text).toContain('is damaged or truncated');
    await writeStore(path, { [serverKey('old')]: '{"v":99}' });
    expect((await restore('file', ['--restore', path])).text).toContain('created by a newer Skep version');
  });

  it.each(releasedBackups)('accepts a backup file written by $commit', async ({ file }) => {
    const { code, text } = await restore('released', ['--restore', file, '--plan'], releasedPassphrase);
    expect(text).toMatch(/must be powered off: old\.[^]*regain access.*: ann \(admin\)/);
    expect([code, text.includes(': cannot be decrypted')]).toEqual([0, false]);
  });

  it('stops if a server of the old cluster is responding, except in a drill or for a different cluster', async () => {
    const server = await startTlsServer();
    try {
      const { address } = server.listening;
      const record = {
        v: 1,
        server: 'old',
        apiAddress: address,
        memberId: '',
        version: '',
        startedAt: 0,
      } as const;
      const path = join(top, 'living.skep-backup');
      await writeStore(path, { [serverKey('old')]: encode('server', record) }, server.clusterId);
      const words = ['--restore', path, '--plan'];
      expect(await restore('living', words)).toMatchObject({
        code: 4,
        text: expect.stringContaining(`still responding at ${address}`),
      });
      expect(await restore('living', [...words, '--drill'])).toMatchObject({
        code: 0,
        text: expect.stringContaining('This is a restore drill'),
      });
      await writeStore(path, { [serverKey('old')]: encode('server', record) });
      expect((await restore('living', words)).code).toBe(0);
    } finally {
      await server.close();
    }
  });
});
