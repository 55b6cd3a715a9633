/** `skep host drain`: moves workloads off cells, starting replacements before stopping the originals. */

import type { CellView } from '../../api/endpoints.ts';
import { leavesText } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { allHosts } from '../../client/pages.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, parseWhole } from '../core/quantity.ts';
import { Command, planOption } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { warnOfJobsInside } from '../schedules/jobs-inside.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { offerMoves, type VolumeFlags } from './drain-volumes.ts';
import { previewDrain } from './preview.ts';
import { eachCell, reasonOption } from './specs.ts';
import { untilNothingLeft } from './wait.ts';
import { watchDrain } from './watch-drain.ts';

interface Flags extends VolumeFlags {
  readonly zone?: string;
  /** False with --no-deadline. */
  readonly deadline?: number | false;
  readonly force?: boolean;
  readonly maxParallel?: number;
  readonly reason: string;
  readonly detach?: boolean;
  readonly watch?: boolean;
  readonly plan?: boolean;
}

const manual = `
Skep starts a replacement for each instance on another host, and stops the original once the
replacement is healthy. Tasks run to completion. At the deadline, anything still on the host
is stopped and its tasks fail. Nothing new is scheduled there until you run
'skep host undrain'.

The command first checks that everything fits on the other hosts. The drain continues if you
press Ctrl-C, and you can follow it from any terminal with --watch.

If draining could cause a running update to fail, Skep waits for the update and its
monitoring period to finish. --anyway and --force skip this wait.

Instances must run on the host that stores their volumes, so the command lists those volumes
and offers to move them first. An application's volumes move together, and the drain starts
once they are protected again. --anyway skips that wait.

The exit status is 0 if the host was drained, 1 if the drain was cancelled or a move failed,
5 if something cannot be scheduled elsewhere, and 9 if something was stopped without a
replacement.

Examples:
  $ skep host drain host-4 --reason "disk swap"
  $ skep host drain --zone rack-7 --deadline 10m --max-parallel 2
  $ skep host drain --watch host-4`;

export function cellDrainCommand(host: CliProcess): Command {
  const command = new Command('drain')
    .summary('move all workloads to other hosts')
    .description('Moves all workloads to other hosts. Replacements start before the old instances stop.')
    .argument('[hosts...]', 'hosts to drain')
    .option('--zone <zone>', 'drain every host in this zone')
    .option(
      '--deadline <duration>',
      `stop any remaining workloads after this time (default: ${formatDuration(defaults.drainDeadlineMs)})`,
      (text) => parseDurationMs('--deadline', text),
    )
    .option('--no-deadline', 'wait indefinitely')
    .option('--max-parallel <n>', 'number of instances to move at once per host (default: all)', (text) =>
      parseWhole('--max-parallel', text, 1, 10_000),
    )
    .option('--force', 'stop everything immediately, without waiting for replacements')
    .option(
      '--anyway',
      'drain even if some instances cannot be rescheduled; they keep running until the deadline',
    )
    .option('--move-volumes', "move the hosts' volumes first, without prompting")
    .addOption(reasonOption())
    .option('-d, --detach', 'do not wait for the drain to finish')
    .option('-w, --watch', 'follow a drain in progress; without HOSTS, follow all drains')
    .addOption(planOption().conflicts('watch'))
    .details(manual)
    .action((cells: string[], flags: Flags) => runCli(host, command, (cli) => drain(cli, cells, flags)));
  return withGlobals(command);
}

async function drain(cli: Cli, names: readonly string[], flags: Flags): Promise<number> {
  const cells = await selectedCells(cli, names, flags);
  if (flags.plan === true) return await previewDrain(cli, cells, flags.moveVolumes && !flags.force);
  if (flags.watch === true) return await watchDrain(cli, cells);
  const moveVolumes = flags.force !== true && (await offerMoves(cli, cells, flags));
  await warnOfDataLeft(cli, cells);
  for (const cell of cells) await warnOfJobsInside(cli, { cell });
  if (flags.force !== true && flags.anyway !== true) await awaitUpdates(cli, cells);
  const refused = await begin(cli, cells, { ...flags, moveVolumes });
  if (cli.format === 'name') for (const cellId of cells) cli.print(cellId);
  if (flags.detach === true) {
    cli.note(
      `The drain continues in the background. To follow it: skep host drain --watch ${cells.join(' ')}`,
    );
    return refused;
  }
  return (await watchDrain(cli, cells)) || refused;
}

/** Only the plan knows about files outside mounts. Its errors are left to the drain request. */
async function warnOfDataLeft(cli: Cli, cells: CellId[]): Promise<void> {
  const plan = await cli.client.call('plan', { body: { kind: 'drain', cells } }, cli).catch(() => undefined);
  const warnings = (plan?.warnings ?? []).filter((text) => text.includes('skep volume kept'));
  for (const text of warnings) cli.warn(text);
  for (const cell of cells) await tellImageData(cli, { cell }, { container: leavesText }, warnings);
}

const updatesLimitMs = 60 * 60_000;

/**
 * Waits for updates before draining, because a draining cell accepts no replacements and its deadline is already
 * running.
 */
async function awaitUpdates(cli: Cli, cells: readonly CellId[]): Promise<void> {
  for (const id of cells) {
    const look = async () => {
      const { updates = [] } = await cli.client.call('getDrain', { params: { id } }, { signal: cli.signal });
      return updates.map((update) => `the drain is waiting for ${update}`);
    };
    // Ignore errors here. The drain request reports an unknown name or an unresponsive server.
    if ((await look().catch(() => [])).length === 0) continue;
    const hint = `to start the drain immediately: skep host drain ${cells.join(' ')} --anyway`;
    await untilNothingLeft(cli, { host: id, late: 'is not drained', limitMs: updatesLimitMs, hint }, look);
  }
}

/** Throws `InvalidRequest` when no cell is named, `ResourceNotFound` for a zone without cells. */
export async function selectedCells(
  cli: Cli,
  names: readonly string[],
  flags: Pick<Flags, 'zone' | 'watch'>,
): Promise<CellId[]> {
  const { zone } = flags;
  const isEveryDrain = names.length === 0 && zone === undefined && flags.watch === true;
  if (names.length > 0 && zone === undefined) return [...new Set(names)] as CellId[];
  if (names.length === 0 && zone === undefined && !isEveryDrain) {
    throw new SkepError('InvalidRequest', 'specify the hosts to drain, or a zone with --zone', {
      hint: 'to list hosts: skep hosts',
    });
  }
  const views = await allHosts(cli);
  const isMeant = ({ presence, spec }: CellView): boolean =>
    isEveryDrain ? spec?.drain !== undefined || isPreparingDrain(spec) : presence.zone === zone;
  const found = views.filter(isMeant).map(({ presence }) => presence.cellId);
  if (found.length === 0) {
    const message = isEveryDrain ? 'no drain is in progress' : `zone "${zone}" has no connected hosts`;
    throw new SkepError('ResourceNotFound', message, { hint: 'to list hosts and their zones: skep hosts' });
  }
  return [...new Set([...names, ...found])] as CellId[];
}

/**
 * Each request lists the other cells, so that the server can reject the drain up front if the rest of the cluster lacks
 * capacity.
 */
function begin(cli: Cli, cells: readonly CellId[], flags: Flags): Promise<number> {
  const { client, signal } = cli;
  const { reason, force = false, anyway = false, deadline, maxParallel, moveVolumes } = flags;
  const body = {
    reason,
    force,
    anyway,
    ...(moveVolumes === true && { moveVolumes }),
    ...(maxParallel === undefined ? {} : { maxParallel }),
    ...(typeof deadline === 'number' ? { deadlineMs: deadline } : {}),
    ...(deadline === false ? { deadlineMs: null } : {}),
  };
  return eachCell(cli, cells, async (id) => {
    const alongside = cells.filter((other) => other !== id);
    await client.call('drainCell', { params: { id }, body: { ...body, alongside } }, { signal });
  });
}
