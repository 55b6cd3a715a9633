/** Creates, configures and lists a volume's backups. */

import type { RouteInput, RouteOutput } from '../../api/endpoints.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { isSamePolicy, keepSetting } from '../../model/backup-limits.ts';
import { targetKey } from '../../model/backup-target.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Backup, Retention } from '../../model/volume-backup.ts';
import { keepText, proposalCommand } from '../../wording/volumes/backup-text.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import { confirm, readPassword } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import {
  checkedTarget,
  type KeyFlags,
  keysOf,
  limitsOf,
  type RoutineFlags,
  repositoryDeadlineMs,
  type SourceFlags,
  sourceOf,
  withSourceFlags,
} from './backup-flags.ts';
import { findVolume, parseVolume, volumeArgument } from './find.ts';
import { isDone } from './new-data.ts';

export interface BackupFlags extends KeyFlags, RoutineFlags {
  readonly to?: string | undefined;
  readonly passwordStdin?: boolean;
  readonly before?: string | undefined;
  readonly after?: string | undefined;
  readonly in?: string | undefined;
  readonly exclude?: string[] | undefined;
  readonly verify?: boolean;
  readonly off?: boolean;
  readonly on?: boolean;
  readonly detach?: boolean;
}

export async function runBackupCommand(
  cli: Cli,
  text: string,
  flags: BackupFlags,
): Promise<number | undefined> {
  const { client, signal } = cli;
  const params = parseVolume(text);
  const { to, schedule, timeZone, keep, exclude, before, after, pauseLimit, passwordStdin, sshKey, hostKey } =
    flags;
  const settings = [to, schedule, timeZone, keep, exclude, before, after, flags.in, pauseLimit];
  const isSetting = [...settings, passwordStdin, sshKey, hostKey].some((value) => value !== undefined);
  if ((flags.off || flags.on) && (isSetting || (flags.off && flags.on)))
    throw new SkepError(
      'InvalidRequest',
      `${flags.off ? '--off' : '--on'} cannot be used with other options`,
    );

  const volume = await findVolume(cli, text);
  if (flags.off) return await turnOff(cli, volume);
  if (flags.on) return await cover(cli, volume, true);

  if (typeof keep === 'object' && to === undefined)
    for (const warning of await retentionPreview(cli, volume, keep)) cli.warn(`Warning: ${warning}.`);
  const set = isSetting ? await setUp(cli, volume, flags) : undefined;
  for (const problem of (set ? await findVolume(cli, text) : volume).problems)
    if (problem.isPartial === true) cli.warn(`Warning: ${problem.text}; ${problem.hint}`);
  await warnOfInner(cli, volume);
  if (set !== undefined && (to === undefined || volume.isNew === true)) return undefined;

  const { jobId } = await client.call(
    'startVolumeBackup',
    { params, body: { verify: flags.verify } },
    { signal },
  );
  if (flags.detach) {
    cli.note(`Backup started. To check its progress: skep volume show ${volume.text}`);
    return;
  }
  if (!(await isDone(cli, params, jobId, 'backup'))) {
    const last = (await findVolume(cli, text)).backup?.last;
    return last?.isPartial && last.id !== volume.backup?.last?.id ? exitCodes.partial : exitCodes.failed;
  }
  if (isMachineOutput(cli) && set === undefined)
    await printData(cli, (await findVolume(cli, text)).backup?.last);
  return undefined;
}

/** Which backups a new retention policy would delete. */
export async function retentionPreview(
  cli: Cli,
  { text, backup }: VolumeView,
  keep: Retention,
): Promise<string[]> {
  if (backup?.last === undefined || isSamePolicy(keepSetting(keep), backup)) return [];
  const { rows, expired } = await listBackups(cli, text, { keep }).catch(() => ({
    rows: [],
    expired: undefined,
  }));
  const policy = `with retention ${keepText(keep)}, the next backup of ${text}`;
  if (expired === undefined) return [`${policy} may delete existing backups. Skep could not list them`];

  return expired.length === 0
    ? []
    : [`${policy} deletes at least ${expired.length} of its ${rows.length} backups: ${someOf(expired, 5)}`];
}

async function turnOff(cli: Cli, volume: VolumeView): Promise<undefined> {
  const { domain, name, text, backup } = volume;
  if (backup === undefined || backup.ofCluster !== undefined) {
    if (backup !== undefined) await confirm(cli, `Exclude ${text} from cluster backups?`);
    return await cover(cli, volume, false);
  }
  const kept = `Existing backups remain in ${backup.target}, but you will need your own copy of the password to restore them.`;
  await confirm(cli, `Disable backups for ${text} and delete the stored password? ${kept}`);
  await cli.client.call('removeVolumeBackup', { params: { domain, name } }, { signal: cli.signal });
  cli.note(`Backups are disabled for ${text}.`);
}

async function cover(cli: Cli, { domain, name, text }: VolumeView, isCovered: boolean): Promise<undefined> {
  await cli.client.call(
    'coverVolume',
    { params: { domain, name }, body: { isCovered } },
    { signal: cli.signal },
  );
  if (!isCovered) {
    cli.note(`Cluster backups now exclude ${text}.`);
    return;
  }

  const cluster = await fetchClusterBackup(cli);
  if (cluster === undefined) cli.note(`${text} is no longer excluded from cluster backups.`);
  else if (cluster.backup !== undefined) cli.note(`Cluster backups now include ${text}.`);
  else
    cli.warn(
      `Cluster backups are disabled. They will include ${text} once you enable them: skep backup to TARGET`,
    );
}

/** Returns undefined if the settings cannot be read, for example by a user who is limited to one application. */
export const fetchClusterBackup = ({ client, signal }: Cli) =>
  client.call('getClusterBackup', {}, { signal }).catch(() => undefined);

/** A volume in the cluster's target follows the cluster's schedule as well as its own. */
async function describeNextBackup(cli: Cli, { backup, nextAt }: RouteOutput<'setVolumeBackup'>) {
  const cluster = backup.ofCluster === undefined ? { nextAt: undefined } : await fetchClusterBackup(cli);
  if (cluster === undefined) return 'The volume is included in cluster backups';

  const times = [nextAt, cluster.nextAt].filter((at) => at !== undefined);
  return times.length === 0
    ? 'No backups are scheduled'
    : `The next backup is due at ${timeText(cli, Math.min(...times))}`;
}

export async function setUp(
  cli: Cli,
  volume: VolumeView,
  flags: BackupFlags,
): Promise<RouteOutput<'setVolumeBackup'>> {
  const { domain, name, backup: old } = volume;
  const target = flags.to === undefined ? undefined : checkedTarget('--to', flags.to);
  const isOther = target !== undefined && (old === undefined || targetKey(target) !== targetKey(old.target));
  const { schedule, before, after } = flags;
  const ownZone =
    (old ?? volume.suspendedBackup) === undefined
      ? new Intl.DateTimeFormat().resolvedOptions().timeZone
      : undefined;
  const body = {
    target,
    schedule,
    ...limitsOf(flags),
    before,
    after,
    runIn: flags.in,
    exclude: flags.exclude?.filter(Boolean),
    timeZone: flags.timeZone ?? ownZone,
    ...keysOf(cli, target ?? '', flags, isOther),
    password: flags.passwordStdin ? await readPassword(cli, 'Repository password') : undefined,
  };
  const set = await whileServerResponds(cli, 'Testing the target', ({ signal }) =>
    cli.client.call(
      'setVolumeBackup',
      { params: { domain, name }, body },
      { signal, deadlineMs: repositoryDeadlineMs },
    ),
  );
  await tellSettings(cli, volume.text, set, isOther || schedule !== undefined);
  for (const when of ['before', 'after'] as const)
    if (flags[when] !== undefined)
      cli.note(
        set.backup[when]
          ? `Saved the command to run ${when} each backup.`
          : `No command will run ${when} backups.`,
      );
  return set;
}

async function tellSettings(
  cli: Cli,
  text: string,
  set: RouteOutput<'setVolumeBackup'>,
  mayPropose: boolean,
) {
  const { backup, password, warnings, proposal } = set;
  const next = await describeNextBackup(cli, set);
  cli.note(`${text} will be backed up to ${backup.target}. ${next}.`);
  if (isMachineOutput(cli)) await printData(cli, set);
  else if (password !== undefined) cli.print(`Repository password: ${password}`);
  if (password !== undefined) {
    cli.warn(
      'This password is shown only once. Store it outside the cluster: if you lose both the cluster and the password, the backups cannot be restored.',
    );
  }

  for (const warning of warnings) cli.warn(`Warning: ${warning}.`);
  if (backup.exclude) cli.note(`Excluded paths: ${backup.exclude.join(', ')}`);
  if (proposal === undefined || !mayPropose) return;
  cli.note('This volume is used by a database. To include a dump in each backup:');
  cli.note(`  ${proposalCommand(text, proposal)}`);
}

export function volumeBackupsCommand(host: CliProcess): Command {
  const command: Command = withSourceFlags(new Command('backups'))
    .summary("list a volume's backups")
    .description("Lists the backups in a volume's repository, newest first.")
    .argument(...volumeArgument)
    .option('--host <name>', "host to read the repository from (default: the volume's host)")
    .example('shop/data')
    .action((text: string, flags: SourceFlags) => runCli(host, command, (cli) => list(cli, text, flags)));
  return withGlobals(command);
}

export const listBackups = (cli: Cli, text: string, body: RouteInput<'listVolumeBackups'>['body']) =>
  whileServerResponds(cli, 'Reading the repository', ({ signal }) =>
    cli.client.call(
      'listVolumeBackups',
      { params: parseVolume(text), body },
      { signal, deadlineMs: repositoryDeadlineMs },
    ),
  );

async function list(cli: Cli, text: string, flags: SourceFlags): Promise<undefined> {
  const { rows } = await listBackups(cli, text, await sourceOf(cli, flags));
  const now = cli.io.clock.now();
  await printListing<Backup>(cli, {
    columns: [
      { title: 'BACKUP', cell: (row) => row.id },
      { title: 'MADE', cell: (row) => timeText(cli, row.at) },
      { title: 'AGE', cell: (row) => formatAge(row.at, now), align: 'right' },
      { title: 'SIZE', cell: (row) => sizeText(row.bytes), align: 'right' },
      { title: 'VOLUME', cell: (row) => `${row.volume}${row.isPartial ? ' (partial)' : ''}` },
      {
        title: 'WRITTEN BY',
        cell: (row) => row.writers.map(({ guid, image }) => `${guid} (${image})`).join(', '),
      },
    ],
    rows,
    nameOf: (row) => row.id,
    none: 'The repository has no backups.',
  });
}

/**
 * Warns about nested volumes that are not backed up. Users expect a backup to cover the whole mount, but an image's
 * `VOLUME` may be separate.
 */
async function warnOfInner(cli: Cli, { domain, text, users }: VolumeView): Promise<void> {
  const { rows } = await cli.client.call('listVolumes', { query: { domain } }, { signal: cli.signal });
  for (const other of rows.filter(({ backup, driver }) => (backup ?? driver) === undefined)) {
    const inner = other.users.find(({ guid, path }) =>
      users.some((outer) => outer.guid === guid && outer.path !== path && isWithin(path, outer.path)),
    );
    if (inner !== undefined)
      cli.warn(
        `Warning: backups of ${text} do not include ${inner.path} in ${inner.guid}. That path is on volume ${other.text}, which is not backed up.`,
      );
  }
}
