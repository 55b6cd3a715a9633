/** `skep alert test`: sends a test message from a server and reports the result. */

import type { RouteOutput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { noChannelText } from '../../wording/alerts/alert-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

export type TestResult = RouteOutput<'testAlertChannel'>;

export function testCommand(host: CliProcess): Command {
  const command = new Command('test')
    .summary('send a test message')
    .description(
      'Sends a test message from the server you are connected to. Exits with status 1 if any channel fails.',
    )
    .argument('[names...]', 'channels from `skep alert ls` (default: all)')
    .action((names: string[]) => runCli(host, command, (cli) => testAll(cli, names)));
  return withGlobals(command);
}

async function testAll(cli: Cli, given: readonly string[]): Promise<number> {
  const { channels } = await cli.client.call('listAlerts', {}, { signal: cli.signal });
  const known = channels.map(({ name }) => name);
  if (known.length === 0)
    throw new SkepError('ResourceNotFound', noChannelText, { hint: 'skep alert add URL' });
  const unknown = given.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    const hint = `available channels: ${known.join(', ')}`;
    throw new SkepError('ResourceNotFound', `channel "${unknown}" not found`, { hint });
  }
  // Test in parallel, so that an unresponsive channel does not delay the others.
  const names = known.filter((name) => given.length === 0 || given.includes(name));
  const results = await Promise.all(names.map((name) => sendTest(cli, name)));
  if (isMachineOutput(cli)) await printData(cli, results);
  return results.some(({ failure }) => failure !== undefined) ? 1 : 0;
}

export async function sendTest(cli: Cli, name: string): Promise<TestResult> {
  const result = await cli.client.call('testAlertChannel', { params: { name } }, { signal: cli.signal });
  const { server, tookMs, failure } = result;
  if (failure === undefined) cli.note(`${name} accepted the test message from ${server} in ${tookMs} ms.`);
  else cli.warn(`The test message from ${server} to ${name} failed: ${failure}`);
  return result;
}
