/** `skep host`: adds and manages the cluster's hosts. */

import { type Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { hostAddCommand } from './add.ts';
import { hostRebootCommand } from './reboot.ts';
import { hostRmCommand } from './remove.ts';
import { hostWipeCommand } from './restore/wipe.ts';
import { hostStorageCommand } from './storage.ts';
import { cellCommand } from './subcommands.ts';

export function hostCommand(host: CliProcess): Command {
  return cellCommand(host)
    .name('host')
    .description('Sets up hosts over SSH and manages them.')
    .addCommand(hostAddCommand(host))
    .addCommand(hostRebootCommand(host))
    .addCommand(hostRmCommand(host))
    .addCommand(hostStorageCommand(host))
    .addCommand(hostWipeCommand(host));
}
