/** Decides which new host gets each bind-mounted directory. */
import { isWithin } from '../../../../model/host-mounts.ts';
import type { CellId } from '../../../../model/ids.ts';
import { heirOf, type Move } from '../../../../model/recovery.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import type { Saved, SavedWork } from './saved.ts';

export type SavedDirectory = NonNullable<Saved['directories']>[number];

interface Choices<Host> {
  readonly hosts: readonly Host[];
  readonly heirs: Move['heirs'];
  readonly volumes: readonly {
    domain: string;
    name: string;
    oldHome: string | undefined;
    home: string | undefined;
  }[];
  readonly fits: (work: SavedWork) => (host: Host) => boolean;
}

/** A directory follows its services' volumes, or else goes to its old host's replacement. Outer directories come first. */
export function planDirectories<Host extends { readonly name: string }>(
  saved: Saved,
  { hosts, heirs, volumes, fits }: Choices<Host>,
): { directory: SavedDirectory; host: Host }[] {
  const all = (saved.directories ?? []).toSorted((a, b) => a.path.length - b.path.length);
  return all.flatMap((directory) => {
    const users = relatedUsers(all, directory);
    const work = saved.work.filter(({ name }) => users.has(name));
    const mounted = work.flatMap((user) => user.volumes.flat());
    const beside = volumes.find(
      (volume) => volume.home && volume.oldHome === directory.host && mounted.includes(volumeText(volume)),
    );
    const fitting = hosts.filter((host) => work.every((user) => fits(user)(host)));
    const able = fitting.length > 0 ? fitting : hosts;

    // Spreading by old host keeps directories with the same path apart.
    const position = Math.max(
      0,
      saved.hosts.findIndex(({ name }) => name === directory.host),
    );
    const host =
      hosts.find(({ name }) => name === beside?.home) ??
      able.find(({ name }) => name === heirOf(heirs, directory.host)) ??
      able[position % able.length];
    return host ? { directory, host } : [];
  });
}

/** The users of all directories that must stay on one host, because they are nested or have a user in common. */
function relatedUsers(all: readonly SavedDirectory[], first: SavedDirectory): Set<string> {
  const related = new Set([first]);
  for (const { host, path, users } of related)
    for (const other of all) {
      const isNested = isWithin(path, other.path) || isWithin(other.path, path);
      if (other.host === host && (isNested || other.users.some((user) => users.includes(user))))
        related.add(other);
    }
  return new Set([...related].flatMap(({ users }) => users));
}

export const homesOf = (
  planned: readonly { directory: SavedDirectory; host: { name: string } }[],
): Move['homes'] =>
  planned.flatMap(({ directory, host }) =>
    directory.users.map((guid) => ({ guid, from: directory.host, to: host.name as CellId })),
  );
