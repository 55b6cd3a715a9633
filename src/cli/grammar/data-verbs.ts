/** `skep restore`, `move` and `drill`. Each delegates to the command for an application or a volume. */

import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { restoreManual, withRestoreFlags } from '../applications/restore.ts';
import { printTimeline } from '../backups/timeline.ts';
import { findDataOwner, ownerArgument } from '../names/data-owner.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { Command, planOption } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess, Exit } from '../terminal/io.ts';

interface RestoreFlags {
  readonly at?: string;
  readonly as?: string;
  readonly route?: string;
  readonly undo?: boolean;
}

export function restoreCommand(host: CliProcess): Command {
  const command: Command = withRestoreFlags(new Command('restore'))
    .description(
      'Restores an application or a volume to an earlier time. Without a time or an ID, it lists the choices and restores nothing.',
    )
    .argument('<name>', ownerArgument)
    .argument('[id]', "ID from 'skep backup ls'")
    .details(`${restoreManual}

For a volume's other options, see 'skep volume restore --help'.

Examples:
  $ skep restore shop --at 14:04
  $ skep restore shop --undo
  $ skep restore shop --at 14:04 --as rescue
  $ skep restore shop --as staging --route staging.example.com
  $ skep restore shop/data --at 14:04`)
    .action((name: string, id: string | undefined, flags: RestoreFlags) =>
      runCli(host, command, (cli) => restore(cli, name, id, flags)),
    );
  return withGlobals(command);
}

async function restore(cli: Cli, typed: string, id: string | undefined, flags: RestoreFlags): Promise<Exit> {
  const { at, as, route, undo } = flags;
  const owner = await findDataOwner(cli, 'restore', typed);
  const { kind, name } = owner;
  if (kind === 'volume' && (route ?? undo) !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `${undo ? '--undo' : '--route'} applies to applications, but ${name} is a volume`,
      {
        hint: undo
          ? `to switch back to its previous data: skep volume use ${shellWord(name)}`
          : 'specify its application',
      },
    );

  // A staging copy is usually wanted with the latest data.
  const isChosen = (id ?? at ?? undo ?? route) !== undefined || name.includes('@');
  if (isChosen || (as !== undefined && (await isStagingCopy(cli, as))))
    return { words: [kind, 'restore', name, ...(id === undefined ? [] : [id])] };

  const { rows } = await printTimeline(cli, owner);
  const command = `skep restore ${shellWord(typed)}${as === undefined ? '' : ` --as ${shellWord(as)}`}`;
  if (rows.length === 0) throw new SkepError('ResourceNotFound', 'nothing was restored');
  throw new SkepError(
    'InvalidRequest',
    'nothing was restored, because the latest data may already contain the mistake',
    {
      hint: `choose a time or an ID: ${command} --at TIME`,
    },
  );
}

const isStagingCopy = async (cli: Cli, name: string): Promise<boolean> =>
  /^[a-z0-9][a-z0-9_-]*$/.test(name) && (await applicationIfAny(cli, name))?.copyOf !== undefined;

const moveManual = `
Skep copies the volumes while they are in use, then stops their services once and starts them
on the new host. For details, see 'skep app move --help' and 'skep volume move --help'.

Examples:
  $ skep move shop
  $ skep move shop host-b --plan
  $ skep move shop/data host-b`;

export function moveCommand(host: CliProcess): Command {
  const command: Command = new Command('move')
    .description('Moves an application or a volume to another host, without data loss.')
    .argument('<name>', ownerArgument)
    .argument('[host]', "destination host (default: the application's standby host)")
    .option('-d, --detach', 'return immediately without waiting')
    .option('--delete-data', 'allow the instances to lose data in anonymous volumes')
    .addOption(planOption())
    .details(moveManual)
    .action((typed: string, to: string | undefined) =>
      runCli(host, command, async (cli) => {
        const { kind, name } = await findDataOwner(cli, 'move', typed);
        return { words: [kind, 'move', name, ...(to === undefined ? [] : [to])] };
      }),
    );
  return withGlobals(command);
}

const drillManual = `
For an application, the drill starts a copy from its standby copies, as a failover would. For
a volume, it starts the volume's services on its latest backup. The live services keep
running. For more options, see 'skep app drill --help' and 'skep volume drill --help'.

Examples:
  $ skep drill shop
  $ skep drill shop/data
  $ skep drill shop/data --schedule 'sunday 05:00'`;

export function drillCommand(host: CliProcess): Command {
  const command: Command = new Command('drill')
    .description("Tests an application's failover or a volume's backup on an isolated copy.")
    .argument('<name>', ownerArgument)
    .option(
      '--schedule <when>',
      "run a volume's drills on a schedule instead of now, such as 'sunday 05:00' or never",
    )
    .option('-d, --detach', 'return immediately without waiting')
    .addOption(planOption())
    .details(drillManual)
    .action((typed: string, { schedule }: { schedule?: string }) =>
      runCli(host, command, async (cli) => {
        const { kind, name } = await findDataOwner(cli, 'drill', typed);
        if (kind === 'volume' || schedule === undefined) return { words: [kind, 'drill', name] };
        throw new SkepError(
          'InvalidRequest',
          `--schedule applies to volumes, but ${name} is an application`,
          {
            hint: `specify one of its volumes: skep drill ${shellWord(name)}/VOLUME --schedule WHEN`,
          },
        );
      }),
    );
  return withGlobals(command);
}
