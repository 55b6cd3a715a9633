/** `skep diff`: shows what differs between two definitions of an LRP. */

import { differencesOf, differenceText } from '../../api/updates/definition-diff.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import {
  definitionWith,
  earlierDefinition,
  parseNumber,
  readHistory,
  wantedDefinition,
} from './definitions.ts';

const manual = `
Shows what changed from the older definition to the newer one. Without numbers: what the
last update changed. With one number: what that definition changed. It shows the values of
environment variables, but not to viewers.

Examples:
  $ skep diff web
  $ skep diff web 7
  $ skep diff web 4 7`;

export function diffCommand(host: Host): Command {
  const command = new Command('diff')
    .description('Shows what differs between two definitions of an LRP.')
    .usage('[OPTIONS] NAME [NUMBER] [NUMBER]')
    .argument('<name>', 'NAME of an LRP')
    .argument('[number]', 'from `skep history` (default: the one that should run now)', parseNumber)
    .argument('[other]', 'the one to compare it with (default: the one before)', parseNumber)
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
  if (isData(cli)) {
    await printData(cli, { guid, from: before.number, to: after.number, differences });
    return;
  }
  cli.note(`${guid}, from definition ${before.number} to ${after.number}:`);
  for (const one of differences) cli.print(differenceText(one));
  if (differences.length === 0) cli.note('Both run the same.');
}
