/** `skep sink test`: sends a test message from each cell and reports the results. */

import type { RouteOutput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { cellsText } from '../../wording/log-sinks/sink-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

type TestResult = RouteOutput<'testSink'>;

export function testCommand(host: CliProcess): Command {
  const command = new Command('test')
    .summary('send a test log message from each host')
    .description('Sends a test log message from each host. Exits with status 1 if any delivery fails.')
    .argument('[names...]', 'sinks from `skep sink ls` (default: all)')
    .action((names: string[]) => runCli(host, command, (cli) => testAll(cli, names)));
  return withGlobals(command);
}

async function testAll(cli: Cli, given: readonly string[]): Promise<number> {
  const { sinks } = await cli.client.call('listSinks', {}, { signal: cli.signal });
  const names = given.length > 0 ? given : sinks.map(({ name }) => name);
  if (names.length === 0)
    throw new SkepError('ResourceNotFound', 'no log sinks are configured', { hint: 'skep sink add URL' });
  // Test in parallel, so an unresponsive sink does not delay the others.
  const results = await Promise.all(names.map((name) => sendTest(cli, name)));
  if (isMachineOutput(cli)) await printData(cli, results);
  return results.every(hasPassed) ? 0 : 1;
}

export const hasPassed = ({ cells }: TestResult): boolean =>
  cells.length > 0 && cells.every(({ failure }) => failure === undefined);

export async function sendTest(cli: Cli, name: string): Promise<TestResult> {
  const result = await cli.client.call('testSink', { params: { name } }, { signal: cli.signal });
  if (result.cells.length === 0) cli.warn(`Cannot test ${name}, because no hosts are connected.`);
  for (const [failure, cells] of Map.groupBy(result.cells, (cell) => cell.failure)) {
    if (failure === undefined) cli.note(`${name} accepted the test message from ${cellsText(cells)}.`);
    else cli.warn(`Could not deliver the test message from ${cellsText(cells)} to ${name}: ${failure}`);
  }
  return result;
}
