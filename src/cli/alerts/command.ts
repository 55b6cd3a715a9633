/** `skep alert`: manages alert channels and mute rules. */

import { hasNoAlertChannel, noChannelText } from '../../wording/alerts/alert-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { addCommand } from './add.ts';
import { listCommand } from './list.ts';
import { muteCommand, unmuteCommand } from './mute.ts';
import { testCommand } from './send-test.ts';

const manual = `
Each channel is notified once when a problem persists, and again when it is resolved. Alerts
include the cause, the latest log lines and a suggested command.

Examples:
  $ skep alert add https://ntfy.example.com/ops
  $ skep alert ls
  $ skep alert mute host-c --for 2h --reason 'new disk'`;

export function alertCommand(host: CliProcess): Command {
  return new Command('alert')
    .description('Sends alerts by email, webhook, ntfy, Gotify, Telegram, Slack, Mattermost or Discord.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(listCommand(host))
    .addCommand(testCommand(host))
    .addCommand(muteCommand(host))
    .addCommand(unmuteCommand(host))
    .addCommand(removeCommand(host))
    .details(manual);
}

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a channel')
    .description('Removes a channel and its stored URL, after asking for confirmation.')
    .argument('<name>', "channel name, as shown by 'skep alert ls'")
    .plannable()
    .example('phone')
    .action((name: string) => runCli(host, command, (cli) => remove(cli, name)));
  return withGlobals(command);
}

async function remove(cli: Cli, name: string): Promise<undefined> {
  const { client, signal } = cli;
  const { channels } = await client.call('listAlerts', {}, { signal });
  const channel = channels.find((one) => one.name === name);
  // Skip the prompt for an unknown name, which the server rejects.
  if (channel !== undefined) await confirm(cli, `Remove channel ${name} (${channel.shown})?`);
  const { revision } = await client.call('removeAlertChannel', { params: { name } }, { signal });
  if (isMachineOutput(cli)) await printData(cli, { name, revision });
  cli.note(`Removed channel ${name}.`);
  if (channel?.kind === 'heartbeat')
    cli.note(
      'Also remove the heartbeat check from your monitoring service, or that service will report an outage.',
    );
  else if (hasNoAlertChannel(channels.filter((one) => one !== channel)))
    cli.warn(`Warning: ${noChannelText}.`);
}
