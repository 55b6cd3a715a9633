/** `skep services`: lists services with their names, addresses and ports. */

import type { ServiceView } from '../../api/networking/service-shapes.ts';
import { allPages } from '../../client/pages.ts';
import { portsText } from '../../wording/networking/service-text.ts';
import type { Column } from '../core/table.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Every service with ports has an address that never changes and routes to a ready instance
from any host. Containers in the same application connect by name, such as db:5432. Other
applications need --may-reach and the full name, such as db.shop.skep.internal.

PORTS lists the container ports. 8080->80 means that port 8080 is published on every host.
Other ports are not reachable from outside the cluster. CONNS is the number of open TCP
connections to ready instances, or - if a host does not respond within 2 seconds.

Examples:
  $ skep services
  $ skep services shop
  $ skep why db:5432`;

const columns: readonly Column<ServiceView>[] = [
  { title: 'NAME', cell: (one) => one.names.join(', ') },
  { title: 'APP', cell: (one) => one.application },
  { title: 'ADDRESS', cell: (one) => one.address },
  {
    title: 'READY',
    align: 'right',
    cell: (one) => `${one.instances.filter((instance) => instance.ready).length}/${one.wanted}`,
  },
  { title: 'CONNS', align: 'right', cell: (one) => String(one.connections ?? '-') },
  { title: 'PORTS', cell: portsText },
  { title: 'LRP', wideOnly: true, cell: (one) => one.guid },
  {
    title: 'CELLS',
    wideOnly: true,
    cell: (one) => [...new Set(one.instances.map((instance) => instance.cell))].join(', '),
  },
];

export function servicesCommand(host: CliProcess): Command {
  const command = new Command('services')
    .description('Lists the DNS names, addresses and ports of services.')
    .argument('[app]', 'only list services in this application')
    .details(manual)
    .watchable()
    .action((app: string | undefined) =>
      runCli(host, command, async (cli) => {
        const { client, signal } = cli;
        const rows = await allPages((after) => {
          const query = {
            connections: 'true',
            ...(app === undefined ? {} : { domain: app }),
            ...(after === undefined ? {} : { after }),
          };
          return client.call('listServices', { query }, { signal });
        });
        const none =
          app === undefined
            ? 'No services expose any ports'
            : 'No services in this application expose any ports. To list all: skep services';
        await printListing(cli, { columns, rows, nameOf: (one) => one.guid, none });
        return undefined;
      }),
    );
  return withGlobals(command);
}
