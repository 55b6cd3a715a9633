/** `--autoscale` and its options, for `skep run` and `skep update`. */

import { SkepError } from '../../base/core/errors.ts';
import type { Autoscale } from '../../model/autoscale.ts';
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import { maxInstances } from '../../model/instance-name.ts';
import { parseDurationMs, parseWhole, wrongValue } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';

type Range = Pick<Autoscale, 'min' | 'max'>;

/** The parsed autoscaling flags. A `--no-…` flag sets its value to `false`. */
export interface AutoscaleFlags {
  readonly autoscale?: Range | false;
  readonly requests?: number | false;
  readonly cpuPercent?: number | false;
  readonly downAfter?: number | false;
  readonly sleepAfter?: number | false;
}

export function withAutoscaleFlags(command: Command): Command {
  return command
    .option(
      '--autoscale <min..max>',
      'autoscale within this range of instances, such as 2..10; a minimum of 0 scales to zero when idle',
      parseRange,
    )
    .option('--requests <n>', 'target requests per second per instance for autoscaling', (text) =>
      parseWhole('--requests', text, 1, 1_000_000),
    )
    .option(
      '--cpu-percent <n>',
      'target CPU usage per instance for autoscaling, in percent of one core',
      (text) => parseWhole('--cpu-percent', text.replace(/%$/, ''), 1, 102_400),
    )
    .option('--down-after <duration>', 'scale down after this period of low load (default: 5m)', (text) =>
      parseDurationMs('--down-after', text),
    )
    .option(
      '--sleep-after <duration>',
      'scale to zero after this period without requests (default: 15m)',
      (text) => parseDurationMs('--sleep-after', text),
    );
}

export function withAutoscaleResets(command: Command): Command {
  for (const name of ['requests', 'cpu-percent', 'down-after', 'sleep-after']) {
    command.addOption(new Option(`--no-${name}`).hideHelp());
  }
  return command.option(
    '--no-autoscale',
    'disable autoscaling; keeps the current instance count unless you pass -n',
  );
}

function parseRange(text: string): Range {
  const [, min = Number.NaN, max = Number.NaN] = /^(\d+)\.\.(\d+)$/.exec(text)?.map(Number) ?? [];
  if (max >= Math.max(1, min) && max <= maxInstances) return { min, max };
  throw wrongValue(
    '--autoscale',
    text,
    `a range such as 2..10 or 0..1. MAX must be at least MIN, and between 1 and ${maxInstances}`,
  );
}

/** Applies the flags to the policy. Returns undefined if none were given, or null to disable autoscaling. */
export function autoscaleOf(flags: AutoscaleFlags, before?: Autoscale): DesiredLrpInput['autoscale'] | null {
  const { autoscale: range = before, requests, cpuPercent, downAfter, sleepAfter } = flags;
  const hasOptions = (requests ?? cpuPercent ?? downAfter ?? sleepAfter) !== undefined;
  if (!hasOptions && flags.autoscale === undefined) return undefined;
  if (!hasOptions && range === false) return null;
  if (typeof sleepAfter === 'number' && (!range || range.min > 0)) {
    throw new SkepError('InvalidRequest', '--sleep-after requires an --autoscale range that starts at 0', {
      hint: `use --autoscale 0..${range ? range.max : 1}`,
    });
  }
  if (!range) {
    throw new SkepError('InvalidRequest', '--requests, --cpu-percent and --down-after require --autoscale', {
      hint: 'specify the minimum and maximum number of instances, such as --autoscale 2..10',
    });
  }
  const changed = (flag: number | false | undefined, old: number | undefined) =>
    flag === false ? undefined : (flag ?? old);
  return {
    min: range.min,
    max: range.max,
    requests: changed(requests, before?.requests),
    cpuPercent: changed(cpuPercent, before?.cpuPercent),
    downAfterMs: changed(downAfter, before?.downAfterMs),
    sleepAfterMs: changed(sleepAfter, before?.sleepAfterMs),
  };
}
