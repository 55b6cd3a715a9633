/** Runs commands from the manual on a server, and logs them with their output. */

import { eventually } from '../../kit/wait.ts';
import type { Row } from '../row.ts';
import { must, shell } from './rig.ts';

/** Returns the command's combined output. Throws on an unexpected exit status. */
export async function types(row: Row, command: string, status = 0): Promise<string> {
  const { code, stdout } = await shell('h1', `exec 2>&1; ${command}`, 600_000);
  const lines = stdout.replaceAll(row.prefix, 'APP').trimEnd().split('\n');
  row.say([`# ${command.replaceAll(row.prefix, 'APP')}`, ...lines].join(`\n${' '.repeat(16)}`));
  if (code !== status) throw new Error(`${command}: status ${code}: ${stdout.slice(-1_000)}`);
  return stdout;
}

/**
 * Captures a command's output up to its confirmation prompt, then reruns it with `--yes`. Returns the captured text.
 */
export async function decides(row: Row, command: string): Promise<string> {
  const question = await eventually(`${command} asks`, async () => {
    const { stdout } = await shell('h1', `exec 2>&1; ${command}`);
    if (!stdout.includes('Cannot prompt')) throw new Error(stdout);
    return stdout;
  });
  await types(row, `${command} --yes`);
  return question;
}

/** Removes a scenario's LRPs, and then its volumes. */
export async function clearAway(guids: readonly string[], volumes: readonly string[]): Promise<void> {
  for (const guid of guids) await must('h1', `skep rm ${guid} --yes`);
  for (const volume of volumes)
    await eventually(`${volume} is removed`, () => must('h1', `skep volume rm ${volume} --yes`));
}
