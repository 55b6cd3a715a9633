/**
 * `skep cell cordon`, `uncordon`, `undrain` and `forget`: short requests about cells. A refusal for one cell does not
 * stop the others.
 */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { escapeLines, verbatim } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

/**
 * Returns the exit status: 0, or 9 when some cells were refused; then each is named. Throws the refusal when all were
 * refused. A reason that is the same for all is said once.
 */
export async function eachCell(
  cli: Cli,
  cells: readonly CellId[],
  work: (cellId: CellId) => Promise<void>,
): Promise<number> {
  const refused: { readonly cellId: CellId; readonly error: SkepError }[] = [];
  for (const cellId of cells) {
    try {
      await work(cellId);
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      refused.push({ cellId, error });
    }
  }
  const all = refused.length === cells.length;
  const isOne = new Set(refused.map(({ error }) => error.message)).size === 1;
  if (!all || !isOne)
    for (const { cellId, error } of refused) cli.warn(verbatim(escapeLines(`${cellId}: ${error.message}`)));
  if (all && refused[0] !== undefined) throw refused[0].error;
  return refused.length === 0 ? exitCodes.done : exitCodes.partial;
}

export const reasonOption = (): Option =>
  new Option('--reason <text>', 'why; everybody who looks at the cell sees it').default('', 'none');

const cordonManual = `
Skep places nothing new on the cell. What runs there stays.

Example:
  $ skep host cordon host-4 --reason "strange noises"`;

export function cellCordonCommand(host: Host): Command {
  const command = new Command('cordon')
    .summary('place nothing new on cells')
    .description('Stops placing anything new on cells. What runs there stays.')
    .argument('<cells...>', 'CELL')
    .addOption(reasonOption())
    .details(cordonManual)
    .plannable()
    .action((cells: string[], { reason }: { reason: string }) =>
      runCli(host, command, (cli) =>
        setEach(cli, cells, 'is cordoned: Skep places nothing new there.', (id) =>
          cli.client.call('cordonCell', { params: { id }, body: { reason } }, { signal: cli.signal }),
        ),
      ),
    );
  return withGlobals(command);
}

const uncordonManual = `
Example:
  $ skep host uncordon host-4`;

export const cellUncordonCommand = (host: Host): Command =>
  plainCommand(host, {
    name: 'uncordon',
    summary: 'allow new work on cells again',
    description: 'Allows new work on cordoned cells again.',
    manual: uncordonManual,
    done: 'takes new work again.',
    set: ({ client, signal }, id) => client.call('uncordonCell', { params: { id } }, { signal }),
  });

const undrainManual = `
An instance stays on the cell if its replacement does not run yet. Instances that have
moved do not move back by themselves: 'skep rebalance' spreads them evenly again.

Example:
  $ skep host undrain host-4`;

export const cellUndrainCommand = (host: Host): Command =>
  plainCommand(host, {
    name: 'undrain',
    summary: 'put drained cells back into service',
    description: 'Puts cells back into service after a drain, or stops a drain that has begun.',
    manual: undrainManual,
    done: 'is back in service.',
    set: ({ client, signal }, id) => client.call('undrainCell', { params: { id } }, { signal }),
  });

const forgetManual = `
A lost cell stays in the list until it is back, for a week at most. A forgotten cell can
still come back. To keep it out, revoke its certificate: skep cert revoke CELL.

Example:
  $ skep host forget host-4`;

export const cellForgetCommand = (host: Host): Command =>
  plainCommand(host, {
    name: 'forget',
    summary: 'remove lost cells from the list',
    description: 'Removes lost cells from the list, for cells that will not come back.',
    manual: forgetManual,
    done: 'is no longer in the list.',
    set: ({ client, signal }, id) => client.call('forgetCell', { params: { id } }, { signal }),
  });

interface PlainVerb {
  readonly name: string;
  readonly summary: string;
  readonly description: string;
  readonly manual: string;
  /** The message for each cell, after its name. */
  readonly done: string;
  readonly set: (cli: Cli, cellId: CellId) => Promise<unknown>;
}

/** A command whose only arguments are the names of cells. */
function plainCommand(host: Host, { name, summary, description, manual, done, set }: PlainVerb): Command {
  const command = new Command(name)
    .summary(summary)
    .description(description)
    .argument('<cells...>', 'CELL')
    .details(manual)
    .plannable()
    .action((cells: string[]) =>
      runCli(host, command, (cli) => setEach(cli, cells, done, (id) => set(cli, id))),
    );
  return withGlobals(command);
}

function setEach(
  cli: Cli,
  cells: readonly string[],
  done: string,
  set: (cellId: CellId) => Promise<unknown>,
): Promise<number> {
  return eachCell(cli, cells as CellId[], async (cellId) => {
    await set(cellId);
    if (cli.format === 'name') cli.print(cellId);
    else cli.note(`${cellId} ${done}`);
  });
}
