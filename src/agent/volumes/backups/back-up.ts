/** Backs up a group of this cell's volumes at a single point in time. */

import type { BackupPart as Ask, AskOf, Made } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { limit } from '../../limit.ts';
import { isWorthACopy } from '../core/copy-runs.ts';
import type { Listing } from '../core/listing.ts';
import type { Snapshot } from '../core/restic-text.ts';
import { inAll } from '../nesting.ts';
import type { Paused } from '../pauses.ts';
import { betweenCommands } from './between-commands.ts';
import { inPasses, pauseTooShort, readingTooSlow, withCopies } from './one-pause.ts';
import type { OpenRepository } from './ports.ts';
import { requireRoom } from './room.ts';
import { VolumeReader } from './volume-reader.ts';
import type { HomeVolume, Work } from './work.ts';

/** Returns undefined if the repository does not exist. */
export const snapshotsIfAny = (repository: OpenRepository): Promise<Snapshot[] | undefined> =>
  repository.snapshots().catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });

/** A volume with its open repository. */
export interface OpenPart {
  readonly ask: Ask;
  readonly repository: OpenRepository;
}

export type PauseLimits = Pick<AskOf<'backUp'>, 'pauseLimitMs' | 'lastResortMs'>;

/** Backs up all parts, or throws. The results are in the order of `parts`. */
export async function backUp(work: Work, parts: readonly OpenPart[], limits: PauseLimits): Promise<Made[]> {
  const readers: VolumeReader[] = [];
  for (const part of parts) readers.push(await openReader(work, part));

  const pausedMs = await inAll(
    readers,
    ({ ask, commandResults }, next) =>
      betweenCommands(work, ask, () => work.cell.volumes.using(ask.volume.data, next), commandResults),
    () => readTogether(work, readers, limits),
  );

  work.report('finishing the backup');
  const pauseMs = Math.round(Math.max(pausedMs, ...work.failedPausesMs));
  const made: Made[] = [];
  for (const reader of readers) {
    const backup = await reader.finish();
    const isLocal = await reader.repository.isLocal();
    const warnings = [...reader.commandResults.warnings, ...(await linkWarnings(work, reader.ask))];
    made.push({ backup: { ...backup, pauseMs }, isLocal, ...reader.commandResults, warnings });
  }
  return made;
}

async function linkWarnings({ cell, files, signal }: Work, { volume }: Ask): Promise<string[]> {
  const links = await files.oddLinks(cell.volumes.folders.pathOf(volume.data), signal);
  if (links.length === 0) return [];
  return [
    `restic before 0.16 corrupts symbolic links whose target is not valid UTF-8, such as ${links.join(', ')}`,
  ];
}

/** Checks that the data is here, and reads the repository. It creates one only if the server allows that. */
async function openReader(work: Work, { ask, repository }: OpenPart): Promise<VolumeReader> {
  await work.cell.volumes.dataPath(ask.volume);
  work.report('opening the repository');
  const known = await (ask.mayCreate ? snapshotsIfAny(repository) : repository.snapshots());
  if (known === undefined) await repository.create();
  return new VolumeReader(work, repository, ask, known ?? []);
}

/** Each restic process needs at least 60 MB. */
const readersAtOnce = 4;

/**
 * Reads all volumes as they were at one moment, and returns how long the pause took. If the cheapest way is too slow,
 * it tries a local copy, which needs the shortest pause. Without room for one, it reads in place again.
 */
async function readTogether(
  work: Work,
  readers: readonly VolumeReader[],
  limits: PauseLimits,
): Promise<number> {
  const { pauseLimitMs, lastResortMs = pauseLimitMs } = limits;
  const volumes = readers.map(({ ask }) => ask.volume);
  const turns = limit(readersAtOnce);
  // Wait for every restic process, so that none is still running when the pause ends or the next pass starts.
  const each = async (read: (reader: VolumeReader, place: number) => Promise<void>): Promise<void> => {
    const ends = await Promise.allSettled(
      readers.map((reader, place) => turns.run(() => read(reader, place), work.signal)),
    );
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  };
  const readCopies = async (folders: readonly string[], { result, at, pausedMs }: Paused<Listing[]>) => {
    await each((reader, place) => reader.readCopy(folders[place] ?? '', result[place] ?? new Map(), at));
    return pausedMs;
  };
  const fromCopies = async (limitMs: number, isSnapshot: boolean) => {
    await each((reader) => reader.flush());
    return await withCopies(work, volumes, { limitMs, isSnapshot }, readCopies).catch(unlessHostLacks);
  };
  const inPlace = (limitMs: number) =>
    inPasses(work, volumes, limitMs, {
      prepare: () => each((reader) => reader.prepare()),
      live: () => each((reader) => reader.readLive()),
      paused: (within) => each((reader) => reader.readPaused(within)),
    });

  const way = await chooseWay(work, volumes);
  const ofCopies = way === 'in place' ? undefined : await fromCopies(pauseLimitMs, way === 'snapshot');
  if (typeof ofCopies === 'number') return ofCopies;

  const first = await inPlace(pauseLimitMs);
  if ('pausedMs' in first) return first.pausedMs;

  const ofFallback = (await hasRoomForCopy(work, volumes))
    ? await fromCopies(lastResortMs, false)
    : 'impossible';
  if (typeof ofFallback === 'number') return ofFallback;
  if (ofFallback === undefined) throw await pauseTooShort(work, lastResortMs);

  const last = await inPlace(lastResortMs);
  if ('pausedMs' in last) return last.pausedMs;
  throw await readingTooSlow(work, lastResortMs, last.neededMs);
}

/** Ignores insufficient disk space or a missing rsync, because an in-place backup needs neither. */
function unlessHostLacks(error: unknown): 'impossible' {
  if (error instanceof SkepError && ['InsufficientResources', 'InvalidConfig'].includes(error.code))
    return 'impossible';
  throw error;
}

async function countFiles({ cell, files, signal }: Work, volumes: readonly HomeVolume[]) {
  const counts = [];
  for (const { data } of volumes) counts.push(await files.count(cell.volumes.folders.pathOf(data), signal));
  return counts;
}

async function hasRoomForCopy(work: Work, volumes: readonly HomeVolume[]): Promise<boolean> {
  const counts = await countFiles(work, volumes);
  const sum = (field: 'entries' | 'diskBytes') => counts.reduce((total, count) => total + count[field], 0);
  if (sum('entries') > (await work.cell.volumes.folders.disk()).freeInodes / 2) return false;
  return (await requireRoom(work, sum('diskBytes')).catch(unlessHostLacks)) !== 'impossible';
}

async function chooseWay(work: Work, volumes: readonly HomeVolume[]) {
  const { folders } = work.cell.volumes;
  const canSnapshot = await Promise.all(volumes.map(({ data }) => work.cell.volumes.canSnapshot(data)));
  if (canSnapshot.every(Boolean)) return 'snapshot';
  return isWorthACopy(await countFiles(work, volumes), await folders.disk()) ? 'copy' : 'in place';
}
