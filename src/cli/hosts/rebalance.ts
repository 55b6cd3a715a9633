/** `skep rebalance`: moves instances until the cells are evenly used. Replacements start first. */

import { rebalanceMovesMax } from '../../model/rebalance.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { parseWhole } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { askPlan, printPlan } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Moves instances from fuller hosts to emptier ones, and spreads each service across zones and
hosts. All placement rules still apply. Up to five instances move at a time, and each stops
only once its replacement is running. If a replacement crashes or cannot be scheduled, the
old instance keeps running.

Rebalancing continues after this command exits, and 'skep status' shows how many moves
remain. If you stop it with --cancel, instances without a running replacement stay where
they are.

Examples:
  $ skep rebalance --plan
  $ skep rebalance --max-moves 20
  $ skep rebalance --cancel`;

interface Flags {
  readonly plan?: boolean;
  readonly cancel?: boolean;
  readonly maxMoves: number;
}

export function rebalanceCommand(host: CliProcess): Command {
  const command = new Command('rebalance')
    .description('Spreads instances evenly across hosts. Replacements start before the old instances stop.')
    .addOption(new Option('--plan', 'preview the moves without making them').conflicts('cancel'))
    .option('--cancel', 'cancel a rebalance in progress')
    .option(
      '--max-moves <n>',
      'maximum number of instances to move',
      (text) => parseWhole('--max-moves', text, 1, rebalanceMovesMax),
      100,
    )
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => rebalance(cli, flags)));
  return withGlobals(command);
}

async function rebalance(cli: Cli, { plan: onlyPlan, cancel, maxMoves }: Flags): Promise<number> {
  if (cancel === true) return await stopMoves(cli);
  if (onlyPlan === true) {
    const body = { kind: 'rebalance', maxMoves } as const;
    const plan = await askPlan(cli, (limits) => cli.client.call('plan', { body }, limits));
    await printPlan(cli, plan);
    return 0;
  }
  const { plan } = await askPlan(cli, (limits) =>
    cli.client.call('rebalance', { body: { maxMoves } }, limits),
  );
  await printPlan(cli, plan);
  if (plan.moves.length > 0) cli.note('Rebalancing started. To check progress: skep status');
  return 0;
}

async function stopMoves(cli: Cli): Promise<number> {
  const stopped = await cli.client.call('stopRebalance', {}, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, stopped);
  const { left, asked } = stopped;
  cli.note(
    asked === 0
      ? 'No rebalance is in progress.'
      : `Rebalance cancelled with ${left} of ${asked} moves left. The remaining instances stay where they are.`,
  );
  const { autoRebalance } = await cli.client.call('getSettings', {}, { signal: cli.signal });
  if (autoRebalance) {
    cli.note('Automatic rebalancing is still enabled. To disable it: skep settings autoRebalance=false');
  }
  return exitCodes.done;
}
