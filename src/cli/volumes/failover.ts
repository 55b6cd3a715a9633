/** `skep volume failover`. */

import { SkepError } from '../../base/core/errors.ts';
import { withShortUnits } from '../../base/core/words.ts';
import { type FailoverSetting, failoverSettingSchema } from '../../model/volume-failover.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { mirrorRemovalText } from '../../wording/mirror/text.ts';
import { protectionText } from '../../wording/volumes/volume-copy-text.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm, confirmSideEffect } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { findVolume, parseVolume, volumeArgument } from './find.ts';

const manual = `
If the volume's host fails, its services restart on the standby host after about a minute.
Writes since the last sync are lost, up to the period you specify. If the standby copy is
too old for that, or damaged, Skep waits for you to run 'skep volume takeover'.

You can lose more if the old host cannot fence itself, because its agent is stopped or its
virtual machine was paused. Clients that still reach it can then write to the old copy.

A PostgreSQL database that is its application's only protected data gets a synchronous mirror
instead, which fails over in seconds with every confirmed commit. Other databases need
--mirror. One that cannot be mirrored gets periodic copies, unless you specify
"lossless". To return to a mirror, fix the cause and run this command again.

Failover requires at least three servers. Volumes that are mounted together share the
setting. See docs/guides/high-availability.md.

Examples:
  $ skep volume failover shop/data 15m
  $ skep volume failover shop/db lossless
  $ skep volume failover shop/data off`;

export function volumeFailoverCommand(host: CliProcess): Command {
  const command: Command = new Command('failover')
    .summary('enable or disable automatic failover')
    .description(
      "Enables or disables automatic failover to a volume's standby copy or mirror. To fail over now, use 'skep volume takeover'.",
    )
    .argument(...volumeArgument)
    .argument('<max-loss>', 'maximum acceptable data loss, as a duration such as 15m, "lossless" or "off"')
    .option('--mirror', 'mirror a PostgreSQL database even if its application has other protected data')
    .option('--no-mirror', 'use periodic copies even for a PostgreSQL database')
    .details(manual)
    .plannable()
    .action((volume: string, maxLoss: string, { mirror }: { mirror?: boolean }) =>
      runCli(host, command, (cli) =>
        maxLoss === 'off'
          ? disable(cli, parseVolume(volume))
          : enable(cli, parseVolume(volume), parseSetting(maxLoss, mirror)),
      ),
    );
  return withGlobals(command);
}

function parseSetting(text: string, mirror: boolean | undefined): FailoverSetting {
  const maxLossMs = text === 'lossless' ? 0 : Math.max(parseDurationMs('MAX-LOSS', withShortUnits(text)), 1);
  const { data, error } = failoverSettingSchema.safeParse({
    maxLossMs,
    ...(mirror !== undefined && { mirror }),
  });
  if (data !== undefined) return data;

  throw new SkepError('InvalidRequest', `the maximum data loss ${error?.issues[0]?.message} (got ${text})`);
}

async function enable(cli: Cli, params: VolumeId, body: FailoverSetting): Promise<undefined> {
  const name = volumeText(params);
  const { mirror } = await findVolume(cli, name);

  const { volumes, notes, warnings } = await cli.client.call('planFailover', { params, body }, cli);
  for (const note of notes) cli.note(note);
  for (const warning of warnings) cli.warn(`Warning: ${warning}`);
  if (body.mirror === false && mirror?.followers.length) cli.warn(`Warning: ${mirrorRemovalText(name)}`);
  await confirm(cli, `Enable automatic failover for ${volumes.join(', ')}?`);

  await cli.client.call('setFailover', { params, body }, cli);
  const volume = await findVolume(cli, name);
  if (isMachineOutput(cli)) return await printData(cli, volume);

  cli.print(`Failover for ${volumes.join(', ')}: ${protectionText(volume)}.`);
  if (volume.failsOverTo === undefined) cli.note(`To check its progress: skep volume show ${name}`);
}

async function disable(cli: Cli, params: VolumeId): Promise<undefined> {
  const name = volumeText(params);
  const { standby, mirror } = await findVolume(cli, name);
  if (mirror?.followers.length)
    await confirmSideEffect(cli, mirrorRemovalText(name), { plan: cli.endAtQuestion !== undefined });

  const result = await cli.client.call('removeFailover', { params }, cli);
  if (isMachineOutput(cli)) return await printData(cli, result);

  cli.print(`Automatic failover is disabled for ${result.volumes.join(', ')}.`);
  const kept = mirror ? 'A periodic standby copy replaces the mirror' : 'The standby copy is still synced';
  if (standby) cli.note(`${kept}. To delete it: skep volume standby ${name} --off`);
}
