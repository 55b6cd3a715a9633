/** The backups of a server, in its data directory. */

import { BackupKeeper } from '../store/backup-keeper.ts';
import { encode } from '../store/core/codec.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { Replica } from '../store/replica.ts';
import type { AgentContext } from './context.ts';
import type { StoreAccess } from './etcd-member.ts';
import { backupDirectoryOf } from './old-server-state.ts';

export interface ServerBackupsOptions {
  readonly store: StoreAccess;
  readonly replica: Replica;
  readonly clusterId: string;
  readonly signal: AbortSignal;
}

export interface ServerBackups {
  readonly keeper: BackupKeeper;
  /** Resolves when the signal has aborted and no backup is being written. */
  readonly done: Promise<void>;
}

export function startBackups(
  { config, clock, rng, log, version, metrics }: AgentContext,
  { store, replica, clusterId, signal }: ServerBackupsOptions,
): ServerBackups {
  const { everyMinutes, newest, days } = config.backups;
  const keeper = new BackupKeeper({
    folder: backupDirectoryOf(config.dataDir),
    pages: store.pages,
    clusterId,
    server: config.name,
    version,
    policy: { everyMs: everyMinutes * 60_000, newest, days },
    clock,
    log,
    async isReady() {
      await replica.untilCurrent();
      return store.health() === '' && replica.staleReason === '';
    },
    async note(event, options) {
      const key = newEventKey(event.at, rng);
      await store.bbs.commit([{ compare: [], puts: [{ key, value: encode('event', event) }] }], options);
    },
  });
  metrics.read('skep_backup_newest_timestamp_seconds', async () => {
    const newest = (await keeper.list()).find(({ header }) => header !== undefined)?.header?.at;
    return newest === undefined ? 0 : newest / 1_000;
  });
  return { keeper, done: keeper.run(signal) };
}
