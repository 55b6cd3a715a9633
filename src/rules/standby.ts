/** Standby copy rules: where a copy is placed, when a sync is due, and how a sync updates the record. */

import { exactBackoffMs } from '../base/core/backoff.ts';
import type { CellId } from '../model/ids.ts';
import type { DataSet, Volume } from '../model/volume.ts';
import type { Standby, StandbySetting } from '../model/volume-standby.ts';
import { syncIntervalMs } from './failover.ts';
import { retainedAfterSync } from './retained-copies.ts';

/** Applies the standby setting. `false` drops the copy. Returns the same object if nothing changes. */
export function withStandby(volume: Volume, setting: StandbySetting | false, now: number): Volume {
  const { standby, job, sets } = volume;
  if (setting === false) {
    if (!standby) return volume;
    const idle =
      job?.kind === 'move' ? {} : { spares: undefined, job: job?.kind === 'copy' ? undefined : job };
    return {
      ...volume,
      ...idle,
      standby: false,
      failover: undefined,
      mirror: undefined,
      fallback: undefined,
      sets: sets.filter(({ kind }) => kind !== 'standby'),
    };
  }

  const { everyMs, pauseLimitMs, cell } = setting;
  if (!standby) return { ...volume, standby: { everyMs, pauseLimitMs, cell, since: now } };
  if (standby.everyMs === everyMs && standby.pauseLimitMs === pauseLimitMs && standby.cell === cell)
    return volume;
  return { ...volume, standby: { ...standby, everyMs, pauseLimitMs, cell, failed: undefined } };
}

export const standbyCopyOf = ({ sets }: Pick<Volume, 'sets'>): DataSet | undefined =>
  sets.findLast(({ kind }) => kind === 'standby');

/** Formats a duration in seconds, such as `0.4 s` or `12 s`. */
export const secondsText = (ms: number): string =>
  `${ms < 9_950 ? (ms / 1_000).toFixed(1) : Math.round(ms / 1_000)} s`;

/** The wait between syncs as a multiple of the pause, so containers are paused at most 0.1% of the time. */
export const restFactor = 1_000;
const retryFirstMs = 10_000;

/** Whether a copy is missing most of its volume's data. Allows 1 MiB of slack for block rounding. */
export const isMuchSmaller = (copyBytes = Infinity, homeBytes = 0): boolean =>
  homeBytes > 2 * copyBytes + 2 ** 20;

/**
 * Returns the time at which the next sync is due.
 * @param isCopyInPlace the volume has a copy of its current data on an acceptable cell
 */
export function refreshAt(
  volume: Pick<Volume, 'sets' | 'ended' | 'spares' | 'bytes' | 'failover'>,
  standby: Standby,
  isCopyInPlace: boolean,
): number {
  const usualAt = restedRefreshAt(volume, standby, isCopyInPlace);
  const { failover, ended } = volume;
  if (failover === undefined) return usualAt;

  // The loss limit takes precedence over the cooldown after a pause.
  const everyMs = syncIntervalMs(failover.maxLossMs);
  const copy = standbyCopyOf(volume);
  const dueAt = isCopyInPlace && copy !== undefined && copy.id !== failover.staleCopy ? copy.at + everyMs : 0;
  const waitMs = exactBackoffMs({ firstMs: retryFirstMs, maxMs: everyMs }, standby.failed?.count ?? 1);
  return Math.min(usualAt, Math.max(dueAt, (ended?.['copy']?.at ?? 0) + waitMs));
}

function restedRefreshAt(...[volume, standby, isCopyInPlace]: Parameters<typeof refreshAt>): number {
  const { everyMs, pauseLimitMs, pause, failed } = standby;
  const copy = standbyCopyOf(volume);
  // The first copy may predate a database's initial files. Every later sync leaves a spare.
  const isFirst = volume.spares?.length === 0 && failed === undefined;
  const isOutgrown = isFirst && isMuchSmaller(copy?.bytes, volume.bytes);
  const due = isCopyInPlace && !isOutgrown ? (copy?.at ?? 0) + everyMs : 0;

  // A volume without a copy skips the cooldown, unless the pause itself is what fails.
  const rested =
    pause && !isFirst && (isCopyInPlace || (failed !== undefined && pause.ranOut === true))
      ? pause.at + restFactor * pause.ms
      : 0;
  const waitMs = exactBackoffMs({ firstMs: retryFirstMs, maxMs: everyMs }, failed?.count ?? 1);
  const last = volume.ended?.['copy'];
  // Every attempt reads the changed files, so a declined pause gets the same cooldown as a timed-out one.
  if (last !== undefined && failed?.expectedMs !== undefined)
    return Math.max(due, last.at + Math.max(waitMs, restFactor * pauseLimitMs));
  return Math.max(due, rested, last === undefined ? 0 : last.at + waitMs);
}

/**
 * Replaces the standby copy. Unless the old one is retained, the next sync to the same host reuses its files.
 * @param pausedMs undefined if the sync needed no pause. The last real pause then remains the basis for estimates
 */
export function withNewStandbyCopy(
  volume: Volume,
  copy: Omit<DataSet, 'kind'>,
  pausedMs: number | undefined,
  missingSamples = 0,
): Volume {
  const old = standbyCopyOf(volume);
  const retained = old && retainedAfterSync(volume, old, copy, missingSamples);
  const spares =
    old?.cellId === copy.cellId && !retained
      ? [{ id: old.id, cellId: old.cellId, baseline: old.baseline }]
      : [];
  const { pause } = volume.standby || {};
  const lastPause = pause?.ranOut ? undefined : pause;

  return {
    ...volume,
    sets: [
      ...volume.sets.filter(({ kind }) => kind !== 'standby'),
      ...(retained ? [retained] : []),
      { ...copy, kind: 'standby' },
    ],
    spares,
    bytes: copy.bytes,
    standby: volume.standby && {
      ...volume.standby,
      pause: pausedMs === undefined ? lastPause : { at: copy.at, ms: pausedMs },
      failed: undefined,
      ...(old?.cellId !== copy.cellId && { obstacle: undefined }),
      ...(copy.recoveryGroup !== undefined && { separation: undefined }),
    },
  };
}

export interface Candidate {
  readonly cellId: CellId;
  readonly zone: string;
  readonly freeMb: number;
}

/**
 * Ranks cells for the standby copy, best first. Moving a copy is expensive, so it stays put unless there is a good
 * reason.
 */
export function rankCells(
  volume: Volume,
  homeZone: string,
  cells: readonly Candidate[],
  preferred: readonly CellId[] = [],
): CellId[] {
  const { cell: wished, failed } = volume.standby || {};
  const current = standbyCopyOf(volume)?.cellId;
  const merits = ({ cellId, zone, freeMb }: Candidate): number[] =>
    [
      cellId === wished,
      failed?.cellId !== cellId || failed.count < 2,
      zone !== homeZone,
      cellId === current,
      volume.spares?.some((spare) => spare.cellId === cellId) === true,
      preferred.includes(cellId),
      freeMb,
    ].map(Number);
  const better = (a: Candidate, b: Candidate): number => {
    const [ofA, ofB] = [merits(a), merits(b)];
    const place = ofA.findIndex((merit, at) => merit !== ofB[at]);
    return place < 0 ? (a.cellId < b.cellId ? -1 : 1) : (ofB[place] ?? 0) - (ofA[place] ?? 0);
  };

  return cells
    .filter(({ cellId }) => cellId !== volume.home)
    .sort(better)
    .map(({ cellId }) => cellId);
}

/** Returns why an LRP cannot have standby copies, or undefined if it can. */
export function whyNoStandby(volumes: number, everyCell: boolean | undefined): string | undefined {
  if (volumes === 0) return 'does not mount any local volumes';
  return everyCell === true ? 'runs on every host, so there is no host to fail over to' : undefined;
}
