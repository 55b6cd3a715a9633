/** Finds the data that a container has written outside its mounts, which would be lost with the container. */

import { messageOf } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { ContainerData, InspectedProject } from './compose-projects.ts';

/** A container's writable layer. */
export interface Layer {
  /** The paths that differ from the image, as in `docker diff`, without deletions. */
  changes(): Promise<{ readonly path: string; readonly isAdded: boolean }[]>;
  /** Returns undefined if the path does not exist. */
  stat(path: string): Promise<{ readonly kind: 'file' | 'directory'; readonly size: number } | undefined>;
  /** Whether the directory contains a non-empty file that is not one of these paths. */
  hasOtherFiles(directory: string, paths: ReadonlySet<string>): Promise<boolean>;
}

type Words = readonly string[] | null | undefined;

interface Container {
  readonly Id: string;
  readonly Config: {
    Image?: string | undefined;
    WorkingDir?: string | undefined;
    Entrypoint?: Words;
    Cmd?: Words;
  };
  readonly Mounts?: readonly { readonly Destination: string }[] | null | undefined;
}

const substantialBytes = 2 ** 20;
/** The number of files measured in each directory. Each takes a request to the engine. */
const measuredMax = 50;

/** Files that a new container recreates or does not need. */
const disposable = [
  /^\/(tmp|run|dev|proc|sys|var\/(tmp|run|log|lib\/(apt|dpkg|rpm|dnf)))(\/|$)/,
  /\/(\.?cache|logs?|te?mp|__pycache__|node_modules|(site|dist)-packages|vendor|\.npm|\.next|\.?venv|\.m2|\.gradle)(\/|$)/i,
  /\.(log(\.\d+)?|pid|lock|pyc)$/,
];
/** Where packages install their files. */
const software = /^\/(etc|s?bin|lib\d*|usr\/(?!src\/))/;
/** Files that count as data wherever they are, and whatever their size. */
const database = /\.(db|sqlite3?|rdb|aof)$|\/(\.?data|db|uploads?)\//i;

const isDisposable = (path: string): boolean =>
  disposable.some((pattern) => pattern.test(path)) || (software.test(path) && !database.test(path));

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

/** Redis and Valkey may write their first file only when they stop, and their images no longer declare a `VOLUME`. */
function dumpDirectoryOf({ Config }: Container): string | undefined {
  const words = [...(Config.Entrypoint ?? []), ...(Config.Cmd ?? [])].flatMap((one) => one.split(/\s+/));
  const isServer =
    words.some((word) => /(^|\/)(redis|valkey)-server$/.test(word)) ||
    /(^|\/)(redis|valkey)(:|@|$)/.test(Config.Image ?? '');
  const directory = words.includes('--dir') ? words[words.indexOf('--dir') + 1] : Config.WorkingDir;
  return isServer && directory && /^\/[\w.-]/.test(directory) ? directory.replace(/\/+$/, '') : undefined;
}

/** Groups the changed files by the outermost directory that the container created, or else by their parent. */
function groupChanges(changes: Awaited<ReturnType<Layer['changes']>>, mounts: readonly string[]) {
  const parents = new Set(changes.map(({ path }) => parentOf(path)));
  // The engine also creates the parents of mount points.
  const created = new Set(
    changes.flatMap(({ path, isAdded }) =>
      isAdded && !mounts.some((one) => isWithin(one, path)) ? path : [],
    ),
  );
  const files = changes
    .map(({ path }) => path)
    .filter(
      (path) => !parents.has(path) && !isDisposable(path) && !mounts.some((one) => isWithin(path, one)),
    );

  return Map.groupBy(files, (file) => {
    let directory = parentOf(file);
    while (created.has(directory) && created.has(parentOf(directory))) directory = parentOf(directory);
    return directory;
  });
}

async function measure(layer: Layer, paths: readonly string[]) {
  const sample = paths
    .toSorted((a, b) => Number(database.test(b)) - Number(database.test(a)))
    .slice(0, measuredMax);
  const files: { path: string; bytes: number }[] = [];
  for (const path of sample) {
    const found = await layer.stat(path);
    if (found?.kind === 'file' && found.size > 0) files.push({ path, bytes: found.size });
  }

  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  const isPartial = paths.length > sample.length;
  return {
    size: { bytes, isPartial, largest: files.toSorted((a, b) => b.bytes - a.bytes)[0]?.path },
    isSubstantial: isPartial || bytes >= substantialBytes || files.some(({ path }) => database.test(path)),
  };
}

/** The directories are never nested, unless the outer one is not separate. */
async function findDirectories(container: Container, layer: Layer): Promise<ContainerData[]> {
  const mounts = (container.Mounts ?? []).map(({ Destination }) => Destination);
  const changes = await layer.changes();
  const groups = groupChanges(changes, mounts);
  const changed = new Set([...changes.map(({ path }) => path), ...mounts]);

  const dumps = dumpDirectoryOf(container);
  if (dumps !== undefined && !groups.has(dumps) && !mounts.some((mount) => isWithin(dumps, mount)))
    groups.set(dumps, []);

  const isSeparate = async (directory: string): Promise<boolean> => {
    if (directory === '/') return false;
    for (const mount of mounts)
      if (isWithin(mount, directory) && (await layer.stat(mount))?.kind === 'directory') return false;
    return !(await layer.hasOtherFiles(directory, changed));
  };

  const found: ContainerData[] = [];
  for (const path of [...groups.keys()].sort()) {
    if (found.some((outer) => outer.isSeparate && isWithin(path, outer.path))) continue;
    const own = await measure(layer, groups.get(path) ?? []);
    if (!own.isSubstantial && path !== dumps) continue;

    const separate = await isSeparate(path);
    const all = [...groups].flatMap(([inner, files]) => (isWithin(inner, path) ? files : []));
    const { size } =
      separate && all.length > (groups.get(path)?.length ?? 0) ? await measure(layer, all) : own;
    found.push({ path, ...size, isSeparate: separate });
  }
  return found;
}

export async function findContainerData(
  containers: readonly Container[],
  layerOf: (id: string) => Layer,
): Promise<NonNullable<InspectedProject['data']>> {
  const data: InspectedProject['data'] = {};
  for (const container of containers)
    data[container.Id] = await findDirectories(container, layerOf(container.Id)).then(
      (directories) => ({ directories }),
      (error: unknown) => ({ directories: [], failure: messageOf(error) }),
    );
  return data;
}
