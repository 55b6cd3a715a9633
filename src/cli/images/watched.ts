/** `skep image watched`. */

import type { WatchedImage } from '../../api/images/image-list-routes.ts';
import { spanOf } from '../../base/core/words.ts';
import { hoursText, withoutNewsText } from '../../wording/images/watch-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

export function watchedCommand(host: CliProcess): Command {
  const command = new Command('watched')
    .summary('list watched images and available updates')
    .description('Lists services that use --watch-image, with the result of the latest registry check.')
    .watchable()
    .action(() => runCli(host, command, list));
  return withGlobals(command);
}

function findingOf({ image, askedAt, failure, newer, highestTag }: WatchedImage): string {
  const news =
    newer && (newer.image === image ? 'the tag points to a new image' : `${newer.image} is available`);
  const parts = [news, newer?.outlook, failure && `check failed: ${failure}`].filter(Boolean);
  return parts.join('. ') || (askedAt === undefined ? 'not checked yet' : withoutNewsText(image, highestTag));
}

async function list(cli: Cli): Promise<number> {
  const { rows } = await cli.client.call('listWatchedImages', {}, { signal: cli.signal });
  const now = cli.io.clock.now();
  await printListing(cli, {
    columns: [
      { title: 'NAME', cell: (row) => row.guid },
      { title: 'IMAGE', cell: (row) => row.image },
      {
        title: 'UPDATES',
        cell: ({ watchImage }) => (watchImage.autoUpdate ? hoursText(watchImage) : '-'),
      },
      {
        title: 'ASKED',
        cell: ({ askedAt }) => (askedAt ? `${spanOf(Math.max(0, now - askedAt))} ago` : '-'),
      },
      { title: 'RESULT', cell: (row) => findingOf(row) },
    ],
    rows,
    nameOf: (row) => row.guid,
    none: 'No images are being watched. To watch one: skep update NAME --watch-image',
  });
  return exitCodes.done;
}
