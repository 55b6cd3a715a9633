/**
 * Imports a directory or anonymous volume of a Compose project while the project is running. Each input frame requests
 * a live pass. The end of the input means that the containers have stopped, and starts the final pass.
 */

import { caughtUpText, isAnonymousVolume } from '../../../api/applications/compose-projects.ts';
import { type AskOf, dataOf } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { incoming } from '../../../base/incoming.ts';
import type { Socket } from '../../../base/socket.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { EngineContainer } from '../../foreign.ts';
import { openProject } from '../compose-projects.ts';
import { readersOf, resolveImport } from '../host-directories.ts';
import type { HostPaths } from '../host-paths.ts';
import { requireRoom, whileThereIsRoom } from './room.ts';
import { fillSet, type Work } from './work.ts';

/** The client may be waiting for a much larger directory. */
const clientDeadlineMs = 12 * 3_600_000;

export async function importFromProject(
  work: Work,
  socket: Socket,
  ask: AskOf<'importProject'>,
): Promise<void> {
  if (ask.container !== undefined) return await importFromContainer(work, socket, ask);

  const { set, project, source } = ask;
  const { cell, files, signal } = work;
  const {
    hostPaths,
    volumes: { folders },
  } = cell;
  if (hostPaths === undefined) throw new SkepError('InvalidConfig', 'this host does not support mounts');

  const { foreign, members, others } = await openProject(cell, project, signal);
  const { path, inode } = await resolveSource(hostPaths, members, source);
  const running = others.filter(({ isRunning }) => isRunning);
  await refuseWriters(hostPaths, running, path);
  const [reader] = await readersOf(hostPaths, running, path);
  if (reader !== undefined)
    throw new SkepError(
      'InvalidStateTransition',
      `container ${reader} reads ${path}, and would see outdated files once it becomes a volume`,
      {
        hint: `stop that container, or keep the bind mount: use the absolute path ${source}, without bindsAsVolumes`,
      },
    );
  await requireRoom(work, await folders.sizeAt(path, { signal }));

  await fillSet(work, set, async (directory) => {
    const copy = await folders.importInPasses(path, set.id);
    await untilStopped(work, socket, async () => {
      work.report(`copying ${source}`);
      await whileThereIsRoom(work, 'the copy', (inner) => copy.catchUp(inner));
    });

    await refuseWriters(hostPaths, await foreign.containers(undefined, signal), path);
    await whileThereIsRoom(work, 'the copy', (inner) => copy.finish(inner));
    if ((await hostPaths.resolve(source)).inode !== inode)
      throw new SkepError('ResourceConflict', `${source} was replaced during the copy`, {
        hint: 'run the command again',
      });
    await files.flush(directory, signal);
  });
}

/** Makes a live pass for each request, until the client has stopped the containers. */
async function untilStopped(work: Work, socket: Socket, pass?: () => Promise<void>): Promise<void> {
  let requests = 0;
  for await (const _request of dataOf(incoming(socket, 'the client', work.cell.clock, clientDeadlineMs))) {
    await pass?.();
    work.report(caughtUpText(++requests));
  }
}

/** The engine offers a container's own files only as an archive, so there are no live passes. */
async function importFromContainer(
  work: Work,
  socket: Socket,
  { set, project, source, container: id = '' }: AskOf<'importProject'>,
): Promise<void> {
  const { cell, files, signal } = work;
  const { foreign, members } = await openProject(cell, project, signal);
  const name = members.find((member) => member.id === id)?.name;
  if (name === undefined)
    throw new SkepError('ResourceNotFound', `Compose project ${project} has no container ${id.slice(0, 12)}`);

  await fillSet(work, set, async (directory) => {
    await untilStopped(work, socket);
    const before = (await foreign.inspect(id, signal))?.State;

    work.report(`copying ${source}`);
    await whileThereIsRoom(work, 'the copy', async (inner) =>
      files.unpack(directory, await foreign.readDirectory(id, source, inner), inner),
    );
    const after = (await foreign.inspect(id, signal))?.State;
    if (after?.Running !== false || after.FinishedAt !== before?.FinishedAt)
      throw new SkepError('ResourceConflict', `container ${name} was running while ${source} was copied`, {
        hint: 'disable whatever restarts it, and run the command again',
      });

    const { remappedTo } = cell.engine.status;
    if (remappedTo !== undefined) await files.shiftOwners(directory, remappedTo, signal);
    await files.flush(directory, signal);
  });
}

/** Allows what the project mounts. Any other path, such as a parent in `bindsAsVolumes`, needs `cell.allowFolders`. */
async function resolveSource(host: HostPaths, members: readonly EngineContainer[], source: string) {
  const isMounted = members
    .flatMap(({ mounts, readOnlyMounts }) => [...mounts, ...readOnlyMounts])
    .some(
      (mount) => mount.source === source && (mount.volume === undefined || isAnonymousVolume(mount.volume)),
    );
  const { path, inode } = await host.resolve(isMounted ? source : await resolveImport(host, source));

  if ((await host.allowed()).own.some((own) => isWithin(own, path) || isWithin(path, own)))
    throw new SkepError(
      'InvalidRequest',
      `${source} cannot be copied, because it overlaps with Skep's own files`,
    );
  if (!(await host.describe(path)).kind.endsWith('directory'))
    throw new SkepError('ResourceNotFound', `${source} on the host is missing or is not a directory`, {
      hint: 'if the project directory has moved, run "docker compose up -d" in its new location first',
    });
  return { path, inode };
}

/** Ignores mounts of a parent directory, which tools such as Dockge use to manage all projects. */
async function refuseWriters(
  host: HostPaths,
  running: readonly EngineContainer[],
  path: string,
): Promise<void> {
  for (const { name, mounts } of running)
    for (const { source } of mounts) {
      const real = await host.resolve(source).catch(() => ({ path: source }));
      if (isWithin(real.path, path))
        throw new SkepError(
          'InvalidStateTransition',
          `container ${name} can write to ${path}, so the copy would miss its writes`,
          {
            hint: `stop it on that host first: docker stop ${shellWord(name)}`,
          },
        );
    }
}
