/** Describes a volume's jobs and standby copies for the CLI and the terminal UI. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { formatMb } from '../../base/core/text.ts';
import { calmSpan, roughSpan, spanOf } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { jobLabels, type VolumeJob } from '../../model/volume-job.ts';
import { isAutomatic, periodicSyncOf, protectionOf } from '../../model/volume-protection.ts';
import { syncIntervalMs } from '../../rules/failover.ts';
import { failoverText } from '../../rules/failover-setting.ts';
import { refreshAt, secondsText, standbyCopyOf } from '../../rules/standby.ts';

export function progressText({ progress, tries, cancelledBy }: VolumeJob): string {
  if (cancelledBy !== undefined) return 'cancelling';
  if (progress === undefined) return tries === undefined ? 'queued' : 'beginning';
  const mb = (progress.bytes ?? 0) / 2 ** 20;
  return mb < 1 ? progress.text : `${progress.text} (${formatMb(mb)} so far)`;
}

/** A scheduled sync of an existing standby copy, which lists do not announce. */
export const isRoutineSync = (volume: VolumeView): boolean =>
  volume.job?.kind === 'copy' && volume.job.by === undefined && standbyCopyOf(volume) !== undefined;

export function jobText({ job }: VolumeView): string {
  if (job === undefined) return '';
  return job.kind === 'move' ? `move to ${job.to}` : jobLabels[job.kind];
}

/** Describes the current job, or else the last move. Syncs and backups have their own lines. */
export function jobDetails(volume: VolumeView, now: Millis): string {
  const { job, ended } = volume;
  if (job !== undefined)
    return `${jobText(volume)}, running for ${calmSpan(now - job.since)}: ${progressText(job)}`;
  const move = ended?.['move'];
  if (move === undefined) return '';
  return `none. Last move, ${calmSpan(now - move.at)} ago: ${move.outcome === 'done' ? '' : 'did not complete: '}${move.text}`;
}

export function copyAge(volume: VolumeView, now: Millis): string {
  const copy = standbyCopyOf(volume);
  if (volume.mirror?.pairedWith !== undefined) return 'mirror';
  if (copy !== undefined) return copy.damage ? 'damaged' : roughSpan(now - copy.at);
  return volume.standby ? 'none' : '';
}

export function copyDetails(volume: VolumeView, now: Millis): string {
  const standby = periodicSyncOf(volume);
  if (standby === undefined) return '';

  const copy = standbyCopyOf(volume);
  const { pauseLimitMs, pause } = standby;
  const everyMs = Math.min(standby.everyMs, syncIntervalMs(volume.failover?.maxLossMs ?? Infinity));
  const stands =
    copy === undefined
      ? 'none yet'
      : `on ${copy.cellId}, ${copy.damage ? 'damaged' : `${calmSpan(now - copy.at)} old`}`;
  const inMs = refreshAt(volume, standby, copy?.epoch === volume.epoch && !copy.damage) - now;
  const next = inMs > 0 && volume.homeState !== 'away' ? `, next in ${calmSpan(inMs)}` : '';
  const paused = pause === undefined ? '' : `Last pause ${secondsText(pause.ms)}, limit`;
  return `${stands}. Every ${spanOf(everyMs)}${next}. ${paused || 'Pause limit'} ${secondsText(pauseLimitMs)}`;
}

export function protectionText(volume: VolumeView): string {
  const protection = protectionOf(volume);
  if (!isAutomatic(protection)) return '';

  const { failsOverTo, homeState } = volume;
  const { kind, failover } = protection;
  const setting = failoverText(failover, kind === 'mirror');
  if (failsOverTo !== undefined) return `${setting}. Ready to fail over to ${failsOverTo}`;
  if (failover.obstacle !== undefined) return `${setting}. Not ready: ${failover.obstacle.text}`;
  return `${setting}. ${homeState === 'away' ? 'In progress' : `Not ready until the ${kind === 'mirror' ? 'mirror' : 'standby copy'} is synced and checked`}`;
}
