/** `skep status`: shows cluster health, problems first. */

import { isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { painted } from '../core/escape.ts';
import { statusLines } from '../core/prose.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
Problems are listed first, such as a missing leader, unresponsive container engines,
unschedulable instances and unreadable records.

Example:
  $ skep status`;

export function statusCommand(host: Host): Command {
  const command = new Command('status')
    .description('Shows cluster health: any problems, followed by servers, hosts and totals.')
    .details(manual)
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const status = await cli.client.call('status', {}, { signal: cli.signal });
        if (isData(cli)) await printData(cli, status);
        else for (const line of statusLines(status, cli.io.clock.now(), cli.paint)) cli.print(painted(line));
        return undefined;
      }),
    );
  return withGlobals(command);
}
