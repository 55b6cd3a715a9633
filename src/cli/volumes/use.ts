/** `skep volume use`: lists a volume's copies or makes one of them active. */

import type { SetRow } from '../../api/volumes/undo-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { warnOfDataBeside } from './beside.ts';
import { parseVolume, volumeArgument } from './find.ts';
import { followJob } from './follow-job.ts';
import { volumeIfAny } from './new-data.ts';

const manual = `
Without ID, the command lists all copies of the volume. This includes copies found on hosts
but missing from the cluster state, for example after a restore.

With ID, it stops everything that mounts the volume and restarts it on the selected copy.
The previously active data is kept as an old copy. Services keep their current version; to
roll them back too, use 'skep rollback --data'.

Examples:
  $ skep volume use data
  $ skep volume use data k3v9x2m7q1c4p`;

export function volumeUseCommand(host: CliProcess): Command {
  const command: Command = new Command('use')
    .summary('switch a volume to a snapshot or an old copy')
    .description('Switches a volume to another copy of its data, such as a snapshot.')
    .argument(...volumeArgument)
    .argument('[id]', "copy ID, as listed by 'skep volume use VOLUME'")
    .details(manual)
    .plannable()
    .action((text: string, set: string | undefined) =>
      runCli(host, command, (cli) => use(cli, parseVolume(text), set)),
    );
  return withGlobals(command);
}

async function use(cli: Cli, params: VolumeId, wanted: string | undefined): Promise<undefined> {
  const { client, signal } = cli;
  const name = volumeText(params);
  const { rows, users, awayHome } = await client.call('listVolumeSets', { params }, { signal });
  if (wanted === undefined) return await list(cli, name, rows).then(() => undefined);

  // `skep volume show` writes NAME@SET, and NAME@EPOCH for an old copy.
  const which = wanted.replace(`${name}@`, '');
  const volume = await volumeIfAny(cli, params);
  const isRetained = (id: string) => volume?.sets.some((set) => set.id === id && set.retainedFor);
  const alike = rows.filter(
    ({ id, kind, epoch }) => id === which || (kind === 'aside' && String(epoch) === which && !isRetained(id)),
  );
  const [set] = alike;
  if (set === undefined || alike.length > 1) {
    const hint = `specify an ID listed by 'skep volume use ${name}'`;
    throw new SkepError('ResourceNotFound', `volume ${name} has no copy ${JSON.stringify(wanted)}`, { hint });
  }

  const sentences = [
    `Volume ${name} will switch to: ${set.text}.`,
    rows.some(({ kind }) => kind === 'current') &&
      "The volume's current data, including the latest writes, will be retained so that you can switch back.",
    users.length > 0 && `These workloads will be restarted: ${users.join(', ')}.`,
    awayHome !== undefined &&
      `The volume's host, ${awayHome}, is unreachable, and its containers may still be writing to the volume.`,
  ].filter((sentence) => sentence !== false);

  // With no active data yet, nothing needs to be stopped or retained.
  const isFirst = volume === undefined || (volume.isNew === true && users.length === 0);
  await warnOfDataBeside(cli, params, set.cellId);
  if (set.kind !== 'current')
    for (const warning of rebuildWarnings(volume, 'switching')) cli.warn(`Warning: ${warning}`);

  // No prompt for the current or standby copy, which the server rejects with a reason.
  if (set.kind !== 'current' && set.kind !== 'standby' && !isFirst)
    await confirm(cli, sentences.with(-1, `${sentences.at(-1)} Continue?`));
  const { job } = await client.call('useVolumeSet', { params, body: { set: set.id } }, { signal });
  const end = job === undefined ? undefined : await followJob(cli, params, job);
  if (end !== undefined && end.outcome !== 'done')
    throw new SkepError('InvalidStateTransition', `volume ${name} was not switched: ${end.text}`);
  if (isMachineOutput(cli)) await printData(cli, set);
  else cli.print(`Volume ${name} now uses copy ${set.id} on ${set.cellId}.`);
}

async function list(cli: Cli, name: string, rows: readonly SetRow[]): Promise<void> {
  if (isMachineOutput(cli)) return await printData(cli, rows);
  for (const { id, epoch, text } of rows)
    cli.print(cli.format === 'name' ? id : `${id}  epoch ${epoch}  ${text}`);
  const isChoice = rows.some(({ kind }) => kind !== 'current' && kind !== 'standby');
  if (cli.format !== 'name')
    cli.note(
      isChoice
        ? `To switch to a copy: skep volume use ${name} ID. To delete a copy: skep volume rm ${name}@ID`
        : `Volume ${name} has no old copies.`,
    );
}
