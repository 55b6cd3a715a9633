/** `skep alert add`: saves a channel and sends a test message. */

import { type ChannelKind, channelKinds, parseChannelUrl } from '../../api/alerts/channel-url.ts';
import { filterText } from '../../wording/alerts/alert-text.ts';
import { readCa } from '../auth/ca-flag.ts';
import { Command, Option } from '../parsing/command.ts';
import { choiceOption, collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { readSecretUrl } from '../session/secret-url.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { sendTest, type TestResult } from './send-test.ts';

const manual = `
The URL determines the channel type:
  ntfy      https://ntfy.sh/TOPIC, or https://TOKEN@HOST/TOPIC?priority=5&tags=prod
  slack     a Slack, Mattermost or Discord incoming webhook URL
  telegram  https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT
  gotify    https://HOST/message?token=TOKEN
  mail      smtp://USER:PASSWORD@HOST (STARTTLS), smtps://USER:PASSWORD@HOST, smtp://RELAY
  webhook   any other URL. It receives signed JSON, and Skep prints the signing key once

Most of these URLs contain credentials. To keep a URL out of your shell history, omit it and
enter it at the prompt or on standard input. Skep stores it encrypted and displays only the
hostname.

If the test fails, the channel is still added, but the command exits with status 1.

Examples:
  $ skep alert add https://ntfy.example.com/ops
  $ skep alert add --name shop-team --app shop --severity error < slack-url
  $ skep alert add smtp://mail.example.com --to ops@example.com
  $ skep alert add --heartbeat https://ping.example.com/TOKEN`;

interface Flags {
  readonly name?: string;
  readonly type?: ChannelKind;
  readonly heartbeat?: boolean;
  readonly fromFile?: string;
  readonly app?: string[];
  readonly severity?: 'error' | 'warning';
  readonly logLines?: boolean;
  readonly to?: string[];
  readonly from?: string;
  readonly ca?: string;
  readonly replace?: boolean;
  readonly test: boolean;
}

export function addCommand(host: CliProcess): Command {
  const types = channelKinds.filter((kind) => kind !== 'heartbeat');
  const heartbeat = 'ping the URL every minute, so an external monitor can detect a cluster outage';
  const command = new Command('add')
    .alias('create')
    .summary('add an alert channel and send a test message')
    .description('Adds an alert channel and sends a test message.')
    .argument('[url]', 'URL to send alerts to (default: read from standard input)')
    // Commander's own error would not explain how to add a heartbeat as well as a channel.
    .allowExcessArguments()
    .option('--name <name>', 'channel name (default: its type)')
    .addOption(choiceOption('--type <type>', 'channel type, if it cannot be detected from the URL', types))
    .addOption(new Option('--heartbeat', heartbeat).conflicts('type'))
    .option('--from-file <file>', 'read the URL from this file')
    .option('--app <name>', 'only send alerts for this application (repeatable)', collect)
    .addOption(
      choiceOption('--severity <level>', 'minimum severity to send (default: warning)', ['warning', 'error']),
    )
    .option('--log-lines', "include a failed container's last log lines, which may contain sensitive data")
    .option('--to <address>', 'email recipient (repeatable; default: the SMTP user)', collect)
    .option(
      '--from <address>',
      "email sender (default: the SMTP user, or skep@DOMAIN using the recipient's domain)",
    )
    .option('--ca <file>', 'trust the private CA in this file, for this channel only')
    .option('--replace', 'overwrite the existing channel with this --name, resetting any options you omit')
    .option('--no-test', 'skip the test message')
    .details(manual)
    .plannable()
    .action((_url: unknown, flags: Flags) => runCli(host, command, (cli) => add(cli, command.args, flags)));
  return withGlobals(command);
}

async function add(cli: Cli, args: readonly string[], flags: Flags): Promise<number> {
  const { name, from, severity, logLines, replace, app: applications } = flags;
  const oneHint = 'run the command once for each channel or heartbeat';
  const url = await readSecretUrl(cli, 'skep alert add', args, flags.fromFile, oneHint);
  const to = flags.to?.flatMap((list) => list.split(',').map((address) => address.trim()));
  const { kind } = parseChannelUrl(url, { kind: flags.heartbeat ? 'heartbeat' : flags.type, to, from });
  const ca = await readCa(cli, flags.ca);
  const body = { name, url, kind, to, from, ca, applications, severity, logLines, replace };
  const { channel, signingKey, notes } = await inFlags(
    cli.client.call('addAlertChannel', { body }, { signal: cli.signal }),
  );
  cli.note(`Channel ${channel.name} (${kind}, ${channel.shown}) will receive ${filterText(channel)}.`);
  for (const note of notes) cli.warn(`Note: ${note}.`);
  if (/^http:\/\/[^/]*@/i.test(url)) cli.warn('Without TLS, the credentials are sent in plaintext.');
  if (kind === 'webhook' && flags.type === undefined) {
    cli.note(
      'If this is an ntfy, Gotify or chat webhook URL, add it with --type ntfy, gotify or slack instead.',
    );
  }
  if (signingKey !== undefined) {
    cli.note('Use this key to verify message signatures. It will not be shown again.');
    if (!isMachineOutput(cli)) cli.print(signingKey);
  }
  let test: TestResult | undefined;
  try {
    if (flags.test) test = await sendTest(cli, channel.name);
  } finally {
    // Print even after Ctrl-C, because the signing key is returned only once.
    if (isMachineOutput(cli))
      await printData(cli, { name: channel.name, kind, shown: channel.shown, signingKey, test });
  }
  if (test?.failure === undefined) return 0;
  cli.warn(`The channel was saved. To send another test message: skep alert test ${channel.name}`);
  cli.warn(`To correct the channel's settings: skep alert add URL --name ${channel.name} --replace`);
  return 1;
}
