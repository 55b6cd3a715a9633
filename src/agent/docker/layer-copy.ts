/**
 * Copies what a container wrote outside its mounts. It reads an export of the container, because the archive API fails
 * once a mount is gone, as secrets are after a reboot.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { pack } from 'tar-stream';
import { findDirectories, isTemporary } from '../../api/applications/container-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Layers } from '../runtime.ts';
import { stat } from './container-archives.ts';
import { type Change, changesOf, layerOf, withoutDeletions } from './container-layer.ts';
import { setAsideName } from './container-view.ts';
import { engineStatus, unlessMissing } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { filterTar, type Selection, type TarEntry } from './tar-filter.ts';
import { uploadTar } from './upload-tar.ts';

/** The API always returns the entrypoint as a list. */
type Info = Docker.ContainerInspectInfo & { Config: { Entrypoint?: string[] } };

const copyDeadlineMs = 6 * 3_600_000;
const resolvConf = '/etc/resolv.conf';
/** The engine provides these in every container. */
const engineFiles = `/dev /proc /sys /.dockerenv /run/.containerenv /sbin/docker-init /usr/sbin/docker-init
  /etc/hosts /etc/hostname /etc/mtab ${resolvConf}`.split(/\s+/);

const inspect = (engine: Engine, id: string, signal: AbortSignal): Promise<Info> =>
  engine.getJson({ what: `inspect container ${id.slice(0, 12)}`, signal }, `/containers/${id}/json`);

const mountPathsOf = ({ Mounts, HostConfig }: Info): string[] =>
  [...Mounts.map(({ Destination }) => Destination), ...Object.keys(HostConfig.Tmpfs ?? {})].map((path) =>
    posix.resolve('/', path),
  );

/** Omits the mount points and their parents, which the engine creates. */
const ownChanges = (changes: readonly Change[], mounts: readonly string[]): Change[] =>
  changes.filter(
    ({ path }) => ![...mounts, ...engineFiles].some((one) => isWithin(path, one) || isWithin(one, path)),
  );

/** Docker and Node replace invalid UTF-8 with different numbers of placeholders. */
const keyOf = (path: string): string => path.replaceAll(/\uFFFD+/g, '\uFFFD');

/** Selects the paths that still exist, and stops reading after the last one. */
function selecting(changes: readonly Change[]): (entry: TarEntry) => Selection {
  const left = new Set(changes.flatMap(({ path, kind }) => (kind === 'deleted' ? [] : keyOf(path))));
  return ({ path }) => {
    if (!left.has(keyOf(path))) return 'skip';
    // Several invalid names can share a key.
    if (!path.includes('\uFFFD')) left.delete(path);
    return left.size === 0 ? 'last' : 'keep';
  };
}

function withExport(
  engine: Engine,
  id: string,
  signal: AbortSignal,
  use: (tar: AsyncIterable<Uint8Array>, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const call = { what: `copy the files of container ${id.slice(0, 12)}`, signal, deadlineMs: copyDeadlineMs };
  return engine.call(call, async (_docker, inner) => {
    const tar = await engine.openStream({ ...call, signal: inner }, `/containers/${id}/export`, {});
    await use(addAbortSignal(inner, tar), inner).finally(() => tar.destroy());
  });
}

const extraction = (id: string, path = '/') =>
  ({ method: 'PUT', path: `/containers/${id}/archive?${new URLSearchParams({ path })}` }) as const;

/** Follows the image's symlinks, such as /var/run, to where the engine really mounts the path. */
function realPath(engine: Engine, id: string, path: string, signal: AbortSignal): Promise<string> {
  return engine.call({ what: `resolve ${path}`, signal }, async (docker, inner) => {
    let real = '/';
    for (const part of path.split('/').slice(1)) {
      real = posix.join(real, part);
      real = (await stat(docker, id, real, inner))?.linkTarget ?? real;
    }
    return real;
  });
}

/**
 * The API has no deletion. But engines remove what is in the way of an extracted entry, and a hard link to itself then
 * fails, leaving nothing.
 */
function deletePath(engine: Engine, id: string, path: string, signal: AbortSignal): Promise<void> {
  const tar = pack();
  tar.entry({ type: 'link', name: path.slice(1), linkname: path.slice(1) });
  tar.finalize();
  return engine.call({ what: `delete ${path}`, signal, deadlineMs: copyDeadlineMs }, (_docker, inner) =>
    uploadTar(engine, extraction(id), tar, inner).catch((error: unknown) => {
      if (engineStatus(error) === undefined) throw error;
    }),
  );
}

const deletedPaths = (changes: readonly Change[]): string[] =>
  changes.flatMap(({ path, kind }) => (kind === 'deleted' ? path : []));

async function copyLayer(engine: Engine, from: string, to: string, signal: AbortSignal): Promise<boolean> {
  const [old, next] = await Promise.all([inspect(engine, from, signal), inspect(engine, to, signal)]);
  if (old.Image !== next.Image) return false;
  if (next.HostConfig.ReadonlyRootfs === true) return true;
  const changes = await changesOf(engine, from, signal);
  const mounts = mountPathsOf(next);
  if (ownChanges(changes, mounts).length === 0) return true;

  // Extracting a mount point would change the owner and mode of the mounted directory.
  const literal = new Set([...engineFiles, ...changes.map(({ path }) => path)]);
  for (const path of mounts.filter((one) => !literal.has(one)))
    mounts.push(await realPath(engine, to, path, signal));
  if (ownChanges(changes, mounts).length === 0) return true;
  const own = changes.filter(({ path }) => ![...mounts, ...engineFiles].some((one) => isWithin(path, one)));

  const undeleted = async (): Promise<string[]> => {
    const wanted = deletedPaths(own);
    const gone = new Set(wanted.length === 0 ? [] : deletedPaths(await changesOf(engine, to, signal)));
    return wanted.filter((path) => !gone.has(path));
  };
  // After an interrupted copy, a second deletion could follow a copied link into a volume.
  for (const path of await undeleted()) await deletePath(engine, to, path, signal);
  await withExport(engine, from, signal, (tar, inner) =>
    uploadTar(engine, extraction(to), filterTar(tar, selecting(own)), inner),
  );

  const [path] = await undeleted();
  if (path !== undefined) engine.log.warn('instance.file_not_deleted', { container: to.slice(0, 12), path });
  return true;
}

/** Finds the directories with substantial data. */
async function dataIn(engine: Engine, info: Info, changes: readonly Change[], signal: AbortSignal) {
  const layer = layerOf(engine, info.Id, signal);
  const entries = new Map<string, TarEntry>();
  const wanted = new Set(changes.map(({ path }) => path));
  let listed: Promise<void> | undefined;
  const statInExport: typeof layer.stat = async (path) => {
    await (listed ??= withExport(engine, info.Id, signal, async (tar) => {
      await buffer(
        filterTar(tar, (entry) => {
          if (wanted.has(entry.path)) entries.set(entry.path, entry);
          return 'skip';
        }),
      );
    }));
    const entry = entries.get(path);
    return entry && { kind: entry.isDirectory ? 'directory' : 'file', size: entry.size };
  };

  const found = await findDirectories(info, {
    changes: async () => withoutDeletions(changes),
    stat: info.State.Running ? layer.stat : statInExport,
    // Only a migration needs to know, and finding out would lock the container.
    hasOtherFiles: async () => true,
  });
  // A running Redis writes its dump when it stops.
  const paths = found.flatMap(({ path, bytes, isPartial }) =>
    info.State.Running || bytes > 0 || isPartial ? path : [],
  );
  return paths.filter((path) => !paths.some((outer) => outer !== path && isWithin(path, outer)));
}

/** Fills a volume through a container that never starts. The volume's name is stable, so a retry reuses it. */
async function saveDirectory(
  engine: Engine,
  old: Info,
  target: string,
  changes: readonly Change[],
  signal: AbortSignal,
) {
  const name = createHash('sha256').update(`${old.Id}${target}`).digest('hex');
  const helper = `skep-save-${name.slice(0, 16)}`;
  const call = {
    what: `save ${target} from container ${old.Id.slice(0, 12)}`,
    signal,
    deadlineMs: copyDeadlineMs,
  };
  const remove = () =>
    engine.call(call, (docker) => docker.getContainer(helper).remove({ v: true }).catch(unlessMissing));
  // Nothing can be mounted at the root.
  const [Target, directory] = target === '/' ? ['/skep-root', '/skep-root'] : [target, '/'];
  const HostConfig = { NetworkMode: 'none', Mounts: [{ Type: 'volume', Source: name, Target } as const] };

  await remove();
  await engine.call(call, (docker) =>
    docker.createContainer({ name: helper, Image: old.Image, Entrypoint: ['none'], HostConfig }),
  );
  try {
    const select = selecting(changes.filter(({ path }) => isWithin(path, target)));
    await withExport(engine, old.Id, signal, (tar, inner) =>
      uploadTar(engine, extraction(helper, directory), filterTar(tar, select), inner),
    );
    const { Mountpoint: source } = await engine.getJson<Docker.VolumeInspectInfo>(call, `/volumes/${name}`);
    return { name, source, target };
  } finally {
    await remove();
  }
}

/** Docker would create a directory in place of a missing source, and then fail to mount it. */
async function restoreMounts({ Mounts }: Info): Promise<void> {
  for (const { Type, Source, Destination } of Mounts) {
    if (Type !== 'bind' || existsSync(Source)) continue;
    if (Destination !== resolvConf)
      throw new SkepError(
        'NotRunning',
        `the stopped container cannot be read, because its mount at ${Destination} is gone`,
        {
          hint: 'start the service, then copy the files',
        },
      );
    await writeFile(Source, '');
  }
}

export const engineLayers = (engine: Engine): Layers => ({
  copy: (from, to, signal) => copyLayer(engine, from, to, signal),
  async survey(id, signal) {
    const [info, changes] = await Promise.all([inspect(engine, id, signal), changesOf(engine, id, signal)]);
    const parents = new Set(changes.map(({ path }) => posix.dirname(path)));
    const files = ownChanges(changes, mountPathsOf(info)).filter(
      ({ path }) => !parents.has(path) && !isTemporary(path),
    );
    const directories = await dataIn(engine, info, changes, signal);
    return { example: directories[0] ?? files[0]?.path, directories };
  },
  async save(id, signal) {
    const [info, changes] = await Promise.all([inspect(engine, id, signal), changesOf(engine, id, signal)]);
    const volumes = [];
    for (const target of await dataIn(engine, info, changes, signal))
      volumes.push(await saveDirectory(engine, info, target, changes, signal));
    return volumes;
  },
  restoreMounts: async (id, signal) => restoreMounts(await inspect(engine, id, signal)),
  setAside: (id, signal) =>
    engine.call({ what: `rename container ${id.slice(0, 12)}`, signal }, async (docker, abortSignal) => {
      await docker.getContainer(id).rename({ name: setAsideName(id), abortSignal });
    }),
});
