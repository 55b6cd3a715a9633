/** `skep up`: deploys an application from Compose files. */

import { SkepError } from '../../base/core/errors.ts';
import { pullAlone } from '../core/compose-words.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { Command, Option } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { noSnapshotOption } from '../parsing/snapshot-flag.ts';
import { untilOption } from '../progress/until-flag.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import type { UpFlags } from './bring-up.ts';
import { printCheck } from './check.ts';
import { withFollowFlags } from './follow-flags.ts';
import { type FileOptions, loadApplication, withFileOptions, withProjectFlags } from './load.ts';

interface Flags extends UpFlags, Omit<FileOptions, 'input'> {
  readonly check?: boolean;
  readonly wait?: boolean;
  readonly removeOrphans?: boolean;
}

/** Compose flags for behaviour that is already Skep's default. */
const composeFlags = ['--build', '--wait', '--remove-orphans', '--quiet-pull'];

const manual = `
The command shows the planned changes, asks for confirmation and waits until every service
is healthy. Services are updated in dependency order. A service that fails is rolled back,
and its dependents either keep their previous version or are rolled back too.

The cluster monitors each updated service for one minute. When run in a terminal, the
command returns without waiting for this. The deployment continues if you press Ctrl-C, and
running 'skep up' again supersedes it.

Other commands refer to the db service of the shop application as shop_db.

NAME is treated as a service if you omit -f, the application in the current directory is
running, and no application has that name. The Compose flags --build, --wait and
--remove-orphans are accepted, but are already the default behaviour.

Examples:
  $ skep up
  $ skep up web worker
  $ skep up -f compose.yml -f production.yml shop --yes
  $ skep up --plan
  $ skep up --rehearse --keep 30m
  $ skep up -f docker-stack.yml shop --take-over
  $ skep up --check -f compose.yml -o json`;

const withMigrationOptions = (command: Command): Command =>
  command
    .option('--take-over', 'migrate the running application from Swarm or Compose, with its images and data')
    .option('--from <host>', 'with --take-over, the host to migrate from if several have the Compose project')
    .option(
      '--with <project=path>',
      'with --take-over, your copy of a project that shares a network with this one (repeatable)',
      collect,
    )
    .option(
      '--alone',
      'with --take-over, leave behind the containers that share a network with this project',
    );

export function upCommand(host: CliProcess): Command {
  const command = new Command('up')
    .description('Deploys an application from Compose files, or updates it to match them.')
    .argument('[name]', "application or service name (default: the file's `name`, or its directory name)")
    .argument(
      '[services...]',
      'update only these services and their dependencies, without removing anything',
    );
  withFileOptions(command)
    .option('-p, --project-name <name>', 'application name; all arguments are then treated as services')
    .option(
      '--check',
      'validate and print the configuration offline; exit with status 0 if Skep supports every option',
    )
    .addOption(
      new Option('--plan', 'preview the changes; exit with status 11 if there are any, or 0 if not').alias(
        '--dry-run',
      ),
    )
    .option('--pull', 'pull newer images for the same tags, and rebuild images built from source')
    .option(
      '--rehearse',
      'test the deployment in an isolated copy of the application and its data, without applying it',
    )
    .addOption(
      new Option('--keep [duration]', 'how long to keep the test environment created by --rehearse running')
        .preset('1h')
        .argParser((text) => parseWithin('--keep', text, '7d')),
    )
    .option(
      '--pause-limit <time>',
      'fail if --rehearse would pause the live containers for longer than this (default: 15s)',
      (text) => parseWithin('--pause-limit', text, '1h'),
    )
    .option('--no-deps', 'do not start or update the dependencies of the specified services', true)
    .option('-V, --renew-anon-volumes', 'recreate anonymous volumes, keeping their data as old copies')
    .option('--message <text>', 'message to record in the deployment history')
    .option(
      '--refill <volume>',
      "replace this volume's data with the contents of its source directory (repeatable)",
      collect,
    );
  withMigrationOptions(command)
    .option(
      '--adopt <volume=host>',
      "choose which host's existing Docker volume to reuse, if several hosts have a matching volume (repeatable)",
      collect,
    )
    .option(
      '--empty <volume>',
      'ignore data found elsewhere for this volume, so a new one starts empty (repeatable)',
      collect,
    )
    .option('--delete-data', 'discard data in anonymous volumes without prompting')
    .option('--upgrade-postgres', "upgrade PostgreSQL data to its image's major version; stops the database")
    .addOption(noSnapshotOption());
  for (const flag of composeFlags) command.addOption(new Option(flag).hideHelp());
  withFollowFlags(command)
    .addOption(untilOption())
    .details(manual)
    .action((name: string | undefined, services: string[], flags: Flags) =>
      runCli(host, command, (cli) => up(cli, { ...withProjectFlags(cli, flags), name, services }), {
        offline: flags.check === true,
      }),
    );
  return withGlobals(command);
}

function parseWithin(flag: string, text: string, most: string): number {
  const ms = parseDurationMs(flag, text);
  if (ms >= 1_000 && ms <= parseDurationMs(flag, most)) return ms;
  throw new SkepError('InvalidRequest', `${flag} must be a duration from 1s to ${most}`, { field: flag });
}

function refuseMix({
  rehearse,
  keep,
  pauseLimit,
  takeOver,
  from,
  alone,
  with: others,
  adopt,
  refill,
  check,
  noSnapshot,
  renewAnonVolumes,
}: Flags): void {
  for (const [flag, value] of Object.entries({ '--from': from, '--with': others, '--alone': alone }))
    if (value !== undefined && !takeOver)
      throw new SkepError('InvalidRequest', `${flag} requires --take-over`);
  if (others?.some((pair) => !/^[^=]+=./.test(pair)))
    throw new SkepError('InvalidRequest', '--with expects PROJECT=PATH', {
      field: '--with',
      hint: 'for example --with proxy=../proxy',
    });
  if (renewAnonVolumes && (rehearse || takeOver))
    throw new SkepError('InvalidRequest', '-V cannot be used with --rehearse or --take-over');
  if (rehearse === true && noSnapshot === true)
    throw new SkepError('InvalidRequest', '--rehearse cannot be used with --no-snapshot');
  if (rehearse !== true && (keep ?? pauseLimit) !== undefined)
    throw new SkepError('InvalidRequest', '--keep and --pause-limit require --rehearse');
  if (rehearse === true && (takeOver ?? adopt ?? refill ?? check) !== undefined)
    throw new SkepError(
      'InvalidRequest',
      '--rehearse cannot be used with --take-over, --adopt, --refill or --check',
    );
}

/** Compose's `--pull always` would start a second application, with the name `always`. */
async function refusePullPolicy(cli: Cli, { pull, check, name = '', projectName }: Flags): Promise<void> {
  if (!pull || check || projectName !== undefined || !['always', 'missing', 'never'].includes(name)) return;
  if (await applicationIfAny(cli, name)) return;
  throw new SkepError('InvalidRequest', `application "${name}" not found`, { hint: pullAlone });
}

async function up(cli: Cli, flags: Flags): Promise<number> {
  refuseMix(flags);
  await refusePullPolicy(cli, flags);
  // Clear `input`, which clashes with the global --no-input flag.
  const loaded = await loadApplication(cli, { ...flags, input: undefined });
  if (flags.check === true) return await printCheck(cli, loaded);
  if (flags.removeOrphans && loaded.only)
    cli.warn(
      "--remove-orphans has no effect when you specify services. Run 'skep up' without service names.",
    );
  // Imported lazily, so that --check starts faster.
  const deploy = flags.takeOver
    ? (await import('./take-over-linked.ts')).migrateWithLinked
    : (await import('./bring-up.ts')).bringUp;
  return await deploy(cli, loaded, flags.wait ? { ...flags, detach: false } : flags);
}
