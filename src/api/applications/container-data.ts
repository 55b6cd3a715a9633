/** Finds the data that a container has written outside its mounts, which would be lost with the container. */

import { messageOf } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { type ContainerData, type InspectedProject, isAnonymousVolume } from './compose-projects.ts';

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
  readonly Mounts?:
    | readonly { readonly Destination: string; readonly Name?: string | undefined }[]
    | null
    | undefined;
}

const substantialBytes = 2 ** 20;
/** The number of files measured in each directory. Each takes a request to the engine. */
const measuredMax = 50;
/** A directory with more new subdirectories than this is reported as a whole. */
const subdirectoriesMax = 10;

/** Files that a new container recreates or does not need. */
const disposable = [
  /^\/(tmp|run|dev|proc|sys|var\/(tmp|run|log|lib\/(apt|dpkg|rpm|dnf)))(\/|$)/,
  /\/(\.?cache|logs?|te?mp|__pycache__|node_modules|(site|dist)-packages|vendor|dist|\.npm|\.next|\.?venv|\.m2|\.gradle)(\/|$)/i,
  /\.(log(\.\d+)?|pid|lock|pyc)$/,
];
/** Where packages install their files. */
const software = /^\/(etc|s?bin|lib\d*|usr\/(?!src\/))/;
/** Files that count as data wherever they are, and whatever their size. */
const databaseFile = /\.(db|sqlite3?|rdb|aof)$/i;
const isData = (path: string): boolean => databaseFile.test(path) || /\/(\.?data|db|uploads?)\//i.test(path);

export const isTemporary = (path: string): boolean => disposable.some((pattern) => pattern.test(path));

const isDisposable = (path: string): boolean => isTemporary(path) || (software.test(path) && !isData(path));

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

/**
 * Returns the files that the container has written, each with the nearest directory that it did not create, and the
 * outermost one that it did.
 */
function writtenFiles(changes: Awaited<ReturnType<Layer['changes']>>, mounts: readonly string[]) {
  const parents = new Set(changes.map(({ path }) => parentOf(path)));
  // The engine also creates the parents of mount points.
  const created = new Set(
    changes.flatMap(({ path, isAdded }) =>
      isAdded && !mounts.some((one) => isWithin(one, path)) ? path : [],
    ),
  );

  // Entrypoints often change the owner of the image's files, so of those only databases count.
  return changes
    .filter(({ path, isAdded }) => !parents.has(path) && (isAdded || databaseFile.test(path)))
    .filter(({ path }) => !mounts.some((one) => isWithin(path, one)))
    .map(({ path }) => {
      let outermost = path;
      while (created.has(parentOf(outermost))) outermost = parentOf(outermost);
      const parent = parentOf(outermost);
      return { path, parent, directory: outermost === path ? parent : outermost };
    });
}

async function measure(layer: Layer, written: readonly { readonly path: string }[]) {
  const paths = written.map(({ path }) => path);
  const sample = paths.toSorted((a, b) => Number(isData(b)) - Number(isData(a))).slice(0, measuredMax);
  const files: { path: string; bytes: number }[] = [];
  for (const path of sample) {
    const found = await layer.stat(path);
    if (found?.kind === 'file' && found.size > 0) files.push({ path, bytes: found.size });
  }

  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  const isPartial = paths.length > sample.length;
  return {
    size: { bytes, isPartial, largest: files.toSorted((a, b) => b.bytes - a.bytes)[0]?.path },
    isSubstantial: isPartial || bytes >= substantialBytes || files.some(({ path }) => isData(path)),
  };
}

/** The directories are never nested, unless the outer one is not separate. */
export async function findDirectories(container: Container, layer: Layer): Promise<ContainerData[]> {
  const mounts = (container.Mounts ?? []).map(({ Destination }) => Destination);
  const written = writtenFiles(await layer.changes(), mounts);
  const files = written.filter(({ path }) => !isDisposable(path));
  const notFromImage = new Set([...written.map(({ path }) => path), ...mounts]);

  const found: ContainerData[] = [];
  const isCovered = (path: string) => found.some((outer) => outer.isSeparate && isWithin(path, outer.path));
  const isSeparate = async (directory: string): Promise<boolean> => {
    if (directory === '/') return false;
    for (const mount of mounts)
      if (isWithin(mount, directory) && (await layer.stat(mount))?.kind === 'directory') return false;
    return !(await layer.hasOtherFiles(directory, notFromImage));
  };
  const addWhole = async (path: string, isSeparate: boolean): Promise<void> => {
    const { size } = await measure(
      layer,
      files.filter((file) => isWithin(file.path, path)),
    );
    found.push({ path, ...size, isSeparate });
  };

  const dumps = dumpDirectoryOf(container);
  if (dumps !== undefined && !mounts.some((mount) => isWithin(dumps, mount)))
    await addWhole(dumps, await isSeparate(dumps));

  for (const [parent, group] of [...Map.groupBy(files, (file) => file.parent)].sort(([a], [b]) =>
    a < b ? -1 : 1,
  )) {
    if (parent === dumps || isCovered(parent) || !(await measure(layer, group)).isSubstantial) continue;

    const parts = Map.groupBy(group, ({ directory }) => directory);
    const separate = await isSeparate(parent);
    if (separate || parts.size > subdirectoriesMax) {
      await addWhole(parent, separate);
      continue;
    }
    for (const [path, part] of parts) {
      const { size, isSubstantial } = await measure(layer, part);
      if (isSubstantial && path !== dumps) found.push({ path, ...size, isSeparate: path !== parent });
    }
  }
  return found.filter(
    (one) => !found.some((outer) => outer !== one && outer.isSeparate && isWithin(one.path, outer.path)),
  );
}

export async function findContainerData(
  containers: readonly Container[],
  layerOf: (id: string) => Layer,
  find = findDirectories,
): Promise<NonNullable<InspectedProject['data']>> {
  const data: InspectedProject['data'] = {};
  for (const container of containers)
    data[container.Id] = await find(container, layerOf(container.Id)).then(
      (directories) => ({ directories }),
      (error: unknown) => ({ directories: [], failure: messageOf(error) }),
    );
  return data;
}

/** Includes anonymous volumes that have files, because Swarm deletes them with the task's container. */
export const findTaskData = (tasks: readonly Container[], layerOf: (id: string) => Layer) =>
  findContainerData(tasks, layerOf, async (task, layer) => {
    const found = await findDirectories(task, layer);
    for (const { Name = '', Destination: path } of task.Mounts ?? [])
      if (isAnonymousVolume(Name) && !isTemporary(path) && (await layer.hasOtherFiles(path, new Set())))
        found.push({ path, bytes: 0, isPartial: true, isSeparate: true });
    return found;
  });
