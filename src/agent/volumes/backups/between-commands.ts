/** Runs the user's commands `--before` and `--after` around a backup. */

import type { BackupPart as Ask } from '../../../api/volumes/backup-asks.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { commandHider } from '../../core/hide-options.ts';
import { runBackupCommand } from './command.ts';
import type { BackupCell, Work } from './work.ts';

/**
 * Reads between the two commands. The second one runs after every failure too, because it may have to undo the first.
 *
 * @param onAfter learns why the command after a good backup has failed
 */
export async function betweenCommands<T>(
  work: Work,
  ask: Ask,
  read: () => Promise<T>,
  onAfter: (failure: string | undefined) => void,
): Promise<T> {
  const { cell, signal } = work;
  const run = (when: 'before' | 'after', until: AbortSignal): Promise<string | undefined> =>
    runCommand(work, ask, when, until).then(
      () => undefined,
      (error: unknown) => `the --${when} backup command failed: ${messageOf(error)}`,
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
    const failure = await runAfter();
    throw failure === undefined ? error : new SkepError('Unavailable', `${messageOf(error)}; ${failure}`);
  }

  onAfter(await runAfter());
  return result;
}

async function runCommand(work: Work, ask: Ask, when: 'before' | 'after', signal: AbortSignal) {
  const { cell } = work;
  const { volume, commands } = ask;
  const command = commands?.[when];
  if (commands === undefined || !command) return;

  work.report(`running the --${when} command`);
  const id = await findContainer(cell, ask, signal);
  if (id === undefined) throw new SkepError('NotRunning', 'the instance is no longer running');
  const { status, output } = await runBackupCommand(cell, id, { command, volumeId: volume.id }, signal);
  if (status === 0) return;

  const withoutSecrets = commandHider(command)(cell.secrets.hider(commands.instanceGuid)(output));
  const lastLines = withoutSecrets.trim().split('\n').slice(-2).join(' ').slice(-300);
  throw new SkepError('Unavailable', `exit status ${status ?? 'unknown'}${lastLines && `: ${lastLines}`}`);
}

/** Asks the watchdog to run the command after the backup if the agent dies. Returns the function that cancels this. */
async function armAfter({ cell, signal }: Work, ask: Ask): Promise<(() => void) | undefined> {
  const command = ask.commands?.after;
  const id = command && (await findContainer(cell, ask, signal));
  if (!command || !id) return undefined;
  const duty = { kind: 'after', containerIds: [id], volumeId: ask.volume.id, command } as const;
  return await cell.volumes.watchdog?.arm(duty, signal);
}

async function findContainer({ volumes }: BackupCell, { volume, commands }: Ask, signal: AbortSignal) {
  const containers = await volumes.mounting(volume.id, signal);
  return containers.find(
    ({ identity }) =>
      identity.instanceGuid === commands?.instanceGuid && identity.sidecar === commands.sidecar,
  )?.id;
}
