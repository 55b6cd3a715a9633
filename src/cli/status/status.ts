/** `skep status`: shows cluster health, problems first. */

import { painted } from '../core/escape.ts';
import { statusLines } from '../core/prose.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Problems are listed first, such as a missing leader, unresponsive container engines,
unschedulable instances and unreadable records.

Example:
  $ skep status`;

export function statusCommand(host: CliProcess): Command {
  const command = new Command('status')
    .description('Shows cluster health: any problems, followed by servers, hosts and totals.')
    .details(manual)
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const status = await cli.client.call('status', {}, { signal: cli.signal });
        if (isMachineOutput(cli)) await printData(cli, status);
        else for (const line of statusLines(status, cli.io.clock.now(), cli.paint)) cli.print(painted(line));
        return undefined;
      }),
    );
  return withGlobals(command);
}
