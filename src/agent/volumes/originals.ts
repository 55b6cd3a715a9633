/** Keeps an original Compose container and its replacement from writing to the same data. */

import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import { volumeNotesMax } from '../../model/volume-disk.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Container, ContainerMount } from '../core/container.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';
import { isOriginal, sharesData } from './core/originals.ts';
import { MountWait } from './mount-wait.ts';

export type RunningOriginals = NonNullable<CellPresence['runningOriginals']>;

/** The bind mounts that a container can write to, with links resolved. */
async function bindsOf({ hostPaths }: CellParts, { mounts }: EngineContainer): Promise<string[]> {
  const binds = mounts.filter(
    ({ volume, target }) => volume === undefined && !target.startsWith('/run/secrets/'),
  );
  const resolved = async (path: string) =>
    (await hostPaths?.resolve(path).catch(() => undefined))?.path ?? path;
  return await Promise.all(binds.map(({ source }) => resolved(source)));
}

/** Throws `MountWait` while an original container of the application writes to one of these mounts. */
export async function requireNoOriginal(
  cell: CellParts,
  assigned: AssignedVolumes,
  { domain, mounts }: { readonly domain: string; readonly mounts: readonly ContainerMount[] },
  signal: AbortSignal,
): Promise<void> {
  const written = mounts.flatMap((mount) =>
    mount.kind === 'folder' && !mount.isReadOnly ? mount.source : [],
  );
  if (written.length === 0 || !assigned.originals?.some(({ project }) => project === domain)) return;

  for (const container of (await cell.foreign?.containers(domain, signal)) ?? []) {
    if (!container.isRunning || container.isPaused || !isOriginal(assigned, container)) continue;
    const shared = (await bindsOf(cell, container)).find((bind) =>
      written.some((path) => sharesData(bind, path)),
    );
    if (shared !== undefined)
      throw new MountWait(
        `${shared} is in use by the original container ${container.name}. Stop it, or run: skep up --take-over`,
      );
  }
}

/** The adopted Docker volumes and bind mounts that an application's running containers write to. */
async function liveData(cell: CellParts, own: readonly Container[], listed: readonly EngineContainer[]) {
  const sets = own.flatMap(({ identity }) => identity.volumes ?? []).filter(({ isReadOnly }) => !isReadOnly);
  const labels = await Promise.all(sets.map(({ setId }) => cell.volumes.folders.read(setId)));
  const containers = listed.filter(({ id }) => own.some((container) => container.id === id));
  return {
    volumes: labels.flatMap((label) => label?.docker?.name ?? []),
    binds: (await Promise.all(containers.map((container) => bindsOf(cell, container)))).flat(),
  };
}

/**
 * Lists the originals that are running, and freezes those that have opened live data. A second database that shuts
 * down gracefully writes its outdated state over the first one's.
 */
export async function checkOriginals(
  cell: CellParts & { readonly foreign: Foreign },
  assigned: AssignedVolumes,
  running: readonly Container[],
  listed: readonly EngineContainer[],
): Promise<RunningOriginals> {
  const found: RunningOriginals = [];
  for (const container of listed) {
    const { id, name, composeProject: project, composeService: service = '' } = container;
    if (project === undefined) continue;

    const isRecorded = isOriginal(assigned, container);
    const own = running.filter(({ identity }) => identity.domain === project);
    const live = await liveData(cell, own, listed);
    const binds = isRecorded ? await bindsOf(cell, container) : [];
    const isOnLiveData =
      container.mounts.some(({ volume = '' }) => live.volumes.includes(volume)) ||
      binds.some((bind) => live.binds.some((path) => sharesData(bind, path)));

    let isFrozen = container.isPaused === true;
    if (isOnLiveData && !isFrozen)
      isFrozen = await cell.foreign.freeze(id, cell.signal).then(
        () => true,
        (error: unknown) => {
          cell.log.warn('original.freeze_failed', { container: name, reason: messageOf(error) });
          return false;
        },
      );
    if (isRecorded || isOnLiveData) found.push({ project, service, container: name, isOnLiveData, isFrozen });
  }
  return found.toSorted((a, b) => Number(b.isOnLiveData) - Number(a.isOnLiveData)).slice(0, volumeNotesMax);
}
