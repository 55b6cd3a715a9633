/** `skep app restore`. */

import type { AppRestorePlan } from '../../api/backups/app-restore-routes.ts';
import {
  copyNameSchema,
  latestUndo,
  restoredMessage,
  restoreIdSchema,
} from '../../api/backups/app-restore-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { wrongValue } from '../core/quantity.ts';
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
import { atOption, parseAt } from '../volumes/point-flags.ts';
import { askAboutPlan, waitForCurrentRevision, waitOptions } from './apply.ts';
import { followApply } from './follow.ts';
import { applicationInForce } from './in-force.ts';
import { instantOf, restorePlanLines } from './restore-plan.ts';
import { deleteOldCopies, stagingRoute } from './staging.ts';

interface Flags {
  readonly at?: string;
  readonly as?: string;
  readonly route?: string;
  readonly undo?: boolean;
  readonly host?: string;
  readonly deleteData?: boolean;
  readonly plan?: boolean;
}

/** The server loads the images before it responds. */
const loadDeadlineMs = 6 * 3_600_000;

export const restoreManual = `
An application keeps running while its data is fetched. Then Skep switches all its volumes
together and deploys the matching revision. The replaced data is kept, and --undo returns to
it. Git deployments and automatic image updates are paused, and one-shot services that had
completed do not run again. Restoring an application requires the admin and console roles.

With --as, Skep leaves the original unchanged and starts a copy without routes, schedules or
outbound traffic. Reach it with 'skep exec' or 'skep forward'. Add --route for a staging copy
that people can visit with a generated password. It stays isolated when you update it with
'skep up -p COPY', and repeating the restore refreshes it. 'skep down COPY' removes a copy.`;

export const withRestoreFlags = (command: Command): Command =>
  command
    .option(...atOption)
    .option('--undo', "return to the data and revision that the application's last restore replaced")
    .option('--as <name>', 'restore into a copy with this name, and leave the original unchanged')
    .option(
      '--route <host>',
      'serve the copy at this hostname, behind a password; HOST=SERVICE:PORT selects the service',
    )
    .option('--host <name>', 'host to store the volumes on (default: their current hosts)')
    .option('--delete-data', 'allow services to start without the data in their anonymous volumes')
    .option('--plan', 'show the plan without applying it');

export function appRestoreCommand(host: CliProcess): Command {
  const command: Command = withRestoreFlags(new Command('restore'))
    .summary('restore an application to an earlier time')
    .description(
      "Restores an application's configuration, secrets, images and volumes, even if it was deleted.",
    )
    .argument('<application>', 'application name')
    .argument('[id]', "ID from 'skep backup ls' (default: the latest backup that includes the application)")
    .details(`${restoreManual}

Examples:
  $ skep app restore shop --at 14:04
  $ skep app restore shop --at 14:04 --as rescue`)
    .action((name: string, id: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => restore(cli, name, id, flags)),
    );
  return withGlobals(command);
}

function checkFlags(id: string | undefined, { as, undo, at, route, host }: Flags): void {
  const issue = copyNameSchema.optional().safeParse(as).error?.issues[0];
  if (issue !== undefined) throw new SkepError('InvalidRequest', `--as: ${issue.message}`, { field: '--as' });
  if (undo && (id ?? at ?? as ?? route ?? host) !== undefined)
    throw new SkepError(
      'InvalidRequest',
      '--undo cannot be combined with an ID, --at, --as, --route or --host',
    );
  if (id !== undefined && !restoreIdSchema.safeParse(id).success)
    throw wrongValue('ID', id, "an ID from 'skep backup ls'. To restore to a time, use --at");
}

async function restore(cli: Cli, name: string, id: string | undefined, flags: Flags): Promise<number> {
  checkFlags(id, flags);
  const { as } = flags;
  const { route, password } = flags.route === undefined ? {} : stagingRoute(flags.route);
  const params = { name };
  const backup = flags.undo ? latestUndo : id;
  const request = { backup, at: parseAt(cli, flags.at), as, route, cell: flags.host };
  const plan = await whileServerResponds(cli, 'Planning the restore', ({ signal }) =>
    cli.client.call('planAppRestore', { params, body: request }, { signal, deadlineMs: searchDeadlineMs }),
  );

  if (flags.plan && isMachineOutput(cli)) await printData(cli, plan);
  else for (const line of restorePlanLines(cli, name, plan, as)) (flags.plan ? cli.print : cli.warn)(line);
  if (flags.plan) return exitCodes.done;
  const question =
    as === undefined ? `Restore ${name}?` : `${plan.staging?.isRefresh ? 'Refresh' : 'Start'} ${as}?`;
  await (plan.deployment ? askAboutPlan(cli, plan.deployment, flags, question) : confirm(cli, question));

  // Together, the ID and this time select the backups in the plan again.
  const at = Math.max(0, ...plan.volumes.map((volume) => volume.at));
  const body = {
    ...request,
    backup: plan.backup.id,
    at: backup === undefined ? at : request.at,
    volumes: plan.volumes.map((volume) => volume.id),
  };
  const earlier = await applicationIfAny(cli, as ?? name);
  const { jobId, copy } = await whileServerResponds(cli, 'Starting the restore', ({ signal }) =>
    cli.client.call('restoreAppData', { params, body }, { signal, deadlineMs: loadDeadlineMs }),
  );
  const job = { jobId, earlierApply: earlier?.apply.id };
  if (copy !== undefined) {
    const started = await watch(cli, copy);
    await printReport(cli, started);
    return started.result?.outcome === 'passed' ? exitCodes.done : exitCodes.failed;
  }
  if (as !== undefined) return await finishStaging(cli, as, plan, job, password);

  if (!(await areVolumesRestored(cli, name, plan, jobId))) return exitCodes.failed;
  if (earlier && plan.volumes.some(({ replacesData }) => replacesData))
    cli.note(`To undo this: skep restore ${name} --undo`);

  const code = await followDeployment(cli, name, plan, job.earlierApply);
  if (code === exitCodes.done) cli.note(`Restored ${name} to ${timeText(cli, instantOf(plan))}.`);
  return code;
}

async function areVolumesRestored(
  cli: Cli,
  domain: string,
  { volumes }: AppRestorePlan,
  jobId = '',
): Promise<boolean> {
  for (const { name } of volumes) if (!(await isDone(cli, { domain, name }, jobId, 'restore'))) return false;
  return true;
}

async function finishStaging(
  cli: Cli,
  name: string,
  plan: AppRestorePlan,
  { jobId, earlierApply }: Record<'jobId' | 'earlierApply', string | undefined>,
  password: string | undefined,
): Promise<number> {
  const { url, isRefresh } = plan.staging ?? {};
  // Print the password first, because the restore continues if the command is interrupted.
  if (isMachineOutput(cli))
    await printData(cli, { url, user: name, password: isRefresh ? undefined : password });
  else if (!isRefresh)
    cli.print(`Log in at ${url} as ${name} with this password, which is shown only once: ${password}`);

  // The job's result names the old copies, which are about to be deleted.
  if (!(await areVolumesRestored({ ...cli, note: () => undefined }, name, plan, jobId)))
    return exitCodes.failed;
  await deleteOldCopies(
    cli,
    name,
    plan.volumes.map((volume) => volume.name),
  );

  const code = await followDeployment({ ...cli, format: 'table', print: cli.note }, name, plan, earlierApply);
  const place =
    url === undefined ? 'is running' : `is at ${url}${isRefresh ? ', with the same password' : ''}`;
  if (code === exitCodes.done) cli.note(`${name} ${place}. To remove it: skep down ${name}`);
  return code;
}

async function followDeployment(
  cli: Cli,
  name: string,
  { backup, deployment }: AppRestorePlan,
  earlierApply: string | undefined,
): Promise<number> {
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
