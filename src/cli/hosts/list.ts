/** `skep cells`: lists the hosts that run containers. */

import type { AwayCell } from '../../api/cells/cell-shapes.ts';
import type { CellView } from '../../api/endpoints.ts';
import { allPages } from '../../client/pages.ts';
import { cellColumns, cellRowColumns } from '../core/rows.ts';
import { isMesh, printPaths } from '../mesh/paths.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { liveTable } from '../progress/live-table.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
CPU%, MEM% and DISK% show current usage for the whole host. MEMORY, DISK and CONTAINERS
compare what instances and tasks have reserved with the host's capacity, which excludes a
share set aside for the system.

A host that stops responding is marked as lost, and its instances are replaced elsewhere. It
is listed as lost for up to a week, unless it reconnects or you run 'skep host forget'.
Drained hosts also remain listed while powered off. Hosts that are down are omitted with -w
and in formats such as -o json.

On a mesh network, a second table shows the paths between hosts. --no-headers omits it.

Examples:
  $ skep hosts
  $ skep hosts -w
  $ skep hosts -o json | jq '.[].presence.cellId'`;

export const cellsCommand = (host: CliProcess): Command => cellListCommand(host, 'cells');

/** @param name `cells`, or `ls` under `skep cell` */
export function cellListCommand(host: CliProcess, name: string): Command {
  const command = new Command(name)
    .summary('list hosts')
    .description('Lists hosts with their workloads and remaining capacity.')
    .option('-w, --watch', 'keep running and show changes as they happen')
    .details(manual)
    .action((flags: { watch?: boolean }) =>
      runCli(host, command, async (cli) => {
        const nameOf = (view: CellView): string => view.presence.cellId;
        if (flags.watch === true) {
          return await liveTable<CellView>(cli, { kind: 'cells' }, { columns: cellColumns, nameOf });
        }
        await list(cli, nameOf);
        return undefined;
      }),
    );
  return withGlobals(command);
}

async function list(cli: Cli, nameOf: (view: CellView) => string): Promise<void> {
  const { client, signal, format } = cli;
  let away: readonly AwayCell[] = [];
  const present = await allPages(async (after) => {
    const page = await client.call('listCells', { query: after === undefined ? {} : { after } }, { signal });
    if (after === undefined) away = page.lost ?? [];
    return page;
  });
  const none = 'No hosts are connected. Check that the agent is running: systemctl status skep';
  const now = cli.io.clock.now();
  if (format !== 'table' && format !== 'wide') {
    return await printListing(cli, { columns: cellColumns(now), rows: present, nameOf, none });
  }
  const nameOfRow = (row: CellView | AwayCell): string => ('presence' in row ? nameOf(row) : row.cellId);
  const rows = [...present, ...away].sort((a, b) => (nameOfRow(a) < nameOfRow(b) ? -1 : 1));
  await printListing(cli, { columns: cellRowColumns(now), rows, nameOf: nameOfRow, none });
  if (isMesh(present)) await printPaths(cli);
}
