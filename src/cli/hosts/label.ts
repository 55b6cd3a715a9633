/** `skep host label`: sets and removes the labels of a cell. */

import type { CellId } from '../../model/ids.ts';
import { wrongValue } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Use labels to control placement with --constraint node.labels.NAME==VALUE and --spread-by
NAME. Labels set here override those in the cell.labels setting. Running instances are not
moved, but --every-cell services adjust to the new labels immediately.

Examples:
  $ skep host label host-4 disk=ssd rack=r7
  $ skep host label host-4 --rm rack`;

export function cellLabelCommand(host: CliProcess): Command {
  const command = new Command('label')
    .summary('set or remove host labels')
    .description('Sets or removes host labels, then prints all labels that have been set with this command.')
    .argument('<host>', 'host name')
    .argument('[labels...]', 'NAME=VALUE')
    .option('--rm <name>', 'remove this label (repeatable)', collect)
    .details(manual)
    .plannable()
    .action((cell: string, labels: string[], { rm = [] }: { rm?: string[] }) =>
      runCli(host, command, (cli) => label(cli, cell as CellId, labels, rm)),
    );
  return withGlobals(command);
}

async function label(cli: Cli, id: CellId, given: readonly string[], remove: string[]): Promise<undefined> {
  const set = Object.fromEntries(
    given.map((text) => {
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
      if (name === undefined || value === undefined)
        throw wrongValue('a label', text, 'NAME=VALUE, such as disk=ssd');
      return [name, value];
    }),
  );
  const { labels } = await cli.client.call(
    'labelCell',
    { params: { id }, body: { set, remove } },
    { signal: cli.signal },
  );
  if (isMachineOutput(cli)) await printData(cli, labels);
  else if (Object.keys(labels).length === 0)
    cli.note(`${id} has no labels other than those in its configuration.`);
  else for (const [name, value] of Object.entries(labels)) cli.print(`${name}=${value}`);
}
