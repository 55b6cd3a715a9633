/** `skep services`: lists services with their names, addresses and ports. */

import type { ServiceView } from '../../api/services/service-shapes.ts';
import { portsText } from '../../api/services/service-text.ts';
import { allPages } from '../../client/pages.ts';
import { printListing, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import type { Column } from '../core/table.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
A service is an LRP with ports. Its address stays the same for as long as the LRP exists, and
routes to a ready instance from every host. Containers of its application reach it by its name,
such as db:5432. Those of other applications need --may-reach and the full name, such as
db.shop.skep.internal.

PORTS lists the ports of the containers. 8080->80 is published: port 8080 answers on every host.
All others are closed to programs outside of the cluster. CONNS counts the open TCP connections to
ready instances. It is - when a host does not tell within 2 s.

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

export function servicesCommand(host: Host): Command {
  const command = new Command('services')
    .description('Lists services: their names, addresses and ports.')
    .argument('[app]', 'only those of this application')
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
            ? 'There is no service: no LRP has ports'
            : 'There is no service in this application. To see all: skep services';
        await printListing(cli, { columns, rows, nameOf: (one) => one.guid, none });
        return undefined;
      }),
    );
  return withGlobals(command);
}
