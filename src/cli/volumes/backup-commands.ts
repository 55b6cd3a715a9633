/** `skep volume backup`, `backup-config` and `drill`. */

import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { type BackupFlags, runBackupCommand } from './backup.ts';
import { targetHelp, withKeyFlags, withRoutineFlags } from './backup-flags.ts';
import { drill } from './drill.ts';
import { volumeArgument } from './find.ts';

const backupManual = `
Containers are paused while the final changes are copied. To back up all volumes, use
'skep backup now'.

Related commands:
  skep volume backup-config   set the target, schedule, retention, hooks and exclusions
  skep volume drill           test a restore

Examples:
  $ skep volume backup shop/data`;

const configManual = `
This command handles a single volume. To back up all volumes, use 'skep backup to'.

Options change only the settings you specify, and --to also starts a backup.
${targetHelp}

Examples:
  $ skep volume backup-config data --to sftp:bak@nas:/srv/data --ssh-key id --host-key nas.pub
  $ skep volume backup-config data --schedule 'daily 02:30' --keep daily=14,monthly=12
  $ skep volume backup-config data --before 'pg_dumpall -U postgres > $PGDATA/dump.sql'`;

function withSettingFlags(command: Command): Command {
  command
    .option('--to <target>', 'backup target; Skep generates a password and shows it once')
    .option('--password-stdin', "read an existing repository's password from standard input");

  return withRoutineFlags(withKeyFlags(command))
    .option(
      '--before <command>',
      "command to run in the instance before each backup; if it fails, so does the backup ('' to unset)",
    )
    .option(
      '--after <command>',
      "command to run in the instance after each backup, even a failed one ('' to unset)",
    )
    .option(
      '--in <service>',
      'service to run the --before and --after commands in, if several services write to the volume',
    )
    .option(
      '--exclude <path>',
      "path in the volume to exclude from backups, such as /cache (repeatable; '' to unset)",
      (path, paths: string[] | undefined) => [...(paths ?? []), path],
    )
    .option('--off', "disable backups, and remove the volume's backup target and stored repository password")
    .option('--on', "include the volume in cluster backups ('skep backup to') again");
}

function withAction(host: CliProcess, command: Command, run: typeof runBackupCommand): Command {
  command
    .argument(...volumeArgument)
    .option('-d, --detach', 'do not wait for it to finish')
    .plannable()
    .action((text: string, flags: BackupFlags) => runCli(host, command, (cli) => run(cli, text, flags)));
  return withGlobals(command);
}

export function volumeBackupCommand(host: CliProcess): Command {
  const command = new Command('backup')
    .summary('back up a volume now')
    .description('Creates an encrypted restic backup of a volume.')
    .details(backupManual)
    .option('--verify', 'after the backup, read and verify the entire repository');
  return withAction(host, command, runBackupCommand);
}

export function volumeBackupConfigCommand(host: CliProcess): Command {
  const command = withSettingFlags(new Command('backup-config'))
    .summary("change a volume's backup settings")
    .description("Sets a volume's backup target, schedule, retention, hooks and exclusions.")
    .details(configManual);
  const settings = command.options.map((option) => option.attributeName());

  return withAction(host, command, async (cli, text, flags) => {
    if (settings.some((name) => name in flags)) return await runBackupCommand(cli, text, flags);
    throw new SkepError('InvalidRequest', 'specify a setting to change', {
      hint: `to see the current settings: skep volume show ${shellWord(text)}`,
    });
  });
}

export function volumeDrillCommand(host: CliProcess): Command {
  const command = new Command('drill')
    .summary("test a restore of a volume's latest backup")
    .description("Tests a restore by running the volume's services on an isolated copy of its latest backup.")
    .option('--schedule <when>', "run drills on a schedule instead of now, such as 'sunday 05:00' or never")
    .option('--time-zone <zone>', 'time zone for the schedule')
    .example("shop/data --schedule 'sunday 05:00'");
  return withAction(host, command, drill);
}
