/** `skep volume restore`. */

import type { RouteInput } from '../../api/endpoints.ts';
import type { VolumeRestorePlan } from '../../api/volumes/backup-routes.ts';
import { pointText } from '../../api/volumes/restore-points.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { volumeText } from '../../model/volume-use.ts';
import { oldCopyText } from '../../wording/volumes/backup-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { withLocalTimes } from '../session/local-times.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { fetchClusterBackup } from './backup.ts';
import { type SourceFlags, searchDeadlineMs, sourceOf, targetHelp, withSourceFlags } from './backup-flags.ts';
import { warnOfDataBeside } from './beside.ts';
import { parseVolume } from './find.ts';
import { allowMissingOption, isDone, volumeIfAny, watchUsers } from './new-data.ts';
import { atOption, parsePoint, pointArgument, pointHelp } from './point-flags.ts';

interface RestoreFlags extends SourceFlags {
  readonly allowMissing?: boolean;
  readonly detach?: boolean;
  readonly at?: string;
  readonly as?: string;
  readonly group?: boolean;
}

const manual = `
The service keeps running while the host downloads the backup, then stops briefly. The
previous data is kept, and you can switch back to it with 'skep volume use'.
${pointHelp}
${targetHelp}

Examples:
  $ skep volume restore data
  $ skep volume restore shop/data --at 14:04 --as rescue
  $ skep volume restore shop/data --group
  $ skep volume restore data 4f2a91c0 --host host-b
  $ skep volume restore shop/data --from s3:s3.example.com/backups/shop --yes < password`;

export function volumeRestoreCommand(host: CliProcess): Command {
  const command: Command = withSourceFlags(new Command('restore'))
    .summary('restore a volume from a backup')
    .description(
      'Restores a volume from a backup or copy, even if the volume was deleted. Use --from for a repository from another cluster.',
    )
    .argument(...pointArgument)
    .argument('[backup]', "backup ID from 'skep volume backups' (default: the latest)")
    .option('--host <name>', 'host to store the volume on (default: its current host)')
    .option(...atOption)
    .option('--as <volume>', 'restore into a new volume, and leave the original unchanged')
    .option('--group', 'also restore the volumes mounted alongside it, stopping their services only once')
    .option(...allowMissingOption)
    .option('-d, --detach', 'do not wait for the restore to finish')
    .details(manual)
    .plannable()
    .action((text: string, id: string | undefined, flags: RestoreFlags) =>
      runCli(host, command, (cli) => restore(cli, text, id, flags)),
    );
  return withGlobals(command);
}

type Request = NonNullable<RouteInput<'restoreVolume'>['body']>;

async function restore(
  cli: Cli,
  text: string,
  id: string | undefined,
  flags: RestoreFlags,
): Promise<number | undefined> {
  const { params, choice } = parsePoint(cli, id === undefined ? text : `${text}@${id}`, flags.at);
  const as = flags.as === undefined ? undefined : parseVolume(flags.as);
  const request = {
    ...(await sourceOf(cli, flags)),
    as,
    group: flags.group,
    allowMissing: flags.allowMissing,
  };
  const { volumes, cell, warnings } = await fetchPlan(cli, params, { ...request, ...choice });

  for (const { point, ...source } of volumes) {
    const age = formatAge(point.at, cli.io.clock.now());
    cli.warn(
      withLocalTimes(
        cli,
        `Source: ${pointText(point.backup?.volume ?? volumeText(source), point)}, ${age} ago.`,
      ),
    );
    if (as === undefined) cli.warn(withLocalTimes(cli, oldCopyText(await volumeIfAny(cli, source), point)));
  }
  for (const warning of warnings) cli.warn(`Warning: ${warning}`);
  const destination = as ?? params;
  const name = volumeText(destination);
  await warnOfDataBeside(cli, destination, cell);
  await confirm(
    cli,
    volumes.length > 1
      ? `Restore ${volumes.map(volumeText).join(', ')} on ${cell}?`
      : `Restore it to ${name} on ${cell}?`,
  );

  const point = volumes[0]?.point;
  const body = {
    ...request,
    cell,
    ...(point?.kind === 'backup' ? { backup: point.id } : { point: point?.id }),
  };
  const { jobId } = await whileServerResponds(cli, 'Reading the repository', ({ signal }) =>
    cli.client.call('restoreVolume', { params, body }, { signal, deadlineMs: searchDeadlineMs }),
  );
  if (
    request.from !== undefined &&
    !(await volumeIfAny(cli, destination))?.backup &&
    !(await fetchClusterBackup(cli))?.backup
  )
    cli.note(
      `Backups are not configured for this volume. To keep using this repository: skep volume backup-config ${name} --to TARGET --password-stdin`,
    );
  if (flags.detach) {
    cli.note(`Restore started. To check its progress: skep volume show ${name}`);
    return undefined;
  }

  for (const volume of as ? [as] : volumes)
    if (!(await isDone(cli, volume, jobId, 'restore'))) return exitCodes.failed;
  return await watchUsers(cli, destination);
}

function fetchPlan(cli: Cli, params: VolumeId, body: Request): Promise<VolumeRestorePlan> {
  return whileServerResponds(cli, 'Reading the repository', ({ signal }) =>
    cli.client.call('planVolumeRestore', { params, body }, { signal, deadlineMs: searchDeadlineMs }),
  );
}
