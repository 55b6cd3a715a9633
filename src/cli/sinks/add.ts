/** `skep sink add`: stores a sink, and has each cell test it. */

import { linesText } from '../../api/sinks/sink-text.ts';
import { parseSinkUrl } from '../../api/sinks/sink-url.ts';
import { readCa } from '../ca-flag.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { collect, inFlags } from '../lrps/spec-flags.ts';
import { readSecretUrl } from '../secret-url.ts';
import { hasPassed, sendTest } from './send-test.ts';

const manual = `
The URL says what kind of sink it is:
  syslog  syslog://HOST (TCP, port 514), syslog-tls://HOST (port 6514)
  loki    https://USER:PASSWORD@HOST, http://HOST:3100

The sink gets the lines from now on. Each cell connects to it from its host. To keep a password
out of your shell's history, leave the URL out: Skep then asks for it, or reads standard input.
Skep stores the URL encrypted, and shows only its host.

When the test fails, the sink stays, its lines wait, and the command exits with 1.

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

export function addCommand(host: Host): Command {
  const command = new Command('add')
    .alias('create')
    .summary('add a sink, and test it')
    .description('Adds a sink. Each cell sends it a test line.')
    .argument('[url]', 'where the lines go (default: standard input)')
    .option('--name <name>', 'name of the sink (default: syslog or loki)')
    .option('--from-file <file>', 'read the URL from this file')
    .option('--app <name>', 'send only the lines of this application; may be repeated', collect)
    .option('--tenant <id>', 'the tenant in Loki (X-Scope-OrgID)')
    .option('--ca <file>', 'trust the private CA in this file, for this sink only')
    .option('--replace', 'replace the sink that has this --name, with all its options; waiting lines stay')
    .option('--no-test', 'send no test line')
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
  cli.note(`Sink ${sink.name} (${sink.shown}) gets ${linesText(sink.applications)}.`);
  for (const note of notes) cli.warn(`Note: ${note}.`);
  if (login !== undefined && !isTls) cli.warn('Without TLS, everybody on the way can read the login.');
  if (sink.kind === 'syslog') {
    cli.note('After a broken connection it gets the lines of the last 30 s again, so lines may come twice.');
  }
  const test = flags.test ? await sendTest(cli, sink.name) : undefined;
  if (isData(cli)) await printData(cli, { ...sink, test });
  if (test === undefined || hasPassed(test)) return 0;
  cli.warn(`The sink is stored, and the cells keep trying. To test it again: skep sink test ${sink.name}`);
  cli.warn(`To correct it: skep sink add URL --name ${sink.name} --replace`);
  return 1;
}
