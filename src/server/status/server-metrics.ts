/** Server metrics: the replica, cell connections and the store. */

import type { Clock } from '../../base/clock.ts';
import type { Metrics } from '../../base/core/metrics.ts';
import type { Volume } from '../../model/volume.ts';
import type { VolumeBackup } from '../../model/volume-backup.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import type { Standby } from '../../model/volume-standby.ts';
import { volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { MemberStatus } from '../../store/members.ts';
import type { Replica } from '../../store/replica.ts';
import { hasFailedBackup } from '../../wording/volumes/backup-text.ts';
import type { Dispatcher } from '../context.ts';
import { standbyProblems } from '../volumes/standby.ts';

export interface ServerMetricsOptions {
  readonly replica: Replica;
  readonly dispatcher: Pick<Dispatcher, 'isConnected'>;
  /** Returns why the store is unhealthy, or '' if it is healthy. */
  health(): string;
  /** The status of each responding member. Undefined with an external etcd. */
  readonly memberStatuses:
    | ((options: { readonly signal: AbortSignal }) => Promise<ReadonlyMap<string, MemberStatus>>)
    | undefined;
  readonly clock: Clock;
}

/** A scrape must end before the next one begins. */
const storeDeadlineMs = 2_000;

export function readServer(metrics: Metrics, options: ServerMetricsOptions): void {
  const { replica, dispatcher, health } = options;
  metrics.read('skep_server_records', () => {
    const counts = Object.entries(recordCounts(replica.state));
    return counts.map(([kind, value]) => ({ labels: { kind }, value }));
  });
  metrics.read('skep_domain_fresh', () =>
    [...replica.state.domains.keys()].slice(0, 1_000).map((domain) => ({ labels: { domain }, value: 1 })),
  );
  metrics.read('skep_server_replica_revision', () => replica.state.revision);
  metrics.read('skep_server_replica_stale', async () => {
    await replica.untilCurrent();
    return replica.staleReason === '' ? 0 : 1;
  });
  metrics.read('skep_server_cell_sessions', () => {
    return [...replica.state.cells.keys()].filter((cellId) => dispatcher.isConnected(cellId)).length;
  });
  metrics.read('skep_volume_bytes', () =>
    [...replica.state.volumes.all.values()].flatMap(({ value: volume }) =>
      volume.bytes === undefined ? [] : [{ labels: { volume: volumeText(volume) }, value: volume.bytes }],
    ),
  );
  metrics.read('skep_volume_free_bytes', () =>
    [...replica.state.volumes.all.values()].flatMap(({ value: volume }) => {
      const freeMb = volume.home && replica.state.cells.get(volume.home)?.value.volumeDisk?.freeMb;
      return typeof freeMb === 'number'
        ? [{ labels: { volume: volumeText(volume) }, value: freeMb * 2 ** 20 }]
        : [];
    }),
  );
  const ofBackups = (figure: (backup: VolumeBackup, volume: Volume) => number) => () =>
    [...replica.state.volumes.all.values()].flatMap(({ value: volume }) =>
      volume.backup ? [{ labels: { volume: volumeText(volume) }, value: figure(volume.backup, volume) }] : [],
    );
  metrics.read(
    'skep_volume_backup_failed',
    ofBackups((_, volume) => Number(hasFailedBackup(volume))),
  );
  metrics.read(
    'skep_volume_backup_age_seconds',
    ofBackups(({ last, since }) => (options.clock.now() - (last?.at ?? since)) / 1_000),
  );
  readStandbys(metrics, options);
  metrics.read('skep_store_up', () => (health() === '' ? 1 : 0));
  metrics.read('skep_store_db_bytes', async () => await databaseSizes(options));
}

function readStandbys(metrics: Metrics, { replica, clock }: ServerMetricsOptions): void {
  const each = (figure: (volume: Volume, standby: Standby) => number) => () =>
    [...replica.state.volumes.all.values()].flatMap(({ value: volume }) => {
      const standby = periodicSyncOf(volume);
      return standby ? [{ labels: { volume: volumeText(volume) }, value: figure(volume, standby) }] : [];
    });
  const age = each((volume, { since }) => (clock.now() - (standbyCopyOf(volume)?.at ?? since)) / 1_000);
  const stale = each((volume) => standbyProblems(replica.state, volume, clock.now()).length);
  metrics.read('skep_volume_standby_age_seconds', age);
  metrics.read('skep_volume_standby_stale', stale);
}

/** Uses only the sizes of maps, so the cost depends on the number of LRPs and not of instances. */
function recordCounts(state: ClusterState): Readonly<Record<string, number>> {
  let instances = 0;
  for (const indexes of state.actual.values()) instances += indexes.size;
  return {
    lrp: state.desired.size,
    instance: instances,
    task: state.tasks.size,
    cell: state.cells.size,
    domain: state.domains.size,
    event: state.events.size,
    unreadable: state.corrupt.size,
  };
}

async function databaseSizes({ memberStatuses, clock }: ServerMetricsOptions) {
  if (memberStatuses === undefined) return undefined;
  const late = new AbortController();
  const timer = clock.after(storeDeadlineMs, () => late.abort(new Error('etcd is not responding')));
  try {
    const statuses = await memberStatuses({ signal: late.signal });
    return [...statuses].map(([member, { dbSizeBytes }]) => ({ labels: { member }, value: dbSizeBytes }));
  } finally {
    timer.cancel();
  }
}
