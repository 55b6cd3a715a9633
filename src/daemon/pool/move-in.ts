/** Moves a host's volumes into its pool. The originals stay current until their copies are verified. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { databaseFiles } from '../../agent/host/database-files.ts';
import { directoryImport } from '../../agent/host/directory-import.ts';
import { adoptedMark, block, isBlocked } from '../../agent/host/docker-volume-files.ts';
import { labelName, markName } from '../../agent/host/volume-directories.ts';
import type { DirectoryImport } from '../../agent/volumes/directories.ts';
import { renameDurably, writeDurably } from '../../base/durable.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { requireStopped, whileStopped } from './downtime.ts';
import { type PoolHost, run } from './pool-host.ts';
import { listSources, type Source } from './sources.ts';

const liveRoundsMax = 3;

/** @param target the staging directory for a new pool, or else the volume directory */
export async function moveIn(host: PoolHost, target: string): Promise<void> {
  const isNew = target === host.staging;
  const copies = new Map<string, DirectoryImport>();
  const openCopy = async ({ id, path, dockerVolume }: Source): Promise<DirectoryImport> => {
    const to = join(target, id, dockerVolume ? 'data' : '');
    await mkdir(to, { recursive: true, mode: 0o700 });

    const copy = copies.get(path) ?? (await directoryImport(systemClock, path, to));
    copies.set(path, copy);
    return copy;
  };

  // Syncs create and delete copies meanwhile, so repeat until a round finds no new one.
  for (let round = 1, known = -1; round <= liveRoundsMax && copies.size > known; round++) {
    known = copies.size;
    const sources = await listSources(host);
    if (isNew) await pruneStaging(host, sources);

    for (const source of sources) {
      if (!copies.has(source.path)) host.report(`copying ${source.volume}`);
      await (await openCopy(source)).catchUp(host.signal).catch((error: unknown) => {
        if (existsSync(source.path)) throw error;
      });
    }
  }

  await whileStopped(host, async (sources) => {
    if (sources.length > 0) host.report('copying and verifying the last changes');
    if (isNew) await pruneStaging(host, sources);
    for (const source of sources) await (await openCopy(source)).finish(host.signal);
    await run('sync', '--file-system', target);
    await requireStopped(host, sources);

    await commitCopies(host, sources, target);
    if (isNew) await activatePool(host);
    await setOriginalsAside(host);
    host.report('restarting the agent');
  });
}

async function pruneStaging({ staging }: PoolHost, sources: readonly Source[]): Promise<void> {
  for (const name of readdirSync(staging))
    if (!sources.some(({ id }) => id === name))
      await run('rm', '-rf', '--one-file-system', join(staging, name));
}

/** Makes the copies in `target` the current data. */
export async function commitCopies(
  host: PoolHost,
  sources: readonly Source[],
  target: string,
): Promise<void> {
  await recordAdopted(host, sources);
  for (const source of sources) await relabel(source, join(target, source.id));
}

/** Their labels are about to lose these paths, and a later run may have to finish setting them aside. */
async function recordAdopted(host: PoolHost, sources: readonly Source[]): Promise<void> {
  const earlier = host.readRecord()?.adopted?.filter((one) => !sources.some(({ id }) => id === one.id)) ?? [];
  const added = sources.flatMap(({ id, path, dockerVolume: name }) =>
    name === undefined ? [] : [{ id, name, path, inode: statSync(path).ino }],
  );
  await host.saveRecord({ adopted: [...earlier, ...added] });
}

/** Removes what a copy's metadata says about its old location and inodes. */
async function relabel({ label, path, dockerVolume }: Source, directory: string): Promise<void> {
  if (label === undefined) return;
  await rm(join(directory, 'digests'), { force: true });

  const docker = label.docker && dockerVolume === undefined ? { ...label.docker, isApart: true } : undefined;
  const isIntact =
    label.directoryId !== undefined && (await hasDatabase(join(path, 'data'), label.directoryId));
  const blockedPath = dockerVolume === undefined ? label.blockedPath : label.docker?.path;
  const next = { ...label, id: undefined, docker, blockedPath, ...(isIntact && { directoryId: undefined }) };
  await writeDurably(join(directory, labelName), `${JSON.stringify(next)}\n`);
}

/** A mirror whose files were replaced keeps its outdated ID, so that the agent still rejects it. */
async function hasDatabase(root: string, directoryId: string): Promise<boolean> {
  const found = await run('find', root, '-path', '*/global/pg_control', '-printf', '%P', '-quit');
  const identity = await databaseFiles.identify(root, dirname(dirname(found)));
  return identity !== undefined && `${identity.files},${identity.changedAt}` === directoryId;
}

async function activatePool(host: PoolHost): Promise<void> {
  const { root, staging, originals } = host;
  await run(
    'find',
    root,
    '-mindepth',
    '1',
    '-maxdepth',
    '1',
    '!',
    '-type',
    'd',
    '-exec',
    'cp',
    '-at',
    staging,
    '{}',
    '+',
  );
  await run('sync', '--file-system', staging);
  await run('umount', staging);

  // This is the commit point: once the marker is gone from the volume directory, the unit mounts the pool there.
  await renameDurably(root, originals);
  await host.saveRecord({ isActive: true });
  await run('systemctl', 'start', 'skep-pool.service');
}

/** Blocks the Docker volumes, so that Compose cannot start on outdated or empty data. */
export async function setOriginalsAside(host: PoolHost): Promise<void> {
  const { adopted = [], originals = [] } = host.readRecord() ?? {};
  const kept = new Set(originals);

  for (const { id, path, inode } of adopted) {
    const label = await host.volumes().read(id);
    if (label === undefined || label.docker !== undefined) continue;

    const aside = join(dirname(path), `skep-original-${id}`);
    // The marker tells the volume from one that Docker has recreated with the same inode.
    const isOurs = path !== (label.blockedPath ?? path) || existsSync(adoptedMark(path, id));
    if (isOurs && !(await isBlocked(path)) && statSync(path, { throwIfNoEntry: false })?.ino === inode)
      await renameDurably(path, aside);
    if (label.blockedPath !== undefined && !kept.has(aside) && existsSync(aside))
      await block(label.blockedPath, id, host.volumes().pathOf(id));
    kept.add(aside);
  }
  await host.saveRecord({ originals: [...kept].filter((path) => existsSync(path)) });

  await rm(join(host.originals, markName), { force: true });
  if (existsSync(host.originals)) await run('rmdir', '--ignore-fail-on-non-empty', host.originals);
}
