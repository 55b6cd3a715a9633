/** `skep volume`: data that outlives containers. */

import { Command } from '../command.ts';
import type { Host } from '../io.ts';
import { volumeExportCommand, volumeImportCommand } from './archive.ts';
import { volumeBackupCommand, volumeBackupsCommand } from './backup.ts';
import { volumeCreateCommand } from './create.ts';
import { volumeCancelCommand } from './follow-job.ts';
import { volumeKeptCommand } from './kept.ts';
import { volumeListCommand, volumeShowCommand } from './list.ts';
import { volumeMoveCommand } from './move.ts';
import { volumeRemoveCommand } from './remove.ts';
import { volumeRenameCommand } from './rename.ts';
import { volumeRestoreCommand } from './restore.ts';
import { volumeStandbyCommand, volumeTakeoverCommand } from './standby.ts';
import { volumeUseCommand } from './use.ts';

const manual = `
A volume lies on the disk of one cell, its home. Whatever mounts it runs there. Skep
creates a volume when it is first used, and only 'skep volume rm' deletes its data.

'skep run', 'skep update' and 'skep task run' mount with -v SOURCE:PATH[:OPTION,…]:

  -v data:/data             the volume "data" of the application, for all instances
  --volume-each data:/data  data.0, data.1, … With --every-cell: data.CELL
  -v /srv/www:/www          a directory or file of the host, if the cell's settings allow it
  ro                        read-only
  nocopy                    do not fill a new volume with the files of the image
  create                    create the directory of the host if it is missing

Examples:
  $ skep run db postgres:17 --volume data:/var/lib/postgresql/data
  $ skep volume ls
  $ skep volume show data`;

export function volumeCommand(host: Host): Command {
  return new Command('volume')
    .description('Manages volumes: data that outlives containers.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(volumeListCommand(host, 'ls').alias('list'))
    .addCommand(volumeShowCommand(host))
    .addCommand(volumeCreateCommand(host))
    .addCommand(volumeRemoveCommand(host))
    .addCommand(volumeRenameCommand(host))
    .addCommand(volumeKeptCommand(host))
    .addCommand(volumeMoveCommand(host))
    .addCommand(volumeStandbyCommand(host))
    .addCommand(volumeTakeoverCommand(host))
    .addCommand(volumeUseCommand(host))
    .addCommand(volumeCancelCommand(host))
    .addCommand(volumeBackupCommand(host))
    .addCommand(volumeBackupsCommand(host))
    .addCommand(volumeRestoreCommand(host))
    .addCommand(volumeExportCommand(host))
    .addCommand(volumeImportCommand(host))
    .details(manual);
}
