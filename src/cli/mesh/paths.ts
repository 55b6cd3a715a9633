/** `skep mesh paths`, and the path table appended to other commands' output. */

import type { CellView } from '../../api/endpoints.ts';
import type { MeshPath } from '../../api/mesh/path-routes.ts';
import { type Check, check } from '../../api/status/doctor-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import {
  fewPaths,
  handshakeText,
  morePathsText,
  noMeshText,
  pathName,
  pathSeverity,
  pathStateText,
  pathText,
  roundTripText,
} from '../../wording/mesh/path-text.ts';
import { escapeText, painted } from '../core/escape.ts';
import type { Column } from '../core/table.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Hosts connect directly where possible, and otherwise relay through a host with a reachable
endpoint. HANDSHAKE shows the latest handshake between the two hosts. MTU is the largest
packet that got through, and must be 1280. Each host measures its own paths and reports at
least every 10 seconds.

The exit status is 1 if a path is broken or its MTU is too small.

Examples:
  $ skep mesh paths
  $ skep mesh paths office`;

const columns: readonly Column<MeshPath>[] = [
  { title: 'PATH', cell: pathName },
  { title: 'WAY', cell: pathStateText },
  { title: 'ROUND TRIP', align: 'right', cell: roundTripText },
  { title: 'HANDSHAKE', align: 'right', cell: handshakeText },
  { title: 'MTU', align: 'right', cell: ({ largestPacket }) => String(largestPacket ?? '') },
  { title: 'WHY', cell: ({ fault }) => fault?.text ?? '' },
];

export const isMesh = (cells: readonly CellView[]): boolean =>
  cells.some(({ presence }) => presence.outerAddress !== undefined);

const askPaths = ({ client, signal }: Cli) => client.call('listPaths', {}, { signal });

export function meshPathsCommand(host: CliProcess): Command {
  const command = new Command('paths')
    .summary('show connectivity between each pair of hosts')
    .description('Shows the hosts in the mesh and the path between each pair.')
    .argument('[host]', 'only show paths for this host')
    .details(manual)
    .watchable()
    .action((name: string | undefined) => runCli(host, command, (cli) => list(cli, name)));
  return withGlobals(command);
}

async function list(cli: Cli, name: string | undefined): Promise<number> {
  const all = await askPaths(cli);
  const hosts = all.hosts.filter((one) => one.name === (name ?? one.name));
  if (name !== undefined && hosts.length === 0 && all.hosts.length > 0) {
    const hint = 'to list all hosts: skep mesh paths';
    throw new SkepError('ResourceNotFound', `host ${name} not found in the mesh`, { hint });
  }
  const rows = all.rows.filter((path) => name === undefined || path.hosts.includes(name));
  if (isMachineOutput(cli)) await printData(cli, { hosts, rows });
  else if (hosts.length === 0) cli.note(noMeshText);
  else {
    if (isForPeople(cli)) {
      const facts: Column<(typeof hosts)[number]>[] = [
        { title: 'HOST', cell: (one) => one.name },
        { title: 'MESH ADDRESS', cell: (one) => one.address },
        { title: 'ENDPOINT', cell: (one) => one.endpoint ?? 'behind NAT' },
        { title: 'WIREGUARD', cell: (one) => one.driver ?? '' },
      ];
      await printListing(cli, { columns: facts, rows: hosts, nameOf: (one) => one.name, none: '' });
      cli.print('');
    }
    await printTable(cli, rows);
  }
  return rows.some((path) => pathSeverity(path) === 'bad') ? 1 : 0;
}

/** Scripts that parse columns expect a single table. */
const isForPeople = ({ format, flags }: Cli): boolean =>
  (format === 'table' || format === 'wide') && flags.headers;

async function printTable(cli: Cli, rows: readonly MeshPath[]): Promise<void> {
  const none = 'The mesh has only one host.';
  await printListing(cli, { columns, rows, nameOf: ({ hosts }) => hosts.join(':'), none });
  if (!isForPeople(cli)) return;
  for (const hint of new Set(rows.flatMap(({ fault }) => fault?.hint ?? [])))
    cli.print(painted(`${cli.paint('cyan', 'Try:')} ${escapeText(hint)}`));
}

/** Appends the mesh paths of the given hosts, or of all hosts. Errors are ignored, since the paths are optional. */
export async function printPaths(cli: Cli, of?: readonly string[]): Promise<void> {
  if (!isForPeople(cli)) return;
  const { rows = [] } = (await askPaths(cli).catch(() => undefined)) ?? {};
  const { shown, more } = fewPaths(
    rows.filter(({ hosts }) => of?.some((one) => hosts.includes(one)) ?? true),
  );
  if (shown.length === 0) return;
  cli.print('');
  await printTable(cli, shown);
  if (more > 0) cli.print(morePathsText(more));
}

/** Empty without a mesh. */
export async function pathChecks(cli: Cli): Promise<Check[]> {
  const { shown, more } = fewPaths((await askPaths(cli).catch(() => undefined))?.rows ?? []);
  return [
    ...shown.map((path) => check('mesh.path', pathSeverity(path), pathText(path), path.fault?.hint)),
    ...(more === 0 ? [] : [check('mesh.more', 'ok', morePathsText(more))]),
  ];
}
