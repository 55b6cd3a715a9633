/** `skep cell`: shows hosts that run containers, and manages their availability. */

import { cellShellCommand } from '../console/host-shell.ts';
import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { cellDrainCommand } from './drain.ts';
import { cellLabelCommand } from './label.ts';
import { cellListCommand } from './list.ts';
import { cellShowCommand } from './show.ts';
import { cellCordonCommand, cellForgetCommand, cellUncordonCommand, cellUndrainCommand } from './specs.ts';

const manual = `
Before maintenance, drain the host to move its workloads to other hosts. Undrain it when you
are done. Instances do not move back automatically.

Examples:
  $ skep host ls
  $ skep host add root@host-4
  $ skep host drain host-4 --reason "disk swap"
  $ skep host undrain host-4`;

export function cellCommand(host: CliProcess): Command {
  return new Command('cell')
    .summary('manage host availability')
    .description('Shows hosts and manages their availability.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(cellListCommand(host, 'ls').alias('list'))
    .addCommand(cellShowCommand(host))
    .addCommand(cellLabelCommand(host))
    .addCommand(cellCordonCommand(host))
    .addCommand(cellUncordonCommand(host))
    .addCommand(cellDrainCommand(host))
    .addCommand(cellUndrainCommand(host))
    .addCommand(cellForgetCommand(host))
    .addCommand(cellShellCommand(host))
    .details(manual);
}
