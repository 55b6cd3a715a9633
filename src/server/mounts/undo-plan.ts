/** Decides which snapshots an LRP can roll back to, and describes how updates affect its data. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import type { UndoPlan } from '../../api/volumes/undo-routes.ts';
import { type Advice, advice, wayText } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { allMounts, volumeMounts, volumeText } from '../../model/volume-use.ts';
import { historyOf, lrpAt } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfinishedTask } from '../../store/core/unfinished-task.ts';
import { mountersOf, usersOf } from '../../store/core/volumes.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import { snapshotsKept, writerOf } from './core/volume-snapshots.ts';
import { poolFixFor } from './pool-fix.ts';

/** All volumes must fit in one transaction. */
const volumesMax = 1_000;

type Snapshot = DataSet & { readonly before: NonNullable<DataSet['before']> };

const idOf = ({ guid, epoch }: DesiredLrp) => ({ lrp: guid, lrpEpoch: epoch });

const listed = (volumes: readonly Volume[]): string =>
  `volume${volumes.length === 1 ? '' : 's'} ${someOf(volumes.map(volumeText), 5)}`;

/** How a definition mounts the volume, in any of its instances. */
const mountsOn = (lrp: DesiredLrp, { domain, name }: Volume) =>
  volumeMounts(lrp).filter(
    ({ volume, each }) =>
      domain === lrp.domain && (each === true ? name.startsWith(`${volume}.`) : name === volume),
  );

const writesTo = (lrp: DesiredLrp, volume: Volume): boolean =>
  mountsOn(lrp, volume).some(({ readOnly }) => readOnly !== true);

/** The volumes that the LRP uses now. */
function volumesUsedBy(state: ClusterState, lrp: DesiredLrp): Volume[] {
  return [...state.volumes.all.values()]
    .map(({ value }) => value)
    .filter(({ domain }) => domain === lrp.domain)
    .filter((volume) => usersOf(state, volume).some(({ kind, guid }) => kind === 'lrp' && guid === lrp.guid))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

const snapshotsOf = ({ sets }: Volume, lrp: DesiredLrp): Snapshot[] =>
  sets.filter((set): set is Snapshot => set.before?.lrp === lrp.guid && set.before.lrpEpoch === lrp.epoch);

/** Returns why a volume cannot have snapshots, or undefined if it can or support is unknown. */
function whyNoSnapshots(state: ClusterState, { driver, home }: Volume): string | undefined {
  if (driver !== undefined) return 'volumes that use a driver do not support snapshots';
  const fix = poolFixFor(state, home);
  return fix && `snapshots require XFS or btrfs (to ${wayText(fix)})`;
}

/**
 * Plans the rollback of an LRP and its data to an earlier definition. Throws unless every volume that definition writes
 * to can be returned to the state it left.
 */
export function undoPlan(state: ClusterState, desired: DesiredLrp, wanted?: number): UndoPlan {
  const { guid, generation: from } = desired;
  const volumes = requireVolumes(state, desired);
  const { before } = chooseSnapshot(state, desired, volumes, wanted);
  const old = lrpAt(state, desired, before.from);
  if (old === undefined)
    throw new SkepError('ResourceNotFound', `version ${before.from} of ${guid} is no longer in the history`);
  refuseBeforeTask(state, desired);

  const warnings = skippedSnapshotWarnings(desired, before);
  const rows = volumes.map((volume) => {
    const snapshot = matchingSnapshot(volume, desired, before);
    if (snapshot !== undefined) refuseAway(state, volume, snapshot);
    else if (volume.driver !== undefined && writesTo(desired, volume))
      warnings.push(`volume ${volumeText(volume)} uses a driver, so its data will not be rolled back`);
    else if (writesTo(old, volume) && isTouched(volume, desired, before))
      throw noSnapshot(state, desired, [volume], ` from version ${before.from}`);
    if (snapshot !== undefined) warnings.push(...rebuildWarnings(volume, 'the rollback'));

    return {
      domain: volume.domain,
      name: volume.name,
      ...(snapshot && { snapshot: { id: snapshot.id, at: snapshot.at } }),
      others: otherUsers(state, volume, desired),
    };
  });
  warnings.push(...hostDirectoryWarnings(desired));

  return { guid, from, to: before.from, volumes: rows, warnings };
}

/** Returns the volumes of the LRP. Throws when it has none, or too many for one transaction. */
function requireVolumes(state: ClusterState, desired: DesiredLrp): Volume[] {
  const { guid } = desired;
  const volumes = volumesUsedBy(state, desired);
  if (volumeMounts(desired).length === 0 || volumes.length === 0) {
    const hint = `to roll back without the data: skep rollback ${guid}`;
    throw new SkepError('InvalidRequest', `${guid} has no volumes, so there is no data to roll back`, {
      hint,
    });
  }
  if (volumes.length > volumesMax)
    throw new SkepError(
      'TooLarge',
      `${guid} has ${volumes.length} volumes, but a data rollback supports at most ${volumesMax}`,
    );
  return volumes;
}

/** The newest snapshot of a volume that was made for the same update. */
const matchingSnapshot = (volume: Volume, lrp: DesiredLrp, { from, to, update }: Snapshot['before']) =>
  snapshotsOf(volume, lrp).findLast(
    ({ before }) => before.from === from && before.to === to && before.update === update,
  );

/** Lists the volume's users other than this LRP. */
const otherUsers = (state: ClusterState, volume: Volume, { guid }: DesiredLrp): string[] =>
  usersOf(state, volume)
    .filter((user) => user.kind !== 'lrp' || user.guid !== guid)
    .map((user) =>
      user.kind === 'lrp' ? user.guid : `${user.isSchedule ? 'schedule' : 'task'} ${user.guid}`,
    );

function skippedSnapshotWarnings({ noSnapshotFor }: DesiredLrp, before: Snapshot['before']): string[] {
  if (noSnapshotFor === undefined) return [];
  return [
    `no snapshot was taken for the update to version ${noSnapshotFor}. This snapshot is older, from before version ${before.to}`,
  ];
}

const hostDirectoryWarnings = (lrp: DesiredLrp): string[] =>
  allMounts(lrp).flatMap((mount) =>
    mount.kind === 'host' && mount.readOnly !== true
      ? `host directory ${mount.source} will not be rolled back`
      : [],
  );

/** Whether something newer than the old definition may have written to a volume. */
function isTouched(volume: Volume, desired: DesiredLrp, before: Snapshot['before']): boolean {
  const writer = writerOf(volume, idOf(desired));
  if (writer === undefined) return false;
  return (
    writer.definition !== before.from || (before.update !== undefined && writer.update === before.update)
  );
}

/**
 * Chooses the snapshot of definition `wanted`, or by default the one from before the last update. A snapshot taken by a
 * plain rollback has newer data, so it is used only on request.
 */
function chooseSnapshot(
  state: ClusterState,
  desired: DesiredLrp,
  volumes: readonly Volume[],
  wanted?: number,
): Snapshot {
  const all = volumes.flatMap((volume) => snapshotsOf(volume, desired)).sort((a, b) => a.at - b.at);
  const chosen = all.findLast(({ before: { from, to } }) =>
    wanted === undefined ? from < to && from <= desired.generation : from === wanted,
  );
  if (wanted === undefined) refuseOlderSnapshot(desired, chosen);
  if (chosen !== undefined) return chosen;

  const numbers = [...new Set(all.map(({ before }) => before.from))];
  if (numbers.length === 0) throw noSnapshot(state, desired, volumes, '');
  const which = wanted === undefined ? 'an earlier version' : `version ${wanted}`;
  throw new SkepError('ResourceNotFound', `${desired.guid} has no snapshot of the data from ${which}`, {
    hint: `snapshots are available for version ${numbers.join(' and ')}: skep rollback ${desired.guid} ${numbers.at(-1)} --data`,
  });
}

/**
 * Throws if the last update has no snapshot. Without a version number the user means that update, and an earlier
 * snapshot would discard much more data.
 */
function refuseOlderSnapshot(
  { guid, generation, noSnapshotFor }: DesiredLrp,
  newest: Snapshot | undefined,
): void {
  const { from, to } = newest?.before ?? {};
  if (noSnapshotFor === undefined && (newest === undefined || from === generation || to === generation))
    return;

  const why = noSnapshotFor === undefined ? 'has no snapshot' : 'used --no-snapshot';
  const older =
    from === undefined
      ? ''
      : `. Or roll back further, to the data from before version ${to}: skep rollback ${guid} ${from} --data`;
  throw new SkepError(
    'ResourceNotFound',
    `the update of ${guid} to version ${noSnapshotFor ?? generation} ${why}, so its data cannot be rolled back`,
    { hint: `${withoutSnapshotHint(guid)}${older}` },
  );
}

const withoutSnapshotHint = (guid: string): string =>
  `roll back without the data: skep rollback ${guid}. Or restore a backup: skep volume restore --help`;

function noSnapshot(
  state: ClusterState,
  { guid }: DesiredLrp,
  volumes: readonly Volume[],
  which: string,
): SkepError {
  const why =
    volumes.map((volume) => whyNoSnapshots(state, volume)).find(Boolean) ??
    `snapshots are taken when an update first mounts a volume, and only the latest ${snapshotsKept} are kept${volumes.some(({ pruned }) => pruned) ? '. Some were deleted because a storage pool was nearly full' : ''}`;
  return new SkepError('ResourceNotFound', `no snapshot${which} found for ${listed(volumes)}: ${why}`, {
    hint: withoutSnapshotHint(guid),
  });
}

/** Throws unless the home cell is online and has the snapshot on disk. */
function refuseAway({ cells }: ClusterState, volume: Volume, { id, cellId }: DataSet): void {
  const text = volumeText(volume);
  if (cellId !== volume.home) {
    const message = `the snapshot of volume ${text} is on ${cellId}, but the volume has since moved to ${volume.home}`;
    throw new SkepError('InvalidStateTransition', message, {
      hint: `move the volume back first: skep volume move ${text} ${cellId}`,
    });
  }
  if (!cells.has(cellId)) throw new SkepError('Unavailable', `volume ${text} is on ${cellId}, which is down`);
  if (cells.get(cellId)?.value.volumeDisk?.missing?.includes(id))
    throw new SkepError(
      'ResourceNotFound',
      `the snapshot of volume ${text} is missing from the disk on ${cellId}`,
    );
}

/** Throws while a pre-update command is unfinished. It would wait for the hold, then run on the rolled-back data. */
export function refuseBeforeTask(state: ClusterState, { guid }: DesiredLrp): void {
  unfinishedTask(state, activeRollout(state, guid), true);
}

/** For the plan of an update: which volumes get a snapshot, and a warning for those that do not. */
export function snapshotOutlook(
  state: ClusterState,
  desired: DesiredLrp,
  next: DesiredLrp,
): Pick<Plan, 'snapshots' | 'snapshotsEarly'> & { warnings: string[] } {
  const volumes = (volumeMounts(next).length === 0 ? [] : volumesUsedBy(state, desired)).filter(
    (volume) => writesTo(next, volume) && (volume.driver ?? writerOf(volume, idOf(desired))) !== undefined,
  );
  if (next.noSnapshotFor !== undefined && volumes.length > 0)
    return {
      warnings: [
        `with --no-snapshot, the data of ${listed(volumes)} cannot be rolled back after this update`,
      ],
    };

  const byReason = Map.groupBy(volumes, (volume) => whyNoSnapshots(state, volume));
  const kept = byReason.get(undefined) ?? [];
  const isEarly = (volume: Volume): boolean =>
    mountersOf(state, volume).some(({ guid }) => guid === desired.guid);
  return {
    ...(kept.length > 0 && { snapshots: kept.map(volumeText), snapshotsEarly: kept.every(isEarly) }),
    warnings: [...byReason].flatMap(([why, some]) =>
      why === undefined
        ? []
        : [
            `no snapshot of ${listed(some)} will be taken, so the data cannot be rolled back after this update: ${why}`,
          ],
    ),
  };
}

const toSnapshot = (text: string, guid: string): Advice =>
  advice({ text, command: ['rollback', guid, '--data'], loses: 'data written since the update started' });

/**
 * Recommends a backup from before the update. A restore defaults to the newest backup, which may already include the
 * damage.
 */
function toBackup(text: string, volume: Volume, updatedAt: Millis): Advice {
  const name = volumeText(volume);
  const lastAt = volume.backup?.last?.at;
  return advice(
    lastAt !== undefined && lastAt < updatedAt
      ? { text, command: ['volume', 'restore', name], loses: 'data written since the backup' }
      : { text: `${text} from before the update`, command: ['volume', 'backups', name], onlyReads: true },
  );
}

/**
 * Describes how a rolled-back update may have changed a volume. Returns undefined if its definition never wrote to the
 * volume, or its writes are gone.
 */
export function changedByUpdate(state: ClusterState, volume: Volume, { id, guid, at, change }: Rollout) {
  if (change?.back === undefined || !volume.writers?.some(({ update }) => update === id)) return undefined;
  const { at: backAt } = change.back;
  if (volume.gaps?.some(({ from, until }) => from > 0 && from <= at && until >= backAt)) return undefined;

  const text = `version ${change.to} of ${guid} may have changed the data, which was not rolled back`;
  if (volume.sets.some(({ before }) => before?.update === id))
    return { text, ...toSnapshot('to roll back the data too', guid) };
  const why = whyNoSnapshots(state, volume) ?? 'there is no snapshot';
  if (volume.backup === undefined) return { text, hint: `${why}, and there is no backup. Check the data` };
  return { text, ...toBackup(`${why}; if the data is damaged, restore a backup`, volume, at) };
}

/** Summarizes `changedByUpdate` for all volumes in one sentence. */
export function dataAfterReturn(state: ClusterState, rollout: Rollout): string | undefined {
  if (rollout.change?.back === undefined) return undefined;
  const changed = [...state.volumes.all.values()].flatMap(({ value: volume }) => {
    const problem = changedByUpdate(state, volume, rollout);
    return problem === undefined ? [] : [{ volume, ...problem }];
  });
  const [first] = changed;
  return first && `${listed(changed.map(({ volume }) => volume))}: ${first.text}; ${first.hint}`;
}

/** Advice on recovering the data from before a definition. Returns undefined if the LRP writes to no volume. */
export function dataReturnAdvice(
  state: ClusterState,
  lrp: DesiredLrp,
  definition: number,
): Advice | undefined {
  const written = volumesUsedBy(state, lrp).filter((volume) => writesTo(lrp, volume));
  if (written.length === 0) return undefined;
  const without = written.find(
    (volume) => !snapshotsOf(volume, lrp).some(({ before }) => before.to === definition),
  );
  if (without === undefined) return toSnapshot('if the data is damaged, roll back to its snapshot', lrp.guid);

  const name = volumeText(without);
  const at = historyOf(state, lrp).find(({ number }) => number === definition)?.at ?? 0;
  return without.backup === undefined
    ? advice({ text: `check the data. Volume ${name} has no snapshot or backup to restore` })
    : toBackup('if the data is damaged, restore a backup', without, at);
}
