/**
 * Rewrites a backup's records for recovery onto new hosts. Afterwards nothing is assigned to an old host, and no volume
 * that had data can start empty.
 */
import { readJson } from '../../base/core/read-json.ts';
import { type ActualLrp, awaitingHome } from '../../model/actual-lrp.ts';
import { certificateSchema } from '../../model/auth.ts';
import { withHeirs } from '../../model/constraint.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { hasHostRole } from '../../model/identity.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { PlacementRules } from '../../model/placement.ts';
import { type Heirs, heirOf, type Move, noOwner } from '../../model/recovery.ts';
import type { Restored } from '../../model/restored.ts';
import type { EdgeSettings } from '../../model/route.ts';
import type { Schedule } from '../../model/schedule.ts';
import { failTask, type Task } from '../../model/task.ts';
import type { Volume } from '../../model/volume.ts';
import { disarmed } from '../../model/volume-failover.ts';
import { withoutFollowers } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';
import { kindOf } from './backup-format.ts';
import { decode, encode } from './codec.ts';
import {
  cellSpecKey,
  certificatePrefix,
  hostPrefix,
  memberPrefix,
  recoveryKey,
  revokedKey,
  trustConfirmationPrefix,
  userPrefix,
  volumeKey,
} from './keys.ts';
import type { Kind, RecordOf } from './kinds.ts';
import type { Put } from './records.ts';

interface Moving extends Move {
  readonly now: Millis;
}

function placed<T extends { readonly placement?: PlacementRules | undefined }>(work: T, heirs: Heirs): T {
  const { placement } = work;
  if (placement?.constraints === undefined) return work;
  const constraints = placement.constraints.map((text) => withHeirs(text, heirs));
  return { ...work, placement: { ...placement, constraints } };
}

function movedLrp(lrp: DesiredLrp, { heirs }: Moving): DesiredLrp {
  // The brain recomputes the eligible cells.
  const { cells: _lost, ...rest } = placed(lrp, heirs);
  return lrp.everyCell === true ? { ...rest, instances: 0 } : rest;
}

/** Instances that have completed or need a manual restart must not run again. */
function movedInstance(instance: ActualLrp, { now, homes }: Moving): ActualLrp | undefined {
  const { home: _home, imageData: _data, ...rest } = instance;
  if (instance.presence !== 'ORDINARY') return undefined;
  if (instance.state === 'COMPLETED' || instance.isFinal === true) return rest;
  const home = homes?.find(({ guid, from }) => guid === instance.guid && from === instance.home)?.to;
  return awaitingHome({ ...rest, home }, now);
}

function movedTask(task: Task, { now }: Moving): Task {
  const failed = failTask(task, 'its host is lost, and the cluster was restored on other hosts', now);
  return failed.ok ? failed.next : task;
}

function movedSchedule(schedule: Schedule, { heirs }: Moving): Schedule {
  const { job } = schedule;
  if (job.kind === 'image') return { ...schedule, job: { ...job, task: placed(job.task, heirs) } };
  return job.kind === 'like' ? { ...schedule, job: { ...job, change: placed(job.change, heirs) } } : schedule;
}

/** If no edge host has a replacement, the servers become the edge hosts. */
function movedEdge({ hosts = [], ...rest }: EdgeSettings, { heirs }: Moving): EdgeSettings {
  const next = [...new Set(hosts.flatMap((host) => heirOf(heirs, host) ?? []))];
  return next.length === 0 ? rest : { ...rest, hosts: next };
}

/** Whether a host held the volume's data, or was about to receive it. */
export const hadData = ({ driver, isNew, hold }: Volume): boolean =>
  driver === undefined && (isNew !== true || hold !== undefined);

/**
 * Explains why the volume has no data and how to fix it. In a drill, the original host is still alive and no other data
 * can be supplied.
 */
function lackOf(volume: Volume, home: string | undefined, { drillOf }: Moving) {
  if (drillOf !== undefined) {
    // Suggest no command, because without the drill's context it would run against the live cluster.
    const reason = 'the restore drill has no data for this volume';
    return { reason, text: reason };
  }
  const reason = `its data was lost with ${home ?? 'its host'}`;
  const way = volume.backup?.last === undefined ? "Import data with 'skep volume import'" : 'Restore it';
  return {
    reason,
    text: `${reason}. ${way}, or start empty: skep volume cancel ${volumeText(volume)}`,
  };
}

function movedVolume(volume: Volume, moving: Moving): Volume {
  if (volume.driver !== undefined) return volume;
  const { home, job, hold, spares, adopted, restoredEpoch, laterWriters, ...kept } = renamed(volume, moving);
  const { standby, backup, epoch } = kept;
  const homeless: Volume = {
    ...kept,
    sets: [],
    ...(kept.failover && { failover: disarmed(kept.failover) }),
    ...(kept.fallback && { fallback: { ...kept.fallback, retired: undefined, outage: undefined } }),
    ...(kept.mirror && { mirror: withoutFollowers(kept.mirror) }),
    ...(standby && { standby: { ...standby, cell: heirOf(moving.heirs, standby.cell), failed: undefined } }),
    ...(backup && { backup: { ...backup, localTo: undefined } }),
  };
  if (!hadData(volume)) return homeless;

  // As after a failed restore, only new data or an operator releases the hold.
  const { reason, text } = lackOf(homeless, home, moving);
  return {
    ...homeless,
    isNew: true,
    // An old host that rejoins later must not mistake its copy for the active one.
    data: `recovered-${moving.now}-${volume.id}`.slice(0, 64),
    epoch: epoch + 1,
    hold: { text, since: moving.now },
    ended: { ...kept.ended, restore: { id: 'recovery', at: moving.now, outcome: 'failed', text: reason } },
  };
}

/** Renaming drops the volume's own backup target, because its password is sealed under the old name. */
function renamed(volume: Volume, { renames }: Moving): Volume {
  const { domain, name, backedUpAs = { domain, name }, backup, ...rest } = volume;
  const next = Object.hasOwn(renames, volumeText(volume)) ? renames[volumeText(volume)] : undefined;
  return next === undefined ? volume : { ...rest, domain, name: next, backedUpAs };
}

type Change<K extends Kind> = (record: RecordOf<K>, moving: Moving) => RecordOf<K> | undefined;

/** Other kinds only mention hosts in their history, if at all. */
const changes: { readonly [K in Kind]?: Change<K> | 'goes' } = {
  desired: movedLrp,
  definition: (definition, { heirs }) => placed(definition, heirs),
  revision: (revision, { heirs }) => ({
    ...revision,
    services: revision.services.map((service) => ({ ...service, lrp: placed(service.lrp, heirs) })),
  }),
  actual: movedInstance,
  task: movedTask,
  schedule: movedSchedule,
  edgeSettings: movedEdge,
  volume: movedVolume,
  clusterBackup: (settings, { backup = settings.last }) => ({
    ...settings,
    last: backup,
    owner: noOwner,
    localTo: undefined,
  }),
  discard: 'goes',
  cellSpec: 'goes',
  meshHost: 'goes',
  migration: 'goes',
  rebalance: 'goes',
  recovery: 'goes',
};

/**
 * Matches old hosts' credentials. Servers reject them, so their records would only show them as valid and keep the
 * names taken.
 */
function isOfHost({ key, value }: Put): boolean {
  if ([hostPrefix, memberPrefix, trustConfirmationPrefix].some((prefix) => key.startsWith(prefix)))
    return true;
  if (!key.startsWith(certificatePrefix)) return false;
  return hasHostRole(readJson(certificateSchema, value)?.roles ?? []);
}

function changed<K extends Kind>(kind: K, put: Put, moving: Moving): Put | undefined {
  const change: Change<K> | 'goes' | undefined = Object.hasOwn(changes, kind) ? changes[kind] : undefined;
  if (change === 'goes') return undefined;
  const record = change && decode(kind, put.value);
  if (change === undefined || record?.ok !== true) return put;
  const next = change(record.value, moving);
  return next && { key: kind === 'volume' ? volumeKey(next as Volume) : put.key, value: encode(kind, next) };
}

/** Returns the record to write to the recovered store, or undefined to drop it. */
export const onNewHosts = (put: Put, move: Move, now: Millis): Put | undefined =>
  isOfHost(put) || move.revoked?.users.some((name) => put.key === userPrefix + name)
    ? undefined
    : changed(kindOf(put.key) as Kind, put, { ...move, now });

/** Returns the additional records that a recovered store needs. */
export function recordsOfMove(
  { heirs, labels, backup, drillOf, revoked }: Move,
  { at, asOf }: Restored,
): Put[] {
  const specs = Object.entries(labels).map(([name, own]) => {
    const cellId = name as CellId;
    return { key: cellSpecKey(cellId), value: encode('cellSpec', { v: 1, cellId, labels: own }) };
  });
  return [
    ...specs,
    ...(revoked?.revocations ?? []).map((record) => ({
      key: revokedKey(record.serial),
      value: encode('revoked', record),
    })),
    { key: recoveryKey, value: encode('recovery', { v: 1, at, asOf, heirs, snapshot: backup?.id, drillOf }) },
  ];
}
