/** Turns what a mirror's hosts report into its record, and into the reason why it could not fail over. */

import type { FollowerStatus, PrimaryStatus } from '../../../api/mirror/protocol.ts';
import { exactSpan } from '../../../base/core/words.ts';
import { imageToRun } from '../../../model/image-name.ts';
import type { Volume } from '../../../model/volume.ts';
import type { FailoverObstacle } from '../../../model/volume-failover.ts';
import {
  type Mirror,
  type MirrorFollower,
  pairedFollower,
  withFollowersRetired,
} from '../../../model/volume-mirror.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { allowsFallback } from '../../../rules/mirror-fallback.ts';
import { activeRollout } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { lrpsMounting, mountersOf } from '../../../store/core/volumes.ts';
import { unfenceableOn } from '../../mounts/fencing.ts';
import { copiesHint, databaseService, notMirroredIn, whyAbsent, whyDisqualified } from './eligibility.ts';

/** The maximum acceptable replay lag, since a failover must first replay the backlog. */
export const replayLagMaxMb = 1_024;
/** Limits how often a busy database changes its record. */
export const markEveryMs = 15_000;

export interface MirrorReports {
  readonly primary: PrimaryStatus;
  /** By follower ID. A host that is down has no entry. */
  readonly followers: ReadonlyMap<string, FollowerStatus>;
}

export function whyUnsupported(
  state: ClusterState,
  volume: Volume,
  primary: PrimaryStatus,
): string | undefined {
  if (primary.state === 'absent') return whyAbsent(primary);

  return unfenceableOn(state, volume)[0] ?? whyDisqualified(volume, lrpsMounting(state, [volume]), primary);
}

export function isBeingDeployed(state: ClusterState, volume: Volume): boolean {
  const service = databaseService(state, volume);
  const apply = state.applications.get(volume.domain)?.value.apply;
  if (apply !== undefined && apply.endedAt === undefined) return true;
  return service !== undefined && activeRollout(state, service.guid) !== undefined;
}

export const writingTask = (state: ClusterState, volume: Volume): string | undefined =>
  mountersOf(state, volume).find(({ instance, readOnly }) => instance === undefined && !readOnly)?.guid;

/** Followers run the service's current image, so an update reaches them first. */
export function withService(state: ClusterState, volume: Volume, mirror: Mirror): Mirror {
  const service = databaseService(state, volume);
  if (service === undefined) return { ...mirror, isUnused: true };
  return {
    ...mirror,
    isUnused: undefined,
    container: { image: imageToRun(service), memoryMb: service.memoryMb },
  };
}

/** Rounds the lag up to a power of four, which avoids most writes to the store. */
function roundedLagMb(bytes: number): number {
  let mb = 1;
  while (mb * 2 ** 20 <= bytes) mb *= 4;
  return mb;
}

/** What rules out a follower. */
export function findingsOn({ id }: MirrorFollower, { primary, followers }: MirrorReports) {
  const { isAltered, isAhead } = followers.get(id) ?? {};
  return { isAltered, isAhead: isAhead || primary.streams?.some((one) => one.id === id && one.lagBytes < 0) };
}

function latestMark(
  { id, mark }: MirrorFollower,
  { state, marks }: PrimaryStatus,
  now: number,
): MirrorFollower['mark'] {
  const reported = marks?.[id];
  const isDue = mark === undefined || state !== 'running' || Math.abs(now - mark.savedAt) >= markEveryMs;
  return isDue && reported && reported.lsn > (mark?.lsn ?? 0) ? { ...reported, savedAt: now } : mark;
}

export function withReports(
  state: ClusterState,
  volume: Volume,
  stored: Mirror,
  reports: MirrorReports,
  now: number,
): Mirror {
  const { primary } = reports;
  const { database = stored.database, certificate, streams } = primary;
  const isSameData =
    database?.systemId === stored.database?.systemId && database?.subpath === stored.database?.subpath;
  const isUsable =
    isSameData && primary.state !== 'unprepared' && whyUnsupported(state, volume, primary) === undefined;
  const mirror = isUsable || stored.followers.length === 0 ? stored : withFollowersRetired(stored, now);

  const address = volume.home && state.cells.get(volume.home)?.value.address;
  const lagBytes = streams?.find(({ id }) => id === mirror.pairedWith)?.lagBytes;
  const isSettled = mirror.followers.at(-1)?.id === mirror.pairedWith;
  return {
    ...withService(state, volume, mirror),
    retired: mirror.retired && !isSameData ? { ...mirror.retired, isLastCopy: true } : mirror.retired,
    database,
    mayFallBack: stored.followers.length > 0 || stored.mayFallBack,
    hasRestarted: primary.state === 'running' ? undefined : mirror.hasRestarted,
    primary: address && certificate ? { address, certificate } : mirror.primary,

    followers: mirror.followers.slice(isSettled ? -1 : 0).map((one) => ({
      ...one,
      certificate: reports.followers.get(one.id)?.certificate ?? one.certificate,
      mark: latestMark(one, primary, now),
    })),
    lagMb: lagBytes === undefined ? undefined : roundedLagMb(lagBytes),
    notMirrored: primary.database ? notMirroredIn(primary) : mirror.notMirrored,
    unreadableFile: primary.database ? primary.unreadableFile : mirror.unreadableFile,
    outage: primary.outage,
  };
}

/**
 * Undefined if the mirror has every commit and could be sealed promptly.
 * @param isSilent the server has been unresponsive for longer than a restart takes
 */
export function mirrorObstacle(
  state: ClusterState,
  volume: Volume,
  reports: MirrorReports,
  isSilent: boolean,
): FailoverObstacle | undefined {
  const { primary } = reports;
  const { mirror } = volume;
  const unsupported = whyUnsupported(state, volume, primary);
  if (unsupported !== undefined)
    return { text: unsupported, hint: unsupportedHint(state, volume, unsupported) };

  const paired = pairedFollower(mirror);
  const ofServer =
    paired && primary.state !== 'running' && !isSilent ? undefined : serverObstacle(state, volume, primary);
  if (ofServer !== undefined) return ofServer;

  const follower = paired ?? mirror?.followers.at(-1);
  if (follower === undefined)
    return {
      text: 'no other host can store the mirror',
      hint: 'add or undrain a host with the same CPU architecture',
    };

  const report = reports.followers.get(follower.id);
  const hint = `for details: skep host show ${follower.cellId}`;
  const about = (text: string) => `the mirror on ${follower.cellId} ${text}`;
  if (report === undefined) return { text: about('is unreachable'), hint };
  if (paired === undefined || report.phase === 'cloning' || report.isDown)
    return { text: about(progressOf(report)), hint: report.error ? hint : waitHint(volume) };
  if ((mirror?.lagMb ?? 0) > replayLagMaxMb) return { text: about('is replaying changes too slowly'), hint };

  const isOutdated = primary.configHash !== undefined && report.configHash !== primary.configHash;
  return isOutdated && report.error ? { text: about(progressOf(report)), hint } : undefined;
}

function unsupportedHint(state: ClusterState, volume: Volume, reason: string): string {
  const { failover, mirror } = volume;
  if (!failover || !allowsFallback(failover) || unfenceableOn(state, volume).includes(reason))
    return copiesHint(volume);
  if (mirror?.mayFallBack) return `Skep will switch to periodic copies; ${waitHint(volume)}`;
  return `to switch to periodic copies, run 'skep up' or 'skep volume failover ${volumeText(volume)} ${exactSpan(failover.maxLossMs)}'`;
}

export const configObstacle = (error: string): FailoverObstacle => ({
  text: `PostgreSQL's configuration has an error, so it may not start again: ${error}`,
  hint: 'fix the file. The database does not need a restart',
});

const waitHint = (volume: Volume): string => `to follow its progress: skep volume show ${volumeText(volume)}`;

export function progressOf({ phase, percent, error }: FollowerStatus): string {
  // The tunnel closes connections while the primary is restarting or unreachable.
  if (error?.includes('server closed the connection')) return 'cannot connect to the primary database';
  if (error !== undefined) return `is failing: ${error}`;
  if (phase === 'sealed') return 'has to be rebuilt';
  return phase === 'cloning' ? `is being built (${percent ?? 0}%)` : 'is catching up';
}

function serverObstacle(
  state: ClusterState,
  volume: Volume,
  primary: PrimaryStatus,
): FailoverObstacle | undefined {
  const service = databaseService(state, volume)?.guid;
  const hint =
    service === undefined ? 'start a service that uses the volume' : `for details: skep why ${service}`;
  if (primary.state === 'stopped') return { text: 'PostgreSQL is not running', hint };
  if (primary.state === 'unresponsive')
    return { text: `Skep cannot query PostgreSQL: ${primary.reason}`, hint };
  if (primary.state === 'unprepared')
    return {
      text: 'PostgreSQL has not restarted with its replication settings yet',
      hint: `if this persists, check service networking with 'skep doctor', then run: skep restart ${service}`,
    };
  if (primary.configError !== undefined) return configObstacle(primary.configError);
  if (primary.reason !== undefined) return { text: primary.reason, hint: copiesHint(volume) };

  const task = writingTask(state, volume);
  if (task === undefined) return undefined;
  return {
    text: `task ${task} has write access to the volume`,
    hint: 'Skep rebuilds the mirror when the task finishes',
  };
}
