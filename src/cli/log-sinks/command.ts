/** `skep sink`: manages log forwarding. */

import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { addCommand } from './add.ts';
import { listCommand } from './list.ts';
import { testCommand } from './send-test.ts';

const manual = `
Each host forwards its own logs and tracks its position, so after an outage the sink
receives everything that is still stored on the host. When a syslog connection drops, the
last 30 seconds are resent, which can produce duplicates.

Examples:
  $ skep sink add syslog-tls://logs.example.com
  $ skep sink add https://loki.example.com --app shop
  $ skep sink ls`;

export function sinkCommand(host: CliProcess): Command {
  return new Command('sink')
    .description("Forwards logs from some or all applications to syslog or Loki's HTTP API.")
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(listCommand(host))
    .addCommand(testCommand(host))
    .addCommand(removeCommand(host))
    .details(manual);
}

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a log sink')
    .description(
      'Removes a log sink and its stored URL, after asking for confirmation. Queued logs are not sent.',
    )
    .argument('<name>', "sink name, as shown by 'skep sink ls'")
    .plannable()
    .example('loki')
    .action((name: string) => runCli(host, command, (cli) => remove(cli, name)));
  return withGlobals(command);
}

async function remove(cli: Cli, name: string): Promise<undefined> {
  const { client, signal } = cli;
  const { sinks } = await client.call('listSinks', {}, { signal });
  const sink = sinks.find((one) => one.name === name);
  const waiting = sink?.cells.some(({ behindMs = 0 }) => behindMs > 0)
    ? ' without sending its queued logs'
    : '';
  // For an unknown name, skip the prompt and let the server reject it.
  if (sink !== undefined) await confirm(cli, `Remove sink ${name} (${sink.shown})${waiting}?`);
  const { revision } = await client.call('removeSink', { params: { name } }, { signal });
  if (isMachineOutput(cli)) await printData(cli, { name, revision });
  cli.note(`Removed sink ${name}.`);
}
