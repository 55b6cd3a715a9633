/** `skep image ls`, `rm` and `prune`. */

import { prunedAtOnce } from '../../api/images/image-copies.ts';
import type { ImageList, ImageRow } from '../../api/images/image-list-routes.ts';
import { imageTitle, imageUsers, shortImageId } from '../../api/images/image-rows.ts';
import { formatMb, plural } from '../../base/core/text.ts';
import { type Cli, isData, printData, printListing, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';

/** The server waits for slow cells, and then names them. */
const deadlineMs = 60_000;

interface CellFlag {
  readonly cell?: string;
}

export function listCommand(host: Host): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list the images of each cell')
    .description(
      'Lists the images of each cell, and who uses them. If a cell does not answer, the exit status is 9.',
    )
    .addOption(new Option('--host <name>', 'ask only this cell').formerly('--cell'))
    .watchable()
    .action((flags: CellFlag) => runCli(host, command, (cli) => list(cli, flags)));
  return withGlobals(command);
}

async function list(cli: Cli, { cell }: CellFlag): Promise<number> {
  const { rows, silent } = await cli.client.call(
    'listImages',
    { query: { cell } },
    { signal: cli.signal, deadlineMs },
  );
  await printImages(cli, rows, 'No images were found.');
  return tellCells(cli, 'is missing from this list', silent);
}

async function printImages(cli: Cli, rows: readonly ImageRow[], none: string): Promise<void> {
  await printListing(cli, {
    columns: [
      { title: 'CELL', cell: (row) => row.cellId },
      { title: 'IMAGE', cell: imageTitle },
      { title: 'ID', cell: shortImageId },
      { title: 'SIZE', align: 'right', cell: (row) => formatMb(Math.ceil(row.bytes / 1_048_576)) },
      { title: 'USED BY', cell: imageUsers },
    ],
    rows,
    nameOf: (row) => row.names[0] ?? row.id,
    none,
  });
}

function tellCells(cli: Cli, what: string, cells: ImageList['silent']): number {
  for (const { cellId, reason } of cells) cli.warn(`Cell ${cellId} ${what}: ${reason}`);
  return cells.length === 0 ? exitCodes.done : exitCodes.partial;
}

const removeManual = `
Skep refuses an image that a container, a task or one of the newest two definitions of an
LRP needs. It also refuses one that an earlier definition names, unless a registry gave it.`;

export function removeCommand(host: Host): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove an image that nothing needs')
    .description('Removes an image from all cells, or from one.')
    .argument('<image>', 'a name or an id, as `skep image ls` shows it')
    .addOption(new Option('--host <name>', 'remove it only from this cell').formerly('--cell'))
    .details(removeManual)
    .plannable()
    .example('shop:1')
    .action((image: string, flags: CellFlag) => runCli(host, command, (cli) => remove(cli, image, flags)));
  return withGlobals(command);
}

async function remove(cli: Cli, image: string, { cell }: CellFlag): Promise<number> {
  await confirm(cli, `Remove image ${image} from ${cell ?? 'all cells'}?`);
  const answer = await cli.client.call(
    'removeImage',
    { body: { image, cell } },
    { signal: cli.signal, deadlineMs },
  );
  if (isData(cli)) await printData(cli, answer);
  cli.note(`Removed ${image} from ${answer.removed.join(', ')}.`);
  return tellCells(cli, 'may still have it', answer.failed);
}

const pruneManual = `
The command lists the images and asks. It keeps what a container, a task, a stopped service,
a schedule or a rollback needs, and every image that Skep did not bring. An image that you
have pushed and not used yet goes too. If a cell does not answer, or an image stays, the
exit status is 9.`;

interface PruneFlags extends CellFlag {
  readonly plan?: boolean;
}

export function pruneCommand(host: Host): Command {
  const command = new Command('prune')
    .summary('remove all images that nothing needs')
    .description('Removes the images that Skep has brought to the cells, and that nothing names.')
    .addOption(new Option('--host <name>', 'remove them only from this cell').formerly('--cell'))
    .option('--plan', 'list them, and remove nothing')
    .details(pruneManual)
    .action((flags: PruneFlags) => runCli(host, command, (cli) => prune(cli, flags)));
  return withGlobals(command);
}

async function prune(cli: Cli, { cell, plan }: PruneFlags): Promise<number> {
  const limits = { signal: cli.signal, deadlineMs };
  const { rows, silent } = await cli.client.call('listUnusedImages', { query: { cell } }, limits);
  const onlyLists = plan === true || rows.length === 0;
  const none = silent.length === 0 ? 'No unused images were found.' : 'No image can be removed now.';
  if (onlyLists || !isData(cli)) await printImages(cli, rows, none);
  const exitCode = tellCells(cli, 'is left out', silent);
  if (onlyLists) return exitCode;
  await confirm(cli, `Remove ${plural(rows.length, 'image')}?`);
  const removed: ImageRow[] = [];
  for (const [cellId, left] of Map.groupBy(rows, (row) => row.cellId)) {
    while (left.length > 0) {
      const ids = left.splice(0, prunedAtOnce).map(({ id }) => id);
      const answer = await cli.client.call('pruneImages', { body: { cell: cellId, ids } }, limits);
      removed.push(...answer.rows);
      if (tellCells(cli, 'may still have some', answer.silent) !== exitCodes.done) break;
    }
  }
  if (isData(cli)) await printData(cli, removed);
  cli.note(`Removed ${plural(removed.length, 'image')}.`);
  if (removed.length === rows.length) return exitCode;
  cli.warn('The others may be needed by now, or have several tags. To see them: skep image ls');
  return exitCodes.partial;
}
