/** `skep schedule`: runs jobs at set times. */
import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { scheduleAddCommand, scheduleSetCommand } from './add.ts';
import { scheduleListCommand, scheduleLogsCommand, scheduleShowCommand } from './show.ts';
import {
  schedulePauseCommand,
  scheduleResumeCommand,
  scheduleRmCommand,
  scheduleRunCommand,
} from './steer.ts';

const manual = `
Each scheduled run starts at most one task, even if servers fail. 'skep status' reports a
failed or missed run until a later one succeeds.

Examples:
  $ skep schedule add report '0 3 * * *' --like shop_web -- python3 nightly.py
  $ skep schedule add dump 'daily 02:30' --in shop_db -- sh -c 'pg_dump -f /dumps/shop.sql'
  $ skep schedule ls`;

export function scheduleCommand(host: CliProcess): Command {
  return new Command('schedule')
    .description('Runs jobs on a schedule, like a cluster-wide cron.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(scheduleAddCommand(host))
    .addCommand(scheduleSetCommand(host))
    .addCommand(scheduleListCommand(host))
    .addCommand(scheduleShowCommand(host))
    .addCommand(scheduleLogsCommand(host))
    .addCommand(scheduleRunCommand(host))
    .addCommand(schedulePauseCommand(host))
    .addCommand(scheduleResumeCommand(host))
    .addCommand(scheduleRmCommand(host))
    .details(manual);
}
