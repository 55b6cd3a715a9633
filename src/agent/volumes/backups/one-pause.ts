/**
 * Captures volumes at a single point in time. Most data is copied while the containers run, which keeps their pause
 * short.
 */

import { longPauseText } from '../../../api/volumes/backup-asks.ts';
import { wayText } from '../../../base/core/advice.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { secondsText } from '../../../rules/standby.ts';
import type { Container } from '../../runtime.ts';
import { cannotFit } from '../core/copy-runs.ts';
import type { Listing } from '../core/listing.ts';
import type { LocalCopy } from '../directories.ts';
import { inAll } from '../nesting.ts';
import { type Paused, PauseTooLong, pidsOf } from '../pauses.ts';
import { whileThereIsRoom } from './room.ts';
import { type HomeVolume, type Work, withScratch } from './work.ts';

export interface SetCopy {
  readonly volume: HomeVolume;
  /** The ID of the newly created destination copy. */
  readonly to: string;
  /** Whether the copy shares its blocks with the volume. */
  readonly isSnapshot: boolean;
}

/** Copies the volumes and returns their listings as of the pause, or undefined if the pause reached its limit. */
export async function copyInOnePause(
  work: Work,
  copies: readonly SetCopy[],
  limitMs: number,
): Promise<Paused<Listing[]> | undefined> {
  const { folders } = work.cell.volumes;
  const running: LocalCopy[] = [];
  for (const { volume, to, isSnapshot } of copies)
    running.push(await folders.copyInPasses(volume.data, to, isSnapshot));
  const catchUp = async (signal: AbortSignal): Promise<void> => {
    for (const copy of running) await copy.catchUp(signal);
  };

  if (copies.every(({ isSnapshot }) => isSnapshot)) {
    work.report('taking a snapshot');
    await catchUp(work.signal);
  } else {
    work.report('making a local copy of the data');
    await whileThereIsRoom(work, 'the copy', catchUp);
  }

  const volumes = copies.map(({ volume }) => volume);
  return await inPause(work, volumes, limitMs, async (within, containers) => {
    const listings: Listing[] = [];
    for (const copy of running) listings.push(await copy.finish(pidsOf(containers), within));
    return listings;
  });
}

/**
 * Copies the volumes in one pause, passes their directories to `use` in order, then deletes the copies. Returns
 * undefined if the pause reached its limit.
 */
export function withCopies<T>(
  work: Work,
  volumes: readonly HomeVolume[],
  { limitMs, isSnapshot }: { readonly limitMs: number; readonly isSnapshot: boolean },
  use: (folders: readonly string[], paused: Paused<Listing[]>) => Promise<T>,
): Promise<T | undefined> {
  const copies: SetCopy[] = [];
  const withCopy = (volume: HomeVolume, next: () => Promise<T | undefined>) =>
    withScratch(work, volume, (to) => {
      copies.unshift({ volume, to, isSnapshot });
      return next();
    });
  return inAll(volumes, withCopy, async () => {
    const paused = await copyInOnePause(work, copies, limitMs);
    const folders = copies.map(({ to }) => work.cell.volumes.folders.pathOf(to));
    return paused && (await use(folders, paused));
  });
}

/** After this long, a pause may make other services fail their health checks. */
const longPauseMs = 1_000;

/** Runs `use` while the containers are paused. Returns undefined if the pause reached its limit. */
async function inPause<T>(
  work: Work,
  volumes: readonly HomeVolume[],
  limitMs: number,
  use: (signal: AbortSignal, containers: readonly Container[]) => Promise<T>,
): Promise<Paused<T> | undefined> {
  const { cell, signal, failedPausesMs } = work;
  const reportingLongPause: typeof use = async (within, containers) => {
    if (containers.length === 0) return await use(within, containers);
    const timer = cell.clock.after(longPauseMs, () => work.report(longPauseText));
    return await use(within, containers).finally(() => {
      timer.cancel();
      work.report('resuming containers');
    });
  };
  try {
    return await cell.volumes.whilePaused(
      volumes.map(({ id }) => id),
      { limitMs, signal },
      reportingLongPause,
    );
  } catch (error) {
    if (!(error instanceof PauseTooLong)) throw error;
    failedPausesMs.push(error.pausedMs);
    return undefined;
  }
}

export interface Passes<T> {
  /** Copies the data while the containers are still running. */
  live(): Promise<void>;
  /** Does any work for the final pass that can happen before the pause. */
  prepare(): Promise<void>;
  paused(signal: AbortSignal): Promise<T>;
}

/**
 * Runs live passes, then a final pass during a pause, which is the only consistent one. If that cannot stay within the
 * limit, returns how long it would need.
 */
export async function inPasses<T>(
  work: Work,
  volumes: readonly HomeVolume[],
  limitMs: number,
  passes: Passes<T>,
): Promise<Paused<T> | { readonly neededMs: number }> {
  const { clock } = work.cell;
  const timedPass = async (): Promise<number> => {
    const startedAt = clock.monotonic();
    await passes.live();
    return clock.monotonic() - startedAt;
  };
  const ids = volumes.map(({ id }) => id);

  let passMs = await timedPass();
  if (passMs > limitMs / 2) passMs = await timedPass();
  const tooSlow = { neededMs: Math.max(passMs, limitMs) };
  // The limit does not apply if there are no containers to pause.
  if (cannotFit(passMs, limitMs) && (await work.cell.volumes.isInUse(ids, work.signal))) return tooSlow;

  await passes.prepare();
  work.report('pausing containers to back up the most recent changes');
  return (await inPause(work, volumes, limitMs, (signal) => passes.paused(signal))) ?? tooSlow;
}

export const readingTooSlow = async (work: Work, limitMs: number, neededMs: number): Promise<SkepError> =>
  new SkepError(
    'Timeout',
    `containers may only be paused for ${limitMs / 1_000} s, which is too short: reading the changes takes about ${secondsText(neededMs)}`,
    { hint: await pauseHint(work) },
  );

export const pauseTooShort = async (work: Work, limitMs: number): Promise<SkepError> =>
  new SkepError('Timeout', `the pause reached its limit of ${limitMs / 1_000} s`, {
    hint: await pauseHint(work),
  });

async function pauseHint({ cell }: Work): Promise<string> {
  const fix = await cell.volumes.poolFix();
  return `increase --pause-limit, or choose a time with fewer writes${fix ? `, or ${wayText(fix)}` : ''}`;
}
