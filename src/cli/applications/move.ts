/** `skep app move`. */

import { besideText } from '../../api/volumes/kept-data.ts';
import type { ApplicationMove } from '../../api/volumes/volume-copy-routes.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command, planOption } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { askPlan, confirmSideEffect } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { confirmLeftData, followMove } from '../volumes/move.ts';

const manual = `
Skep copies the volumes while they are in use, then stops their services once, copies the
final changes and starts the services on the new host. A mirrored database switches over
during the same stop. If any volume cannot be copied, none of them moves.

Volumes on different hosts are gathered on the destination. Per-instance volumes stay
spread, and services without volumes keep running where they are.

The original data remains on the old hosts until you remove it. The move continues if you
press Ctrl-C; to stop it, run 'skep volume cancel' on any of the volumes.

Examples:
  $ skep app move shop
  $ skep app move shop host-b --plan`;

interface Flags {
  readonly plan?: boolean;
  readonly detach?: boolean;
  readonly deleteData?: boolean;
}

export function appMoveCommand(host: CliProcess): Command {
  const command: Command = new Command('move')
    .summary("move an application's volumes to another host")
    .description("Moves all of an application's volumes to one host, with a single stop and no data loss.")
    .argument('<application>', 'application name')
    .argument('[host]', 'destination host (default: its standby host)')
    .option('-d, --detach', 'return immediately without waiting')
    .option('--delete-data', 'allow the instances to lose data in anonymous volumes')
    .addOption(planOption())
    .details(manual)
    .action((name: string, cell: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => planAndMove(cli, name, cell, flags)),
    );
  return withGlobals(command);
}

async function planAndMove(cli: Cli, name: string, cell: string | undefined, flags: Flags): Promise<number> {
  const input = { params: { name }, query: cell === undefined ? {} : { cell } };
  const plan = await askPlan(cli, (limits) => cli.client.call('planApplicationMove', input, limits));
  const isOnlyPlan = flags.plan === true || plan.volumes.length === 0;

  if (isOnlyPlan && isMachineOutput(cli)) await printData(cli, plan);
  else for (const line of planLines(name, plan)) (isOnlyPlan ? cli.print : cli.note)(line);
  for (const row of plan.leftBehind) cli.warn(`Warning: ${besideText(row)}`);
  for (const warning of plan.warnings) await confirmSideEffect(cli, warning, flags);
  if (isOnlyPlan) return exitCodes.done;

  if (plan.job === undefined) await confirmLeftData(cli, name, plan.leftBehind, flags);
  return await moveApplication(cli, name, { cell: plan.to }, flags.detach);
}

function planLines(name: string, { to, volumes, staying, stops }: ApplicationMove): string[] {
  return [
    volumes.length === 0 ? `${name} is already on ${to}.` : `${name} will move to ${to}:`,
    ...volumes.map(({ volume, from, bytes, isMirrored }) => {
      const size = bytes === undefined ? '' : `, ${sizeText(bytes)}`;
      return `  ${volume} from ${from}${size}${isMirrored ? ', mirrored' : ''}`;
    }),
    ...staying.map(({ volume, why }) => `  ${volume} will not move: ${why}`),
    ...(stops.length === 0 ? [] : [`${stops.join(', ')} will stop once, for the final sync.`]),
  ];
}

/** Returns the exit status. */
export async function moveApplication(
  cli: Cli,
  name: string,
  body: { readonly cell: string; readonly from?: string },
  isDetached = false,
): Promise<number> {
  const begun = await cli.client.call('moveApplication', { params: { name }, body }, { signal: cli.signal });
  const { job, to } = begun;
  if (job === undefined) return exitCodes.done;

  const from = [...new Set(begun.volumes.map((one) => one.from))].join(', ');
  const volumes = begun.volumes.map(({ volume }) => volume);
  cli.note(`Moving ${name} from ${from} to ${to}.`);
  return await followMove(cli, { subject: name, job, from, to, volumes }, begun, isDetached);
}
