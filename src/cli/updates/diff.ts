/** `skep diff`: shows what differs between two definitions of an LRP. */

import { differencesOf, differenceText } from '../../wording/updates/definition-diff.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import {
  definitionWith,
  earlierDefinition,
  parseNumber,
  readHistory,
  wantedDefinition,
} from './definitions.ts';

const manual = `
With two numbers, the command shows the changes from the older version to the newer one.
With one, it shows the changes that version introduced. By default, it shows the latest
update. Environment variable values are included, except for users with the viewer role.

Examples:
  $ skep diff web
  $ skep diff web 7
  $ skep diff web 4 7`;

export function diffCommand(host: CliProcess): Command {
  const command = new Command('diff')
    .description('Compares two versions of a service.')
    .usage('[OPTIONS] NAME [NUMBER] [NUMBER]')
    .argument('<name>', 'service name')
    .argument('[number]', "version number from 'skep history' (default: the current one)", parseNumber)
    .argument('[other]', 'version to compare against (default: the preceding one)', parseNumber)
    .details(manual)
    .action((name: string, number: number | undefined, other: number | undefined) =>
      runCli(host, command, (cli) => compare(cli, name, number, other)),
    );
  return withGlobals(command);
}

async function compare(cli: Cli, name: string, number?: number, other?: number): Promise<undefined> {
  const history = await readHistory(cli, name);
  const { guid } = history.lrp.desired;
  const one = number === undefined ? wantedDefinition(history) : definitionWith(history, number);
  const two = other === undefined ? earlierDefinition(history, one.number) : definitionWith(history, other);
  const [before, after] = one.number < two.number ? [one, two] : [two, one];
  const differences = differencesOf(before, after);
  if (isMachineOutput(cli)) {
    await printData(cli, { guid, from: before.number, to: after.number, differences });
    return;
  }
  cli.note(`${guid}, from version ${before.number} to ${after.number}:`);
  for (const one of differences) cli.print(differenceText(one));
  if (differences.length === 0) cli.note('No differences.');
}
