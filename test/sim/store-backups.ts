/** Saves and restores the simulated store with the code of `skep backup`. Simulated time stands still meanwhile. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { Clock } from '../../src/base/clock.ts';
import { restoredRecord } from '../../src/daemon/core/restoring.ts';
import type { Move } from '../../src/model/recovery.ts';
import { inspectBackup } from '../../src/store/backup-file.ts';
import { backupBytes } from '../../src/store/backup-writer.ts';
import type { RecordPage } from '../../src/store/bbs.ts';
import { root } from '../../src/store/core/keys.ts';
import { restoreRecords } from '../../src/store/restore-records.ts';
import { memoryBbs } from '../kit/store/memory/memory-bbs.ts';
import { MemoryStore } from '../kit/store/memory/memory-store.ts';
import { clusterId } from './server.ts';

const server = 's1';

async function* pagesOf(store: MemoryStore): AsyncGenerator<RecordPage> {
  const records = store.list(root).map((record) => ({ ...record, leased: store.isLeased(record.key) }));
  yield { revision: store.revision, records };
}

export const saveStore = (store: MemoryStore, at: number): Promise<Uint8Array> =>
  buffer(backupBytes(pagesOf(store), { clusterId, server, version: '0.6.0', at }));

export async function restoreStore(backup: Uint8Array, clock: Clock, move?: Move): Promise<MemoryStore> {
  const directory = await mkdtemp(join(tmpdir(), 'skep-sim-'));
  try {
    const path = join(directory, 'store.skep-backup');
    await writeFile(path, backup);
    const file = await inspectBackup(path);
    const { at: asOf, revision } = file.header;
    const store = new MemoryStore(clock);
    await restoreRecords({
      bbs: { ...memoryBbs({ clock, store }), pages: () => pagesOf(store) },
      file,
      skip: new Set(),
      restored: restoredRecord('backup', { asOf, revision }, clock.now()),
      server,
      move,
      signal: new AbortController().signal,
    });
    return store;
  } finally {
    await rm(directory, { recursive: true });
  }
}
