/** Which files and folders of this machine a project names. The shell loads them before the translation. */
import { cleanPath } from '../read/paths.ts';
import type { Mount } from '../read/project.ts';
import type { Reading } from '../read/reading.ts';
import type { Spot } from './spot.ts';

export type DiskItem =
  | { readonly kind: 'missing' }
  | { readonly kind: 'unreadable'; readonly why: string }
  | {
      readonly kind: 'file';
      /** Absent: it is too large to travel. */
      readonly base64?: string;
      readonly text: string;
      readonly isExecutable: boolean;
    }
  | {
      readonly kind: 'folder';
      /** It changes when something in the folder does. Absent: the folder is empty. */
      readonly digest?: string;
      /** The archive in which it travels, or why there is none. */
      readonly packed: { readonly base64: string } | { readonly why: string };
      /** The names of all that is in it, without the directories above. */
      readonly names?: readonly string[];
      /** The names and the texts of its small files. */
      readonly text: string;
    };

/** By the paths of `pathsOf`. */
export type Disk = ReadonlyMap<string, DiskItem>;

/** The source of a bind mount, relative to the project. Undefined: it is a path of the cells, or no bind mount. */
export function localPathOf({ type, source = '' }: Mount, parts: Spot['parts']): string | undefined {
  if (type !== 'bind') return undefined;
  const [first] = parts;
  // `${PWD}/conf` is the old way to write `./conf`.
  if (first?.variable?.name === 'PWD') return cleanPath(`./${source.slice(first.text.length)}`);
  return /^[/~]/.test(source) ? undefined : cleanPath(source);
}

export function pathsOf({ project, sources }: Reading): string[] {
  const mounted = Object.entries(project.services).flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap(
      (mount, at) => localPathOf(mount, sources.parts(['services', name, 'volumes', at, 'source'])) ?? [],
    ),
  );
  const named = [...Object.values(project.secrets ?? {}), ...Object.values(project.configs ?? {})].flatMap(
    ({ file }) => (file === undefined ? [] : cleanPath(file)),
  );
  return [...new Set([...mounted, ...named])];
}
