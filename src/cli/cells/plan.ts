/** `skep plan`: shows what a change or a loss would do, and changes nothing. */

import { Command } from 'commander';
import type { CellView } from '../../api/endpoints.ts';
import { nameAmong } from '../../api/names.ts';
import type { PlanRequest } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { allPages } from '../../client/pages.ts';
import type { CellId } from '../../model/ids.ts';
import { maxInstances } from '../../model/instance-name.ts';
import { type Cli, runCli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { parseWhole } from '../core/quantity.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { findLrp } from '../lookup.ts';
import { askPlan, printPlan } from '../prompt.ts';
import { cellsMeant } from './drain.ts';

const manual = `
Tries the change on a copy of the cluster's state, with the same code that places real
instances. Prints where everything would run and what would find no place. Changes
nothing. The exit status is 5 if something would find no place.

Examples:
  $ skep scale --plan hello 30
  $ skep host drain --plan host-3
  $ skep plan lose zone-b
  $ skep rebalance --plan`;

export function planCommand(host: Host): Command {
  return new Command('plan')
    .summary('show what a change or a lost host would do')
    .description('Shows what a change or a loss would do, without doing it.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(scaleCommand(host))
    .addCommand(drainCommand(host))
    .addCommand(loseCommand(host))
    .addCommand(rebalanceCommand(host))
    .addHelpText('after', manual);
}

function scaleCommand(host: Host): Command {
  const command = new Command('scale')
    .summary('change the number of instances')
    .description('Shows where instances would start, or which would stop.')
    .usage('[OPTIONS] NAME N')
    .argument('<name>', 'NAME of an LRP')
    .argument('<n>', 'how many would run', (text) => parseWhole('N', text, 0, maxInstances))
    .addHelpText('after', '\nExample:\n  $ skep plan scale hello 30')
    .action((name: string, instances: number) =>
      ask(host, command, async (cli) => {
        const { guid } = (await findLrp(cli, name)).desired;
        return { kind: 'scale', guid, instances };
      }),
    );
  return withGlobals(command);
}

function drainCommand(host: Host): Command {
  const command = new Command('drain')
    .summary('move everything off some cells')
    .description('Shows where instances would go if you drained these cells together.')
    .argument('[cell...]', 'CELL to drain')
    .option('--zone <zone>', 'every cell of this zone')
    .addHelpText('after', '\nExample:\n  $ skep plan drain host-3 host-4')
    .action((typed: string[], flags: { zone?: string }) =>
      ask(host, command, async (cli) => {
        const names = await cellsMeant(cli, typed, flags);
        const known = (await presentCells(cli)).map(({ presence }) => presence.cellId);
        return {
          kind: 'drain',
          cells: names.map((name) => nameAmong('host', name, known, 'cell') as CellId),
        };
      }),
    );
  return withGlobals(command);
}

function loseCommand(host: Host): Command {
  const command = new Command('lose')
    .summary('lose some cells, or a whole zone, at once')
    .description('Shows what would happen if the cluster lost some cells, or a whole zone, at once.')
    .argument('<cell...>', 'CELL, or one zone; if a cell and a zone have the same name, it means the cell')
    .addHelpText('after', '\nExamples:\n  $ skep plan lose host-3\n  $ skep plan lose zone-b')
    .action((names: string[]) => ask(host, command, (cli) => lossOf(cli, names)));
  return withGlobals(command);
}

function rebalanceCommand(host: Host): Command {
  const command = new Command('rebalance')
    .summary('spread instances evenly over the cells')
    .description('Shows which moves would spread instances evenly: first those of each LRP, then memory.')
    .option(
      '--max-moves <n>',
      'how many instances to move at most',
      (text) => parseWhole('--max-moves', text, 1, 10_000),
      100,
    )
    .addHelpText('after', '\nExample:\n  $ skep plan rebalance --max-moves 20')
    .action(({ maxMoves }: { maxMoves: number }) =>
      ask(host, command, async () => ({ kind: 'rebalance', maxMoves })),
    );
  return withGlobals(command);
}

function presentCells({ client, signal }: Cli): Promise<CellView[]> {
  return allPages((after) =>
    client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }),
  );
}

async function lossOf(cli: Cli, names: readonly string[]): Promise<PlanRequest> {
  const cells = await presentCells(cli);
  const cellIds: readonly string[] = cells.map(({ presence }) => presence.cellId);
  const zones = new Set(cells.map(({ presence }) => presence.zone));
  const [only] = names;
  if (names.length === 1 && only !== undefined && !cellIds.includes(only) && zones.has(only)) {
    return { kind: 'loseZone', zone: only };
  }
  const zone = names.find((name) => !cellIds.includes(name) && zones.has(name));
  if (zone !== undefined) {
    const message = `${JSON.stringify(zone)} is a zone: name one zone alone, or only cells`;
    throw new SkepError('InvalidRequest', message, { field: 'cell', hint: `skep plan lose ${zone}` });
  }
  const resolved = names.map((name) => nameAmong('host', name, [...cellIds, ...zones], 'cell or zone'));
  const beginnings = resolved.filter((name) => !cellIds.includes(name));
  if (names.length === 1 && beginnings[0] !== undefined) return { kind: 'loseZone', zone: beginnings[0] };
  return { kind: 'loseCells', cells: resolved as CellId[] };
}

/** The exit status says whether everything would find a place. */
function ask(host: Host, command: Command, requestOf: (cli: Cli) => Promise<PlanRequest>): Promise<void> {
  return runCli(host, command, async (cli) => {
    const body = await requestOf(cli);
    const plan = await askPlan(cli, (limits) => cli.client.call('plan', { body }, limits));
    await printPlan(cli, plan);
    return plan.unplaced.length === 0 ? exitCodes.done : exitCodes.unplaced;
  });
}
