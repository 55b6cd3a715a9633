/** Keeps standby copies up to date, and offers a takeover when a volume's host is lost. */

import { atText } from '../../api/moments.ts';
import { damageText } from '../../api/volumes/copy-checks.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { advice, type Way } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import { calmSpan, spanOf } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { isFuture } from '../../model/stored-time.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import type { Standby } from '../../model/volume-standby.ts';
import { volumeText } from '../../model/volume-use.ts';
import { withFailover } from '../../rules/failover-setting.ts';
import {
  refreshAt,
  secondsText,
  standbyCopyOf,
  withNewStandbyCopy,
  withStandby,
} from '../../rules/standby.ts';
import { declinedText, type PauseFacts, pauseAdvice, pauseLimitText } from '../../rules/standby-pause.ts';
import { failoverTarget } from '../../store/core/failover.ts';
import { failoverGroupOf, groupIdOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { isStrayWrites } from '../../wording/volumes/stray-writes.ts';
import { setName } from '../../wording/volumes/volume-text.ts';
import { poolFixFor } from '../mounts/pool-fix.ts';
import { dropBlockingMember, syncPartners, waitsUntil } from './group-membership.ts';
import { GroupSyncFailed, mountSetsOf, moveToGroupHost, syncAsGroup } from './group-sync.ts';
import type { JobKind } from './jobs.ts';
import { pauseFacts } from './pause-facts.ts';
import type { RunningJob } from './running-job.ts';
import { chooseCell, findGroupHost, mayTake } from './standby-host.ts';
import { hasSet, startingUntil, startupMs, togetherWith, whyOtherOwners } from './targets.ts';
import { CellFault, type LatePause, withTransfer } from './transfer.ts';

/**
 * How long to wait for an offline standby cell. Syncing its copy after a restart is cheaper than creating one
 * elsewhere.
 */
export const absenceMs = 120_000;

/** A failing host causes brief failover obstacles, such as missed heartbeats, that need no manual takeover. */
const obstacleSettleMs = 20_000;

/** The home cell declined to pause the containers. */
class PauseDeclined extends SkepError {
  readonly expectedMs: number;

  constructor(facts: PauseFacts, expectedMs: number) {
    const { hint } = pauseAdvice({ ...facts, expectedMs });
    super('Timeout', declinedText(expectedMs, facts.limitMs), { hint });
    this.expectedMs = expectedMs;
  }
}

class PauseRanOut extends SkepError {}

export const standbyKind: JobKind<'copy'> = {
  atOnce: 4,
  due(state, volume, now) {
    const standby = periodicSyncOf(volume);
    // Another member of its group may have just started a sync for both.
    if (standby === undefined || volumeOf(state, volume)?.job !== undefined) return undefined;

    const group = syncPartners(state, volume, now).flat();
    const volumes = group.length > 0 ? group : copiedTogether(state, volume);
    const mustRegroup =
      group.length > 0 && (groupIdOf(group) === undefined || standby.obstacle !== undefined);
    const at = dueAt(state, volume, leadOf(volumes)?.standby.cell, mustRegroup, now);
    if (at === undefined) return undefined;
    if (group.some(({ job }) => job !== undefined))
      return { at: waitsUntil(group), job: { kind: 'copy' }, volumes };

    // The leader's clock was ahead during the last sync. A home whose clock is ahead delays the next by one interval at most.
    const endedAt = volume.ended?.['copy']?.at ?? 0;
    const isMisdated = isFuture(Math.max(standbyCopyOf(volume)?.at ?? 0, standby.pause?.at ?? 0), now);
    const latest = isFuture(endedAt, now) ? now : isMisdated ? endedAt + standby.everyMs : Infinity;
    return { at: Math.min(at, latest), job: { kind: 'copy' }, volumes };
  },
  note: (state, volume, now) =>
    inheritSetting(state, volume, now) ??
    offerTakeover(state, volume, now) ??
    announceOldHome(state, volume) ??
    dropBlockingMember(state, volume, now),
  run: refresh,
  failed(volume, error) {
    const { standby, home, spares } = volume;
    // A command on one member interrupts the sync of the whole group.
    const isInterrupted =
      error instanceof SkepError && error.code === 'Cancelled' && groupIdOf([volume]) !== undefined;
    if (!standby || isInterrupted || error instanceof GroupSyncFailed) return volume;

    const cellId = error instanceof CellFault && error.cellId !== home ? error.cellId : undefined;
    const isFull = error instanceof CellFault && error.code === 'InsufficientResources';
    const expectedMs = error instanceof PauseDeclined ? error.expectedMs : undefined;
    const failed = {
      count: (standby.failed?.count ?? 0) + 1,
      cellId,
      expectedMs,
      ...(error instanceof PauseRanOut && { ranOut: true }),
      ...((isStrayWrites(error) || standby.failed?.missesWrites) && { missesWrites: true }),
    };
    return { ...volume, standby: { ...standby, failed }, spares: isFull ? undefined : spares };
  },
};

/** The volumes that sync together. A takeover needs all of them from the same point in time. */
const copiedTogether = (state: ClusterState, volume: Volume): Volume[] =>
  togetherWith(state, volume).filter(({ standby, isNew }) => standby !== false && isNew !== true);

/**
 * The volume whose setting chooses the standby cell for the group. Conflicting settings would otherwise keep moving the
 * copies.
 */
function leadOf(volumes: readonly Volume[]): (Volume & { readonly standby: Standby }) | undefined {
  const all = volumes.flatMap((volume) => (volume.standby ? [{ ...volume, standby: volume.standby }] : []));
  all.sort((a, b) => (a.name < b.name ? -1 : 1));
  return all.find(({ standby }) => standby.cell !== undefined) ?? all[0];
}

/** Volumes that share a pause share the shortest limit. */
const limitOf = (volumes: readonly Volume[], standby: Standby): number =>
  Math.min(...volumes.map((volume) => (volume.standby || standby).pauseLimitMs));

const lostAtOf = ({ roster, cells }: ClusterState, cellId: CellId): Millis | undefined =>
  cells.has(cellId) ? undefined : roster?.value.cells[cellId]?.lostAt;

function hasTarget(state: ClusterState, volume: Volume): boolean {
  for (const cellId of state.cells.keys()) if (mayTake(state, volume, cellId)) return true;
  return false;
}

/** Whether the standby copy is intact, from the current epoch, reachable and on an acceptable cell. */
function isInPlace(state: ClusterState, volume: Volume, cell: CellId | undefined): boolean {
  const copy = standbyCopyOf(volume);
  if (copy?.damage !== undefined) return false;
  if (copy?.epoch !== volume.epoch || !hasSet(state, copy) || !mayTake(state, volume, copy.cellId))
    return false;
  return cell === undefined || cell === copy.cellId || !mayTake(state, volume, cell);
}

/** A failover should not start a new version on data from before its migration. */
function predatesDeployment({ applications }: ClusterState, volume: Volume): boolean {
  const behindMs =
    (applications.get(volume.domain)?.value.apply.endedAt ?? 0) - (standbyCopyOf(volume)?.at ?? 0);
  return behindMs > 0 && behindMs < (volume.failover?.maxLossMs ?? 0);
}

/** Returns the time of the next sync, or undefined if none is needed or currently possible. */
function dueAt(
  state: ClusterState,
  volume: Volume,
  requested: CellId | undefined,
  mustRegroup: boolean,
  now: Millis,
): Millis | undefined {
  const { standby, home, data, isNew, hold } = volume;
  if (!standby || home === undefined || isNew === true || hold !== undefined) return undefined;
  if (!hasSet(state, { cellId: home, id: data }) || !hasTarget(state, volume)) return undefined;

  const at = refreshAt(
    volume,
    standby,
    isInPlace(state, volume, requested) && !predatesDeployment(state, volume) && !mustRegroup,
  );
  const cellId = standbyCopyOf(volume)?.cellId;
  if (cellId === undefined) return at;

  const presence = state.cells.get(cellId)?.value;
  if (presence !== undefined) {
    if (presence.volumeDisk !== undefined && standby.obstacle === undefined) return at;

    // A sync would now move the copy, so let the agent finish starting, unless it keeps restarting.
    const latest = refreshAt(volume, standby, true) + absenceMs + startupMs;
    return Math.max(at, Math.min(startingUntil(state, cellId, now), latest));
  }

  // The brain records the loss shortly afterwards, unless an operator has removed the cell.
  const member = state.roster?.value.cells[cellId];
  return member === undefined ? at : Math.max(at, (member.lostAt ?? Infinity) + absenceMs);
}

/** Copies the first instance's standby setting to an additional instance's volume. */
function inheritSetting(state: ClusterState, volume: Volume, now: Millis) {
  if (volume.standby !== undefined) return undefined;
  const first = volumeOf(state, { ...volume, name: volume.name.replace(/\.\d+$/, '.0') });
  if (!first?.standby || first.standby.isForEach !== true) return undefined;

  return { volume: withFailover(withStandby(volume, first.standby, now), first.failover ?? false, now) };
}

/** Logs an event that suggests a takeover, once each time the home is lost. */
function offerTakeover(state: ClusterState, volume: Volume, now: Millis) {
  const { standby, home } = volume;
  const copy = standbyCopyOf(volume);
  const isAutomatic = volume.failover !== undefined && volume.failover.obstacle === undefined;
  const lostAt = home && !isAutomatic && lostAtOf(state, home);
  if (!standby || !copy || !lostAt || standby.offeredFor === lostAt || !hasSet(state, copy)) return undefined;
  if (volume.failover !== undefined && now - lostAt < obstacleSettleMs) return undefined;

  const message = `its host ${home} is lost. ${copy.cellId} has a ${copy.damage ? 'damaged ' : ''}standby copy, synced ${atText(copy.at)}. To fail over: skep volume takeover ${volumeText(volume)}`;
  return {
    volume: { ...volume, standby: { ...standby, offeredFor: lostAt } },
    line: { type: 'volume.offered', message } as const,
  };
}

/** Logs an event when the previous home comes back online with its old copy after a takeover. */
function announceOldHome(state: ClusterState, volume: Volume) {
  const set = volume.sets.find(({ isAwaited }) => isAwaited);
  if (set === undefined || !hasSet(state, set)) return undefined;
  const name = setName(volume, set);
  const message = `its previous host ${set.cellId} is back online. Old copy ${name} contains the writes that were lost in the failover. To switch back to that copy: skep volume use ${volumeText(volume)}. To delete that copy: skep volume rm ${name}`;

  return {
    volume: {
      ...volume,
      sets: volume.sets.map((candidate) =>
        candidate === set ? { ...candidate, isAwaited: undefined } : candidate,
      ),
    },
    line: { type: 'volume.changed', message } as const,
  };
}

/** Syncs the volumes to the standby cell and makes the transferred sets their standby copies. */
async function refresh(job: RunningJob<'copy'>): Promise<void> {
  const { clock, replica } = job.context;
  const lead = leadOf(job.volumes);
  const { standby, home: from } = lead ?? {};
  if (lead === undefined || !standby || from === undefined)
    throw new SkepError('Cancelled', 'the standby copy was disabled');

  const groupHost = await findGroupHost(job);
  const to = groupHost ?? (await chooseCell(job, lead));
  const isOptionalMove = groupHost !== undefined && failoverTarget(replica.state, lead) !== undefined;
  await job.save((volume) => ({
    ...(volume.standby === undefined ? withStandby(volume, standby, clock.now()) : volume),
    spares: volume.spares?.filter(({ cellId }) => cellId === to || isOptionalMove),
  }));

  const sets = mountSetsOf(job);
  const recoveryGroup = sets.length > 1 ? job.job.id : undefined;
  const sync = (signal: AbortSignal) => syncTo(job, lead, { from, to, signal, recoveryGroup });
  if (isOptionalMove) await moveToGroupHost(job, to, sync);
  else await (sets.length > 1 ? syncAsGroup(job, sets, to, sync) : sync(job.signal));
}

async function syncTo(
  job: RunningJob<'copy'>,
  lead: Volume & { readonly standby: Standby },
  {
    from,
    to,
    signal,
    recoveryGroup,
  }: { from: CellId; to: CellId; signal: AbortSignal; recoveryGroup: string | undefined },
): Promise<void> {
  const { standby } = lead;
  const limitMs = limitOf(job.volumes, standby);
  // Snapshots are slow for fragmented files, and scans are slow for busy ones, so alternate between the two after a
  // failure.
  const maySnapshot = (standby.failed?.count ?? 0) % 2 === 0;
  const arrival = await withTransfer(
    job,
    { from, to, images: [], maySnapshot, isStandby: true, signal },
    async (transfer) => {
      await transfer.live();
      return await transfer.last(limitMs);
    },
  );
  if ('lateMs' in arrival) return await failForPause(job, arrival, limitMs, maySnapshot);

  const pausedMs = arrival.isUnchanged ? undefined : arrival.pausedMs;
  const text = `synced the standby copy to ${to}. ${pauseText(pausedMs)}`;
  const isNews = standbyCopyOf(lead)?.cellId !== to || standby.failed !== undefined;
  await job.finish(
    (volume) =>
      withNewStandbyCopy(
        volume,
        { ...arrival.setOf(volume), recoveryGroup },
        pausedMs,
        arrival.missingSamplesOf(volume),
      ),
    text,
    isNews ? 'volume.copied' : undefined,
  );
}

function pauseText(pausedMs: number | undefined): string {
  if (pausedMs === undefined) return 'Nothing had changed, so no containers were paused';
  return pausedMs === 0 ? 'No containers were running' : `The pause took ${secondsText(pausedMs)}`;
}

/** Fails a sync whose pause would exceed the limit or has timed out. A timed-out pause is recorded. */
async function failForPause(
  job: RunningJob<'copy'>,
  { lateMs, expectedMs }: LatePause,
  limitMs: number,
  maySnapshot: boolean,
): Promise<never> {
  const { clock, replica } = job.context;
  const facts = pauseFacts(replica.state, job.volumes, limitMs);
  if (expectedMs !== undefined) {
    // This attempt used no snapshot but the next one may, so avoid a long backoff.
    if (!maySnapshot && facts.canSnapshot === true)
      throw new SkepError('Timeout', `without a snapshot, ${declinedText(expectedMs, limitMs)}`);
    throw new PauseDeclined(facts, Math.round(expectedMs));
  }

  const pause = { at: clock.now(), ms: Math.round(lateMs ?? limitMs), ranOut: true };
  await job.save((volume) => ({ ...volume, standby: volume.standby && { ...volume.standby, pause } }));
  const { hint } = pauseAdvice({ ...facts, pause, expectedMs: undefined });
  throw new PauseRanOut('Timeout', pauseLimitText(limitMs), { hint });
}

function copyStatus(copy: DataSet | undefined, now: Millis): string {
  if (copy === undefined) return 'the volume has no standby copy yet';
  return copy.damage ? `its ${damageText(copy)}` : `its standby copy is ${calmSpan(now - copy.at)} old`;
}

/**
 * Reports a standby copy that is missing, damaged, unreachable or stale. A lost home is reported separately as a more
 * severe problem.
 */
export function standbyProblems(state: ClusterState, volume: Volume, now: Millis): VolumeView['problems'] {
  const { standby, home, isNew } = volume;
  if (!standby || volume.mirror || home === undefined || isNew === true || !state.cells.has(home)) return [];
  const copy = standbyCopyOf(volume);
  const warn = (text: string, ...ways: Way[]) => [{ severity: 'warning' as const, text, ...advice(...ways) }];
  const stands = copyStatus(copy, now);
  const run = (flag: string) => ['volume', 'standby', volumeText(volume), flag];
  if (copy?.cellId === home && !hasTarget(state, volume))
    return warn('its standby copy is on the same host as its active copy', {
      text: 'add or uncordon a host',
    });
  if (!hasTarget(state, volume)) {
    const [owners] = [...state.cells.keys()].flatMap((cellId) => whyOtherOwners(state, volume, cellId) ?? []);
    const text = `${stands}, and no other host can store a standby copy`;
    return owners === undefined
      ? warn(text, { text: 'add or uncordon a host' })
      : warn(`${text}; ${owners}`, { text: 'add or uncordon a host with the same userns-remap setting' });
  }
  if (copy !== undefined && !hasSet(state, copy))
    return warn(`its standby copy on ${copy.cellId} is unavailable`, {
      text: 'Skep will create a new standby copy. To create it now',
      command: run('--now'),
    });
  if (standby.failed !== undefined) {
    const { why, ways } = failure(state, volume, standby);
    return warn(`${stands}${copy?.damage ? '. The sync to replace it failed' : ''}: ${why}`, ...ways);
  }
  // With failover, `volume.unprotected` reports the remaining cases.
  if (volume.failover !== undefined) return [];
  if (copy?.damage !== undefined)
    return warn(stands, { text: 'Skep will replace it. To do so now', command: run('--now') });
  if (copy !== undefined && standby.obstacle !== undefined)
    return warn(`its standby ${standby.obstacle}`, {
      text: 'show details',
      command: ['host', 'show', copy.cellId],
      onlyReads: true,
    });

  const late = lateness(state, volume, standby, now);
  return late === undefined ? [] : warn(stands + late.why, ...late.ways);
}

/** Recomputes the pause advice, because the cells may have changed since the attempt. */
function failure(
  state: ClusterState,
  volume: Volume,
  standby: Standby,
): { why: string; ways: readonly Way[] } {
  const lastError = volume.ended?.['copy']?.text;
  const volumes = failoverGroupOf(state, volume);
  const facts = pauseFacts(state, volumes, limitOf(volumes, standby));
  const { expectedMs, limitMs } = facts;
  if (expectedMs !== undefined)
    return { why: declinedText(expectedMs, limitMs), ways: pauseAdvice(facts).ways };
  // The record keeps a timed-out pause even if a later attempt failed for another reason.
  if (standby.pause?.ranOut === true && (lastError === undefined || standby.failed?.ranOut === true))
    return { why: pauseLimitText(limitMs), ways: pauseAdvice(facts).ways };
  const command = ['volume', 'standby', volumeText(volume), '--now'];
  return { why: lastError ?? 'the last attempt failed', ways: [{ text: 'try again', command }] };
}

/** Grace periods for a sync to start and to finish. */
export const graceMs = { waiting: 60_000, begun: 300_000 };

/** Measures lateness against the configured interval, even while Skep is delaying syncs to avoid another pause. */
function lateness(state: ClusterState, volume: Volume, standby: Standby, now: Millis) {
  const { everyMs, since, pause } = standby;
  const copy = standbyCopyOf(volume);
  const name = volumeText(volume);
  const nextAt = refreshAt(volume, standby, copy !== undefined);
  const lateMs = now - Math.max(copy === undefined ? nextAt : copy.at + everyMs, since);
  if (copy && pause && nextAt > now && lateMs > Math.min(everyMs, graceMs.waiting))
    return {
      why: `, but the sync interval is ${spanOf(everyMs)}. Skep is syncing less often because the last sync paused containers for ${secondsText(pause.ms)}`,
      ways: [
        { text: 'sync it now', command: ['volume', 'standby', name, '--now'] },
        {
          text: 'accept the longer sync interval',
          command: ['volume', 'standby', name, '--every', `${Math.ceil((nextAt - copy.at) / 60_000)}m`],
        },
        poolFixFor(state, volume.home),
      ].filter((way) => way !== undefined),
    };
  if (lateMs <= Math.max(everyMs, graceMs.begun)) return undefined;

  return {
    why: '',
    ways: [{ text: 'see why the sync is delayed', command: ['volume', 'show', name], onlyReads: true }],
  };
}
