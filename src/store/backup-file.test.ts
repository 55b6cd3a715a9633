/** Tests that backup files round-trip, and that corruption or truncation is detected. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runningCluster } from '../../bench/running-mix.ts';
import { inspectBackup, readBackup, verifyBackup, writeBackupFile } from './backup-file.ts';
import { backupBytes } from './backup-writer.ts';
import type { RecordPage } from './bbs.ts';
import type { BackupRecord } from './core/backup-format.ts';
import { leaderKey, root } from './core/keys.ts';

const origin = { clusterId: 'skep-abc', server: 'host-a', version: '1.2.3', at: 1_700_000_000_000 };
const signal = new AbortController().signal;

let folder: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-backup-'));
  path = join(folder, 'one.skep-backup');
});
afterEach(() => rmSync(folder, { recursive: true }));

const cluster: readonly BackupRecord[] = runningCluster(1).map(({ key, value }) => ({
  key,
  value,
  leased: key.endsWith('/presence'),
}));

async function* pagesOf(records: readonly BackupRecord[], size = 100): AsyncGenerator<RecordPage> {
  for (let from = 0; from === 0 || from < records.length; from += size) {
    yield { revision: 77, records: records.slice(from, from + size) };
  }
}

const write = (records: readonly BackupRecord[]): Promise<void> =>
  writeBackupFile(path, backupBytes(pagesOf(records), origin), signal);

async function readAll(): Promise<BackupRecord[]> {
  const found: BackupRecord[] = [];
  for await (const portion of readBackup(await inspectBackup(path))) found.push(...portion);
  return found;
}

test('round-trips all records, with a matching header and trailer', async () => {
  await write(cluster);
  const verified = await verifyBackup(path, signal);
  expect(verified.header).toEqual({ ...origin, revision: 77, compression: 'zstd' });
  expect(verified.trailer.records).toBe(cluster.length);
  expect(verified.trailer.counts['actual']).toBe(
    cluster.filter(({ key }) => key.includes('/actual/')).length,
  );
  expect(verified.corrupt).toEqual([]);
  expect(await readAll()).toEqual(cluster);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(folder)).toEqual(['one.skep-backup']);
});

test('excludes the leader and expiring records, and marks presences as leased', async () => {
  const domain = { key: `${root}domain/old`, value: '{}', leased: true };
  const leader = { key: leaderKey, value: '{}', leased: true };
  const fromElsewhere = { key: `${root}auth/token/x`, value: 'tok\nen\u2028', leased: false };
  await write([...cluster, domain, leader, fromElsewhere]);
  const { trailer } = await verifyBackup(path, signal);
  expect(trailer.leftOut).toEqual({ domain: 1, leader: 1 });
  expect(trailer.counts['auth']).toBe(1);
  const read = await readAll();
  expect(read.at(-1)).toEqual(fromElsewhere);
  expect(read.filter(({ leased }) => leased)).toHaveLength(trailer.counts['presence'] ?? 0);
});

test('writes a valid file for an empty store', async () => {
  await write([]);
  expect((await verifyBackup(path, signal)).trailer.records).toBe(0);
});

test('includes an unreadable record and reports its key', async () => {
  await write([...cluster, { key: `${root}desired/broken`, value: '{"guid":1}', leased: false }]);
  const { corrupt } = await verifyBackup(path, signal);
  expect(corrupt.map(({ key }) => key)).toEqual([`${root}desired/broken`]);
});

test('detects a flipped bit or truncation throughout the file', async () => {
  await write(cluster);
  const whole = readFileSync(path);
  const places = Array.from({ length: 60 }, (_, part) => Math.floor((part * whole.length) / 60));
  for (const place of [...places, whole.length - 1, whole.length - 40, whole.length - 100]) {
    const altered = Buffer.from(whole);
    altered[place] = (altered[place] ?? 0) ^ 4;
    writeFileSync(path, altered);
    await expect(verifyBackup(path, signal), `bit at ${place}`).rejects.toThrow(
      /damaged|not a Skep backup|does not support/,
    );
    writeFileSync(path, whole.subarray(0, place));
    await expect(verifyBackup(path, signal), `cut at ${place}`).rejects.toThrow(/damaged|not a Skep backup/);
  }
  writeFileSync(path, whole);
  await verifyBackup(path, signal);
});

test('reports why the server could not finish the backup', async () => {
  await write(cluster);
  const whole = readFileSync(path);
  writeFileSync(
    path,
    Buffer.concat([whole.subarray(0, 300), Buffer.from('\n{"failed":"etcd: no leader"}\n')]),
  );
  await expect(verifyBackup(path, signal)).rejects.toThrow(
    'the server could not finish writing it: etcd: no leader',
  );
});

test('leaves no file behind after a store failure or abort', async () => {
  async function* failing(): AsyncGenerator<RecordPage> {
    yield { revision: 1, records: cluster };
    throw new Error('no quorum');
  }
  await expect(writeBackupFile(path, backupBytes(failing(), origin), signal)).rejects.toThrow('no quorum');
  const aborted = AbortSignal.abort(new Error('interrupted'));
  await expect(writeBackupFile(path, backupBytes(pagesOf(cluster), origin), aborted)).rejects.toThrow(
    'interrupted',
  );
  expect(readdirSync(folder)).toEqual([]);
});

test('reads the store only as fast as the output is consumed', async () => {
  let asked = 0;
  let returned = false;
  async function* endless(): AsyncGenerator<RecordPage> {
    try {
      for (;;) {
        asked += 1;
        const value = Array.from({ length: 2_000 }, (_, n) =>
          ((n * asked * 7919) % 65_536).toString(36),
        ).join('');
        yield { revision: 1, records: [{ key: `${root}task/t${asked}`, value, leased: false }] };
      }
    } finally {
      returned = true;
    }
  }
  const bytes = backupBytes(endless(), origin);
  for (let taken = 0; taken < 5; taken++) await bytes.next();
  const before = asked;
  await new Promise((resolve) => setImmediate(resolve));
  expect(asked).toBeLessThan(before + 500);
  await bytes.return(undefined);
  expect(returned).toBe(true);
});
