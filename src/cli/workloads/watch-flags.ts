/** `--watch-image` and its options, for `skep run` and `skep update`. */

import { SkepError } from '../../base/core/errors.ts';
import type { WatchImage } from '../../model/image-watch.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';

/** The parsed image watch flags. A `--no-…` flag sets its value to `false`. */
export interface WatchFlags {
  readonly watchImage?: boolean;
  readonly watchImageEvery?: number;
  readonly autoUpdate?: string | false;
  readonly timeZone?: string;
  readonly rehearseImage?: boolean;
}

export function withWatchFlags(command: Command): Command {
  return command
    .option('--watch-image', 'report when the registry has a newer image in the same version series')
    .option('--watch-image-every <duration>', 'how often to check the registry (default: 6h)', (text) =>
      parseDurationMs('--watch-image-every', text),
    )
    .option(
      '--auto-update <hours>',
      'automatically deploy newer images during this window, such as 02:00-05:00',
    )
    .option('--rehearse-image', 'update only after the newer image works in a test copy of the application')
    .option('--time-zone <zone>', 'time zone for --auto-update, such as Europe/Berlin (default: local)');
}

export function withWatchResets(command: Command): Command {
  return command
    .option('--no-watch-image', 'stop checking the registry for newer images')
    .addOption(new Option('--no-rehearse-image').hideHelp())
    .addOption(new Option('--no-auto-update').hideHelp());
}

/** Applies the flags to the setting. Returns undefined if none apply, or null to stop watching. */
export function watchImageOf(flags: WatchFlags, before?: WatchImage): WatchImage | null | undefined {
  const { watchImage, watchImageEvery, autoUpdate = before?.autoUpdate, timeZone } = flags;
  const hasOptions =
    Boolean(watchImageEvery ?? timeZone ?? flags.rehearseImage) || typeof flags.autoUpdate === 'string';
  if (watchImage === false && hasOptions)
    throw new SkepError(
      'InvalidRequest',
      '--no-watch-image cannot be combined with other image watch options',
      { field: '--no-watch-image' },
    );
  if (watchImage === false) return null;
  if (
    watchImage === undefined &&
    !hasOptions &&
    ((flags.autoUpdate ?? flags.rehearseImage) === undefined || before === undefined)
  )
    return undefined;
  const everyMs = watchImageEvery ?? before?.everyMs;
  if (autoUpdate === undefined || autoUpdate === false) {
    if (timeZone === undefined && flags.rehearseImage !== true) return { everyMs };
    const field = timeZone === undefined ? '--rehearse-image' : '--time-zone';
    throw new SkepError('InvalidRequest', `${field} requires --auto-update`, { field });
  }
  const own = before?.autoUpdate === undefined ? new Intl.DateTimeFormat().resolvedOptions() : before;
  const rehearse = flags.rehearseImage ?? before?.rehearse;
  return { everyMs, autoUpdate, timeZone: timeZone ?? own.timeZone, ...(rehearse && { rehearse }) };
}
