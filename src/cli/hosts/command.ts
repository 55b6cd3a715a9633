/** `skep host`: brings hosts into the cluster, and looks after them. */
import { Command } from 'commander';
import type { Host } from '../io.ts';
import { hostAddCommand } from './add.ts';
import { hostRebootCommand } from './reboot.ts';
import { hostRmCommand } from './remove.ts';

export function hostCommand(host: Host): Command {
  return new Command('host')
    .summary('set up hosts over SSH, and look after them')
    .description('Sets up hosts over SSH, and looks after them.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(hostAddCommand(host))
    .addCommand(hostRebootCommand(host))
    .addCommand(hostRmCommand(host));
}
