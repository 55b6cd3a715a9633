/** `skep volume rename`. It asks nothing, because a second rename undoes it. */

import { volumeText } from '../../model/volume-use.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { parseVolume, volumeArgument } from './find.ts';

const manual = `
The data stays where it is. The volume keeps its backups, its standby copy and its older
data. Refuses while an LRP or a task uses the volume, or a job works on it. A name
without APPLICATION/ is one of the application "default".

Examples:
  $ skep volume rename data orders
  $ skep volume rename blog/pg blog-new/pg`;

export function volumeRenameCommand(host: Host): Command {
  const command: Command = new Command('rename')
    .summary('give a volume another name, also in another application')
    .description('Gives a volume another name, also in another application.')
    .argument(...volumeArgument)
    .argument('<new-name>', volumeArgument[1])
    .details(manual)
    .plannable()
    .action((from: string, to: string) => runCli(host, command, (cli) => rename(cli, from, to)));
  return withGlobals(command);
}

async function rename(cli: Cli, from: string, to: string): Promise<undefined> {
  const request = { params: parseVolume(from), body: parseVolume(to) };
  const { volume, isInFile } = await cli.client.call('renameVolume', request, { signal: cli.signal });
  if (isData(cli)) await printData(cli, volume);
  else if (cli.format === 'name') cli.print(volume.text);
  cli.note(`Volume ${volumeText(request.params)} is now ${volume.text}.`);
  const { domain, name } = request.params;
  if (isInFile === true)
    cli.note(
      `The last Compose file of ${domain} names ${name}. Change the name there too, or skep up refuses the file.`,
    );
}
