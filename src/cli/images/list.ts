/** `skep image ls`, `rm` and `prune`. */

import { prunedAtOnce } from '../../api/images/image-copies.ts';
import type { ImageList, ImageRow } from '../../api/images/image-list-routes.ts';
import { formatMb, plural } from '../../base/core/text.ts';
import { imageTitle, imageUsers, shortImageId } from '../../wording/images/image-rows.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';

/** Long enough for the server to wait for slow cells and report them. */
const deadlineMs = 90_000;

interface CellFlag {
  readonly host?: string;
}

export function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list the images on each host')
    .description(
      'Lists the images on each host and what uses them. Exits with status 9 if a host does not respond.',
    )
    .option('--host <name>', 'only list images on this host')
    .watchable()
    .action((flags: CellFlag) => runCli(host, command, (cli) => list(cli, flags)));
  return withGlobals(command);
}

async function list(cli: Cli, { host: cell }: CellFlag): Promise<number> {
  const { rows, silent } = await cli.client.call(
    'listImages',
    { query: { cell } },
    { signal: cli.signal, deadlineMs },
  );
  await printImages(cli, rows, 'No images found.');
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
  for (const { cellId, reason } of cells) cli.warn(`Host ${cellId} ${what}: ${reason}`);
  return cells.length === 0 ? exitCodes.done : exitCodes.partial;
}

const removeManual = `
You cannot remove an image used by a container, a task or either of a service's two latest
versions. Images used by older versions can be removed only if they came from a
registry.`;

export function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove an unused image')
    .description('Removes an image from one host or all hosts.')
    .argument('<image>', "image name or ID, as shown by 'skep image ls'")
    .option('--host <name>', 'only remove the image from this host')
    .details(removeManual)
    .plannable()
    .example('shop:1')
    .action((image: string, flags: CellFlag) => runCli(host, command, (cli) => remove(cli, image, flags)));
  return withGlobals(command);
}

async function remove(cli: Cli, image: string, { host: cell }: CellFlag): Promise<number> {
  await confirm(cli, `Remove image ${image} from ${cell ?? 'all hosts'}?`);
  const answer = await cli.client.call(
    'removeImage',
    { body: { image, cell } },
    { signal: cli.signal, deadlineMs },
  );
  if (isMachineOutput(cli)) await printData(cli, answer);
  cli.note(`Removed ${image} from ${answer.removed.join(', ')}.`);
  return tellCells(cli, 'may still have the image', answer.failed);
}

const pruneManual = `
The command lists the images and asks for confirmation. It keeps images needed by a
container, task, stopped service, schedule or rollback, and any image that Skep did not put
on the host. Images that you have pushed but not yet used are removed. The exit status is 9
if a host does not respond or an image cannot be removed.`;

interface PruneFlags extends CellFlag {
  readonly plan?: boolean;
}

export function pruneCommand(host: CliProcess): Command {
  const command = new Command('prune')
    .summary('remove all unused images')
    .description('Removes unused images that Skep pulled or pushed to the hosts.')
    .option('--host <name>', 'only prune images on this host')
    .option('--plan', 'list the images without removing them')
    .details(pruneManual)
    .action((flags: PruneFlags) => runCli(host, command, (cli) => prune(cli, flags)));
  return withGlobals(command);
}

async function prune(cli: Cli, { host: cell, plan }: PruneFlags): Promise<number> {
  const limits = { signal: cli.signal, deadlineMs };
  const { rows, silent } = await cli.client.call('listUnusedImages', { query: { cell } }, limits);
  const onlyLists = plan === true || rows.length === 0;
  const none = silent.length === 0 ? 'No unused images found.' : 'No images can be removed right now.';
  if (onlyLists || !isMachineOutput(cli)) await printImages(cli, rows, none);
  const exitCode = tellCells(cli, 'was skipped', silent);
  if (onlyLists) return exitCode;
  await confirm(cli, `Remove ${plural(rows.length, 'image')}?`);
  const removed: ImageRow[] = [];
  for (const [cellId, left] of Map.groupBy(rows, (row) => row.cellId)) {
    while (left.length > 0) {
      const ids = left.splice(0, prunedAtOnce).map(({ id }) => id);
      const answer = await cli.client.call('pruneImages', { body: { cell: cellId, ids } }, limits);
      removed.push(...answer.rows);
      if (tellCells(cli, 'may still have unused images', answer.silent) !== exitCodes.done) break;
    }
  }
  if (isMachineOutput(cli)) await printData(cli, removed);
  cli.note(`Removed ${plural(removed.length, 'image')}.`);
  if (removed.length === rows.length) return exitCode;
  cli.warn(
    'The remaining images were not removed, possibly because they are now in use or have multiple tags. To list them: skep image ls',
  );
  return exitCodes.partial;
}
