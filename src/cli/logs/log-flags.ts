/** The flags of `logs` and `task logs`. */

import { type Around, wantsContext } from '../../api/logs/log-context.ts';
import { type LogSearch, logContextMax, logTailMax } from '../../api/logs/log-search.ts';
import { SkepError } from '../../base/core/errors.ts';
import { expressionOf } from '../../base/core/expression.ts';
import { plainText } from '../../base/core/log-text.ts';
import { loadLinear } from '../../base/linear-expression.ts';
import type { LogQuery, LogReader } from '../../client/log-source.ts';
import { formatTime } from '../core/format.ts';
import { type Period, parsePeriod, parseTime } from '../core/period.ts';
import { parseOneOf, parseWhole } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';
import type { Cli } from '../session/cli.ts';
import type { PrinterOptions } from './log-printer.ts';

export const logReader = ({ client, signal, io }: Cli): LogReader => ({
  client,
  signal,
  clock: io.clock,
});

export interface LogFlags {
  readonly follow?: boolean;
  readonly lines?: number | 'all';
  readonly tail?: number | 'all';
  readonly since?: string;
  readonly until?: string;
  readonly history?: boolean;
  readonly prefix: boolean;
  readonly stream?: string;
  readonly grep?: string;
  readonly ignoreCase?: boolean;
  readonly invertMatch?: boolean;
  readonly afterContext?: number;
  readonly beforeContext?: number;
  readonly around?: number;
  readonly timestamps?: boolean;
  readonly utc?: boolean;
  readonly raw?: boolean;
}

export const defaultLines = 100;

/** Selects which log lines to show. */
export interface LogRange
  extends Period,
    Around,
    Pick<LogSearch, 'grep' | 'ignoreCase' | 'invert' | 'stream'> {
  /** Undefined for all lines. */
  readonly tail: number | undefined;
  /**
   * If true, earlier containers are included and `tail` limits the matching lines. Otherwise `grep` and `stream` filter
   * the tail of the current containers, which scripts rely on to wait for a new container's output.
   */
  readonly isSearch: boolean;
  /** Exit with status 9 if a cell could not be searched. Scripts that use only `--since` expect 0. */
  readonly mustBeWhole: boolean;
  /** `tail` is the default, not set by the user. */
  readonly isTailImplied: boolean;
}

export function withLogFlags(command: Command): Command {
  return command
    .option('-f, --follow', 'follow log output')
    .option(
      '-n, --lines <n>',
      `number of recent lines per instance, or 'all' (default: ${defaultLines}, or all with --since and --until)`,
      (text) => parseLines('-n', text),
    )
    .option('--tail <n>', 'alias for -n', (text) => parseLines('--tail', text))
    .option(
      '--since <time>',
      'show logs since this time: 15m, 03:12, 2026-11-21, 2026-11-21T18:00 (local) or 2026-11-21T18:00Z',
    )
    .option('--until <time>', 'show logs before this time')
    .option(
      '--history',
      'search all stored logs, including earlier containers; implied by --since and --until',
    )
    .addOption(new Option('--no-prefix', 'do not prefix lines with their source').alias('--no-log-prefix'))
    .option('--stream <out|err>', 'show only standard output or standard error')
    .option(
      '--grep <regexp>',
      "filter lines by a JavaScript regular expression, such as 'timeout|status=5\\d\\d'",
    )
    .option('-i, --ignore-case', 'make --grep case-insensitive')
    .option('-v, --invert-match', 'show lines that do not match --grep')
    .option('-A, --after-context <n>', 'number of lines to show after each match', parseContext('-A'))
    .option('-B, --before-context <n>', 'number of lines to show before each match', parseContext('-B'))
    .option('-C, --around <n>', 'number of lines to show around each match', parseContext('-C'))
    .option('-t, --timestamps', 'show timestamps in local time')
    .option('--utc', 'show timestamps in UTC')
    .option('--raw', 'do not escape control characters');
}

const parseContext = (flag: string) => (text: string) => parseWhole(flag, text, 0, logContextMax);

const aroundOf = ({ around, beforeContext = around, afterContext = around }: LogFlags): Around => ({
  before: beforeContext,
  after: afterContext,
});

function parseLines(flag: string, text: string): number | 'all' {
  return text === 'all' ? 'all' : parseWhole(flag, text, 0, logTailMax);
}

/** Builds the filter and format options. Throws `InvalidRequest` for an invalid value. */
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
    matches: await matcherOf(cli, flags),
    ...aroundOf(flags),
    json: format === 'jsonl' || format === 'json',
  };
}

export function sinceOf({ io, note }: Cli, { since }: Pick<LogFlags, 'since'>): number | undefined {
  if (since === undefined) return undefined;
  const now = io.clock.now();
  const at = parseTime('--since', since, { now, offsetMinutes: io.offsetMinutes });
  if (at > now)
    note(`--since: ${formatTime(at, io.offsetMinutes(at))} is in the future, so no logs match yet.`);
  return at;
}

/** Throws `InvalidRequest` for an invalid value. */
export function rangeOf(cli: Cli, flags: LogFlags): LogRange {
  const { grep, ignoreCase, follow } = flags;
  if (follow === true && flags.until !== undefined)
    throw new SkepError('InvalidRequest', '--until cannot be used with -f', {
      field: '--until',
    });
  const since = sinceOf(cli, flags);
  const { until } = parsePeriod(flags, { now: cli.io.clock.now(), offsetMinutes: cli.io.offsetMinutes });
  const given = flags.tail ?? flags.lines;
  const lines = given ?? (since === undefined || until === undefined ? defaultLines : 'all');
  const mustBeWhole = flags.history === true || until !== undefined;
  return {
    since,
    until,
    grep,
    ignoreCase,
    invert: flags.invertMatch,
    ...aroundOf(flags),
    stream: flags.stream === undefined ? undefined : streamsOf(flags.stream)[0],
    tail: lines === 'all' ? undefined : lines,
    isSearch: mustBeWhole || since !== undefined,
    mustBeWhole,
    isTailImplied: given === undefined && lines !== 'all',
  };
}

/** @param counts the number of lines read from each log */
export function noteDefaultLimit(cli: Cli, { isTailImplied }: LogRange, counts: readonly number[]): void {
  if (isTailImplied && counts.some((count) => count >= defaultLines))
    cli.note(`-- showing the last ${defaultLines} lines of each instance; use -n all for more --`);
}

export const asSearch = (range: LogRange): LogRange => ({ ...range, isSearch: true, mustBeWhole: true });

/** The engine query has no `until`, so a tail could contain only lines that are too new. */
export const engineRange = ({ tail, since, until }: LogRange): Pick<LogQuery, 'tail' | 'since'> => ({
  tail: until === undefined ? tail : undefined,
  since,
});

function streamsOf(text: string | undefined): readonly ('stdout' | 'stderr')[] {
  if (text === undefined) return ['stdout', 'stderr'];
  return parseOneOf('--stream', text, ['out', 'err']) === 'out' ? ['stdout'] : ['stderr'];
}

/** Workloads control these lines, so matching must take roughly linear time or one line could hang the command. */
async function matcherOf(cli: Cli, flags: LogFlags): Promise<(text: string) => boolean> {
  const { grep: pattern, ignoreCase = false, invertMatch = false } = flags;
  if (pattern === undefined && (invertMatch || wantsContext(aroundOf(flags))))
    throw new SkepError('InvalidRequest', '-v, -A, -B and -C require --grep', { hint: 'add --grep REGEXP' });
  if (pattern === undefined) return () => true;
  if (/\[:[a-z]+:\]|\\<\w+\\>/.test(pattern))
    cli.warn(
      '--grep uses JavaScript syntax: use \\d, \\s or \\w instead of classes like [[:digit:]], and \\b instead of \\< and \\>',
    );
  const { isLiteral, test } = expressionOf(pattern, await loadLinear(), ignoreCase);
  if (!isLiteral) return (text) => test(plainText(text)) !== invertMatch;
  const message = `--grep: invalid or unsupported regular expression ${JSON.stringify(pattern)}`;
  throw new SkepError('InvalidRequest', message, {
    field: '--grep',
    hint: 'use a JavaScript regular expression of at most 300 characters. To ignore case, use -i instead of (?i). If the pattern combines repetition with backreferences or lookahead, pipe the logs to grep instead',
  });
}
