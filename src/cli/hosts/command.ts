/** `skep host`: brings hosts into the cluster, and looks after them. */
import { Command } from 'commander';
import type { Host } from '../io.ts';

export function hostCommand(_host: Host): Command {
  return new Command('host')
    .summary('set up hosts over SSH, and look after them')
    .description('Sets up hosts over SSH, and looks after them.')
    .usage('COMMAND [OPTIONS]');
}
