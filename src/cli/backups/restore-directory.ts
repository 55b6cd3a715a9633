/** `skep backup restore-dir`: restores a bind-mounted directory. */

import { directoryText } from '../../model/backup-manifest.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parseAt } from '../volumes/point-flags.ts';

interface Flags {
  readonly at?: string;
  readonly from?: string;
  readonly host?: string;
  readonly to?: string;
}

/** The server responds when the directory is complete. */
const deadlineMs = 24 * 3_600_000;

const manual = `
Skep never overwrites files, so the destination must be missing or empty, and no running
container may be able to write to it. It must be under a path in the host's
cell.allowFolders. Requires the admin and console roles.

Examples:
  $ skep backup restore-dir /srv/www
  $ skep backup restore-dir /srv/www --host host-b
  $ skep backup restore-dir /srv/www --at 14:04 --to /srv/rescue`;

export function restoreDirectoryCommand(host: CliProcess): Command {
  const command: Command = new Command('restore-dir')
    .summary('restore a bind-mounted directory')
    .description('Restores a bind-mounted host directory from a cluster backup.')
    .argument('<path>', "the directory's path on its host")
    .argument('[backup]', "backup ID from 'skep backup show' (default: the latest in which it had data)")
    .option('--at <time>', 'use the latest backup at or before this time, such as 14:04')
    .option('--from <name>', 'host that it was backed up from, if there are several')
    .option('--host <name>', 'host to restore it on (default: the same host)')
    .option('--to <path>', 'directory to restore it to (default: the same path)')
    .details(manual)
    .action((path: string, backup: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => restore(cli, path, backup, flags)),
    );
  return withGlobals(command);
}

const withoutSlash = (path: string): string => path.replace(/\/+$/, '');

async function restore(cli: Cli, path: string, backup: string | undefined, flags: Flags): Promise<undefined> {
  const { from, host: cell, to } = flags;
  const body = {
    path: withoutSlash(path),
    to: to && withoutSlash(to),
    backup,
    from,
    cell,
    at: parseAt(cli, flags.at),
  };
  const answer = await whileServerResponds(cli, `Restoring ${path}`, ({ signal }) =>
    cli.client.call('restoreDirectory', { body }, { signal, deadlineMs }),
  );

  if (isMachineOutput(cli)) await printData(cli, answer);
  for (const {
    backup: { at, bytes },
    ...place
  } of answer.restored)
    cli.note(`Restored ${directoryText(place)} as it was at ${timeText(cli, at)} (${sizeText(bytes)}).`);
}
