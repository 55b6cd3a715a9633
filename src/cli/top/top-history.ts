/** `skep top --at` and `--since`: historical usage of cells, instances, volumes or routes. */
import {
  type HistoryQuery,
  type MetricHistory,
  minuteMs,
  type Point,
  type Series,
  type SeriesKind,
} from '../../api/metrics/history-shapes.ts';
import { withTimes } from '../../api/moments.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes, someLines } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatTime } from '../core/format.ts';
import { parsePeriod, parseTime } from '../core/period.ts';
import { parseDurationMs, wrongValue } from '../core/quantity.ts';
import type { Column } from '../core/table.ts';
import { type Cli, isMachineOutput, printData, printListing } from '../session/cli.ts';
import { rateText, type TopOrder } from './top-rows.ts';

export interface HistoryFlags {
  readonly at?: string;
  readonly since?: string;
  readonly until?: string;
  readonly every?: string;
  readonly host?: string;
  readonly volumes?: boolean;
  readonly routes?: boolean;
  readonly all?: boolean;
  readonly sort: TopOrder;
}

/** Cells have up to 25 s to read a month of metrics for all their instances. */
const deadlineMs = 35_000;

export const asksForHistory = ({ at, since, until, every, host, volumes, routes }: HistoryFlags): boolean =>
  [at, since, until, every, host, volumes, routes].some((flag) => flag !== undefined);

export async function topOfHistory(cli: Cli, name: string | undefined, flags: HistoryFlags): Promise<number> {
  const query = { ...subjectOf(name, flags), ...periodOf(cli, flags), sort: flags.sort };
  const history = await cli.client.call('getMetricHistory', { query }, { signal: cli.signal, deadlineMs });
  const timeOf = (at: number): string =>
    formatTime(at, cli.io.offsetMinutes(at)).slice(0, 16).replace('T', ' ');
  if (isMachineOutput(cli)) await printData(cli, history);
  else await printTable(cli, history, history.isHost ? { ...query, kind: 'host' } : query, timeOf);
  const { missing, more } = history;
  if (more > 0)
    cli.note(`${more} more not shown. Specify a service or host, or change the order with --sort.`);
  const sentences = missing.map(({ text }) => withTimes(text, timeOf));
  for (const line of someLines(sentences, 10)) cli.warn(line);
  const isPartial = missing.some(({ code }) => ['away', 'silent'].includes(code));
  return isPartial ? exitCodes.partial : exitCodes.done;
}

const refusal = (field: string, message: string): SkepError =>
  new SkepError('InvalidRequest', message, { field, hint: 'specify only one of these options' });

type Subject = Pick<HistoryQuery, 'kind' | 'name' | 'cell'>;

function subjectOf(name: string | undefined, flags: HistoryFlags): Subject {
  const lists = (['all', 'volumes', 'routes'] as const).filter((flag) => flags[flag] === true);
  if (lists.length > 1)
    throw refusal(`--${lists[1]}`, `--${lists[0]} and --${lists[1]} cannot be used together`);
  const cell = flags.host === undefined ? {} : { cell: flags.host as CellId };
  const named = name === undefined ? {} : { name };
  if (flags.volumes === true) return { kind: 'volume', ...named, ...cell };
  if (flags.routes === true) return { kind: 'route', ...named, ...cell };
  if (name !== undefined && name !== 'cells') return { kind: 'instance', name, ...cell };
  const isOfHosts = flags.all !== true && (name === 'cells' || flags.host === undefined);
  return { kind: isOfHosts ? 'host' : 'instance', ...cell };
}

function periodOf({ io }: Cli, flags: HistoryFlags): Partial<HistoryQuery> {
  const clock = { now: io.clock.now(), offsetMinutes: io.offsetMinutes };
  if (flags.at !== undefined) {
    const other = (['since', 'until', 'every'] as const).find((flag) => flags[flag] !== undefined);
    if (other !== undefined) throw refusal('--at', `--at and --${other} cannot be used together`);
    const at = parseTime('--at', flags.at, clock);
    if (at > clock.now) throw wrongValue('--at', flags.at, 'a time in the past');
    return { since: Math.max(0, at), until: Math.max(0, at), points: 1 };
  }
  const { since, until } = parsePeriod(flags, clock);
  const period = {
    since: Math.max(0, since ?? (until ?? clock.now) - 60 * minuteMs),
    ...(until !== undefined && { until: Math.max(0, until) }),
  };
  if (flags.every === undefined) return { ...period, points: 1 };
  const stepMinutes = parseDurationMs('--every', flags.every) / minuteMs;
  if (stepMinutes < 1 || !Number.isInteger(stepMinutes))
    throw wrongValue('--every', flags.every, 'a whole number of minutes, such as 1m or 6h');
  return { ...period, stepMinutes };
}

type Row = Point & Pick<Series, 'name' | 'cells'>;

async function printTable(
  cli: Cli,
  { series, since, until, marks }: MetricHistory,
  { kind, name, stepMinutes }: Subject & Partial<HistoryQuery>,
  timeOf: (at: number) => string,
): Promise<void> {
  const hasSteps = stepMinutes !== undefined && cli.format !== 'name';
  const rows = series.flatMap((one) =>
    (hasSteps ? one.points : [one.total]).map((point) => ({ ...point, name: one.name, cells: one.cells })),
  );
  const isMinute = until - since === minuteMs;
  const when = isMinute ? `at ${timeOf(since)}` : `from ${timeOf(since)} to ${timeOf(until)}`;
  const time: Column<Row>[] = hasSteps ? [{ title: 'TIME', cell: ({ at }) => timeOf(at) }] : [];
  const columns = [...time, ...columnsOf[kind]].filter(
    ({ title }) =>
      (title !== 'PEAK%' || !(isMinute || stepMinutes === 1)) &&
      (title !== 'CELL' || !hasSteps || kind === 'host'),
  );
  const what = name === undefined ? `${kind}s` : name;
  if (rows.length > 0 && cli.format !== 'name') cli.note(`Metrics ${when}:`);
  const none =
    kind === 'route' ? `No requests recorded for ${what} ${when}.` : `No metrics found for ${what} ${when}.`;
  await printListing(cli, { columns, rows, nameOf: (row) => row.name, none });
  if (cli.format === 'name' || marks.length === 0) return;
  cli.note('');
  cli.note('In this period:');
  for (const { at, text } of marks.slice(-marksMax)) cli.note(`  ${timeOf(at)}  ${text}`);
}

const marksMax = 10;

function figure(
  title: string,
  of: (row: Row) => number | undefined,
  text: (value: number) => string,
): Column<Row> {
  const cell = (row: Row): string => {
    const value = of(row);
    return value === undefined ? '' : text(value);
  };
  return { title, align: 'right', cell };
}

const whole = (value: number): string => String(Math.round(value));
const tenths = (value: number): string => value.toFixed(1);
const percent = (part: number | undefined, of = 0): number | undefined =>
  part === undefined || of <= 0 ? undefined : (100 * part) / of;
const named = (title: string): Column<Row> => ({ title, cell: ({ name }) => name });
const cells: Column<Row> = { title: 'CELL', cell: (row) => row.cells.join(',') };

const usage = [
  figure('CPU%', (row) => row.cpuPercent, tenths),
  figure('PEAK%', (row) => row.cpuPeakPercent, tenths),
  figure('MEM', (row) => row.memoryBytes, formatBytes),
  figure('MEM%', (row) => percent(row.memoryBytes, row.memoryLimitBytes), whole),
  figure('NET IN/S', (row) => row.rxBytesPerS, rateText),
  figure('NET OUT/S', (row) => row.txBytesPerS, rateText),
  figure('RESTARTS', (row) => row.restarts, whole),
];

const columnsOf: Readonly<Record<SeriesKind, readonly Column<Row>[]>> = {
  instance: [named('INSTANCE'), cells, ...usage],
  host: [named('CELL'), ...usage, figure('DISK%', (row) => row.diskPercent, whole)],
  volume: [named('VOLUME'), cells, figure('SIZE', (row) => row.sizeBytes, formatBytes)],
  route: [
    named('ROUTE'),
    cells,
    figure('REQUESTS', (row) => row.requests, whole),
    figure('ERRORS', (row) => row.errors, whole),
    figure('ERR%', (row) => percent(row.errors, row.requests), tenths),
    figure(
      'LATENCY',
      (row) => row.latencyMs,
      (ms) => `${whole(ms)}ms`,
    ),
  ],
};
