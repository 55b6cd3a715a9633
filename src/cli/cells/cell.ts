/** `skep cell`: shows hosts that run containers, and takes them out of service and back. */
import { Command } from '../command.ts';
import type { Host } from '../io.ts';
import { cellListCommand } from './cells.ts';
import { cellDrainCommand } from './drain.ts';
import { cellLabelCommand } from './label.ts';
import { cellShellCommand } from './shell.ts';
import { cellShowCommand } from './show.ts';
import { cellCordonCommand, cellForgetCommand, cellUncordonCommand, cellUndrainCommand } from './specs.ts';

const manual = `
For maintenance, drain the host: everything on it moves to other hosts. Then work on it,
and undrain it. Instances that have moved do not move back by themselves.

Examples:
  $ skep host ls
  $ skep host add root@host-4
  $ skep host drain host-4 --reason "disk swap"
  $ skep host undrain host-4`;

export function cellCommand(host: Host): Command {
  return new Command('cell')
    .summary('take hosts out of service and back')
    .description('Shows cells and takes them out of service and back.')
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
