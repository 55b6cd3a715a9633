/** The rollout policy flags shared by `skep update` and `skep rollback`. */

import { defaults } from '../../model/defaults.ts';
import { rolloutAtOnceMax } from '../../model/rollout.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, parseWhole } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';
import { noSnapshotOption, type SnapshotFlag } from '../parsing/snapshot-flag.ts';
import { type UntilFlag, untilOption } from './until-flag.ts';

export interface PolicyFlags extends SnapshotFlag, UntilFlag {
  readonly message?: string;
  readonly maxParallel?: number;
  readonly readyWithin?: number;
  /** What `skep rollback` calls `readyWithin`. */
  readonly timeout?: number;
  readonly healthyFor?: number;
  readonly watchFor?: number;
  readonly stopFirst?: boolean;
  readonly onFailure?: 'rollback' | 'pause';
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
    .optionsGroup('Rollout:')
    .option('--message <text>', 'message to record in the update history')
    .option('--plan', 'preview the changes without applying them')
    .option(
      '--max-parallel <n>',
      'number of instances to replace at once (default: 1, or 10% if there are more than 10)',
      (text) => parseWhole('--max-parallel', text, 1, rolloutAtOnceMax),
    )
    .addOption(time(readyFlag, 'time limit for replacing each instance', defaults.updateTimeoutMs))
    .addOption(
      time(
        '--healthy-for',
        'how long a new instance must stay healthy before the next is replaced',
        defaults.updateSteadyMs,
      ),
    )
    .addOption(
      time(
        '--watch-for',
        'how long to monitor the service for failures after the last instance is replaced',
        defaults.updateWatchMs,
      ),
    )
    .option(
      '--stop-first',
      "allow a service's only instance to stop before its replacement starts, if there is no capacity for both",
    )
    .addOption(
      new Option(
        '--on-failure <action>',
        'rollback or pause (default: roll back, unless the new image may have changed data)',
      ).choices(['rollback', 'pause']),
    )
    .option('--delete-data', 'discard data in anonymous volumes without prompting')
    .addOption(noSnapshotOption())
    .option('--take-over', 'supersede an update in progress without rolling it back first')
    .addOption(untilOption())
    .option('-d, --detach', 'return immediately and continue in the background');
}

/** The part of the request that these flags set. */
export function policyOf(flags: PolicyFlags) {
  const { message, maxParallel, timeout = flags.readyWithin, healthyFor, watchFor } = flags;
  return {
    ...(message === undefined ? {} : { message }),
    ...(maxParallel === undefined ? {} : { atOnce: maxParallel }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout }),
    ...(healthyFor === undefined ? {} : { steadyMs: healthyFor }),
    ...(watchFor === undefined ? {} : { watchMs: watchFor }),
    ...(flags.stopFirst === true ? { stopFirst: true } : {}),
    ...(flags.onFailure && { onFailure: flags.onFailure }),
    ...(flags.takeOver === true ? { takeOver: true } : {}),
    noSnapshot: flags.noSnapshot,
  };
}
