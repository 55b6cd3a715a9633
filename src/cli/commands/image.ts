/** `skep image`: the images on the cells. */
import { Command } from 'commander';
import { loadCommand, pushCommand } from '../image/push.ts';
import type { Host } from '../io.ts';

const manual = `
Examples:
  $ skep image push web:2
  $ skep update web --image web:2
  $ skep image load web.tar.gz --all`;

export function imageCommand(host: Host): Command {
  return new Command('image')
    .summary('send images to cells without a registry')
    .description('Sends images to cells. You need no registry for that.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(pushCommand(host))
    .addCommand(loadCommand(host))
    .addHelpText('after', manual);
}
