/** `skep app hand-back`: returns a migrated application to Docker Compose. */

import { someOf } from '../../../base/core/text.ts';
import { refusal } from '../../../compose/hand-back/sources.ts';
import { isHandedBack, type Migration } from '../../../model/migration.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { requireApplicationHere } from '../../names/application-here.ts';
import { Command, planOption } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../../session/cli.ts';
import { confirm } from '../../session/prompt.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { type OriginalHost, openOriginalHost, sshOption } from './original-host.ts';
import { copyData, startCompose, stopApplication } from './phases.ts';
import { type DataPlan, describePlan, planData, planLines } from './plan.ts';

const manual = `
This reverses 'skep up --take-over'. Skep takes the application down, copies its volumes
back to the original host, and starts the original containers with their restart policies.
It keeps both the data that it replaces and its own volumes.

The command needs root on that host, locally or over SSH. If it is interrupted, run it
again.

Examples:
  $ skep app hand-back shop --plan
  $ skep app hand-back shop
  $ skep app hand-back shop --ssh admin@my-server`;

interface Flags {
  readonly plan?: boolean;
  readonly ssh?: string;
  readonly allowChanges?: boolean;
}

export function appHandBackCommand(host: CliProcess): Command {
  const command: Command = new Command('hand-back')
    .summary('return a migrated application to Docker Compose')
    .description('Returns an application to Docker Compose, with the data written under Skep.')
    .argument('[application]', 'application name (default: the one in the current directory)')
    .addOption(sshOption())
    .option('--allow-changes', 'continue even if images, secrets or volumes have changed since the migration')
    .addOption(planOption())
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, async (cli) =>
        handBack(cli, name ?? (await requireApplicationHere(cli, 'specify an application')), flags),
      ),
    );
  return withGlobals(command);
}

/** Returns the exit status. */
export async function handBack(cli: Cli, name: string, flags: Flags): Promise<number> {
  const { migration, changes, obstacles } = await cli.client.call('getMigration', { params: { name } }, cli);
  const isResumed = isHandedBack(migration);
  const report = async (phase: string | undefined, text: string): Promise<number> => {
    if (isMachineOutput(cli)) await printData(cli, { name, host: migration.host, phase });
    else cli.print(text);
    return exitCodes.done;
  };

  const { phase } = migration.handBack ?? {};
  if (phase === 'done')
    return await report(
      phase,
      `${name} has already been handed back to Docker Compose on ${migration.host}.`,
    );
  if (isResumed && flags.plan)
    return await report(
      phase,
      `The data has been copied. Resuming will start ${name} under Docker Compose on ${migration.host}.`,
    );
  if (!isResumed && obstacles[0])
    throw refusal(`cannot hand back ${name}: ${obstacles[0].text}`, obstacles[0].hint);

  const host = await openOriginalHost(cli, migration, flags.ssh);
  try {
    if (!isResumed) {
      const data = await planData(cli, host, migration);
      if (data.blocked.length > 0) return await prepareRecreation(cli, host, migration, data.blocked, flags);
      await review(cli, migration, { ...data, changes: [...changes, ...data.changes] }, flags);
    }
    if (flags.plan) return exitCodes.done;
    await carryOut(cli, host, migration);
  } finally {
    host.close();
  }

  cli.note(
    "Skep's volumes were kept, but their backups and standby copies no longer protect this data. To list them: skep volumes",
  );
  return await report('done', `${name} is running under Docker Compose on ${migration.host}.`);
}

/** Docker cannot create a container on a blocked volume, so the application has to stop before they are recreated. */
async function prepareRecreation(
  cli: Cli,
  host: OriginalHost,
  migration: Migration,
  blocked: readonly string[],
  flags: Flags,
): Promise<number> {
  const { name } = migration;
  const next = `run 'docker compose create' in the project's directory on ${migration.host}, and then this command again`;
  const plan = `Compose has to recreate ${someOf(blocked, 3)}, which needs the Docker volumes that ${name} is using. Skep first takes ${name} down. It stays down until you ${next}.`;
  if (flags.plan && isMachineOutput(cli)) await printData(cli, { name, host: migration.host, blocked });
  else (flags.plan ? cli.print : cli.note)(plan);
  if (flags.plan) return exitCodes.done;

  await confirm(cli, `Take ${name} down?`);
  await stopApplication(cli, name);
  await host.run(migration, { action: 'unblock' });
  cli.warn(`The hand-back is incomplete, and ${name} is down. Now ${next}.`);
  return exitCodes.partial;
}

/** Shows the plan and, unless only the plan was requested, asks for confirmation. */
async function review(cli: Cli, migration: Migration, data: DataPlan, flags: Flags): Promise<void> {
  const plan = describePlan(migration, data);
  if (flags.plan && isMachineOutput(cli)) await printData(cli, plan);
  else for (const line of planLines(plan)) (flags.plan ? cli.print : cli.note)(line);

  if (plan.changes.length > 0 && !flags.allowChanges)
    throw refusal(
      `${plan.name} has changed since the migration: ${plan.changes.join('; ')}`,
      'the original containers keep their own images and settings, which may not work with the current data. To continue anyway, add --allow-changes',
    );
  if (!flags.plan) await confirm(cli, `Hand ${plan.name} back to Docker Compose?`);
}

async function carryOut(cli: Cli, host: OriginalHost, recorded: Migration): Promise<void> {
  let migration = recorded;
  try {
    if (!isHandedBack(migration)) {
      await stopApplication(cli, migration.name);
      migration = await copyData(cli, host, migration);
    }
    await startCompose(cli, host, migration);
  } catch (error) {
    cli.warn(
      `The hand-back is incomplete, and ${migration.name} may be down. Run the same command to resume.`,
    );
    if (!isHandedBack(migration))
      cli.warn(
        "No data has been replaced. To stay on Skep instead, run 'skep up'. Then resume any schedules and Git deployments, which stay paused, and enable failover again unless the Compose file sets it.",
      );
    throw error;
  }
}
