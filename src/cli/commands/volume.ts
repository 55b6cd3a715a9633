/** `skep volume`: data that outlives containers. */
import { Command } from 'commander';
import type { Host } from '../io.ts';
import { volumeListCommand, volumeShowCommand } from '../volume/list.ts';

const manual = `
A volume lies on the disk of one cell, its home. Whatever mounts it runs there. Skep
creates a volume when it is first used, and only 'skep volume rm' deletes its data.

Examples:
  $ skep run db postgres:17 --volume data:/var/lib/postgresql/data
  $ skep volume ls
  $ skep volume show data`;

export function volumeCommand(host: Host): Command {
  return new Command('volume')
    .summary('keep data that outlives containers')
    .description('Manages volumes: data that outlives containers.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(volumeListCommand(host, 'ls'))
    .addCommand(volumeShowCommand(host))
    .addHelpText('after', manual);
}
