/** `skep plan`: previews the effect of a change or a host failure. */

import { nameAmong } from '../../api/names.ts';
import type { PlanRequest } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { allHosts } from '../../client/pages.ts';
import type { CellId } from '../../model/ids.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { preview } from './preview.ts';

const manual = `
Simulates the change by running the real scheduler on a copy of the cluster state. The
output shows where each instance would run, and the cluster is not modified. The exit status
is 5 if anything could not be scheduled.

Examples:
  $ skep scale --plan hello 30
  $ skep host drain --plan host-3
  $ skep plan lose zone-b
  $ skep rebalance --plan`;

export function planCommand(host: CliProcess): Command {
  return new Command('plan')
    .description('Previews the effect of a change or a host failure.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(loseCommand(host))
    .details(manual);
}

function loseCommand(host: CliProcess): Command {
  const command = new Command('lose')
    .summary('simulate the failure of hosts or a zone')
    .description('Shows what would happen if these hosts, or an entire zone, failed at once.')
    .argument('<host...>', 'hosts, or a single zone; if a name matches both, the host is used')
    .details('\nExamples:\n  $ skep plan lose host-3\n  $ skep plan lose zone-b')
    .action((names: string[]) =>
      runCli(host, command, async (cli) => await preview(cli, await lossOf(cli, names))),
    );
  return withGlobals(command);
}

async function lossOf(cli: Cli, names: readonly string[]): Promise<PlanRequest> {
  const cells = await allHosts(cli);
  const cellIds: readonly string[] = cells.map(({ presence }) => presence.cellId);
  const zones = new Set(cells.map(({ presence }) => presence.zone));
  const [only] = names;
  if (names.length === 1 && only !== undefined && !cellIds.includes(only) && zones.has(only)) {
    return { kind: 'loseZone', zone: only };
  }
  const zone = names.find((name) => !cellIds.includes(name) && zones.has(name));
  if (zone !== undefined) {
    const message = `${JSON.stringify(zone)} is a zone: specify either a single zone or a list of hosts`;
    throw new SkepError('InvalidRequest', message, { field: 'cell', hint: `skep plan lose ${zone}` });
  }
  const resolved = names.map((name) => nameAmong('host', name, [...cellIds, ...zones], 'host or zone'));
  const beginnings = resolved.filter((name) => !cellIds.includes(name));
  if (names.length === 1 && beginnings[0] !== undefined) return { kind: 'loseZone', zone: beginnings[0] };
  return { kind: 'loseCells', cells: resolved as CellId[] };
}
