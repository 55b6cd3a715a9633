/** `skep backup now`, `show` and `off`: cluster backups. */

import type { ClusterBackupRow, ClusterBackupView } from '../../api/backups/cluster-backup-routes.ts';
import { remediesFor } from '../../api/backups/damage.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { didYouMean } from '../../base/core/words.ts';
import { isFailure } from '../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../model/cluster-backup.ts';
import { currentFaults } from '../../model/cluster-backup.ts';
import { retentionText } from '../../wording/volumes/backup-text.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import { findDataOwner, ownerArgument } from '../names/data-owner.ts';
import { applicationIfAny, findApplication } from '../names/find-application.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { follow, whenChanged } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { repositoryDeadlineMs } from '../volumes/backup-flags.ts';

const pollMs = 500;

interface NowFlags {
  readonly check?: boolean;
  readonly detach?: boolean;
}

const nowManual = `
'skep backup' is short for this command. With an application, other applications' volumes
keep their previous backups and are not paused.

If a backup is already running, the command waits for it to finish first. The exit status is
0 only if the new backup is complete.

Examples:
  $ skep backup
  $ skep backup shop
  $ skep backup now --check`;

export function nowCommand(host: CliProcess): Command {
  const command: Command = new Command('now')
    .summary('back up the cluster, an application or a volume now (default)')
    .description(
      "Backs up the cluster state, volumes and images to the target set with 'skep backup to TARGET'.",
    )
    .argument('[name]', `${ownerArgument} (default: the whole cluster)`)
    .option(
      '--check',
      'verify afterwards that the backup can be opened for a restore; Skep also does this weekly',
    )
    .option('-d, --detach', 'do not wait for the backup')
    .details(nowManual)
    .action((typed: string | undefined, flags: NowFlags) =>
      runCli(host, command, async (cli) => {
        if (typed === undefined) return await backUpNow(cli, flags);
        const { kind, name } = await findDataOwner(cli, 'backup', typed);
        if (kind === 'volume') return { words: ['volume', 'backup', name] };
        await requireApplication(cli, command, name);
        return await backUpNow(cli, flags, name);
      }),
    );
  return withGlobals(command);
}

/** The name may be a mistyped subcommand. */
async function requireApplication(cli: Cli, { parent }: Command, name: string): Promise<void> {
  const meant = didYouMean(
    name,
    parent?.commands.flatMap((sibling) => (sibling.isHidden ? [] : sibling.name())) ?? [],
  );
  if (meant !== undefined && (await applicationIfAny(cli, name)) === undefined)
    throw new SkepError('InvalidRequest', `unknown command or application "${name}"`, { hint: meant });

  const { copyOf } = await findApplication(cli, name);
  if (copyOf !== undefined)
    throw new SkepError('InvalidRequest', `${name} is a copy of ${copyOf}, and copies are not backed up`, {
      hint: `to save one of its volumes: skep volume export ${name}/VOLUME > FILE`,
    });
}

const view = ({ client, signal }: Cli) => client.call('getClusterBackup', {}, { signal });

function followRun(
  cli: Cli,
  isDone: (backup: ClusterBackup | undefined) => boolean,
): Promise<ClusterBackupView> {
  const line = ({ doing }: ClusterBackupView): string => (doing === undefined ? '' : `Backup: ${doing}`);
  return follow(cli, {
    what: 'the backup',
    howToWatch: 'skep backup show',
    ask: () => view(cli),
    everyMs: pollMs,
    isDone: ({ backup }) => isDone(backup),
    lines: (answer) => [line(answer)],
    news: whenChanged(line),
  });
}

/** Returns the exit status. */
export async function backUpNow(
  cli: Cli,
  { check, detach }: NowFlags,
  application?: string,
): Promise<number> {
  // A backup already in progress may miss the latest writes.
  const before = await followRun(cli, (backup) => backup?.run === undefined);
  const { runId } = await cli.client.call(
    'startClusterBackup',
    { body: { check, application } },
    { signal: cli.signal },
  );
  if (detach) {
    cli.note('Backup started. To check its progress: skep backup show');
    if (isMachineOutput(cli)) await printData(cli, await view(cli));
    return exitCodes.done;
  }
  // The response may come from another server that has not seen the run yet.
  const isAsBefore = (backup: ClusterBackup): boolean =>
    backup.since === before.backup?.since && backup.ended?.id === before.backup.ended?.id;
  const after = await followRun(
    cli,
    (backup) => !backup || (backup.run?.id !== runId && !isAsBefore(backup)),
  );
  if (isMachineOutput(cli)) await printData(cli, after);
  await printVolumeWarnings(cli);
  if (after.backup?.ended?.id === runId) return tellEnd(cli, after.backup);
  throw new SkepError('Cancelled', 'the backup was cancelled because the target changed');
}

/** Warnings are stored with each volume's result, not with the cluster backup. */
async function printVolumeWarnings({ client, signal, warn }: Cli): Promise<void> {
  const { rows } = await client.call('listVolumes', { query: {} }, { signal });
  for (const { text, backup } of rows)
    for (const warning of backup?.warnings ?? []) warn(`Warning: volume ${text}: ${warning}.`);
}

function tellEnd(cli: Cli, backup: ClusterBackup): number {
  const { ended, last, checked } = backup;
  const fail = (text: string): void => cli.warn(`skep: ${text}`);
  if (ended?.failure !== undefined || last === undefined) {
    fail(`the backup failed: ${ended?.failure}`);
    return exitCodes.failed;
  }
  const { id, volumes, images, bytes, gaps } = last;
  const saved = last.bindMounts?.saved.length ?? 0;
  const binds = saved === 0 ? '' : `, ${plural(saved, 'bind mount')}`;
  cli.note(
    `Backup ${id} contains the cluster state, ${plural(volumes, 'volume')}${binds} and ${plural(images, 'image')} (${sizeText(bytes)}).`,
  );
  if (ended?.application !== undefined)
    cli.note(`Volumes outside ${ended.application} keep their previous backups.`);
  const faults = [...gaps.filter(isFailure).map(({ text }) => text), ...currentFaults(backup)];
  if (faults.length === 0 && checked !== undefined && checked.at >= last.at)
    cli.note('Check passed: the backup can be opened for a restore, and nothing is missing.');
  for (const text of faults) fail(text);
  for (const remedy of remediesFor(backup)) cli.warn(`  hint: ${remedy}`);
  return faults.length === 0 ? exitCodes.done : exitCodes.partial;
}

export const nextText = (cli: Cli, { nextAt }: ClusterBackupView): string =>
  nextAt === undefined ? 'No backups are scheduled.' : `The next backup is due at ${timeText(cli, nextAt)}.`;

export function showCommand(host: CliProcess): Command {
  const command: Command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show the backup target and list cluster backups')
    .description("Shows the cluster's backup target, schedule and exclusions, and lists its backups.")
    .action(() => runCli(host, command, show));
  return withGlobals(command);
}

async function show(cli: Cli): Promise<number> {
  const seen = await view(cli);
  const isText = !isMachineOutput(cli) && cli.format !== 'name';
  if (isText) for (const line of factLines(cli, seen)) cli.print(line);
  let failure: unknown;
  const { rows } = await whileServerResponds(cli, 'Reading the target', async ({ signal }) =>
    seen.backup === undefined
      ? { rows: [] }
      : await cli.client.call('listClusterBackups', {}, { signal, deadlineMs: repositoryDeadlineMs }),
  ).catch((error: unknown) => {
    cli.signal.throwIfAborted();
    failure = error;
    return { rows: undefined };
  });
  if (isMachineOutput(cli)) await printData(cli, { ...seen, rows });
  else if (rows !== undefined && seen.backup !== undefined) await printRows(cli, rows, isText);
  if (rows !== undefined) return exitCodes.done;
  cli.warn(`skep: cannot list backups: ${messageOf(failure)}`);
  return exitCodes.partial;
}

function factLines(cli: Cli, seen: ClusterBackupView): string[] {
  const { backup, doing, loss } = seen;
  const cost = `At risk    if all hosts failed, you would lose ${loss}`;
  if (backup === undefined) return ['Target     none. To set one: skep backup to TARGET', cost];
  const { target, schedule, timeZone, ended, checked, last } = backup;
  const faults = currentFaults(backup);
  const result = last?.gaps.some(isFailure) ? 'no damage was found' : 'nothing was missing';
  return [
    `Target     ${target}`,
    `Schedule   ${schedule} (${timeZone}). ${nextText(cli, seen)}`,
    `Retention  ${retentionText(backup)}`,
    cost,
    ...(doing === undefined ? [] : [`Status     ${doing}`]),
    ...(ended?.failure === undefined ? [] : [`Failed     ${timeText(cli, ended.at)}: ${ended.failure}`]),
    ...faults.map((text) => `Damaged    ${text}`),
    ...remediesFor(backup).map((text) => `Fix        ${text}`),
    ...(checked === undefined || faults.length > 0
      ? []
      : [`Checked    ${timeText(cli, checked.at)}: ${result}`]),
    ...(last?.bindMounts?.saved ?? []).map((path) => `Included   bind mount ${path}`),
    ...(last?.gaps ?? []).map(({ text }) => `Excluded   ${text}`),
  ];
}

async function printRows(cli: Cli, rows: ClusterBackupRow[], isText: boolean): Promise<void> {
  const now = cli.io.clock.now();
  if (isText) cli.print('');
  await printListing<ClusterBackupRow>(cli, {
    columns: [
      { title: 'BACKUP', cell: ({ id }) => id },
      { title: 'MADE', cell: ({ at }) => timeText(cli, at) },
      { title: 'AGE', cell: ({ at }) => formatAge(at, now), align: 'right' },
      { title: 'VOLUMES', cell: ({ volumes }) => String(volumes), align: 'right' },
      { title: 'IMAGES', cell: ({ images }) => String(images), align: 'right' },
      { title: 'SIZE', cell: ({ bytes }) => sizeText(bytes), align: 'right' },
      {
        title: 'STATE',
        cell: ({ failures, faults }) =>
          faults ? 'damaged' : failures === 0 ? 'complete' : `${plural(failures, 'part')} failed`,
      },
    ],
    rows,
    nameOf: ({ id }) => id,
    none: 'The target has no backups yet. To create one: skep backup',
  });
}

export function offCommand(host: CliProcess): Command {
  const command: Command = new Command('off')
    .summary('disable cluster backups')
    .description(
      'Disables cluster backups. The stored credentials for the target are deleted, but existing backups are kept.',
    )
    .plannable()
    .action(() => runCli(host, command, turnOff));
  return withGlobals(command);
}

async function turnOff(cli: Cli): Promise<undefined> {
  const { backup } = await view(cli);
  if (backup !== undefined) {
    const kept = `Existing backups remain in ${backup.target} and can be restored with the passphrase.`;
    await confirm(
      cli,
      `Disable cluster backups? ${kept} Volumes with their own backup target will still be backed up, and their retention policies may delete data that the existing cluster backups need.`,
    );
  }
  await cli.client.call('removeClusterBackup', {}, { signal: cli.signal });
  cli.note('Cluster backups are disabled.');
}
