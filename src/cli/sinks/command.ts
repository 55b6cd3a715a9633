/** `skep sink`: where the lines of the logs go. */

import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';
import { addCommand } from './add.ts';
import { listCommand } from './list.ts';
import { testCommand } from './send-test.ts';

const manual = `
Each cell sends its own lines, and remembers how far it has got. So a target that was away
misses nothing that the cell still has. After a broken connection, syslog gets the lines of
the last 30 s again, so lines may come twice.

Examples:
  $ skep sink add syslog-tls://logs.example.com
  $ skep sink add https://loki.example.com --app shop
  $ skep sink ls`;

export function sinkCommand(host: Host): Command {
  return new Command('sink')
    .description("Sends the lines of all or some applications to syslog or to Loki's HTTP API.")
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(listCommand(host))
    .addCommand(testCommand(host))
    .addCommand(removeCommand(host))
    .details(manual);
}

function removeCommand(host: Host): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a sink')
    .description('Removes a sink with its URL. Lines that still wait are not sent. It asks first.')
    .argument('<name>', 'a sink from `skep sink ls`')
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
    ? ', and not send the lines that wait'
    : '';
  // The server refuses an unknown name.
  if (sink !== undefined) await confirm(cli, `Remove sink ${name} (${sink.shown})${waiting}?`);
  const { revision } = await client.call('removeSink', { params: { name } }, { signal });
  if (isData(cli)) await printData(cli, { name, revision });
  cli.note(`Sink ${name} is removed.`);
}
