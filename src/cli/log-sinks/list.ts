/** `skep sink ls`: lists sinks with their health and each cell's lag. */

import type { SinkCell, SinkView } from '../../api/log-sinks/sink-routes.ts';
import { someOf } from '../../base/core/text.ts';
import { calmSpan } from '../../base/core/words.ts';
import { cellsText, linesText, lossesOf } from '../../wording/log-sinks/sink-text.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import type { Column } from '../core/table.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
CELLS is the number of hosts that are up to date. BEHIND is the age of the oldest queued
line, shown once it reaches 10 seconds. Errors and lost lines are reported below the table.`;

export function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list log sinks and their delivery status')
    .description('Lists log sinks, their health and any hosts that are lagging.')
    .details(manual)
    .watchable()
    .action(() => runCli(host, command, list));
  return withGlobals(command);
}

const inState = (cells: readonly SinkCell[], state: SinkCell['state']): SinkCell[] =>
  cells.filter((cell) => cell.state === state);

const columnsAt = (now: number): Column<SinkView>[] => [
  { title: 'SINK', cell: (row) => row.name },
  { title: 'ADDRESS', cell: (row) => row.shown },
  { title: 'GETS', cell: (row) => linesText(row.applications) },
  { title: 'ADDED', wideOnly: true, align: 'right', cell: (row) => formatAge(row.addedAt, now) },
  { title: 'BY', wideOnly: true, cell: (row) => row.addedBy },
  { title: 'STATE', cell: ({ state }) => (state === 'unknown' ? 'incomplete' : state) },
  { title: 'CELLS', align: 'right', cell: ({ cells }) => `${inState(cells, 'ok').length}/${cells.length}` },
  { title: 'BEHIND', cell: behindText },
];

function behindText({ cells }: SinkView): string {
  const late = cells.flatMap(({ cellId, behindMs = 0 }) => (behindMs > 0 ? { cellId, behindMs } : []));
  late.sort((a, b) => b.behindMs - a.behindMs);
  return someOf(
    late.map(({ cellId, behindMs }) => `${cellId} ${formatDuration(behindMs)}`),
    3,
  );
}

/** Printed below the table, since a column would truncate them. */
function notesOf({ name, cells }: SinkView, now: number): string[] {
  const unknown = inState(cells, 'unknown');
  const failures = Map.groupBy(inState(cells, 'failing'), ({ failure }) => failure?.reason);
  return [
    ...[...failures].map(([reason, group]) => {
      const since = Math.min(...group.map(({ failure }) => failure?.since ?? now));
      return `failing on ${cellsText(group)} for ${calmSpan(now - since)}: ${reason}`;
    }),
    ...lossesOf(cells).map(({ text, at }) => `${text} (most recently ${calmSpan(now - at)} ago)`),
    ...[...Map.groupBy(cells, ({ note }) => note)].flatMap(([note, group]) =>
      note === undefined ? [] : `on ${cellsText(group)}, ${note}`,
    ),
    ...(unknown.length > 0
      ? [`no delivery status from ${cellsText(unknown)} yet. If this lasts more than 10 s, run 'skep hosts'`]
      : []),
  ].map((text) => `${name}: ${text}`);
}

async function list(cli: Cli): Promise<undefined> {
  const answer = await cli.client.call('listSinks', {}, { signal: cli.signal });
  if (isMachineOutput(cli)) {
    await printData(cli, answer);
    return;
  }
  const now = cli.io.clock.now();
  const none = 'No log sinks. To add one: skep sink add URL';
  await printListing(cli, { columns: columnsAt(now), rows: answer.sinks, nameOf: (row) => row.name, none });
  for (const note of answer.sinks.flatMap((sink) => notesOf(sink, now))) cli.warn(note);
}
