/** `skep host cordon`, `uncordon`, `undrain` and `forget`. An error on one cell does not stop the others. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { escapeLines, verbatim } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

/**
 * Returns 0, or 9 if some cells failed, printing each error. Throws if all failed, reporting a shared reason only once.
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
  new Option('--reason <text>', "reason to display with the host's status").default('', 'none');

const cordonManual = `
Use 'skep host uncordon' to make the host schedulable again.

Example:
  $ skep host cordon host-4 --reason "strange noises"`;

export function cellCordonCommand(host: CliProcess): Command {
  const command = new Command('cordon')
    .summary('mark hosts as unschedulable')
    .description('Marks hosts as unschedulable. Existing workloads keep running.')
    .argument('<hosts...>', 'host names')
    .addOption(reasonOption())
    .details(cordonManual)
    .plannable()
    .action((cells: string[], { reason }: { reason: string }) =>
      runCli(host, command, (cli) =>
        setEach(cli, cells, 'is cordoned: no new workloads will be scheduled there.', (id) =>
          cli.client.call('cordonCell', { params: { id }, body: { reason } }, { signal: cli.signal }),
        ),
      ),
    );
  return withGlobals(command);
}

const uncordonManual = `
Example:
  $ skep host uncordon host-4`;

export const cellUncordonCommand = (host: CliProcess): Command =>
  plainCommand(host, {
    name: 'uncordon',
    summary: 'mark cordoned hosts as schedulable again',
    description: 'Marks cordoned hosts as schedulable again.',
    manual: uncordonManual,
    done: 'is schedulable again.',
    set: ({ client, signal }, id) => client.call('uncordonCell', { params: { id } }, { signal }),
  });

const undrainManual = `
Instances without a running replacement stay on the host. Those that have already moved do
not return automatically; use 'skep rebalance' to spread them out again.

Example:
  $ skep host undrain host-4`;

export const cellUndrainCommand = (host: CliProcess): Command =>
  plainCommand(host, {
    name: 'undrain',
    summary: 'return drained hosts to service',
    description: 'Returns drained hosts to service, or cancels a drain in progress.',
    manual: undrainManual,
    done: 'is back in service.',
    set: ({ client, signal }, id) => client.call('undrainCell', { params: { id } }, { signal }),
  });

const forgetManual = `
A lost host remains listed for up to a week unless it reconnects. A forgotten host can still
rejoin. To prevent that, run 'skep cert revoke HOST'.

Example:
  $ skep host forget host-4`;

export const cellForgetCommand = (host: CliProcess): Command =>
  plainCommand(host, {
    name: 'forget',
    summary: 'remove lost hosts from the host list',
    description: 'Removes lost hosts from the host list. Use this for hosts that are permanently gone.',
    manual: forgetManual,
    done: 'was removed from the host list.',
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
function plainCommand(
  host: CliProcess,
  { name, summary, description, manual, done, set }: PlainVerb,
): Command {
  const command = new Command(name)
    .summary(summary)
    .description(description)
    .argument('<hosts...>', 'host names')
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
