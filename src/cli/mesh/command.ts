/** `skep mesh`: the encrypted network between the hosts. */

import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { meshPathsCommand } from './paths.ts';
import { rekeyCommand } from './rekey.ts';

const manual = `
A cluster uses a mesh network if its first host was installed with --mesh.

Examples:
  $ skep mesh paths
  $ skep mesh rekey office-1`;

export function meshCommand(host: CliProcess): Command {
  return new Command('mesh')
    .description('Manages the WireGuard network between hosts.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(meshPathsCommand(host))
    .addCommand(rekeyCommand(host))
    .details(manual);
}
