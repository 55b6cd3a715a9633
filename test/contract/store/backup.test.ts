/**
 * Tests backup and restore with a real etcd: a consistent revision during writes, and the handling of leased records.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runningCluster } from '../../../bench/running-mix.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { verifyBackup, writeBackupFile } from '../../../src/store/backup-file.ts';
import { backupBytes } from '../../../src/store/backup-writer.ts';
import { decode, encode } from '../../../src/store/core/codec.ts';
import {
  domainKey,
  leaderKey,
  quorumKey,
  restoredKey,
  root,
  rosterKey,
  strayPrefix,
  taskKey,
} from '../../../src/store/core/keys.ts';
import { type EtcdBbs, etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { restoreRecords } from '../../../src/store/restore-records.ts';
import { startEtcd, type TestEtcd } from '../../kit/store/etcd.ts';

let etcds: TestEtcd[] = [];
let stores: EtcdBbs[] = [];
let folder: string;
const { signal } = new AbortController();
const origin = { clusterId: 'skep-abc', server: 'host-a', version: '1.2.3', at: 1_700_000_000_000 };

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-backup-'));
  etcds = [await startEtcd(), await startEtcd()];
  stores = etcds.map(({ endpoints }) =>
    etcdBbs({ endpoints, clock: systemClock, log: silentLog, rng: seededRng(1) }),
  );
}, 60_000);
afterAll(async () => {
  for (const store of stores) store.close();
  for (const etcd of etcds) await etcd.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('backs up a single revision during concurrent writes and restores that state', async () => {
  const [from, to] = stores as [EtcdBbs, EtcdBbs];
  const cluster = runningCluster(60);
  const leaseId = await from.grantLease(60_000, { signal });
  const put = (key: string, value: string, leased = false) => ({
    compare: [],
    puts: [leased ? { key, value, leaseId } : { key, value }],
  });
  const presence = (key: string): boolean => key.endsWith('/presence');
  await from.commit(
    [
      ...cluster.map(({ key, value }) => put(key, value, presence(key))),
      put(leaderKey, encode('leader', { v: 1, server: 'host-a', raftTerm: 1, since: 1 }), true),
      put(domainKey('cf'), encode('domain', { v: 1, name: 'cf', ttlSeconds: 60, updatedAt: 1 }), true),
      put(`${root}cluster`, 'skep-abc'),
    ],
    { signal },
  );
  const then = await from.list(root, { signal });
  const path = join(folder, 'one.skep-backup');
  let pages = 0;
  async function* disturbed(): AsyncGenerator<{
    revision: number;
    records: readonly { key: string; value: string; leased: boolean }[];
  }> {
    for await (const page of from.pages({ signal })) {
      yield page;
      // Between pages, write records on both sides of the read position and delete another.
      const last = cluster.at(-1)?.key ?? '';
      await from.commit(
        [put(taskKey(`t${++pages}` as never), '{}'), { ...put(`${root}actual/a`, '{}'), deletes: [last] }],
        {
          signal,
        },
      );
    }
  }
  await writeBackupFile(path, backupBytes(disturbed(), origin), signal);
  expect(pages).toBeGreaterThan(2);
  const file = await verifyBackup(path, signal);
  expect(file.header.revision).toBe(then.revision);
  expect(file.corrupt).toEqual([]);
  expect(file.trailer.leftOut).toEqual({ leader: 1, domain: 1 });

  const restored = { v: 1, from: 'backup', at: 5, asOf: 4, revision: then.revision, keepUntil: 6 } as const;
  const done = await restoreRecords({ bbs: to, file, skip: new Set(), restored, server: 'a', signal });
  const now = await to.list(root, { signal });
  const contents = (records: typeof now.records) => records.map(({ key, value }) => [key, value]);
  // Presence records are not restored. Those cells are only expected to reconnect.
  const kept = then.records.filter(
    ({ key }) => ![leaderKey, domainKey('cf')].includes(key) && !presence(key),
  );
  const cells = then.records.filter(({ key }) => presence(key)).length;
  expect(done).toEqual({ records: kept.length, leftOut: { 'which cells were present': cells }, servers: [] });
  const isRenewed = (key: string): boolean =>
    [restoredKey, rosterKey, quorumKey].includes(key) || key.startsWith(strayPrefix);
  expect(contents(now.records.filter(({ key }) => !isRenewed(key)))).toEqual(contents(kept));
  const roster = decode('roster', now.records.find(({ key }) => key === rosterKey)?.value ?? '');
  expect(Object.values(roster.ok ? roster.value.cells : {})).toEqual(
    Array.from({ length: cells }, () => ({
      zone: expect.any(String),
      version: expect.any(String),
      lostAt: 5,
      awaitedSince: 0,
    })),
  );
}, 60_000);

test('fails and leaves no file if the revision is compacted during the backup', async () => {
  const [from] = stores as [EtcdBbs];
  const [etcd] = etcds as [TestEtcd];
  async function* compacted(): AsyncGenerator<{ revision: number; records: readonly never[] }> {
    for await (const { revision } of from.pages({ signal })) {
      yield { revision, records: [] };
      await from.commit([{ compare: [], puts: [{ key: `${root}task/later`, value: '{}' }] }], { signal });
      await etcd.compact();
    }
  }
  const path = join(folder, 'two.skep-backup');
  await expect(writeBackupFile(path, backupBytes(compacted(), origin), signal)).rejects.toThrow('compacted');
  await expect(verifyBackup(path, signal)).rejects.toThrow('no such file');
}, 60_000);
