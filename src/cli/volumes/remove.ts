/** `skep volume rm`: the only command that deletes data that has ever been active. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { volumeText } from '../../model/volume-use.ts';
import { removalLines, setName, setText, volumeInUseError } from '../../wording/volumes/volume-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { printComparison } from './compare.ts';
import { findVolume, parseVolume } from './find.ts';

const manual = `
Deletes the data, the standby copy and all old copies, but not the backups. The command asks
for confirmation, or requires --yes when there is no terminal. It fails if a service or task
is using the volume. To delete just one old copy, specify VOLUME@EPOCH as listed by
'skep volume show'. Skep first compares that copy with the active data, and reports the files
that only the copy has.

If the volume's host is permanently lost and you have no copy or backup, use --lost to
abandon the data. Anything that uses the volume then starts with a new, empty one.

Examples:
  $ skep volume rm data
  $ skep volume rm shop/data@2`;

export function volumeRemoveCommand(host: CliProcess): Command {
  const command: Command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('delete volumes or their old copies')
    .description('Deletes volumes and their data. This cannot be undone.')
    .argument(
      '<volume...>',
      "NAME or APPLICATION/NAME; append @EPOCH to select an old copy listed by 'skep volume show'",
    )
    .option('--lost', 'remove a volume whose host is permanently lost, even if it is in use')
    .details(manual)
    .plannable()
    .action((texts: string[], { lost = false }: { readonly lost?: boolean }) =>
      runCli(host, command, (cli) => remove(cli, texts, lost)),
    );
  return withGlobals(command);
}

/** A volume or copy to delete. */
interface Doomed {
  readonly question: string | readonly string[];
  readonly done: string;
  readonly text: string;
  readonly query: { readonly ifId?: string; readonly set?: string; readonly lost?: string };
}

/** Resolves all names before deleting anything. */
async function remove(cli: Cli, texts: readonly string[], isLost: boolean): Promise<undefined> {
  const all = new Map<string, Doomed>();
  for (const text of new Set(texts)) {
    const [name = '', set] = text.split(/@(.*)/s);
    const now = cli.io.clock.now();
    all.set(
      text,
      set === undefined ? whole(await findVolume(cli, name), isLost, now) : await oneSet(cli, name, set),
    );
  }

  // Do not ask the user to confirm something that the server would reject.
  if (cli.flags.yes !== true)
    for (const { text, query } of all.values())
      await checkRequest(cli, 'removeVolume', { params: parseVolume(text), query });

  for (const [name, { text, query }] of all)
    if (query.set !== undefined) await printComparison(cli, parseVolume(text), query.set, name);

  await confirm(cli, [
    ...[...all.values()].flatMap(({ question }) => question),
    'This cannot be undone. Continue?',
  ]);
  for (const { text, query, done } of all.values()) {
    await cli.client.call('removeVolume', { params: parseVolume(text), query }, { signal: cli.signal });
    cli.note(done);
  }
}

function whole(volume: VolumeView, isLost: boolean, now: number): Doomed {
  const { text, homeState } = volume;
  const refusal = isLost ? undefined : volumeInUseError(volume, homeState === 'away');
  if (refusal !== undefined) throw refusal;
  return {
    text,
    question: removalLines(volume, isLost, now),
    done: `Removed volume ${text}.`,
    query: { ifId: volume.id, ...(isLost && { lost: 'true' }) },
  };
}

async function oneSet(cli: Cli, name: string, which: string): Promise<Doomed> {
  const text = volumeText(parseVolume(name));
  const done = `Removed ${text}@${which}.`;
  const isEpoch = /^\d{0,9}$/.test(which);

  // A cell may have data for a volume that is not in the cluster state.
  const volume = await findVolume(cli, name).catch((error: unknown) => {
    if (!isEpoch && error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });
  const set = volume?.sets.find((set) => set.id === which || setName(volume, set) === `${text}@${which}`);
  if (volume !== undefined && set !== undefined) {
    const query = { ifId: volume.id, set: set.id };
    if (volume.adopted?.set !== set.id) {
      const question = `This deletes ${setName(volume, set)}: ${setText(set, cli.io.clock.now())}.`;
      return { text, question, done, query };
    }

    const docker = volume.adopted.name;
    const kept = `Its outdated files remain on ${set.cellId}.`;
    return {
      text,
      question: `This removes ${setName(volume, set)} from Skep. ${kept}`,
      done: `${done} ${kept} To delete them, run the command in volumes/${docker}/skep-set-${set.id} in Docker's data directory there. If that file does not exist, run: docker volume rm ${docker}`,
      query,
    };
  }
  if (volume === undefined || !isEpoch) {
    return { text, question: `This deletes copy ${text}@${which}.`, done, query: { set: which } };
  }

  const names = volume.sets.filter(({ kind }) => kind !== 'standby').map((set) => setName(volume, set));
  throw new SkepError('ResourceNotFound', `volume ${text} has no old copy ${text}@${which}`, {
    hint: names.length === 0 ? 'it has no old copies' : `old copies: ${names.join(', ')}`,
  });
}
