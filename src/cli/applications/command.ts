/** `skep app`: lists, shows and removes applications, and manages Git deployments. */

import { appCommand } from '../git/command.ts';
import type { Command } from '../parsing/command.ts';
import { asShowCommand } from '../parsing/usage.ts';
import type { CliProcess } from '../terminal/io.ts';
import { appsCommand } from './apps.ts';
import { downCommand } from './down.ts';
import { appDrillCommand } from './drill.ts';
import { appHandBackCommand } from './hand-back/command.ts';
import { appFinishMigrationCommand } from './hand-back/finish.ts';
import { appMoveCommand } from './move.ts';
import { appRestoreCommand } from './restore.ts';

export const applicationCommand = (host: CliProcess): Command =>
  appCommand(host)
    .description(
      "Lists, inspects and removes applications, and deploys them from Git. Use 'skep up' to create or update one.",
    )
    .addCommand(appsCommand(host).name('ls').alias('list'))
    .addCommand(asShowCommand(appsCommand(host), 'an application and its services').example('shop'))
    .addCommand(appMoveCommand(host))
    .addCommand(appDrillCommand(host))
    .addCommand(appRestoreCommand(host))
    .addCommand(appHandBackCommand(host))
    .addCommand(appFinishMigrationCommand(host))
    .addCommand(downCommand(host).name('rm').aliases(['remove', 'delete']));
