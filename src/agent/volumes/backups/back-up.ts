/** Makes one backup of a volume whose home this cell is. */

import type { AskOf, Made } from '../../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { commandHider } from '../../core/hide-options.ts';
import { backupsAmong, type Snapshot } from '../core/restic-text.ts';
import type { Paused } from '../pauses.ts';
import { runBackupCommand } from './command.ts';
import type { OpenRepository, Pass, PassOptions } from './ports.ts';
import { type BackupCell, inPasses, type Work, withSnapshot } from './work.ts';

type Ask = AskOf<'backUp'>;

/** Undefined: there is no repository. */
export const snapshotsIfAny = (repository: OpenRepository): Promise<Snapshot[] | undefined> =>
  repository.snapshots().catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });

export async function backUp(work: Work, repository: OpenRepository, ask: Ask): Promise<Made> {
  const { cell, signal } = work;
  await cell.volumes.dataPath(ask.volume);
  work.tell('opens the repository');
  const known = await (ask.mayCreate ? snapshotsIfAny(repository) : repository.snapshots());
  if (known === undefined) await repository.create();
  const run = (when: 'before' | 'after', until: AbortSignal): Promise<string | undefined> =>
    runCommand(work, ask, when, until).then(
      () => undefined,
      (error: unknown) => `the command ${when} the backup failed: ${messageOf(error)}`,
    );
  const disarm = await armAfter(work, ask);
  // An agent that stops leaves the command to the watchdog.
  const runAfter = () => run('after', cell.signal).finally(() => cell.signal.aborted || disarm?.());
  let paused: Paused<Pass>;
  try {
    const failure = await run('before', signal);
    if (failure !== undefined) throw new SkepError('Unavailable', failure);
    paused = await cell.volumes.using(ask.volume.data, () => read(work, repository, ask, known ?? []));
  } catch (error) {
    // It runs also when nobody waits any more, because it may have to undo what the first one did.
    const failure = await runAfter();
    throw failure === undefined ? error : new SkepError('Unavailable', `${messageOf(error)}; ${failure}`);
  }
  const afterFailure = await runAfter();
  work.tell('finishes the backup');
  await repository.finish(paused.result);
  const before = new Set(backupsAmong(known ?? []).map(({ id }) => id));
  const made = backupsAmong(await repository.snapshots()).find(
    ({ id, volume }) => volume === volumeText(ask.volume) && !before.has(id),
  );
  if (made === undefined) throw new SkepError('Unavailable', 'the repository does not list the new backup');
  const pauseMs = Math.round(Math.max(paused.pausedMs, ...work.failedPausesMs));
  const backup = { ...made, addedBytes: paused.result.addedBytes, pauseMs };
  return { backup, isLocal: await repository.isLocal(), afterFailure };
}

async function read(
  work: Work,
  repository: OpenRepository,
  ask: Ask,
  known: readonly Snapshot[],
): Promise<Paused<Pass>> {
  const { cell, files, signal } = work;
  const { volume, pauseLimitMs, writers } = ask;
  let addedBytes = 0;
  const pass = async (
    folder: string,
    source: string,
    options: Pick<PassOptions, 'of' | 'parent' | 'signal'>,
    syncedAt = 0,
  ) => {
    const notes = { volume: volumeText(volume), writers, source, syncedAt };
    const onProgress = (percent: number): void => {
      if (options.of !== 'paused') work.tell(`has read ${percent} %`);
    };
    const made = await repository.pass(folder, { ...options, notes, onProgress });
    addedBytes += made.addedBytes;
    return { ...made, addedBytes };
  };
  const lastOf = (wanted: string) => known.find(({ source }) => source === wanted);
  const folder = cell.volumes.folders.pathOf(volume.data);
  const copied = `${volume.data}:copy`;
  // In a snapshot restic can compare only sizes and mtimes. Where those may lie, it reads everything.
  let trusted = lastOf(copied);
  const ofCopy = await withSnapshot(
    work,
    volume,
    pauseLimitMs,
    async (snapshot, paused) => ({
      ...paused,
      result: await pass(snapshot, copied, { of: { copy: paused.at }, parent: trusted?.id, signal }),
    }),
    async (within) => {
      if (trusted !== undefined && (await files.hidesChanges(folder, trusted.at, within)))
        trusted = undefined;
    },
  );
  if (ofCopy !== undefined) return ofCopy;

  let parent: Pick<Snapshot, 'id' | 'syncedAt'> | undefined = lastOf(volume.data);
  let syncedAt = 0;
  const prepare = async (): Promise<void> => {
    if (parent !== undefined) await files.markWritten(folder, parent.syncedAt, signal);
    syncedAt = await files.flush(folder, signal);
  };
  return await inPasses(work, volume, pauseLimitMs, {
    prepare,
    async live() {
      await prepare();
      const { id } = await pass(folder, volume.data, { of: 'live', parent: parent?.id, signal }, syncedAt);
      parent = { id, syncedAt };
    },
    paused: (within) =>
      pass(folder, volume.data, { of: 'paused', parent: parent?.id, signal: within }, syncedAt),
  });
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
