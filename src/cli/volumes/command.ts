/** `skep volume`: data that outlives containers. */

import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { volumeExportCommand, volumeImportCommand } from './archive.ts';
import { volumeBackupsCommand } from './backup.ts';
import { volumeBackupCommand, volumeBackupConfigCommand, volumeDrillCommand } from './backup-commands.ts';
import { volumeCreateCommand } from './create.ts';
import { volumeFailoverCommand } from './failover.ts';
import { volumeFilesCommand } from './files.ts';
import { volumeCancelCommand } from './follow-job.ts';
import { volumeGetCommand } from './get.ts';
import { volumeKeptCommand } from './kept.ts';
import { volumeListCommand, volumeShowCommand } from './list.ts';
import { volumeMoveCommand } from './move.ts';
import { volumeRemoveCommand } from './remove.ts';
import { volumeRenameCommand } from './rename.ts';
import { volumeRestoreCommand } from './restore.ts';
import { volumeStandbyCommand, volumeTakeoverCommand } from './standby.ts';
import { volumeUseCommand } from './use.ts';

const manual = `
A volume is stored on one host, called its home, and everything that mounts it runs there.
Skep creates volumes on first use, and only 'skep volume rm' deletes their data.

Mount volumes with -v SOURCE:PATH[:OPTION,…] in 'skep run', 'skep update' or
'skep task run':

  -v data:/data             the application's "data" volume
  --volume-each data:/data  one per instance: data.0, data.1, … (data.HOST with --every-cell)
  -v /srv/www:/www          a bind mount, if the host's settings allow it
  ro                        mount read-only
  nocopy                    do not populate a new volume from the image
  create                    create the host directory if it does not exist

Only one instance may write to a volume or host directory, unless you add --shared-mount PATH.

Examples:
  $ skep run db postgres:17 --volume data:/var/lib/postgresql/data
  $ skep volume ls
  $ skep volume show data`;

export function volumeCommand(host: CliProcess): Command {
  return new Command('volume')
    .description('Manages volumes, which store data that outlives containers.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(volumeListCommand(host, 'ls').alias('list'))
    .addCommand(volumeShowCommand(host))
    .addCommand(volumeCreateCommand(host))
    .addCommand(volumeRemoveCommand(host))
    .addCommand(volumeRenameCommand(host))
    .addCommand(volumeKeptCommand(host))
    .addCommand(volumeMoveCommand(host))
    .addCommand(volumeStandbyCommand(host))
    .addCommand(volumeFailoverCommand(host))
    .addCommand(volumeTakeoverCommand(host))
    .addCommand(volumeUseCommand(host))
    .addCommand(volumeCancelCommand(host))
    .addCommand(volumeBackupCommand(host))
    .addCommand(volumeBackupsCommand(host))
    .addCommand(volumeBackupConfigCommand(host))
    .addCommand(volumeDrillCommand(host))
    .addCommand(volumeFilesCommand(host))
    .addCommand(volumeGetCommand(host))
    .addCommand(volumeRestoreCommand(host))
    .addCommand(volumeExportCommand(host))
    .addCommand(volumeImportCommand(host))
    .details(manual);
}
