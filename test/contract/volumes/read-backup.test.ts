/** What `skep host add --restore` chooses from a target, with real restic. */

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { beforeEach, expect, test } from 'vitest';
import { idOfKey, lockOf, randomKey, sealValue, wrapKey } from '../../../src/base/node/sealing.ts';
import type { HostShell, Reading } from '../../../src/cli/hosts/restore/ports.ts';
import { backups } from '../../../src/cli/run/restore/read-backup.ts';
import {
  clusterTag,
  type ManifestVolume,
  manifestFile,
  manifestText,
  storeFile,
} from '../../../src/model/backup-manifest.ts';
import { writeBackupFile } from '../../../src/store/backup-file.ts';
import { backupBytes } from '../../../src/store/backup-writer.ts';
import { caSetKey, clusterBackupKeysKey, keyringKey } from '../../../src/store/core/keys.ts';
import { cheapPassword, cheapRepository } from '../../kit/volumes/restic.ts';
import { buildVolume, volumeTexts } from '../../kit/volumes/volume-play.ts';

const target = '/var/backups/skep/all';
const { signal } = new AbortController();
const hour = (count: number): number => Date.UTC(2026, 0, 1, count);
let root: string;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'skep-read-backup-'));
  return () => fs.rmSync(root, { recursive: true });
});

/** A local shell that maps the backup target to the test directory. */
const host: HostShell = {
  destination: 'local',
  async run(script, { input = '', output } = {}) {
    const { status, stdout, stderr } = spawnSync('sh', ['-c', script], {
      input: input.replace(target, root),
    });
    if (output) await pipeline(Readable.from([stdout]), output);
    return { code: status ?? 1, stdout: `${stdout}`, stderr: `${stderr}` };
  },
};

function writeSnapshot(path: string, at: number, args: readonly string[]): string {
  const time = new Date(at).toISOString().slice(0, 19).replace('T', ' ');
  const env = { PATH: process.env['PATH'], TZ: 'UTC', RESTIC_PASSWORD: cheapPassword };
  const words = ['--no-cache', '-r', cheapRepository(join(root, path)), 'backup', '--time', time, ...args];
  return /snapshot (\w+) saved/.exec(`${execFileSync('restic', words, { cwd: root, env })}`)?.[1] ?? '';
}

async function writeClusterBackup(values: Record<string, string>, volumes: ManifestVolume[] = []) {
  const origin = { clusterId: 'one', server: 'a', version: '1', at: hour(1) };
  const records = Object.entries({ ...values, [caSetKey]: '{}' }).map(([key, value]) => ({
    key,
    value,
    leased: false,
  }));
  await writeBackupFile(
    join(root, storeFile),
    backupBytes(Readable.from([{ revision: 1, records }]), origin),
    signal,
  );
  const rest = { release: '1', hasMesh: false, hosts: [], imagesPassword: '', images: [], gaps: [] };
  fs.writeFileSync(join(root, manifestFile), manifestText({ ...origin, ...rest, volumes }));
  return writeSnapshot('store', origin.at, ['--tag', clusterTag, storeFile, manifestFile]);
}

async function open(more: Partial<Reading> = {}) {
  const reading = { source: { target, login: {} }, moment: undefined, host, scratch: root, signal };
  const passphrase = async () => cheapPassword;
  return (await backups.open({ ...reading, passphrase, onStore: () => undefined, ...more })).saved;
}

test('a second passphrase decrypts secrets that the passphrase of the target does not', async () => {
  const [key, lock] = [randomKey(), lockOf('the old one')];
  const keys = [{ id: idOfKey(key), epoch: 0, wraps: { [lock.publicKey]: wrapKey(key, lock.publicKey) } }];
  await writeClusterBackup({
    [keyringKey]: JSON.stringify({ v: 1, keys, passphrase: lock }),
    [clusterBackupKeysKey]: sealValue(key, clusterBackupKeysKey, Buffer.from('{}')),
  });

  expect((await open()).closedSecrets).toHaveLength(1);
  expect((await open({ oldPassphrase: 'the old one' })).closedSecrets).toEqual([]);
});

test('a volume gets its newest consistent backup, and newer ones are listed as skipped', async () => {
  fs.mkdirSync(join(root, 'data'));
  const entries = Object.entries({ ledger: [], db: ['wal'], wal: ['db'] }).map(([name, mountedWith]) => {
    const { id, domain } = buildVolume(name, 'a');
    const path = `volumes/${id}`;
    const hours = { ledger: [1, 2, 3], db: [1, 2, 3] }[name] ?? [1, 2];
    const [first = ''] = hours.map((at) =>
      writeSnapshot(path, hour(at), [`--tag=skep-backup,volume=${name},group=${at}`, 'data']),
    );
    const backup = { id: first, at: hour(1), volume: name, bytes: 0, writers: [] };
    return {
      id,
      domain,
      name,
      home: 'a',
      repository: { path, password: cheapPassword },
      backup,
      mountedWith,
    };
  });
  const id = await writeClusterBackup(
    volumeTexts(...entries.map(({ name }) => buildVolume(name, 'a'))),
    entries,
  );
  const hourOf = ({ at }: { at: number }) => new Date(at).getUTCHours();
  const choices = async (moment: Reading['moment']) =>
    (await open({ moment })).volumes.map(({ name, data }) =>
      'lack' in data
        ? data.lack
        : `${name} ${hourOf(data.backup)} [${(data.skipped ?? []).map(hourOf).join()}]`,
    );

  expect(await choices(undefined)).toEqual(['db 2 [3]', 'ledger 3 []', 'wal 2 []']);
  expect(await choices({ until: hour(2) })).toContain('ledger 2 [3]');
  expect(await choices({ id })).toContain('ledger 1 [3,2]');
  expect(await choices({ id, isResumed: true })).toContain('ledger 3 []');
});
