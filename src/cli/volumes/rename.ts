/** `skep volume rename`. It does not prompt, because renaming back undoes it. */

import { volumeText } from '../../model/volume-use.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parseVolume, volumeArgument } from './find.ts';

const manual = `
No data is moved. The volume keeps its standby copy, old copies and backups, including their
schedule and password. Renaming fails while a service, task or job is using the volume.
Names without APPLICATION/ belong to the "default" application.

Backups keep the volume's original name inside the repository, so the --keep retention
policy counts backups from before and after the rename together. The backup's --in setting
follows the rename: if the volume moves from blog to blog-new, --in blog_db becomes --in
blog-new_db.

Examples:
  $ skep volume rename data orders
  $ skep volume rename blog/pg blog-new/pg`;

export function volumeRenameCommand(host: CliProcess): Command {
  const command: Command = new Command('rename')
    .summary('rename a volume, or reassign it to another application')
    .description('Renames a volume, or reassigns it to another application.')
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
  if (isMachineOutput(cli)) await printData(cli, volume);
  else if (cli.format === 'name') cli.print(volume.text);
  cli.note(`Renamed volume ${volumeText(request.params)} to ${volume.text}.`);

  const { domain, name } = request.params;
  if (isInFile === true)
    cli.note(
      `The last deployed Compose file for ${domain} refers to ${name}. Rename the volume in that file too, or 'skep up' will reject it.`,
    );
}
