/** `skep app`: lists, shows and removes applications, and manages Git deployments. */

import type { Command } from '../command.ts';
import { appCommand } from '../git/command.ts';
import type { Host } from '../io.ts';
import { asShow } from '../usage.ts';
import { appsCommand } from './apps.ts';
import { downCommand } from './down.ts';
import { appDrillCommand } from './drill.ts';
import { appHandBackCommand } from './hand-back/command.ts';
import { appFinishMigrationCommand } from './hand-back/finish.ts';
import { appMoveCommand } from './move.ts';
import { appRestoreCommand } from './restore.ts';

export const applicationCommand = (host: Host): Command =>
  appCommand(host)
    .description(
      "Lists, inspects and removes applications, and deploys them from Git. Use 'skep up' to create or update one.",
    )
    .addCommand(appsCommand(host).name('ls').alias('list'))
    .addCommand(asShow(appsCommand(host), 'an application and its services').example('shop'))
    .addCommand(appMoveCommand(host))
    .addCommand(appDrillCommand(host))
    .addCommand(appRestoreCommand(host))
    .addCommand(appHandBackCommand(host))
    .addCommand(appFinishMigrationCommand(host))
    .addCommand(downCommand(host).name('rm').aliases(['remove', 'delete']));
