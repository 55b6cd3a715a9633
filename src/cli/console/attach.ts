/** `skep attach`: shows the output of an instance as it comes, and passes input to it. */

import { type Cli, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { pickInstance } from './pick-instance.ts';
import { ScreenFollower } from './screen-follower.ts';
import { tidyTerminal } from './session.ts';
import { joinConsole } from './terminal.ts';

const manual = `
Shows what the main process of an instance writes from now on. With -i, it gets what you
type. Ctrl-C, or Ctrl-] and Enter, leaves the process running. The end of standard input
does not end the command, because an answer may still come. For older output: skep logs.
An instance that runs with --tty gets every other key at once, also Ctrl-D.

Examples:
  $ skep attach hello/0
  $ skep attach -i console/0`;

export function attachCommand(host: Host): Command {
  const command = new Command('attach')
    .description('Shows the output of an instance and, with -i, passes your input to it.')
    .argument('<name>', 'NAME of an LRP, or NAME/INDEX')
    .option('-i, --interactive', 'pass standard input on')
    .details(manual)
    .action((name: string, flags: { interactive?: boolean }) =>
      runCli(host, command, (cli) => attach(cli, name, flags.interactive === true)),
    );
  return withGlobals(command);
}

async function attach(cli: Cli, name: string, stdin: boolean): Promise<number> {
  const target = await pickInstance(cli, name);
  const socket = await cli.client.openStream({ kind: 'attach', target, stdin }, { signal: cli.signal });
  cli.note(`-- connected to ${target}; Ctrl-C leaves it running --`);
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
