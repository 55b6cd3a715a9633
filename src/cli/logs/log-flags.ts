/** The flags of `logs` and `task logs`. */
import type { Command } from 'commander';
import { loadLinear } from '../../api/logs/linear-expression.ts';
import { SkepError } from '../../base/core/errors.ts';
import { expressionOf } from '../../base/core/expression.ts';
import type { LogReader } from '../../client/log-source.ts';
import type { Cli } from '../cli.ts';
import { formatTime } from '../core/format.ts';
import { parseTime } from '../core/period.ts';
import { parseOneOf, parseWhole } from '../core/quantity.ts';
import type { PrinterOptions } from './log-printer.ts';

export const logReader = ({ client, signal, io }: Cli): LogReader => ({
  client,
  signal,
  clock: io.clock,
});

export interface LogFlags {
  readonly follow?: boolean;
  readonly lines: number | 'all';
  readonly since?: string;
  readonly prefix: boolean;
  readonly stream?: string;
  readonly grep?: string;
  readonly timestamps?: boolean;
  readonly utc?: boolean;
  readonly raw?: boolean;
}

const maxLines = 1_000_000;

export function withLogFlags(command: Command): Command {
  return command
    .option('-f, --follow', 'keep printing what is written from now on')
    .option('-n, --lines <n>', "how many of the last lines of each log, or 'all'", parseLines, 100)
    .option(
      '--since <time>',
      'only what is newer: 15m, 2026-11-21 or 2026-11-21T18:00 (local time), …T18:00Z',
    )
    .option('--no-prefix', 'do not print where a line comes from')
    .option('--stream <out|err>', 'only standard output, or only standard error')
    .option('--grep <regexp>', 'only lines that match')
    .option('--timestamps', 'print when each line was written, in local time')
    .option('--utc', 'print when each line was written, in UTC')
    .option('--raw', 'print control characters as they are');
}

function parseLines(text: string): number | 'all' {
  return text === 'all' ? 'all' : parseWhole('-n', text, 0, maxLines);
}

/** Which lines to print, and how. Throws `InvalidRequest` for a wrong value. */
export async function printerOptionsOf(cli: Cli, flags: LogFlags): Promise<PrinterOptions> {
  const { io, colour, format } = cli;
  const offsetMinutes = io.offsetMinutes(io.clock.now());
  const local = flags.timestamps === true ? { offsetMinutes } : ('none' as const);
  return {
    prefix: flags.prefix,
    colour,
    raw: flags.raw === true,
    time: flags.utc === true ? 'utc' : local,
    streams: streamsOf(flags.stream),
    matches: await matcherOf(flags.grep),
    json: format === 'jsonl',
  };
}

export function sinceOf({ io, note }: Cli, { since }: Pick<LogFlags, 'since'>): number | undefined {
  if (since === undefined) return undefined;
  const now = io.clock.now();
  const at = parseTime('--since', since, { now, offsetMinutes: io.offsetMinutes });
  if (at > now) note(`--since: ${formatTime(at, io.offsetMinutes(at))} is still to come: nothing is newer.`);
  return at;
}

export function tailOf(flags: LogFlags): number | undefined {
  return flags.lines === 'all' ? undefined : flags.lines;
}

function streamsOf(text: string | undefined): readonly ('stdout' | 'stderr')[] {
  if (text === undefined) return ['stdout', 'stderr'];
  return parseOneOf('--stream', text, ['out', 'err']) === 'out' ? ['stdout'] : ['stderr'];
}

/**
 * Workloads write these lines. No expression may take much longer on a line than the line is long, or one line could
 * block the command.
 */
async function matcherOf(pattern: string | undefined): Promise<(text: string) => boolean> {
  if (pattern === undefined) return () => true;
  const { isLiteral, test } = expressionOf(pattern, await loadLinear(), false);
  if (!isLiteral) return test;
  const message = `--grep: ${JSON.stringify(pattern)} is not a regular expression that Skep can use`;
  throw new SkepError('InvalidRequest', message, {
    field: '--grep',
    hint: 'leave out references such as \\1 and look-ahead, and use at most 300 characters; or pipe into grep',
  });
}
