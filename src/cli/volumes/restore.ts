/** `skep volume restore`. */

import { chosenBackup, imageWarnings, oldCopyText, refuseOlderCell } from '../../api/volumes/backup-text.ts';
import { withoutJob } from '../../api/volumes/volume-jobs.ts';
import { volumeText } from '../../model/volume-use.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import { whileAnswering } from '../feeds.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';
import { listBackups } from './backup.ts';
import {
  repositoryDeadlineMs,
  type SourceFlags,
  sourceOf,
  targetHelp,
  withSourceFlags,
} from './backup-flags.ts';
import { warnOfDataBeside } from './beside.ts';
import { parseVolume, volumeArgument } from './find.ts';
import { allowMissingOption, isDone, timeText, volumeIfAny, watchUsers, withLocalTimes } from './new-data.ts';

interface RestoreFlags extends SourceFlags {
  readonly allowMissing?: boolean;
  readonly detach?: boolean;
}

const manual = `
The service keeps running while the host downloads the backup, then stops briefly. The
previous data is kept, and you can switch back to it with 'skep volume use'.
${targetHelp}

Examples:
  $ skep volume restore data
  $ skep volume restore data 4f2a91c0 --host host-b
  $ skep volume restore shop/data --from s3:s3.example.com/backups/shop --yes < password`;

export function volumeRestoreCommand(host: Host): Command {
  const command: Command = withSourceFlags(new Command('restore'))
    .summary('restore a volume from a backup')
    .description(
      'Restores a volume from a backup. With --from, the volume does not need to exist yet, for example in a new cluster.',
    )
    .argument(...volumeArgument)
    .argument('[backup]', "backup ID from 'skep volume backups' (default: the latest)")
    .addOption(
      new Option('--host <name>', 'host to store the volume on (default: its current host)').formerly(
        '--cell',
      ),
    )
    .option(...allowMissingOption)
    .option('-d, --detach', 'do not wait for the restore to finish')
    .details(manual)
    .plannable()
    .action((text: string, id: string | undefined, flags: RestoreFlags) =>
      runCli(host, command, (cli) => restore(cli, text, id, flags)),
    );
  return withGlobals(command);
}

async function restore(
  cli: Cli,
  text: string,
  id: string | undefined,
  flags: RestoreFlags,
): Promise<number | undefined> {
  const params = parseVolume(text);
  const source = await sourceOf(cli, flags);
  const { cell, rows, writers } = await listBackups(cli, text, source);
  const backup = chosenBackup(rows, volumeText(params), id);
  const volume = await volumeIfAny(cli, params);
  // It throws while the volume is busy, which the operator should learn before the question.
  if (volume !== undefined) withoutJob(volume);
  // An older server does not check this. It also drops the newer words of a cell, so the version decides.
  const { presence } = await cli.client.call('getCell', { params: { id: cell } }, { signal: cli.signal });
  if (presence.version.startsWith('0.1.'))
    refuseOlderCell(presence, volume, backup, source.from !== undefined);
  const age = formatAge(backup.at, cli.io.clock.now());
  cli.warn(`Backup ${backup.id} of ${backup.volume} was created at ${timeText(cli, backup.at)}, ${age} ago.`);
  cli.warn(withLocalTimes(cli, oldCopyText(volume, backup)));
  for (const warning of imageWarnings(backup, writers)) cli.warn(`Warning: ${warning}`);
  await warnOfDataBeside(cli, params, cell);
  await confirm(cli, `Restore it to ${volumeText(params)} on ${cell}?`);
  const body = { ...source, cell, backup: backup.id, allowMissing: flags.allowMissing };
  const { jobId } = await whileAnswering(cli, 'Reading the repository', ({ signal }) =>
    cli.client.call('restoreVolume', { params, body }, { signal, deadlineMs: repositoryDeadlineMs }),
  );
  if (source.from !== undefined && volume?.backup === undefined)
    cli.note(
      `Backups are not configured for this volume. To keep using this repository: skep volume backup ${text} --to TARGET --password-stdin`,
    );
  if (flags.detach) {
    cli.note(`Restore started. To watch it: skep volume show ${text}`);
    return undefined;
  }
  if (!(await isDone(cli, params, jobId, 'restore'))) return exitCodes.failed;
  return await watchUsers(cli, params);
}
