/** `skep routes`: lists routes with their requests, errors and certificates. */

import type { RouteView } from '../../api/routes/edge-routes.ts';
import {
  certificateCell,
  edgeLines,
  edgeProblems,
  optionsLine,
  partColumns,
  readyText,
  routeProblemText,
  settingsOf,
  type TrafficRow,
  targetsText,
  trafficColumns,
  trafficRows,
} from '../../wording/routes/route-text.ts';
import type { Column } from '../core/table.ts';
import { membersOf } from '../names/application-members.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { warnAll } from './outcome.ts';

interface Flags {
  readonly lrp?: string;
  readonly app?: string;
}

const manual = `
Metrics cover the last few seconds across all edge hosts. ERR/S is the rate of 5xx
responses, and MS is the average time to first byte. For TCP routes, REQ/S counts new
connections.

Examples:
  $ skep routes
  $ skep routes shop.example.com
  $ skep why https://shop.example.com/cart`;

const columns: readonly Column<RouteView>[] = [
  { title: 'ROUTE', cell: (route) => route.name },
  { title: 'TO', cell: targetsText },
  { title: 'READY', align: 'right', cell: readyText },
  ...trafficColumns,
  { title: 'CERT UNTIL', cell: certificateCell },
  { title: 'OPTIONS', wideOnly: true, cell: (route) => settingsOf(route).join('; ') },
];

export function routesCommand(host: CliProcess): Command {
  const command = new Command('routes')
    .summary('list routes with their traffic, errors and certificates')
    .description('Lists routes, the edge hosts, and the proxy addresses that applications must trust.')
    .argument('[route]', 'show only this route, with its options and metrics per service and instance')
    .option('--app <name>', 'only list routes to services in this application')
    .option('--lrp <name>', 'only list routes to this service')
    .details(manual)
    .watchable()
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => list(cli, name, flags)),
    );
  return withGlobals(command);
}

async function list(cli: Cli, name: string | undefined, { lrp: guid, app }: Flags): Promise<undefined> {
  const { rows: all, edge } = await cli.client.call(
    'listRoutes',
    { query: { name, guid } },
    { signal: cli.signal },
  );
  const isMember = await membersOf(cli, app);
  const rows = all.filter((route) => isMember(route.name));
  const none = `No routes${(guid ?? app) === undefined ? '' : ` to ${guid ?? app}`}. To add one: skep route add HOST ${guid ?? 'SERVICE'}`;
  await printListing(cli, { columns, rows, nameOf: (route) => route.name, none });
  const [first] = rows;
  if (first === undefined || (cli.format !== 'table' && cli.format !== 'wide')) return;
  if (name !== undefined) {
    cli.print('');
    await printListing<TrafficRow>(cli, {
      columns: partColumns,
      rows: trafficRows(first),
      nameOf: (part) => part.name,
      none,
    });
    cli.print('');
    cli.print(optionsLine(first));
  }
  for (const line of ['', ...edgeLines(edge)]) cli.note(line);
  warnAll(cli, edgeProblems(edge));
  // Skip routes without metrics, which would all repeat the edge hosts' problem.
  warnAll(
    cli,
    rows.flatMap((route) =>
      routeProblemText(route) && route.traffic ? `${route.name}: ${routeProblemText(route)}` : [],
    ),
  );
}
