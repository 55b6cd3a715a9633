/** `skep attach`: streams an instance's output and forwards input to it. */

import { pickInstance } from '../names/pick-instance.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { ScreenFollower } from './screen-follower.ts';
import { tidyTerminal } from './session.ts';
import { joinConsole } from './terminal.ts';

const manual = `
Streams new output from the instance's main process. For earlier output, use 'skep logs'.
With -i, your input is sent to the process, and the command stays attached after end of
input so that you can see any response.

To detach and leave the process running, press Ctrl-C, or Ctrl-] followed by Enter. If the
instance was started with --tty, all other keys are sent immediately, including Ctrl-D.

Examples:
  $ skep attach hello/0
  $ skep attach -i console/0`;

export function attachCommand(host: CliProcess): Command {
  const command = new Command('attach')
    .description("Attaches to an instance's output and, with -i, its input.")
    .argument('<name>', 'service name or NAME/INDEX')
    .option('-i, --interactive', 'attach standard input')
    .details(manual)
    .action((name: string, flags: { interactive?: boolean }) =>
      runCli(host, command, (cli) => attach(cli, name, flags.interactive === true)),
    );
  return withGlobals(command);
}

async function attach(cli: Cli, name: string, stdin: boolean): Promise<number> {
  const target = await pickInstance(cli, name);
  const socket = await cli.client.openStream({ kind: 'attach', target, stdin }, { signal: cli.signal });
  cli.note(`-- attached to ${target}; press Ctrl-C to detach --`);
  const options = { name: target, stdin, tty: false, detachable: true, forwardsSignals: false };
  let screen: ScreenFollower | undefined;
  const code = await joinConsole(cli, socket, {
    ...options,
    onControl(control) {
      if (control.kind === 'opened' && control.tty === true) screen = new ScreenFollower();
    },
    onOutput: (data) => screen?.push(data),
  });
  if (screen !== undefined) tidyTerminal(cli, screen);
  return code;
}
