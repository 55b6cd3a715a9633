/** The flags that say how long a command watches an apply. */
import { type Command, Option } from '../command.ts';
import { parseDurationMs } from '../core/quantity.ts';

/** Each step has a deadline of its own in the cluster. Only a canary waits without one. */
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
