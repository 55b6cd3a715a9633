/** `skep volume kept`: lists data that containers left in anonymous volumes. */

import type { KeptData } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { keptDays } from '../../model/image-data.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { formatAge } from '../core/format.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parseVolume } from './find.ts';

interface Flags {
  readonly to?: string;
  readonly rm?: boolean;
}

const manual = `
If nothing is mounted at a path that an image declares as a VOLUME, the data goes into an
anonymous volume. Skep keeps it on the host for ${keptDays} days after the container is removed. Use
-o wide to see its location.

Examples:
  $ skep volume kept
  $ skep volume kept 3f2a9c01 --to pgdata
  $ skep update db -v pgdata:/var/lib/postgresql/data`;

export function volumeKeptCommand(host: CliProcess): Command {
  const command: Command = new Command('kept')
    .summary('list or recover data left in anonymous volumes')
    .description(
      'Lists the data that containers left in anonymous volumes, or converts it to a named volume.',
    )
    .argument('[id]', "anonymous volume ID from 'skep volume kept', or a prefix of that ID")
    .option('--to <volume>', 'convert the data to a new volume, given as NAME or APPLICATION/NAME')
    .addOption(new Option('--rm', "delete the anonymous volume's data now").conflicts('to'))
    .details(manual)
    .plannable()
    .action((id: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => manageKeptData(cli, id ?? '', flags)),
    );
  return withGlobals(command);
}

async function manageKeptData(cli: Cli, id: string, { to, rm }: Flags): Promise<undefined> {
  const { client, signal } = cli;
  const { rows: all, silent } = await client.call('listKeptData', {}, { signal });
  for (const { cellId, why } of silent) cli.warn(`could not list anonymous volumes on ${cellId}: ${why}`);
  const rows = all.filter((row) => row.id.startsWith(id));
  if (to === undefined && rm !== true) return await list(cli, rows);

  const [row] = rows;
  const hint = "specify an ID listed by 'skep volume kept'";
  if (id === '' || rows.length > 1)
    throw new SkepError('InvalidRequest', 'a unique ID is required', { hint });
  if (row === undefined)
    throw new SkepError('ResourceNotFound', `anonymous volume ${id} not found`, { hint });

  const params = { cell: row.cellId, id: row.id };
  const what = `${row.of}'s data from ${row.path}`;
  if (to !== undefined) {
    const body = parseVolume(to);
    await client.call('recoverKeptData', { params, body }, { signal });
    cli.note(`Volume ${to} on ${row.cellId} now contains ${what}.`);
    const mount = `${body.name}:${row.path}`;
    cli.note(`To mount it, add ${mount} to the Compose file, or run: skep update NAME -v ${mount}`);
    return;
  }

  await confirm(cli, [`This deletes ${what}.`, 'This cannot be undone. Continue?']);
  await client.call('removeKeptData', { params }, { signal });
  cli.note(`Deleted ${what}.`);
}

async function list(cli: Cli, rows: readonly KeptData[]): Promise<undefined> {
  const now = cli.io.clock.now();
  await printListing<KeptData>(cli, {
    columns: [
      { title: 'ID', cell: ({ id }) => id.slice(0, 12) },
      { title: 'OF', cell: ({ of }) => of },
      { title: 'PATH', cell: ({ path }) => path },
      { title: 'CELL', cell: ({ cellId }) => cellId },
      { title: 'SIZE', cell: ({ bytes }) => (bytes === undefined ? '-' : sizeText(bytes)) },
      { title: 'LEFT', cell: ({ leftAt }) => `${formatAge(leftAt, now)} ago` },
      { title: 'DELETED IN', cell: ({ until }) => formatAge(now, Math.max(now, until)) },
      { title: 'ON THE HOST', cell: ({ folder }) => folder, wideOnly: true },
    ],
    rows,
    nameOf: ({ id }) => id,
    none: 'No orphaned anonymous volumes found.',
  });
}
