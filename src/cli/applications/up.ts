/** `skep up`: runs what Compose files describe. */

import { SkepError } from '../../base/core/errors.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { pullAlone } from '../core/compose-words.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { collect } from '../lrps/spec-flags.ts';
import { noSnapshotOption } from '../updates/snapshot-flag.ts';
import { untilOption } from '../updates/until-flag.ts';
import type { UpFlags } from './bring-up.ts';
import { printCheck } from './check.ts';
import { applicationIfAny } from './find.ts';
import { withFollowFlags } from './follow-flags.ts';
import { type FileOptions, loadApplication, withFileOptions } from './load.ts';

interface Flags extends UpFlags, Omit<FileOptions, 'input'> {
  readonly check?: boolean;
  readonly wait?: boolean;
  readonly removeOrphans?: boolean;
}

/** Compose needs these for what Skep does anyway. */
const composeFlags = ['--build', '--wait', '--remove-orphans', '--quiet-pull'];

const manual = `
It prints what would change, asks, and waits until every service is healthy. Services change
in the order of their dependencies. One that fails returns to its old version, and those that
depend on it keep theirs or return too. The cluster watches each updated service for a minute.
On a terminal the command does not wait for that.
After Ctrl-C the cluster continues. A second 'skep up' replaces it.
Service db of the application shop is the LRP shop_db in every command.
NAME means a service if there is no -f, the directory's application runs, and no application
has that name. It accepts Compose's --build, --wait and --remove-orphans, which it does anyway.

Examples:
  $ skep up
  $ skep up web worker
  $ skep up -f compose.yml -f production.yml shop --yes
  $ skep up --plan
  $ skep up --rehearse --keep 30m
  $ skep up -f docker-stack.yml shop --take-over
  $ skep up --check -f compose.yml -o json`;

export function upCommand(host: Host): Command {
  const command = new Command('up')
    .description('Runs the application that Compose files describe, or changes it to that.')
    .argument(
      '[name]',
      'name of the application (default: `name` of the file, or its directory), or a service',
    )
    .argument('[services...]', 'change only these and what they depend on, and remove nothing');
  withFileOptions(command)
    .option('-p, --project-name <name>', 'name of the application; then all arguments are services')
    .option('--check', 'print what was read, without a cluster; status 0 when all of it can be honoured')
    .addOption(
      new Option(
        '--plan',
        'show what would change, and change nothing; status 0 for nothing, 11 for changes',
      ).alias('--dry-run'),
    )
    .option('--pull', 'ask the registries for newer images with the same names, and build again')
    .option('--rehearse', 'try it under another name on a copy of the data, and change nothing')
    .addOption(
      new Option('--keep [duration]', 'with --rehearse: leave the copy running for so long')
        .preset('1h')
        .argParser((text) => parseWithin('--keep', text, '7d')),
    )
    .option(
      '--pause-limit <time>',
      'with --rehearse: fail rather than pause for longer (default: 15s)',
      (text) => parseWithin('--pause-limit', text, '1h'),
    )
    .option('--message <text>', 'a note for the history')
    .option('--refill <volume>', 'replace the data of this volume by its directory; may be repeated', collect)
    .option('--take-over', 'stop what Swarm or Compose runs of this application, one service at a time')
    .option(
      '--adopt <volume=cell>',
      'take the Docker volume of this cell, where several have one; may be repeated',
      collect,
    )
    .option(
      '--empty <volume>',
      'start this new volume empty, although its data is known; may be repeated',
      collect,
    )
    .option('--delete-data', 'agree that data goes which an image keeps outside of volumes; else Skep asks')
    .addOption(noSnapshotOption());
  for (const flag of composeFlags) command.addOption(new Option(flag).hideHelp());
  withFollowFlags(command)
    .addOption(untilOption())
    .details(manual)
    .action((name: string | undefined, services: string[], flags: Flags) =>
      runCli(host, command, (cli) => up(cli, { ...flags, ...projectOf(cli, flags), name, services }), {
        offline: flags.check === true,
      }),
    );
  return withGlobals(command);
}

/** Flags before the command are Compose's, and there the arguments are services. */
function projectOf({ project }: Cli, flags: Flags): Partial<Flags> {
  if (project === undefined) return {};
  const all = (first: readonly string[], later: readonly string[] = []) =>
    first.length + later.length === 0 ? undefined : [...first, ...later];
  return {
    file: all(project.files, flags.file),
    envFile: all(project.envFiles, flags.envFile),
    profile: all(project.profiles, flags.profile),
    projectName: flags.projectName ?? project.name ?? '',
  };
}

function parseWithin(flag: string, text: string, most: string): number {
  const ms = parseDurationMs(flag, text);
  if (ms >= 1_000 && ms <= parseDurationMs(flag, most)) return ms;
  throw new SkepError('InvalidRequest', `${flag} takes a time from 1s to ${most}`, { field: flag });
}

function refuseMix({ rehearse, keep, pauseLimit, takeOver, adopt, refill, check, noSnapshot }: Flags): void {
  if (rehearse === true && noSnapshot === true)
    throw new SkepError('InvalidRequest', '--rehearse does not go with --no-snapshot');
  if (rehearse !== true && (keep ?? pauseLimit) !== undefined)
    throw new SkepError('InvalidRequest', '--keep and --pause-limit need --rehearse');
  if (rehearse === true && (takeOver ?? adopt ?? refill ?? check) !== undefined)
    throw new SkepError(
      'InvalidRequest',
      '--rehearse does not go with --take-over, --adopt, --refill or --check',
    );
}

/** Compose's `--pull always` would start a second application, with the name `always`. */
async function refusePullPolicy(cli: Cli, { pull, check, name = '', projectName }: Flags): Promise<void> {
  if (!pull || check || projectName !== undefined || !['always', 'missing', 'never'].includes(name)) return;
  if (await applicationIfAny(cli, name)) return;
  throw new SkepError('InvalidRequest', `there is no application "${name}"`, { hint: pullAlone });
}

async function up(cli: Cli, flags: Flags): Promise<number> {
  refuseMix(flags);
  await refusePullPolicy(cli, flags);
  // The global flag --no-input has this name too.
  const loaded = await loadApplication(cli, { ...flags, input: undefined });
  if (flags.check === true) return await printCheck(cli, loaded);
  if (flags.removeOrphans && loaded.only)
    cli.warn('--remove-orphans: with the name of a service, Skep removes nothing. Type skep up without one.');
  // --check needs none of this, and starts faster without it.
  const { bringUp } = await import('./bring-up.ts');
  return await bringUp(cli, loaded, flags.wait ? { ...flags, detach: false } : flags);
}
