/** Decides which volumes share a sync, and when they join or leave their recovery group. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { exactBackoffMs } from '../../base/core/backoff.ts';
import type { Millis } from '../../model/ids.ts';
import { isFuture } from '../../model/stored-time.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { jobLabels } from '../../model/volume-job.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import type { Separation } from '../../model/volume-standby.ts';
import { syncIntervalMs } from '../../rules/failover.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { failoverTarget } from '../../store/core/failover.ts';
import {
  groupCandidates,
  groupIdOf,
  type MountSet,
  pinnedHostOf,
  whySeparate,
} from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfenceableOn } from '../mounts/fencing.ts';
import { hasSet } from './targets.ts';

const rejoinBackoff = { firstMs: 120_000, maxMs: 6 * 3_600_000 };

/** The sync interval for the smallest loss limit. A copy stays usable for three intervals. */
export const groupIntervalMs = (volumes: readonly Volume[]): number =>
  syncIntervalMs(Math.min(...volumes.map(({ failover }) => failover?.maxLossMs ?? Infinity)));

export const groupPauseLimitMs = (volumes: readonly Volume[]): number =>
  Math.min(...volumes.map((volume) => periodicSyncOf(volume)?.pauseLimitMs ?? Infinity));

/** The other mount sets in this one's group. */
export const fellowsOf = (set: MountSet, all: readonly MountSet[]): MountSet[] =>
  all.filter((other) => other !== set && groupIdOf([...set, ...other]) !== undefined);

/** The mount sets that share the volume's next sync: its group, and any that are ready to join. Empty if it syncs alone. */
export function syncPartners(state: ClusterState, volume: Volume, now: Millis): MountSet[] {
  const host = standbyHostOf(volume);
  const sets = groupCandidates(state, volume).filter(
    (set) => standbyHostOf(set[0]) === host && (pinnedHostOf(set) ?? host) === host,
  );

  // A volume that could not fail over alone would block the whole group.
  const isReady = (volume: Volume): boolean =>
    host !== undefined &&
    failoverTarget(state, volume) === host &&
    (volume.job ?? periodicSyncOf(volume)?.failed ?? whyUnfit(state, volume)) === undefined;
  const groups = Map.groupBy(sets, groupIdOf);
  const isMember = (set: MountSet, id = groupIdOf(set)) =>
    id !== undefined && (groups.get(id)?.length ?? 0) > 1;
  const ready = sets.filter((set) => isMember(set) || set.every(isReady));

  const volumes = ready.flat();
  const partners = ready.filter((set) => !set.some((volume) => isBackingOff(volume, volumes, now)));
  return partners.length > 1 && partners[0]?.[0] === volume ? partners : [];
}

/** A combination that failed is retried later. A smaller one, or one with another pause limit, is tried right away. */
export function isBackingOff(volume: Volume, partners: readonly Volume[], now: Millis): boolean {
  const separation = periodicSyncOf(volume)?.separation;
  if (separation === undefined || isFuture(separation.at, now)) return false;

  const { at, count, volumes, pauseLimitMs } = separation;
  const same = partners.filter(({ id }) => volumes.includes(id));
  const isUnchanged = same.length === volumes.length && groupPauseLimitMs(same) === pauseLimitMs;
  return count > 0 && isUnchanged && now < at + exactBackoffMs(rejoinBackoff, count);
}

/** Takes the volume out of its group. It keeps its standby copy and its pair. */
export function separated(volume: Volume, separation: Separation): Volume {
  return {
    ...volume,
    sets: volume.sets.map((set) => ({ ...set, recoveryGroup: undefined })),
    standby: volume.standby && { ...volume.standby, separation },
  };
}

function whyUnfit(state: ClusterState, volume: Volume): string | undefined {
  const { home, data } = volume;
  if (home && !hasSet(state, { cellId: home, id: data })) return `its data is unavailable on ${home}`;
  return unfenceableOn(state, volume)[0];
}

/** Until when a group waits for a busy member. That leaves one interval to sync without it. */
export const waitsUntil = (group: readonly Volume[]): Millis =>
  Math.min(...group.map((volume) => standbyCopyOf(volume)?.at ?? 0)) + 2 * groupIntervalMs(group);

/** Removes a member that would keep the rest of its group from syncing or failing over. */
export function dropBlockingMember(state: ClusterState, volume: Volume, now: Millis) {
  const { home, job } = volume;
  if (home === undefined || !state.cells.has(home) || groupIdOf([volume]) === undefined) return undefined;

  const [own, ...others] = groupCandidates(state, volume);
  const fellows = own ? fellowsOf(own, others).flat() : [];
  if (!fellows.some((volume) => (volume.job ?? whyUnfit(state, volume)) === undefined)) return undefined;

  const group = [volume, ...fellows];
  const isOverdue = job !== undefined && now >= waitsUntil(group);
  const text = isOverdue
    ? `its ${jobLabels[job.kind]} was delaying the group's sync`
    : whyUnfit(state, volume);
  if (text === undefined) return undefined;

  const combination = { volumes: group.map(({ id }) => id), pauseLimitMs: groupPauseLimitMs(group) };
  return {
    volume: separated(volume, { text, at: now, count: 0, wasMember: true, ...combination }),
    line: { type: 'volume.changed', message: `left its recovery group: ${text}` } as const,
  };
}

/** Lasts until the volume rejoins, or is excluded for another reason. */
export function separationProblems(state: ClusterState, volume: Volume): VolumeView['problems'] {
  const separation = periodicSyncOf(volume)?.separation;
  const reason = separation?.wasMember === true ? whySeparate(state, volume) : undefined;
  if (reason === undefined || reason.text !== separation?.text) return [];

  const text = `it left its recovery group, so after a failover it may not match the other volumes of ${volume.domain}: ${reason.text}`;
  return [{ severity: 'warning', text, hint: reason.hint }];
}
