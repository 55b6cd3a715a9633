/** `skep backup to`: chooses the target for the backups of the whole cluster. */

import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { BackupPlan } from '../../api/backups/cluster-backup-routes.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { inUsualWords, nextRun } from '../../api/schedules/calendar.ts';
import { refuseUnclearZone } from '../../api/schedules/time-zone.ts';
import { SkepError } from '../../base/core/errors.ts';
import { keepSetting } from '../../model/backup-limits.ts';
import { parseTarget, targetKey } from '../../model/backup-target.ts';
import type { BindMountSettings } from '../../model/cluster-backup.ts';
import { backUpNow, nextText } from '../backups/commands.ts';
import { planLines, recoverySheet } from '../backups/texts.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { type PassphraseFlags, readPassphrase } from '../session/passphrase.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import {
  checkedTarget,
  type KeyFlags,
  keysOf,
  limitsOf,
  type RoutineFlags,
  withKeyFlags,
  withRoutineFlags,
} from '../volumes/backup-flags.ts';
import { knownPassphrase, newPassphrase } from './backup-passphrase.ts';
import { backupTexts } from './backup-texts.ts';
import { sftpFiles } from './sftp-login.ts';

/** The server and every cell test the target, and each repository takes seconds to create. */
const deadlineMs = 10 * 60_000;

interface Flags extends KeyFlags, RoutineFlags, PassphraseFlags {
  readonly exclude?: string[];
  readonly takeOver?: boolean;
  readonly plan?: boolean;
  readonly detach?: boolean;
}

export function toCommand(host: CliProcess): Command {
  const command: Command = withRoutineFlags(
    withKeyFlags(
      new Command('to')
        .summary('set up nightly backups of the cluster state, volumes and images')
        .description('Sets the target and schedule for cluster backups, and runs the first backup.')
        .argument('<target>', 'where to store the backups'),
    ),
  )
    .option(
      '--exclude <path>',
      "host directory to leave out of bind mount backups (repeatable; '' to unset)",
      (path, paths: string[] | undefined) => [...(paths ?? []), path],
    )
    .option('--passphrase-file <file>', 'read the passphrase from this file instead of prompting')
    .option('--take-over', 'take over a backup target that belongs to another cluster')
    .option('--plan', 'test the backup target and show the plan without applying it')
    .option('-d, --detach', 'do not wait for the first backup')
    .details(backupTexts.to)
    .action((text: string, flags: Flags) => runCli(host, command, (cli) => setTarget(cli, text, flags)));
  return withGlobals(command);
}

async function setTarget(cli: Cli, text: string, flags: Flags): Promise<number | undefined> {
  const { client } = cli;
  const target = checkedTarget('TARGET', text);
  const { backup: old } = await client.call('getClusterBackup', {}, { signal: cli.signal });
  if (flags.plan) validateSchedule(flags, old?.timeZone);
  const isOther = old === undefined || targetKey(old.target) !== targetKey(target);
  const files = await prepareCredentialFiles(cli, target, flags, isOther);
  const place = { target, ...keysOf(cli, target, files, isOther) };
  const { plan, entered } = await requestPlan(cli, place, flags);
  const { schedule, takeOver } = flags;
  const { keep, pauseLimitMs } = limitsOf(flags);
  // Keep text off stdout when it carries structured output.
  const tell = (lines: readonly string[]): void => {
    for (const line of lines) (isMachineOutput(cli) ? cli.warn : cli.print)(line);
  };
  tell(planLines(target, plan, takeOver === true));
  if (flags.plan) {
    await checkPlan(
      cli,
      { ...place, schedule, timeZone: flags.timeZone, keep, pauseLimitMs, takeOver, passphrase: entered },
      plan,
      flags,
    );
    return isMachineOutput(cli) ? await printData(cli, plan).then(() => undefined) : undefined;
  }
  await confirm(cli, `Back up the cluster to ${target}?`);
  const passphrase = entered ?? (await passphraseFor(cli, plan, flags));
  const timeZone =
    flags.timeZone ??
    (old || plan.timeZone ? undefined : new Intl.DateTimeFormat().resolvedOptions().timeZone);
  const bindMounts = plan.bindMounts && { exclude: plan.bindMounts.exclude };
  const body = { ...place, schedule, timeZone, keep, pauseLimitMs, bindMounts, takeOver, passphrase };
  const view = await whileServerResponds(cli, 'Preparing the target', ({ signal }) =>
    client.call('setClusterBackup', { body }, { signal, deadlineMs }),
  );
  tell(['', ...recoverySheet(target, files), '']);
  cli.note(nextText(cli, view));
  const last = view.backup?.last;
  const hasNewDirectories = plan.bindMounts?.directories.some(
    ({ path }) => !last?.bindMounts?.saved.includes(path),
  );
  if (last === undefined || hasNewDirectories) return await backUpNow(cli, flags);
  if (isMachineOutput(cli)) await printData(cli, view);
  return undefined;
}

/** Has the server validate the passphrase and the target's owner. A new passphrase needs no check. */
async function checkPlan(
  cli: Cli,
  body: RouteInput<'setClusterBackup'>['body'],
  plan: BackupPlan,
  flags: Flags,
): Promise<void> {
  if (plan.holds === 'empty' && !plan.hasPassphrase && flags.passphraseFile === undefined) return;
  const passphrase = body.passphrase ?? (await passphraseFor(cli, plan, flags));
  await checkRequest(cli, 'setClusterBackup', { body: { ...body, passphrase } });
}

/** The plan request does not include the schedule, so the server cannot validate it. */
function validateSchedule(
  { schedule = 'never', timeZone = 'UTC' }: Flags,
  storedZone: string | undefined,
): void {
  const calendar = inUsualWords({ schedule, timeZone });
  refuseUnclearZone(calendar.timeZone, storedZone);
  nextRun(calendar, 0);
}

/** Plans in two steps: the first shows whether the target needs the passphrase, and whether the server can plan retention. */
async function requestPlan(cli: Cli, place: RouteInput<'planClusterBackup'>['body'], flags: Flags) {
  const request = (body: typeof place) =>
    whileServerResponds(cli, 'Testing the target', ({ signal }) =>
      cli.client.call('planClusterBackup', { body }, { signal, deadlineMs }),
    );
  const plan = await request(place);
  if (plan.retention === undefined) return { plan };

  const { keep } = limitsOf(flags);
  const bindMounts = bindMountsOf(flags, plan);
  if (plan.holds === 'empty' && bindMounts === undefined)
    return { plan: { ...plan, ...(keep !== undefined && { retention: keepSetting(keep) }) } };
  const entered = plan.holds === 'locked' ? await readPassphrase(cli, flags, 'Backup passphrase') : undefined;
  if (keep === undefined && (entered ?? bindMounts) === undefined) return { plan };
  return { plan: await request({ ...place, keep, bindMounts, passphrase: entered }), entered };
}

function bindMountsOf({ exclude }: Flags, plan: BackupPlan): BindMountSettings | undefined {
  if (exclude === undefined) return undefined;
  if (plan.bindMounts === undefined)
    throw new SkepError(
      'InvalidStateTransition',
      'bind mounts are backed up only once all hosts are upgraded',
      {
        hint: 'upgrade Skep first: skep upgrade',
      },
    );
  if (exclude.some((path) => /^[^/]|\*/.test(path)))
    throw new SkepError(
      'InvalidRequest',
      '--exclude must be an absolute path on the host, without wildcards',
    );
  return { exclude: exclude.filter(Boolean) };
}

async function prepareCredentialFiles(
  cli: Cli,
  text: string,
  flags: KeyFlags,
  isOther: boolean,
): Promise<KeyFlags> {
  const target = parseTarget(text);
  const given = [flags.sshKey, flags.hostKey].filter((file) => file !== undefined).length;
  if (target?.kind !== 'sftp' || given === 2 || (given === 0 && !isOther)) return flags;
  const folder = join(cli.io.env['HOME'] ?? homedir(), '.ssh');
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return await sftpFiles(cli, target, flags, folder);
}

/** Returns undefined if the cluster already has the target's key and no verification is needed. */
function passphraseFor(
  cli: Cli,
  { holds, hasPassphrase }: BackupPlan,
  flags: Flags,
): Promise<string | undefined> {
  if (holds === 'known' && !flags.takeOver && flags.passphraseFile === undefined)
    return Promise.resolve(undefined);
  return holds === 'empty' && !hasPassphrase ? newPassphrase(cli, flags) : knownPassphrase(cli, flags);
}
