/** Which files and directories of this machine a project names. The shell loads them before the translation. */
import { cleanPath, isBindOption } from '../read/paths.ts';
import type { Mount, Project, Volume } from '../read/project.ts';
import type { Reading } from '../read/reading.ts';
import type { Location } from './location.ts';

/** An absent owner or group is root. */
export interface Access {
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  readonly mode: number;
}

export type DiskItem =
  | { readonly kind: 'missing' }
  | { readonly kind: 'unreadable'; readonly why: string }
  | {
      readonly kind: 'file';
      /** Absent: it is too large to travel. */
      readonly base64?: string;
      readonly text: string;
      readonly access: Access;
    }
  | {
      readonly kind: 'folder';
      /** It changes when something in the directory does. Absent: it is as a new volume, empty and of root. */
      readonly digest?: string;
      /** The archive in which it travels, or why there is none. */
      readonly packed: { readonly base64: string } | { readonly why: string };
      /** The owner and the group, where all that is in it has the same. */
      readonly owner?: Omit<Access, 'mode'>;
      /** The names of all that is in it, without the directories above. */
      readonly names?: readonly string[];
      /** The names and the texts of its small files. */
      readonly text: string;
    };

/** By the paths of `pathsOf`. */
export type Disk = ReadonlyMap<string, DiskItem>;

/** The path of a volume that is only a bind mount. */
export const deviceOf = ({
  driver = 'local',
  driver_opts: options = {},
}: Partial<Volume>): string | undefined =>
  driver === 'local' && isBindOption(options['o']) ? (options['device'] ?? '') : undefined;

/** The source of a bind mount, relative to the project. Undefined: it is a path of the cells, or no bind mount. */
export function localPathOf(
  { volumes = {} }: Project,
  mount: Mount,
  parts: Location['parts'],
): string | undefined {
  const { type, source = '' } = mount;
  const device = type === 'volume' ? deviceOf(volumes[source] ?? {}) : undefined;
  if (device && !/^[/~]/.test(device)) return cleanPath(`${device}/${mount.volume?.subpath ?? ''}`);
  if (type !== 'bind') return undefined;
  const [first] = parts;
  // `${PWD}/conf` is the old way to write `./conf`.
  if (first?.variable?.name === 'PWD') return cleanPath(`./${source.slice(first.text.length)}`);
  return /^[/~]/.test(source) ? undefined : cleanPath(source);
}

export function pathsOf({ project, sources }: Reading): string[] {
  const mounted = Object.entries(project.services).flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap(
      (mount, at) =>
        localPathOf(project, mount, sources.parts(['services', name, 'volumes', at, 'source'])) ?? [],
    ),
  );
  const named = [...Object.values(project.secrets ?? {}), ...Object.values(project.configs ?? {})].flatMap(
    ({ file }) => (file === undefined ? [] : cleanPath(file)),
  );
  return [...new Set([...mounted, ...named])];
}
