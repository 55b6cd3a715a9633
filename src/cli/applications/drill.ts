/** `skep app drill`. */

import { parseDurationMs } from '../core/quantity.ts';
import { Command, planOption } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type RehearseFlags, rehearse } from '../rehearsals/rehearse.ts';
import { runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Skep clones the standby copies on the host that would take over, and starts an isolated test
copy of the application on them. It reports whether the services became healthy and how long
that took, then removes the test copy. The live application stays up and protected.

A mirrored database is copied from its primary, which pauses briefly. The drill does not
touch or test the mirror itself. Skep cancels the drill if a failover needs the host.

Examples:
  $ skep app drill shop
  $ skep app drill shop --plan`;

export function appDrillCommand(host: CliProcess): Command {
  const command: Command = new Command('drill')
    .summary("test an application's failover without downtime")
    .description('Tests whether an application starts from its standby copies.')
    .argument('<application>', 'application name')
    .option('--pause-limit <duration>', 'maximum pause for copying live data (default: 15s)', (text) =>
      parseDurationMs('--pause-limit', text),
    )
    .option('-d, --detach', 'return immediately without waiting')
    .addOption(planOption())
    .details(manual)
    .action((name: string, { plan = false, detach = false, pauseLimit }: RehearseFlags) => {
      const input = { params: { name }, body: { pauseLimitMs: pauseLimit } };
      return runCli(host, command, (cli) =>
        rehearse(
          cli,
          { plan, detach },
          {
            plan: (limits) => cli.client.call('planFailoverDrill', input, limits),
            start: (limits) => cli.client.call('startFailoverDrill', input, limits),
          },
        ),
      );
    });
  return withGlobals(command);
}
