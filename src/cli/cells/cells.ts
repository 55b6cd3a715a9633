/** `skep cells`: lists the hosts that run containers. */

import type { AwayCell } from '../../api/cells/cell-shapes.ts';
import type { CellView } from '../../api/endpoints.ts';
import { allPages } from '../../client/pages.ts';
import { type Cli, printListing, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { cellColumns, cellRowColumns } from '../core/rows.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { liveTable } from '../live-table.ts';
import { isMesh, printPaths } from '../mesh/paths.ts';

const manual = `
CPU%, MEM% and DISK% show what the whole host uses now.
MEMORY, DISK and CONTAINERS show what instances and tasks have reserved, and what the cell
can give. Skep leaves a part of each host to the host itself. A cell that the servers no
longer hear from is lost: Skep replaces its instances on other cells. It stays in the list
until it is back, until 'skep host forget', or for a week. A drained cell that is switched
off also stays in the list. With -w, -o json and the like, cells that are away are missing.
In a mesh, a second table shows the paths between the hosts. --no-headers leaves it out.

Examples:
  $ skep hosts
  $ skep hosts -w
  $ skep hosts -o json | jq '.[].presence.cellId'`;

export const cellsCommand = (host: Host): Command => cellListCommand(host, 'cells');

/** @param name `cells`, or `ls` under `skep cell` */
export function cellListCommand(host: Host, name: string): Command {
  const command = new Command(name)
    .summary('list the cells: the hosts that run containers')
    .description('Lists the cells, what runs there, and how much room is left.')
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
  const none = 'There is no cell: does an agent run on any host? systemctl status skep';
  const now = cli.io.clock.now();
  if (format !== 'table' && format !== 'wide') {
    return await printListing(cli, { columns: cellColumns(now), rows: present, nameOf, none });
  }
  const nameOfRow = (row: CellView | AwayCell): string => ('presence' in row ? nameOf(row) : row.cellId);
  const rows = [...present, ...away].sort((a, b) => (nameOfRow(a) < nameOfRow(b) ? -1 : 1));
  await printListing(cli, { columns: cellRowColumns(now), rows, nameOf: nameOfRow, none });
  if (isMesh(present)) await printPaths(cli);
}
