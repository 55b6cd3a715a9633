/** Makes one backup of each of some volumes whose home this cell is. All of them hold the same moment. */

import type { BackupPart as Ask, Made } from '../../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { commandHider } from '../../core/hide-options.ts';
import { limit } from '../../limit.ts';
import { inAll } from '../copy-sender.ts';
import { isWorthACopy } from '../core/copy-runs.ts';
import type { Listing } from '../core/listing.ts';
import type { Snapshot } from '../core/restic-text.ts';
import type { Paused } from '../pauses.ts';
import { runBackupCommand } from './command.ts';
import { inPasses, withCopies } from './one-pause.ts';
import type { OpenRepository } from './ports.ts';
import { VolumeReader } from './volume-reader.ts';
import type { BackupCell, HomeVolume, Work } from './work.ts';

/** Undefined: there is no repository. */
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

/** Either all volumes get a backup, or this throws. The answers have the order of the parts. */
export async function backUp(work: Work, parts: readonly OpenPart[], pauseLimitMs: number): Promise<Made[]> {
  const { cell } = work;
  const readers: VolumeReader[] = [];
  for (const { ask, repository } of parts) {
    await cell.volumes.dataPath(ask.volume);
    work.tell('opens the repository');
    const known = await (ask.mayCreate ? snapshotsIfAny(repository) : repository.snapshots());
    if (known === undefined) await repository.create();
    readers.push(new VolumeReader(work, repository, ask, known ?? []));
  }
  const afterFailures = new Map<Ask, string | undefined>();
  const pausedMs = await inAll(
    parts,
    ({ ask }, next) =>
      betweenCommands(
        work,
        ask,
        () => cell.volumes.using(ask.volume.data, next),
        (failure) => afterFailures.set(ask, failure),
      ),
    () => readTogether(work, readers, pauseLimitMs),
  );
  work.tell('finishes the backup');
  const pauseMs = Math.round(Math.max(pausedMs, ...work.failedPausesMs));
  const made: Made[] = [];
  for (const reader of readers) {
    const [backup, isLocal] = [await reader.finish(), await reader.repository.isLocal()];
    made.push({ backup: { ...backup, pauseMs }, isLocal, afterFailure: afterFailures.get(reader.ask) });
  }
  return made;
}

/** @param onAfter learns why the command after a good backup has failed */
async function betweenCommands<T>(
  work: Work,
  ask: Ask,
  read: () => Promise<T>,
  onAfter: (failure: string | undefined) => void,
): Promise<T> {
  const { cell, signal } = work;
  const run = (when: 'before' | 'after', until: AbortSignal): Promise<string | undefined> =>
    runCommand(work, ask, when, until).then(
      () => undefined,
      (error: unknown) => `the command ${when} the backup failed: ${messageOf(error)}`,
    );
  const disarm = await armAfter(work, ask);
  // An agent that stops leaves the command to the watchdog.
  const runAfter = () => run('after', cell.signal).finally(() => cell.signal.aborted || disarm?.());
  let result: T;
  try {
    const failure = await run('before', signal);
    if (failure !== undefined) throw new SkepError('Unavailable', failure);
    result = await read();
  } catch (error) {
    // It runs also when nobody waits any more, because it may have to undo what the first one did.
    const failure = await runAfter();
    throw failure === undefined ? error : new SkepError('Unavailable', `${messageOf(error)}; ${failure}`);
  }
  onAfter(await runAfter());
  return result;
}

/** Each restic needs 60 MB and more. */
const readersAtOnce = 4;

/** Returns how long the pause took. */
async function readTogether(work: Work, readers: readonly VolumeReader[], limitMs: number): Promise<number> {
  const volumes = readers.map(({ ask }) => ask.volume);
  const turns = limit(readersAtOnce);
  // No restic may still run when the pause ends, or when the next pass begins.
  const each = async (read: (reader: VolumeReader, place: number) => Promise<void>): Promise<void> => {
    const ends = await Promise.allSettled(
      readers.map((one, place) => turns.run(() => read(one, place), work.signal)),
    );
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  };
  const readCopies = async (folders: readonly string[], { result, at, pausedMs }: Paused<Listing[]>) => {
    await each((one, place) => one.readCopy(folders[place] ?? '', result[place] ?? new Map(), at));
    return pausedMs;
  };
  const way = await chooseWay(work, volumes);
  if (way !== 'in place') {
    const how = { limitMs, isSnapshot: way === 'snapshot' };
    const ofCopies = await withCopies(work, volumes, how, readCopies).catch(unlessHostLacks);
    if (ofCopies !== undefined) return ofCopies;
  }
  const { pausedMs } = await inPasses(work, volumes, limitMs, {
    prepare: () => each((one) => one.prepare()),
    live: () => each((one) => one.readLive()),
    paused: (within) => each((one) => one.readPaused(within)),
  });
  return pausedMs;
}

/** A backup in place needs neither room nor rsync. */
function unlessHostLacks(error: unknown): undefined {
  if (error instanceof SkepError && ['InsufficientResources', 'InvalidConfig'].includes(error.code))
    return undefined;
  throw error;
}

async function chooseWay({ cell, files, signal }: Work, volumes: readonly HomeVolume[]) {
  const { folders } = cell.volumes;
  const canSnapshot = await Promise.all(volumes.map(({ data }) => cell.volumes.canSnapshot(data)));
  if (canSnapshot.every(Boolean)) return 'snapshot';
  const counts = [];
  for (const { data } of volumes) counts.push(await files.count(folders.pathOf(data), signal));
  return isWorthACopy(counts, await folders.disk()) ? 'copy' : 'in place';
}

async function runCommand(work: Work, ask: Ask, when: 'before' | 'after', signal: AbortSignal) {
  const { cell } = work;
  const { volume, commands } = ask;
  const command = commands?.[when];
  if (commands === undefined || !command) return;
  work.tell(`runs the command ${when} the backup`);
  const id = await containerOf(cell, ask, signal);
  if (id === undefined) throw new SkepError('NotRunning', 'its instance no longer runs');
  const { status, output } = await runBackupCommand(cell, id, { command, volumeId: volume.id }, signal);
  const words = commandHider(command)(cell.secrets.hider(commands.instanceGuid)(output))
    .trim()
    .split('\n')
    .slice(-2)
    .join(' ')
    .slice(-300);
  if (status !== 0)
    throw new SkepError('Unavailable', `status ${status ?? 'unknown'}${words && `: ${words}`}`);
}

async function armAfter({ cell, signal }: Work, ask: Ask): Promise<(() => void) | undefined> {
  const command = ask.commands?.after;
  const id = command && (await containerOf(cell, ask, signal));
  if (!command || !id) return undefined;
  const duty = { kind: 'after', containerIds: [id], volumeId: ask.volume.id, command } as const;
  return await cell.volumes.watchdog?.arm(duty, signal);
}

async function containerOf({ volumes }: BackupCell, { volume, commands }: Ask, signal: AbortSignal) {
  const containers = await volumes.mounting(volume.id, signal);
  return containers.find(
    ({ identity }) =>
      identity.instanceGuid === commands?.instanceGuid && identity.sidecar === commands.sidecar,
  )?.id;
}
