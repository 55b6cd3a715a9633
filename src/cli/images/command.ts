/** `skep image`: the images on the cells. */

import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { listCommand, pruneCommand, removeCommand } from './list.ts';
import { loadCommand, pushCommand } from './push.ts';
import { watchedCommand } from './watched.ts';

const manual = `
Examples:
  $ skep image push web:2
  $ skep update web --image web:2
  $ skep image load web.tar.gz --all`;

export function imageCommand(host: CliProcess): Command {
  return new Command('image')
    .description('Manages images on hosts, and distributes them without a registry.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(pushCommand(host))
    .addCommand(loadCommand(host))
    .addCommand(listCommand(host))
    .addCommand(removeCommand(host))
    .addCommand(pruneCommand(host))
    .addCommand(watchedCommand(host))
    .details(manual);
}
