/** The flags that say how carefully instances are replaced. `skep update` and `skep rollback` share them. */

import { defaults } from '../../model/defaults.ts';
import { rolloutAtOnceMax } from '../../model/rollout.ts';
import { type Command, Option } from '../command.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, parseWhole } from '../core/quantity.ts';
import { noSnapshotOption, type SnapshotFlag, waiverOf } from './snapshot-flag.ts';
import { type UntilFlag, untilOption } from './until-flag.ts';

export interface PolicyFlags extends SnapshotFlag, UntilFlag {
  readonly message?: string;
  readonly maxParallel?: number;
  readonly timeout?: number;
  readonly healthyFor?: number;
  readonly watchFor?: number;
  readonly stopFirst?: boolean;
  readonly takeOver?: boolean;
  readonly deleteData?: boolean;
  readonly plan?: boolean;
  readonly detach?: boolean;
}

export function withPolicyFlags(command: Command, readyFlag = '--ready-within'): Command {
  const time = (name: string, text: string, byDefault: number): Option =>
    new Option(`${name} <duration>`, `${text} (default: ${formatDuration(byDefault)})`).argParser((value) =>
      parseDurationMs(name, value),
    );
  return command
    .optionsGroup('How to replace the instances:')
    .option('--message <text>', 'a note for the history')
    .option('--plan', 'show what would happen, and change nothing')
    .option(
      '--max-parallel <n>',
      'how many instances to replace at the same time (default: 1; a tenth of more than 10)',
      (text) => parseWhole('--max-parallel', text, 1, rolloutAtOnceMax),
    )
    .addOption(
      time(readyFlag, 'how long each replacement may take', defaults.updateTimeoutMs).formerly('--timeout'),
    )
    .addOption(
      time(
        '--healthy-for',
        'how long a new instance must be healthy before the next one',
        defaults.updateSteadyMs,
      ),
    )
    .addOption(
      time('--watch-for', 'how long to watch the new instances after the last one', defaults.updateWatchMs),
    )
    .option('--stop-first', 'let the only instance stop before the new one starts, if both have no room')
    .option('--delete-data', 'agree that the data in volumes of the image goes; else Skep asks')
    .addOption(noSnapshotOption())
    .option('--take-over', 'continue from what another update of this LRP has reached')
    .addOption(untilOption())
    .option('-d, --detach', 'return at once; the update continues');
}

/** The part of the request that these flags set. */
export function policyOf(flags: PolicyFlags) {
  const { message, maxParallel, timeout, healthyFor, watchFor } = flags;
  return {
    ...(message === undefined ? {} : { message }),
    ...(maxParallel === undefined ? {} : { atOnce: maxParallel }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout }),
    ...(healthyFor === undefined ? {} : { steadyMs: healthyFor }),
    ...(watchFor === undefined ? {} : { watchMs: watchFor }),
    ...(flags.stopFirst === true ? { stopFirst: true } : {}),
    ...(flags.takeOver === true ? { takeOver: true } : {}),
    ...waiverOf(flags),
  };
}
