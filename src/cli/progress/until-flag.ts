/** `--until`: whether a command waits through the monitoring period for new instances. */

import { formatDuration } from '../core/format.ts';
import { Option } from '../parsing/command.ts';
import { type Cli, isMachineOutput } from '../session/cli.ts';
import { mayAsk } from '../session/prompt.ts';

const choices = ['healthy', 'watched'] as const;

export interface UntilFlag {
  readonly until?: (typeof choices)[number] | undefined;
}

export const untilOption = (): Option =>
  new Option(
    '--until <state>',
    'wait until all new instances are healthy (default in a terminal), or until the monitoring period ends (default otherwise)',
  )
    .choices(choices)
    .conflicts('detach');

/**
 * Scripts need an exit status that covers the monitoring period. Also checks `CI`, since some CI jobs have a terminal.
 */
export function skipsWatch(cli: Cli, { until }: UntilFlag): boolean {
  if (until !== undefined) return until === 'healthy';
  return mayAsk(cli) && cli.io.stdout.isTTY === true && !isMachineOutput(cli) && !cli.io.env['CI'];
}

export function reportWatchPeriod(cli: Cli, until: number, howToWatch: string): void {
  const left = Math.max(1, Math.round((until - cli.io.clock.now()) / 1_000)) * 1_000;
  cli.note(
    `The cluster will monitor the new instances for ${formatDuration(left)}. To follow the update: ${howToWatch}`,
  );
  cli.note("If a new instance fails, Skep reports it in 'skep status' and sends an alert.");
}
