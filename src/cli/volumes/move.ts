/** `skep volume move`. */

import { type VolumeId, volumeIdOf, volumeText } from '../../model/volume-use.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm, confirmName, confirmSideEffect, mayAsk } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { warnOfDataBeside } from './beside.ts';
import { findVolume, parseVolume, volumeArgument } from './find.ts';
import { followJob } from './follow-job.ts';

const manual = `
Skep copies the volume while it is in use, then stops its instances, copies the final
changes and starts them on the new host. It waits for any tasks that use the volume. If a
step fails, the volume stays on the old host.

Volumes that are mounted together move together. So do an application's volumes with
failover on that host, so that they still recover from the same instant.

The original data remains on the old host as VOLUME@EPOCH until you remove it. The move
continues if you press Ctrl-C; use 'skep volume cancel' to stop it.

A mirrored PostgreSQL database switches over instead. See docs/reference/mirror.md.

Example:
  $ skep volume move data host-b`;

interface Flags {
  readonly detach?: boolean;
  readonly deleteData?: boolean;
  readonly alone?: boolean;
}

export function volumeMoveCommand(host: CliProcess): Command {
  const command: Command = new Command('move')
    .summary('move a volume and its instances to another host')
    .description(
      'Moves a volume and its instances to another host. Downtime is limited to copying the final changes.',
    )
    .argument(...volumeArgument)
    .argument('<host>', 'destination host')
    .option('-d, --detach', 'return immediately without waiting')
    .option('--delete-data', 'allow the instances to lose data in anonymous volumes')
    .option('--alone', "leave the application's other volumes with failover where they are")
    .details(manual)
    .plannable()
    .action((text: string, cell: string, flags: Flags) =>
      runCli(host, command, async (cli) => {
        const params = parseVolume(text);
        const left = await warnOfDataBeside(cli, params, cell, flags.alone);
        await confirmLeftData(cli, volumeText(params), left, flags);
        await askAboutMirror(cli, text);
        return await moveVolume(cli, params, cell, flags);
      }),
    );
  return withGlobals(command);
}

/** The previous primary becomes the new mirror only if replication covers the whole volume. */
async function askAboutMirror(cli: Cli, name: string): Promise<void> {
  const volume = await findVolume(cli, name);
  if (!volume.mirror?.notMirrored?.length) return;

  for (const warning of rebuildWarnings(volume, 'the move'))
    await confirmSideEffect(cli, warning, { plan: cli.endAtQuestion !== undefined });
}

export async function confirmLeftData(
  cli: Cli,
  name: string,
  left: readonly { readonly expires: boolean }[],
  flags: Flags,
): Promise<void> {
  if (left.length === 0 || flags.deleteData === true) return;
  if (left.some(({ expires }) => expires)) return await confirmName(cli, name, { flag: '--delete-data' });
  // A bind mount may be shared storage available on every cell, so scripts get only the warning.
  if (mayAsk(cli)) await confirm(cli, `Move ${name} anyway?`);
}

/** Starts a volume move and follows it unless detached. Returns the exit status. */
export async function moveVolume(
  cli: Cli,
  params: VolumeId,
  cell: string,
  { detach = false, alone }: Flags = {},
): Promise<number> {
  const text = volumeText(params);
  const body = { cell, ...(alone && { alone }) };
  const begun = await cli.client.call('moveVolume', { params, body }, { signal: cli.signal });
  const { job, from, volumes } = begun;
  const together = volumes.length > 1 ? ' These volumes belong together, so they move together.' : '';
  cli.note(`Moving ${volumes.join(', ')} from ${from} to ${cell}.${together}`);
  return await followMove(cli, { subject: text, job, from, to: cell, volumes }, begun, detach);
}

interface StartedMove {
  /** The name of the volume or application. */
  readonly subject: string;
  readonly job: string;
  readonly from: string;
  readonly to: string;
  readonly volumes: readonly string[];
}

/** Returns the exit status. `begun` is the server's response, for `--json`. */
export async function followMove(
  cli: Cli,
  move: StartedMove,
  begun: object,
  isDetached: boolean,
): Promise<number> {
  const { subject, job, from, to, volumes } = move;
  const [first = subject] = volumes;
  if (isDetached) {
    if (isMachineOutput(cli)) await printData(cli, begun);
    cli.note(`To check progress: skep volume show ${first}`);
    return exitCodes.done;
  }

  const end = await followJob(cli, volumeIdOf(first), job, { label: subject });
  const after = await Promise.all(volumes.map((name) => findVolume(cli, name)));
  const hasMoved = after[0]?.home === to;
  if (isMachineOutput(cli)) await printData(cli, { ...begun, ...end, home: after[0]?.home });
  else if (end.outcome === 'done') cli.print(`${subject}: ${end.text}.`);
  if (end.outcome !== 'done') {
    cli.warn(`skep: ${hasMoved ? subject : `the move of ${subject} was aborted`}: ${end.text}`);
    if (!hasMoved)
      cli.warn(
        `The ${subject === first ? 'volume' : 'application'} is still using its data on ${from}. No writes were lost.`,
      );
  }
  if (!hasMoved) return exitCodes.failed;
  // After a switchover, the original data usually becomes the mirror.
  const asides = after
    .filter(
      ({ mirror, sets, epoch }) =>
        !mirror || sets.some((set) => set.kind === 'aside' && set.epoch === epoch - 1),
    )
    .map((volume) => `${volume.text}@${volume.epoch - 1}`);
  if (asides.length > 0)
    cli.note(
      `The original data is retained on ${from}. To delete it when you no longer need it: skep volume rm ${asides.join(' ')}`,
    );
  return end.outcome === 'done' ? exitCodes.done : exitCodes.partial;
}
