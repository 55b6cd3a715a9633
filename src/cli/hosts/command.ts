/** `skep host`: adds and manages the cluster's hosts. */

import { cellCommand } from '../cells/cell.ts';
import { type Command } from '../command.ts';
import type { Host } from '../io.ts';
import { hostAddCommand } from './add.ts';
import { hostRebootCommand } from './reboot.ts';
import { hostRmCommand } from './remove.ts';
import { hostWipeCommand } from './restore/wipe.ts';
import { hostStorageCommand } from './storage.ts';

export function hostCommand(host: Host): Command {
  return cellCommand(host)
    .name('host')
    .description('Sets up hosts over SSH and manages them.')
    .addCommand(hostAddCommand(host))
    .addCommand(hostRebootCommand(host))
    .addCommand(hostRmCommand(host))
    .addCommand(hostStorageCommand(host))
    .addCommand(hostWipeCommand(host));
}
