/** `skep app restore`. */

import type { AppRestorePlan } from '../../api/backups/app-restore-routes.ts';
import { copyNameSchema, restoredMessage } from '../../api/backups/app-restore-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { printReport, watch } from '../rehearsals/rehearse.ts';
import type { Cli } from '../session/cli.ts';
import { isMachineOutput, printData, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { searchDeadlineMs } from '../volumes/backup-flags.ts';
import { isDone } from '../volumes/new-data.ts';
import { parseAt } from '../volumes/point-flags.ts';
import { applicationPlanLines } from './application-prose.ts';
import { askAboutPlan, waitForCurrentRevision, waitOptions } from './apply.ts';
import { followApply } from './follow.ts';
import { applicationInForce } from './in-force.ts';

interface Flags {
  readonly at?: string;
  readonly as?: string;
  readonly host?: string;
  readonly deleteData?: boolean;
  readonly plan?: boolean;
}

/** The server loads the images before it responds. */
const loadDeadlineMs = 6 * 3_600_000;

const manual = `
The application keeps running while its volumes are downloaded. Replaced data is kept as old
copies, and the previous revision stays in the history. Git deployments and automatic
image updates are paused, and one-shot services that had completed do not run again.

With --as, Skep leaves the application unchanged and starts a copy without routes, schedules
or outbound traffic. Reach it with 'skep exec' or 'skep forward', and remove it with
'skep rehearsal rm NAME'.

Examples:
  $ skep app restore shop --at 14:04
  $ skep app restore shop --at 14:04 --as rescue`;

export function appRestoreCommand(host: CliProcess): Command {
  const command: Command = new Command('restore')
    .summary('restore an application from a cluster backup')
    .description(
      "Restores an application's configuration, secrets, images and volumes, even if it was deleted. Requires the admin and console roles.",
    )
    .argument('<application>', 'application name')
    .argument(
      '[backup]',
      "backup ID from 'skep backup show' (default: the latest that includes the application)",
    )
    .option('--at <time>', 'use the latest backups at or before this time, such as 14:04')
    .option('--as <name>', 'start an isolated copy under this name')
    .option('--host <name>', 'host to store the volumes on (default: their current hosts)')
    .option('--delete-data', 'allow services to start without the data in their anonymous volumes')
    .option('--plan', 'show the plan without applying it')
    .details(manual)
    .action((name: string, backup: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => restore(cli, name, backup, flags)),
    );
  return withGlobals(command);
}

function describePlan(cli: Cli, name: string, plan: AppRestorePlan, as: string | undefined) {
  const { backup, revision, volumes, images, warnings, deployment, copy } = plan;
  return [
    `Source: revision ${revision} of ${name} in backup ${backup.id}, taken at ${timeText(cli, backup.at)}.`,
    ...volumes.map(
      ({ name: volume, backup: { id, at, bytes }, cellId, replacesData }) =>
        `  volume ${volume}: backup ${id} from ${timeText(cli, at)} (${sizeText(bytes)}), to ${cellId}${replacesData ? '; the current data is kept as an old copy' : ''}`,
    ),
    ...images.map((image) => `  image ${image}: loaded from the backup`),
    ...(deployment?.hasChanges ? applicationPlanLines(deployment, cli.paint).map(painted) : []),
    ...(deployment?.hasChanges === false ? [`The configuration of ${name} already matches the backup.`] : []),
    ...(copy
      ? [
          `Skep will start ${as}, an isolated copy without routes, schedules or outbound traffic:`,
          ...copy.services.map((service) => `  service ${service.name}: ${service.image}`),
          ...copy.volumes.flatMap((volume) =>
            volume.from ? [] : `  volume ${volume.name}: empty, because it is not in the backup`,
          ),
          ...copy.notes.map((note) => `Note: ${note}`),
        ]
      : []),
    ...warnings.map((text) => `Note: ${text}`),
  ];
}

async function restore(cli: Cli, name: string, backup: string | undefined, flags: Flags): Promise<number> {
  const issue = copyNameSchema.optional().safeParse(flags.as).error?.issues[0];
  if (issue !== undefined) throw new SkepError('InvalidRequest', `--as: ${issue.message}`, { field: '--as' });

  const params = { name };
  const request = { backup, at: parseAt(cli, flags.at), as: flags.as, cell: flags.host };
  const plan = await whileServerResponds(cli, 'Reading the backup', ({ signal }) =>
    cli.client.call('planAppRestore', { params, body: request }, { signal, deadlineMs: searchDeadlineMs }),
  );

  if (flags.plan && isMachineOutput(cli)) await printData(cli, plan);
  else for (const line of describePlan(cli, name, plan, flags.as)) (flags.plan ? cli.print : cli.warn)(line);
  if (flags.plan) return exitCodes.done;
  if (plan.deployment) await askAboutPlan(cli, plan.deployment, flags, `Restore ${name}?`);
  else await confirm(cli, `Start ${flags.as}?`);

  // Together, the ID and this time select the backups in the plan again.
  const at = Math.max(0, ...plan.volumes.map((volume) => volume.backup.at));
  const body = {
    ...request,
    backup: plan.backup.id,
    at: backup === undefined ? at : request.at,
    volumes: plan.volumes.map((volume) => volume.backup.id),
  };
  const earlierApply = (await applicationIfAny(cli, name))?.apply.id;
  const { jobId, copy } = await whileServerResponds(cli, 'Starting the restore', ({ signal }) =>
    cli.client.call('restoreAppData', { params, body }, { signal, deadlineMs: loadDeadlineMs }),
  );
  if (copy === undefined) return await finishInPlace(cli, name, plan, { jobId, earlierApply });

  const started = await watch(cli, copy);
  await printReport(cli, started);
  return started.result?.outcome === 'passed' ? exitCodes.done : exitCodes.failed;
}

async function finishInPlace(
  cli: Cli,
  name: string,
  { backup, volumes, deployment }: AppRestorePlan,
  { jobId = '', earlierApply }: Record<'jobId' | 'earlierApply', string | undefined>,
): Promise<number> {
  for (const volume of volumes)
    if (!(await isDone(cli, { domain: name, name: volume.name }, jobId, 'restore'))) return exitCodes.failed;

  // The job normally deploys the application. There is no job if it has no volumes.
  const current = await applicationIfAny(cli, name);
  const isDeployed =
    current?.history[0]?.message === restoredMessage(backup.id) && current.apply.id !== earlierApply;
  const { id } = isDeployed
    ? current.apply
    : await whileServerResponds(cli, `Submitting ${name}`, ({ signal }) =>
        cli.client.call(
          'deployRestoredApp',
          { params: { name }, body: { backup: backup.id } },
          { signal, deadlineMs: searchDeadlineMs },
        ),
      );
  const inForce = async () => (deployment ? await applicationInForce(cli, deployment) : exitCodes.done);
  const wait = { ...waitOptions(cli, {}), inForce };
  return await (id === undefined
    ? waitForCurrentRevision(cli, name, {}, wait)
    : followApply(cli, name, id, wait));
}
