/**
 * Names the volume that a directory becomes. `./db/data` and `./db-data` have the same default name, so such twins get
 * a path hash as a suffix. A directory must keep its volume when a twin is added or removed, so the name depends on the
 * cluster's state.
 */
import type { ApplicationSpec } from '../../model/application.ts';
import { slugOf } from '../../model/application-names.ts';
import { volumeMounts } from '../../model/volume-use.ts';

/** The application's current state in the cluster. */
export interface Earlier {
  /** The names of its volumes. */
  readonly volumes: readonly string[];
  readonly spec?: ApplicationSpec | undefined;
  /** Whether the cluster has a mesh, or `unasked` if the files are only being validated. */
  readonly mesh?: boolean | 'unasked';
}

export interface Directory {
  readonly root: string;
  /** Where services mount the directory or a path inside it. */
  readonly uses: readonly { readonly service: string; readonly path: string }[];
}

const stemOf = (root: string): string => slugOf(root).replace(/^folder(?=\.|$)/, 'project');

export const usualName = (root: string): string => `${stemOf(root)}.folder`;

export function markedName(root: string): string {
  // Hash the path with FNV-1a.
  let hash = 0x811c9dc5;
  for (const char of root) hash = Math.imul(hash ^ (char.codePointAt(0) ?? 0), 0x01000193);
  return `${stemOf(root).slice(0, 47)}-${(hash >>> 0).toString(16).padStart(8, '0')}.folder`;
}

/**
 * Returns undefined if a volume has the default name and it is unclear which twin owns it.
 * @param twins the directories with the same default name, including this one
 */
export function directoryName(
  root: string,
  twins: readonly Directory[],
  { volumes, spec }: Earlier,
): string | undefined {
  const [usual, marked] = [usualName(root), markedName(root)];
  if (volumes.includes(marked)) return marked;
  if (twins.length === 1) return usual;
  if (!volumes.includes(usual)) return marked;
  const filledFrom = spec?.volumes.find(({ name }) => name === usual)?.fill?.folder;
  const wasThere = ({ service, path }: Directory['uses'][number]): boolean =>
    volumeMounts(spec?.services.find(({ name }) => name === service)?.lrp ?? {}).some(
      (mount) => mount.volume === usual && mount.path === path,
    );
  const owners = twins.filter((one) =>
    filledFrom === undefined ? one.uses.some(wasThere) : one.root === filledFrom,
  );
  if (owners.length !== 1) return undefined;
  return owners[0]?.root === root ? usual : marked;
}
