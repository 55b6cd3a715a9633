/** Flags that control how long a command waits for a deployment. */

import { parseDurationMs } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';

/** The cluster enforces its own deadline on each step, except for a waiting canary. */
export const applyTimeoutMs = 2 * 3_600_000;

export const withFollowFlags = (command: Command): Command =>
  command
    .option('-d, --detach', 'return immediately and continue in the background')
    .addOption(
      new Option(
        '--timeout <duration>',
        'how long to wait (default: 2h); the operation continues after a timeout',
      ).argParser((text) => parseDurationMs('--timeout', text)),
    );
