/** `skep app finish-migration`: removes what a migration left behind for a hand-back. */

import { refusal } from '../../../compose/hand-back/sources.ts';
import type { Leftovers } from '../../../compose/hand-back/steps.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { requireApplicationHere } from '../../names/application-here.ts';
import { Command, planOption } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../../session/cli.ts';
import { confirm } from '../../session/prompt.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { openOriginalHost, sshOption } from './original-host.ts';

const manual = `
Requires a complete backup from after the migration, and root on the original host, locally
or over SSH. Keeps the project's directory, and any data directory that has changed or is
still mounted.

Examples:
  $ skep app finish-migration shop --plan
  $ skep app finish-migration shop`;

interface Flags {
  readonly plan?: boolean;
  readonly ssh?: string;
}

export function appFinishMigrationCommand(host: CliProcess): Command {
  const command: Command = new Command('finish-migration')
    .summary('remove the containers and data that a migration left behind')
    .description(
      "Removes a migrated application's original containers, and the directories that Skep copied.",
    )
    .argument('[application]', 'application name (default: the one in the current directory)')
    .addOption(sshOption())
    .addOption(planOption())
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, async (cli) =>
        finish(cli, name ?? (await requireApplicationHere(cli, 'specify an application')), flags),
      ),
    );
  return withGlobals(command);
}

async function readMigration(cli: Cli, name: string) {
  const { migration, leftovers } = await cli.client.call('getMigration', { params: { name } }, cli);
  if (leftovers === undefined)
    throw refusal('the server is running an older Skep version', 'upgrade Skep first: skep upgrade');

  const { obstacle, ...facts } = leftovers;
  if (obstacle) throw refusal(`cannot finish the migration of ${name}: ${obstacle.text}`, obstacle.hint);
  return { migration, step: { action: 'finish', ...facts } as const };
}

const planLines = ({ containers, deleted, kept }: Leftovers): string[] => [
  ...containers.map((name) => `  remove  container ${name}`),
  ...deleted.map((path) => `  delete  ${path}`),
  ...kept.map(({ path, reason }) => `  keep    ${path}, because ${reason}`),
];

async function finish(cli: Cli, name: string, flags: Flags): Promise<number> {
  const { migration, step } = await readMigration(cli, name);
  const report = async (leftovers: Leftovers, lines: readonly string[]): Promise<number> => {
    if (isMachineOutput(cli)) await printData(cli, { name, host: migration.host, ...leftovers });
    else for (const line of lines) cli.print(line);
    return exitCodes.done;
  };

  const host = await openOriginalHost(cli, migration, flags.ssh);
  try {
    const none = { containers: [], deleted: [], kept: [] };
    const { leftovers: plan = none } = await host.run(migration, step);
    if (plan.containers.length === 0)
      return await report(plan, [`The original containers of ${name} have already been removed.`]);

    const lines = [`Finish the migration of ${name} on ${migration.host}:`, ...planLines(plan)];
    if (flags.plan) return await report(plan, lines);
    for (const line of lines) cli.note(line);
    await confirm(cli, 'Remove them permanently?');

    // The cluster may have changed while the question was open.
    const latest = await readMigration(cli, name);
    const { leftovers: done = none } = await host.run(latest.migration, {
      ...latest.step,
      confirmed: plan.deleted,
    });
    const late = done.kept.filter(({ path }) => plan.deleted.includes(path));
    return await report(done, [
      ...late.map(({ path, reason }) => `Kept ${path}, because ${reason}.`),
      `The migration of ${name} is finished.`,
    ]);
  } finally {
    host.close();
  }
}
