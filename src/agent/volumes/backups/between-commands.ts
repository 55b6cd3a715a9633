/** Runs the user's commands `--before` and `--after` around a backup. */

import type { BackupPart as Ask, Made } from '../../../api/volumes/backup-asks.ts';
import { requirePassIn } from '../../../api/volumes/dump-commands.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { hasPipeline, hidesFailures, noPipefailMark } from '../../../model/pipeline.ts';
import { commandHider } from '../../core/hide-options.ts';
import { runBackupCommand } from './command.ts';
import type { BackupCell, Work } from './work.ts';

/** Filled in as the commands run. */
export interface CommandResults extends Pick<Made, 'afterFailure' | 'dumpFailure'> {
  readonly warnings: string[];
}

/**
 * Runs `read` between the two commands. `--after` runs even on failure, because it may have to undo `--before`.
 *
 * If a `--before` pipeline fails, the files are still read and the backup is partial.
 */
export async function betweenCommands<T>(
  work: Work,
  ask: Ask,
  read: () => Promise<T>,
  results: CommandResults,
): Promise<T> {
  const { cell, signal } = work;
  const run = (when: 'before' | 'after', until: AbortSignal): Promise<string | undefined> =>
    runCommand(work, ask, when, until).then(
      (warning) => {
        if (warning !== undefined) results.warnings.push(warning);
        return undefined;
      },
      (error: unknown) => `the --${when} backup command failed: ${messageOf(error)}`,
    );
  const disarm = await armAfter(work, ask);
  // An agent that stops leaves the command to the watchdog.
  const runAfter = () => run('after', cell.signal).finally(() => cell.signal.aborted || disarm?.());

  let result: T;
  try {
    const failure = await run('before', signal);
    if (failure !== undefined && !hasPipeline(ask.commands?.before ?? ''))
      throw new SkepError('Unavailable', failure);
    results.dumpFailure = failure;
    result = await read();
  } catch (error) {
    const failure = await runAfter();
    throw failure === undefined ? error : new SkepError('Unavailable', `${messageOf(error)}; ${failure}`);
  }

  results.afterFailure = await runAfter();
  return result;
}

/** Returns a warning if the command's success proves little. */
async function runCommand(work: Work, ask: Ask, when: 'before' | 'after', signal: AbortSignal) {
  const { cell } = work;
  const { volume, commands } = ask;
  const command = commands?.[when];
  if (commands === undefined || !command) return undefined;

  work.report(`running the --${when} command`);
  const id = await findContainer(cell, ask, signal);
  if (id === undefined) throw new SkepError('NotRunning', 'the instance is no longer running');
  const env = await redisLogin(work, commands, command);
  const { status, output } = await runBackupCommand(cell, id, { command, volumeId: volume.id, env }, signal);
  // redis-cli exits with 0 when the server refuses a command.
  if (status === 0 && redisClient.test(command) && /^(\(error\) )?NOAUTH /m.test(output))
    throw new SkepError('Unavailable', 'Redis requires a password. Set REDISCLI_AUTH in the command');
  if (status === 0 && output.includes(noPipefailMark))
    return `the container's shell does not support pipefail, so Skep cannot detect a failure inside the --${when} pipeline. Avoid the pipe, or add bash to the image`;
  if (status === 0)
    return hidesFailures(command)
      ? `Skep sees only the last exit status of the --${when} command. Join its steps with &&, and set pipefail in nested shells`
      : undefined;

  const withoutSecrets = commandHider(command)(cell.secrets.hider(commands.instanceGuid)(output));
  const lastLines = withoutSecrets.trim().split('\n').slice(-2).join(' ').slice(-300);
  throw new SkepError('Unavailable', `exit status ${status ?? 'unknown'}${lastLines && `: ${lastLines}`}`);
}

const redisClient = /\b(redis|valkey)-cli\b/;

/** Redis hides its command line, so a hook cannot read the `--requirepass` password from it. */
async function redisLogin({ cell, signal }: Work, where: NonNullable<Ask['commands']>, command: string) {
  if (!redisClient.test(command)) return [];
  const value = requirePassIn(await cell.secrets.argsOf(where.instanceGuid, where.sidecar, signal));
  return value === undefined ? [] : [{ name: 'REDISCLI_AUTH', value }];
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
