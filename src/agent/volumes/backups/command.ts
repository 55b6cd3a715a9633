/** Runs the command before or after a backup in a container. */

import { type Clock, withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { strictShellArgs } from '../../../model/pipeline.ts';
import type { EnvVar } from '../../../model/workload.ts';
import type { Runtime } from '../../runtime.ts';

/** Set to the volume's ID in the command's environment, so that the watchdog can find an orphaned command. */
export const backupVariable = 'SKEP_BACKUP_OF';
export const deadlineMs = 3_600_000;
const outputMaxChars = 4_096;

/** The command is killed when the signal aborts. */
export function runBackupCommand(
  { runtime, clock }: { readonly runtime: Pick<Runtime, 'exec'>; readonly clock: Clock },
  containerId: string,
  {
    command,
    volumeId,
    env = [],
  }: { readonly command: string; readonly volumeId: string; readonly env?: EnvVar[] },
  signal: AbortSignal,
): Promise<{ readonly status: number | undefined; readonly output: string }> {
  const late = () => new SkepError('Timeout', 'timed out after 1 hour');
  return withDeadline(clock, deadlineMs, signal, late, async (within) => {
    const process = await runtime.exec(containerId, {
      args: ['sh', ...strictShellArgs(command)],
      env: [{ name: backupVariable, value: volumeId }, ...env],
      tty: false,
      stdin: false,
      signal: within,
    });
    let output = '';
    for await (const { data } of process.output)
      output = `${output}${Buffer.from(data).toString()}`.slice(-outputMaxChars);
    return { status: await process.exitCode, output };
  });
}
