/** `skep top`: shows current or historical resource usage of cells and instances. */

import { type StatsSample, statsSampleSchema } from '../../api/cells/stats-shapes.ts';
import { closeOnAbort, pause, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { allHosts } from '../../client/pages.ts';
import { readData } from '../../client/stream.ts';
import type { CellId } from '../../model/ids.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type Column, renderTable } from '../core/table.ts';
import { listLrps, selectInstances } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { choiceOption, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { redrawer } from '../terminal/redraw.ts';
import { topOfAll } from './top-all.ts';
import { asksForHistory, type HistoryFlags, topOfHistory } from './top-history.ts';
import {
  containerColumns,
  containerRows,
  hostColumns,
  hostRows,
  type TopOrder,
  topOrders,
} from './top-rows.ts';

const firstSampleDeadlineMs = 5_000;
const redrawMs = 1_000;
/** Each cell needs its own stream, and more than this would not fit on a screen. */
const maxCells = 256;

const manual = `
For a host, a CPU% of 100 means that all cores are busy. For an instance, 100 is one core
and 200 is two. MEM excludes reclaimable caches. MEM% is relative to the instance's memory
limit.

Hosts keep one sample per minute for 30 days. Use --at for a single minute or --since for a
period. Over a period, CPU% is the average, PEAK% is the busiest minute and MEM is the
maximum. --every, --host, --volumes and --routes default to the last hour. Specify times as
03:12, 2h (ago) or 2026-11-21T03:12.

If a host is down or unresponsive, the command reports it and exits with status ${exitCodes.partial}.

Examples:
  $ skep top
  $ skep top --all
  $ skep top hello --sort memory
  $ skep top hello --at 03:12
  $ skep top --host host-a --at 03:12 --sort memory
  $ skep top hello/0 --since 02:30 --until 03:30 --every 5m
  $ skep top --routes --since 24h
  $ skep top --once -o json | jq '.[].cpuPercent'`;

interface Flags extends HistoryFlags {
  readonly once?: boolean;
}

interface Wanted {
  readonly cells: readonly CellId[];
  /** Selects the instances to show. If undefined, hosts are shown instead. */
  readonly isMeant: ((name: string) => boolean) | undefined;
}

export function topCommand(host: CliProcess): Command {
  const command = new Command('top')
    .description("Shows current or historical resource usage for hosts or a service's instances.")
    .usage('[OPTIONS] [hosts|NAME|NAME/INDEX]')
    .argument(
      '[name]',
      '"hosts" (the default), a service or NAME/INDEX; historical queries also accept a task',
    )
    .option('-a, --all', 'show the busiest instances and tasks across the cluster')
    .option('--once', 'print one sample and exit')
    .option('--at <time>', 'show usage at this time, such as 03:12')
    .option('--since <time>', 'show usage since this time')
    .option('--until <time>', 'show usage up to this time')
    .option('--every <duration>', 'group the results by this interval, such as 5m')
    .option('--host <name>', 'show the instances and tasks that ran on this host')
    .option('--volumes', 'show volume sizes; pass NAME to show a single volume')
    .option('--routes', 'show route requests, errors and latency; pass NAME to show a single route')
    .addOption(choiceOption('--sort <by>', 'sort order', topOrders).default('cpu'))
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(
        host,
        command,
        async (cli) => await top(cli, (await meansHosts(cli, name, flags)) ? 'cells' : name, flags),
      ),
    );
  return withGlobals(command);
}

/** `top hosts` and `top nodes` mean the hosts, unless a service matches that name. */
async function meansHosts(cli: Cli, name: string | undefined, { volumes, routes }: Flags): Promise<boolean> {
  if ((name !== 'hosts' && name !== 'nodes') || volumes || routes) return false;
  return !(await listLrps(cli)).some(({ desired }) => desired.guid.startsWith(name));
}

async function top(cli: Cli, typed: string | undefined, flags: Flags): Promise<number> {
  const name = typed ?? 'cells';
  if (flags.all === true && name !== 'cells') {
    throw new SkepError('InvalidRequest', `--all cannot be used with a name (${name})`, {
      field: '--all',
      hint: 'specify either --all or a name',
    });
  }
  if (asksForHistory(flags)) return await topOfHistory(cli, typed, flags);
  const isLive = flags.once !== true && !isMachineOutput(cli) && cli.io.stdout.isTTY === true;
  if (flags.all === true) return await topOfAll(cli, flags.sort, isLive);
  const wanted = name === 'cells' ? await wholeCells(cli) : await selectInstances(cli, name);
  if (wanted.cells.length > maxCells) {
    const message = `too many hosts to show at once (${wanted.cells.length}, maximum ${maxCells})`;
    throw new SkepError('InvalidRequest', message, { hint: 'specify a service: skep top NAME' });
  }
  return isLive ? await watch(cli, wanted, flags.sort) : await once(cli, wanted, flags.sort);
}

async function wholeCells(cli: Cli): Promise<Wanted> {
  const views = await allHosts(cli);
  return { cells: views.map(({ presence }) => presence.cellId), isMeant: undefined };
}

async function once(cli: Cli, wanted: Wanted, order: TopOrder): Promise<number> {
  const samples: StatsSample[] = [];
  const refusals: unknown[] = [];
  await Promise.all(
    wanted.cells.map(async (cell) => {
      try {
        samples.push(await firstSample(cli, cell));
      } catch (error) {
        refusals.push(error);
        if (wanted.cells.length > 1) cli.warn(`${cell}: ${messageOf(error)}`);
      }
    }),
  );
  if (refusals.length > 0 && samples.length === 0) throw refusals[0];
  for (const problem of problemsOf(samples)) cli.note(problem);
  const none = 'No running containers to report usage for.';
  if (wanted.isMeant === undefined) {
    const rows = hostRows(samples, order);
    await printListing(cli, { columns: hostColumns, rows, nameOf: (row) => row.cellId, none });
  } else {
    const rows = containerRows(samples, wanted.isMeant, order);
    await printListing(cli, { columns: containerColumns, rows, nameOf: (row) => row.name, none });
  }
  return refusals.length === 0 ? exitCodes.done : exitCodes.partial;
}

function firstSample(cli: Cli, cell: CellId): Promise<StatsSample> {
  const { io, signal } = cli;
  const late = (): SkepError =>
    new SkepError('Unavailable', `${cell} sent no metrics within ${firstSampleDeadlineMs / 1_000} s`);
  return withDeadline(io.clock, firstSampleDeadlineMs, signal, late, async (within) => {
    for await (const sample of samplesOf(cli, cell, within)) return sample;
    throw new SkepError('Unavailable', 'the host sent no metrics');
  });
}

/** Runs until Ctrl-C. Unresponsive cells are listed below the table and retried on each refresh. */
async function watch(cli: Cli, wanted: Wanted, order: TopOrder): Promise<number> {
  const { io, signal } = cli;
  const latest = new Map<string, StatsSample>();
  const lost = new Map<string, string>();
  const follow = async (cell: CellId): Promise<void> => {
    while (!signal.aborted) {
      try {
        for await (const sample of samplesOf(cli, cell, signal)) {
          latest.set(cell, sample);
          lost.delete(cell);
        }
      } catch (error) {
        latest.delete(cell);
        lost.set(cell, messageOf(error));
      }
      await pause(io.clock, redrawMs, signal);
    }
  };
  const following = wanted.cells.map(follow);
  const draw = redrawer(io.stdout);
  while (!signal.aborted) {
    draw(picture(cli, wanted, order, [...latest.values()], lost));
    await pause(io.clock, redrawMs, signal);
  }
  await Promise.all(following);
  return exitCodes.done;
}

function picture(
  cli: Cli,
  { isMeant }: Wanted,
  order: TopOrder,
  samples: readonly StatsSample[],
  lost: ReadonlyMap<string, string>,
): string[] {
  const { io, flags, format } = cli;
  const width = io.stdout.columns;
  const table = <T>(columns: readonly Column<T>[], rows: readonly T[]): string[] =>
    renderTable(columns, rows, { headers: flags.headers, wide: format === 'wide', maxWidth: width });
  const lines =
    isMeant === undefined
      ? table(hostColumns, hostRows(samples, order))
      : table(containerColumns, containerRows(samples, isMeant, order));
  const notes = [
    ...problemsOf(samples),
    ...[...lost].map(([cell, why]) => `${escapeText(cell)}: ${escapeText(why)}`),
  ];
  return [...lines, ...notes.map((note) => note.slice(0, width))];
}

async function* samplesOf({ client }: Cli, cell: CellId, signal: AbortSignal): AsyncGenerator<StatsSample> {
  const socket = await client.openStream({ kind: 'stats', cell }, { signal });
  const close = closeOnAbort(signal, () => socket.close());
  try {
    yield* readData(socket, statsSampleSchema);
  } finally {
    close();
  }
}

function problemsOf(samples: readonly StatsSample[]): string[] {
  return samples.flatMap(({ cellId, problem }) =>
    problem === '' ? [] : [`${escapeText(cellId)}: some metrics are missing: ${escapeText(problem)}`],
  );
}
