/** `skep volume restore`. */

import type { RouteInput } from '../../api/endpoints.ts';
import type { VolumeRestorePlan } from '../../api/volumes/backup-routes.ts';
import { chosenBackup, imageWarnings, oldCopyText, refuseOlderCell } from '../../api/volumes/backup-text.ts';
import { pointText } from '../../api/volumes/restore-points.ts';
import { withoutJob } from '../../api/volumes/volume-jobs.ts';
import { isUnknownRoute } from '../../client/request.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { volumeText } from '../../model/volume-use.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import { whileAnswering } from '../feeds.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';
import { fetchClusterBackup, listBackups } from './backup.ts';
import { type SourceFlags, searchDeadlineMs, sourceOf, targetHelp, withSourceFlags } from './backup-flags.ts';
import { warnOfDataBeside } from './beside.ts';
import { parseVolume } from './find.ts';
import { allowMissingOption, isDone, volumeIfAny, watchUsers, withLocalTimes } from './new-data.ts';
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

export function volumeRestoreCommand(host: Host): Command {
  const command: Command = withSourceFlags(new Command('restore'))
    .summary('restore a volume from a backup')
    .description(
      'Restores a volume from a backup or copy, even if the volume was deleted. Use --from for a repository from another cluster.',
    )
    .argument(...pointArgument)
    .argument('[backup]', "backup ID from 'skep volume backups' (default: the latest)")
    .addOption(
      new Option('--host <name>', 'host to store the volume on (default: its current host)').formerly(
        '--cell',
      ),
    )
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
  const { jobId } = await whileAnswering(cli, 'Reading the repository', ({ signal }) =>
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
  return whileAnswering(cli, 'Reading the repository', ({ signal }) =>
    cli.client.call('planVolumeRestore', { params, body }, { signal, deadlineMs: searchDeadlineMs }),
  ).catch((error: unknown) => {
    if (!isUnknownRoute(error) || (body.at ?? body.as ?? body.group) !== undefined) throw error;
    return planForOlderServer(cli, params, body);
  });
}

async function planForOlderServer(
  cli: Cli,
  params: VolumeId,
  { from, point: id, ...request }: Request,
): Promise<VolumeRestorePlan> {
  const { cell, rows, writers } = await listBackups(cli, volumeText(params), { from, cell: request.cell });
  const backup = chosenBackup(rows, volumeText(params), id);
  const volume = await volumeIfAny(cli, params);
  // Throws if the volume is busy, so the operator finds out before the prompt.
  if (volume !== undefined) withoutJob(volume);

  // The oldest servers skip this check and drop a cell's newer capabilities, so check its version instead.
  const { presence } = await cli.client.call('getCell', { params: { id: cell } }, { signal: cli.signal });
  if (presence.version.startsWith('0.1.')) refuseOlderCell(presence, volume, backup, from !== undefined);

  const point = { id: backup.id, kind: 'backup', at: backup.at, cellId: presence.cellId, backup } as const;
  return { volumes: [{ ...params, point }], cell, warnings: imageWarnings(backup, writers) };
}
