/** `skep volume standby` and `skep volume takeover`. */

import { checkTimeoutMs } from '../../api/volumes/copy-checks.ts';
import { wayText } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { type Mounting, type VolumeId, volumeMounts, volumesOf, volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf, whyNoStandby } from '../../rules/standby.ts';
import { takeoverLines, takeoverRequest } from '../../wording/volumes/takeover-text.ts';
import { copyDetails } from '../../wording/volumes/volume-copy-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatTime } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { warnOfDataBeside } from './beside.ts';
import { printComparison } from './compare.ts';
import { findVolume, parseVolume, volumeArgument } from './find.ts';
import { followJob } from './follow-job.ts';

interface StandbyFlags {
  readonly every?: number;
  readonly pauseLimit?: number;
  readonly host?: string;
  readonly anyHost?: boolean;
  readonly now?: boolean;
  readonly off?: boolean;
}

const standbyManual = `
Each sync briefly pauses the containers that use the volume, and Skep waits at least 1,000
times the length of that pause before syncing again. The command estimates the pause, and
you can preview it with --plan. The standby host needs free space for twice the size of the
volume.

If the volume's host fails, use 'skep volume takeover' to fail over to the copy. To fail
over automatically, see 'skep volume failover'.

Examples:
  $ skep volume standby data
  $ skep volume standby data --host host-c --every 15m
  $ skep volume standby data --now`;

function duration(flag: string, field: 'everyMs' | 'pauseLimitMs', description: string): Option {
  return new Option(`${flag} <duration>`, description).argParser((text) => {
    const { data, error } = standbySettingSchema.shape[field].safeParse(parseDurationMs(flag, text));
    if (data !== undefined) return data;
    throw new SkepError('InvalidRequest', `${flag}: ${error?.issues[0]?.message} (got ${text})`, {
      field: flag,
    });
  });
}

export function volumeStandbyCommand(host: CliProcess): Command {
  const command: Command = new Command('standby')
    .summary('keep a standby copy of a volume on another host')
    .description(
      'Keeps a regularly synced copy of a volume on another host, in a different zone if possible.',
    )
    .argument(...volumeArgument)
    .addOption(duration('--every', 'everyMs', 'sync interval (default: 5m)'))
    .addOption(
      duration(
        '--pause-limit',
        'pauseLimitMs',
        'abort a sync if it would pause containers for longer than this (default: 5s)',
      ),
    )
    .option('--host <name>', 'keep the standby copy on this host as long as the host is available')
    .addOption(
      new Option('--any-host', 'choose the standby host automatically (undoes --host)').conflicts('host'),
    )
    .option('--now', 'sync the volume and its recovery group now, and wait for the sync to finish')
    .addOption(
      new Option('--off', 'disable and delete the standby copy').conflicts([
        'every',
        'pauseLimit',
        'host',
        'anyHost',
        'now',
      ]),
    )
    .details(standbyManual)
    .plannable()
    .action((text: string, flags: StandbyFlags) =>
      runCli(host, command, (cli) => (flags.off === true ? turnOff : turnOn)(cli, parseVolume(text), flags)),
    );
  return withGlobals(command);
}

async function turnOn(cli: Cli, params: VolumeId, flags: StandbyFlags): Promise<number> {
  const text = volumeText(params);
  const { every: everyMs, pauseLimit: pauseLimitMs, now } = flags;
  const body = { everyMs, pauseLimitMs, cell: flags.anyHost === true ? null : flags.host, now };
  await findVolume(cli, text);
  await tellPause(cli, [params], pauseLimitMs);

  const { job, volumes } = await cli.client.call('setStandby', { params, body }, { signal: cli.signal });
  if (volumes.length > 1)
    cli.note(`${volumes.join(', ')} are mounted together, so they are copied together.`);
  const end = job === undefined ? undefined : await followJob(cli, params, job);
  const hasFailed = end !== undefined && end.outcome !== 'done';
  const volume = await findVolume(cli, text);
  if (hasFailed) cli.warn(`skep: the sync of ${text} was aborted: ${end.text}`);
  if (isMachineOutput(cli)) await printData(cli, volume);
  else cli.print(`Standby copy of ${text}: ${copyDetails(volume, cli.io.clock.now())}.`);
  if (hasFailed) return exitCodes.failed;
  for (const problem of volume.problems) cli.warn(`warning: ${text}: ${problem.text}; ${problem.hint}`);
  return exitCodes.done;
}

/** Runs before the change, so `--plan` prints it too. */
async function tellPause(cli: Cli, ids: readonly VolumeId[], pauseLimitMs?: number): Promise<void> {
  const body = { volumes: ids.map(({ domain, name }) => ({ domain, name })), pauseLimitMs };
  const { text, advice } = await cli.client.call('planStandby', { body }, cli);
  if (text === undefined) return;

  const line = `Each sync pauses the containers that use ${ids.map(volumeText).join(', ')}. ${text}`;
  if (advice === undefined) return cli.note(line);
  cli.warn(`Warning: ${line}`);
  for (const [place, way] of advice.ways.entries())
    cli.warn(`  ${place === 0 ? 'Try:' : '  or'} ${wayText(way)}`);
}

async function turnOff(cli: Cli, params: VolumeId): Promise<number> {
  const text = volumeText(params);
  const copy = standbyCopyOf(await findVolume(cli, text));
  if (copy !== undefined) {
    await printComparison(cli, params, copy.id, `${text}@standby`);
    await confirm(cli, `Delete the standby copy of ${text} on ${copy.cellId}?`);
  }

  const answer = await cli.client.call('removeStandby', { params }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, answer);
  else cli.print(`Standby copies are disabled for ${answer.volumes.join(', ')}.`);
  return exitCodes.done;
}

export const standbyFlag = [
  '--standby',
  'keep standby copies of the volumes on another host, synced at most every 5 minutes',
] as const;

/** Validates `--standby` for `run` and `update` and prints the estimated pause, before anything changes. */
export async function planStandby(cli: Cli, lrp: { guid: string } & Mounting): Promise<void> {
  const why = whyNoStandby(volumeMounts(lrp).length, lrp.everyCell);
  if (why !== undefined)
    throw new SkepError('InvalidRequest', `--standby: ${lrp.guid} ${why}`, { hint: 'remove --standby' });
  await tellPause(cli, volumesOf(lrp, { index: 0 }));
}

/** Enables standby copies for `run --standby` and `update --standby`, once the LRP is stored. */
export async function keepStandby(cli: Cli, guid: string): Promise<void> {
  const { volumes } = await cli.client.call('setLrpStandby', { params: { guid } }, { signal: cli.signal });
  cli.note(
    `Skep will keep a standby copy of ${volumes.join(', ')} on another host. To see when it was last synced: skep volumes`,
  );
}

/**
 * Requests the standby copy after the update, which may add the volumes.
 * @param update resolves to the exit status
 */
export async function thenKeepStandby(cli: Cli, guid: string, update: Promise<number>): Promise<number> {
  let code: number | undefined;
  try {
    code = await update;
  } finally {
    if (code !== 0)
      cli.warn(`--standby was not applied. To apply it separately: skep update ${guid} --standby`);
  }
  if (code === 0) await keepStandby(cli, guid);
  return code;
}

const takeoverManual = `
Failing over loses any writes made since the last sync. Skep shows the affected period and
asks for confirmation. If the original host returns, Skep stops the instance there and keeps
its data as an old copy, which you can reactivate with 'skep volume use'.

Skep checks the copy before activating it. If it finds damage that the plan did not show,
the command fails. Run it again to review the damage and fail over anyway.

Example:
  $ skep volume takeover data`;

export function volumeTakeoverCommand(host: CliProcess): Command {
  const command: Command = new Command('takeover')
    .summary('fail over to the standby copy')
    .description(
      "Fails over to the standby copy when a volume's host is lost. The instances start on the standby host.",
    )
    .argument(...volumeArgument)
    .details(takeoverManual)
    .plannable()
    .action((text: string) => runCli(host, command, (cli) => takeOver(cli, parseVolume(text))));
  return withGlobals(command);
}

async function takeOver(cli: Cli, params: VolumeId): Promise<undefined> {
  const { client, signal, io } = cli;
  const plan = await client.call('getTakeover', { params }, { signal });
  const timeOf = (at: number) =>
    formatTime(at, new Date(at).getTimezoneOffset()).slice(0, 19).replace('T', ' ');
  const names = plan.copies.map(({ volume }) => volume).join(', ');
  for (const line of takeoverLines(plan, io.clock.now(), timeOf)) cli.warn(line);
  await warnOfDataBeside(cli, params, plan.to);
  await confirm(cli, `Fail over to the standby copy of ${names} on ${plan.to}?`);

  const done = await whileServerResponds(cli, 'Checking the standby copy', (limits) =>
    client.call(
      'takeOverVolume',
      { params, body: takeoverRequest(plan) },
      { ...limits, deadlineMs: checkTimeoutMs },
    ),
  );
  if (isMachineOutput(cli)) return await printData(cli, done).then(() => undefined);

  cli.print(`Failed over ${names} to ${done.to}.`);
  const { users } = await findVolume(cli, volumeText(params));
  for (const { guid } of users)
    cli.note(`${guid} will start on the standby host. To check its progress: skep why ${guid}`);
}
