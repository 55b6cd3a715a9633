/** `skep sink add`: stores a sink, and has each cell test it. */

import { parseSinkUrl } from '../../api/log-sinks/sink-url.ts';
import { linesText } from '../../wording/log-sinks/sink-text.ts';
import { readCa } from '../auth/ca-flag.ts';
import { Command } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { readSecretUrl } from '../session/secret-url.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { hasPassed, sendTest } from './send-test.ts';

const manual = `
The URL determines the sink type:
  syslog  syslog://HOST (TCP, port 514), syslog-tls://HOST (port 6514)
  loki    https://USER:PASSWORD@HOST, http://HOST:3100

Only new log lines are forwarded, and each host connects to the sink directly. To keep a
password out of your shell history, omit the URL and enter it at the prompt or on standard
input. Skep stores it encrypted and displays only the hostname.

If the test fails, the sink is still added and its logs are queued, but the command exits
with status 1.

Examples:
  $ skep sink add syslog-tls://logs.example.com --ca ca.pem
  $ skep sink add http://10.0.0.9:3100 --app shop --tenant team-a
  $ skep sink add --name loki --replace < new-url`;

interface Flags {
  readonly name?: string;
  readonly fromFile?: string;
  readonly app?: string[];
  readonly tenant?: string;
  readonly ca?: string;
  readonly replace?: boolean;
  readonly test: boolean;
}

export function addCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('add a log sink and test it')
    .description('Adds a log sink and sends it a test message from each host.')
    .argument('[url]', 'URL to send logs to (default: read from standard input)')
    .option('--name <name>', 'name of the sink (default: syslog or loki)')
    .option('--from-file <file>', 'read the URL from this file')
    .option('--app <name>', 'only send logs from this application (repeatable)', collect)
    .option('--tenant <id>', 'Loki tenant ID (X-Scope-OrgID)')
    .option('--ca <file>', 'trust the private CA in this file, for this sink only')
    .option(
      '--replace',
      'overwrite the existing sink with this --name, resetting any options you omit; queued logs are kept',
    )
    .option('--no-test', 'do not send a test message')
    .details(manual)
    .plannable()
    .action((_url: unknown, flags: Flags) => runCli(host, command, (cli) => add(cli, command.args, flags)));
  return withGlobals(command);
}

async function add(cli: Cli, args: readonly string[], flags: Flags): Promise<number> {
  const { name, tenant, replace, app: applications } = flags;
  const url = await readSecretUrl(cli, 'skep sink add', args, flags.fromFile);
  const ca = await readCa(cli, flags.ca);
  const { isTls, login } = parseSinkUrl(url, { tenant, ca });
  const body = { name, url, tenant, ca, applications, replace };
  const { sink, notes } = await inFlags(cli.client.call('addSink', { body }, { signal: cli.signal }));
  cli.note(`Sink ${sink.name} (${sink.shown}) will receive ${linesText(sink.applications)}.`);
  for (const note of notes) cli.warn(`Note: ${note}.`);
  if (login !== undefined && !isTls) cli.warn('Without TLS, the credentials are sent in plaintext.');
  if (sink.kind === 'syslog') {
    cli.note('If the connection drops, the last 30 s of logs are resent, which can produce duplicates.');
  }
  const test = flags.test ? await sendTest(cli, sink.name) : undefined;
  if (isMachineOutput(cli)) await printData(cli, { ...sink, test });
  if (test === undefined || hasPassed(test)) return 0;
  cli.warn(
    `The log sink was saved, and hosts will keep trying to send logs to it. To test it again: skep sink test ${sink.name}`,
  );
  cli.warn(`To correct the sink's settings: skep sink add URL --name ${sink.name} --replace`);
  return 1;
}
