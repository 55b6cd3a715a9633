/** Lists the local files and directories that a project refers to. The caller loads them before translation. */
import { cleanPath, isBindOption } from '../read/paths.ts';
import type { Mount, Project, Volume } from '../read/project.ts';
import type { Reading } from '../read/reading.ts';
import type { Location } from './location.ts';

/** The owner and group default to root. */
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
      /** Absent if the file is too large to upload. */
      readonly base64?: string;
      readonly text: string;
      readonly access: Access;
    }
  | {
      readonly kind: 'folder';
      /** Changes with the directory's contents. Absent if it is empty and owned by root, like a new volume. */
      readonly digest?: string;
      /** The archive to upload, or the reason there is none. */
      readonly packed: { readonly base64: string } | { readonly why: string };
      /** The owner and group, if all entries have the same ones. */
      readonly owner?: Omit<Access, 'mode'>;
      /** The base names of all entries. */
      readonly names?: readonly string[];
      /** The names and contents of its small files. */
      readonly text: string;
    };

/** Keyed by the paths from `pathsOf`. */
export type Disk = ReadonlyMap<string, DiskItem>;

/** The path of a volume that is only a bind mount. */
export const deviceOf = ({
  driver = 'local',
  driver_opts: options = {},
}: Partial<Volume>): string | undefined =>
  driver === 'local' && isBindOption(options['o']) ? (options['device'] ?? '') : undefined;

/** Returns a bind mount's source relative to the project, or undefined for host paths and other mount types. */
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
