/** Presents bind-mounted directories as volumes, so that they get the same passes, pauses and fallbacks. */

import { errnoOf } from '../../../base/core/errno.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { withParts } from '../../../base/core/with-parts.ts';
import type { Container } from '../../runtime.ts';
import type { CellVolumes } from '../cell-volumes.ts';
import type { BindDirectories, VolumeFiles } from './ports.ts';
import type { Work } from './work.ts';

export interface BoundDirectory {
  readonly id: string;
  readonly path: string;
  /** False if parts of it are excluded. Only restic skips them, and they may be huge or unreadable. */
  readonly isWhole: boolean;
}

/** @param writers the services and tasks to pause */
export function asVolumes(
  work: Work,
  binds: BindDirectories,
  directories: readonly BoundDirectory[],
  writers: readonly string[],
): Work {
  const { volumes } = work.cell;
  const withId = (id: string) => directories.find((directory) => directory.id === id);
  const pathOf = (id: string): string => withId(id)?.path ?? volumes.folders.pathOf(id);
  const isWhole = directories.every((directory) => directory.isWhole);

  const folders = withParts(volumes.folders, {
    pathOf,
    async copyInPasses(from, to) {
      if (!isWhole) throw new SkepError('InvalidConfig', 'a local copy would include the excluded paths');
      return binds.copyInPasses(pathOf(from), pathOf(to));
    },
  });
  const files: VolumeFiles = {
    ...work.files,
    count: async (path, signal) =>
      isWhole ? await work.files.count(path, signal) : { entries: 0, diskBytes: 0 },
    // Under systemd, the agent cannot change ctimes in /home.
    markWritten: (path, since, signal) =>
      work.files.markWritten(path, since, signal).catch((error: unknown) => {
        if (signal.aborted || (isWhole && errnoOf(error) !== 'EROFS')) throw error;
      }),
  };
  const parts = {
    folders,
    dataPath: async ({ data }: { data: string }) => pathOf(data),
    canSnapshot: async () => false,
    poolFix: async () => undefined,
    ...pausing(volumes, writers),
  };
  return { ...work, files, cell: withParts(work.cell, { volumes: withParts(volumes, parts) }) };
}

function pausing(
  volumes: CellVolumes,
  writers: readonly string[],
): Pick<CellVolumes, 'isInUse' | 'whilePaused'> {
  const running = (signal: AbortSignal) => volumes.running(({ guid }) => writers.includes(guid), signal);

  // No lock keeps a container from starting on a bind mount.
  async function refuseNewWriters(paused: readonly Container[], signal: AbortSignal): Promise<void> {
    if ((await running(signal)).some(({ id }) => !paused.some((container) => container.id === id)))
      throw new SkepError('ResourceConflict', 'a container started while the directory was being read');
  }

  return {
    isInUse: async (_ids, signal) => (await running(signal)).length > 0,
    async whilePaused(_ids, limit, use) {
      const { signal } = limit;
      // The locks of their volumes keep this pause from colliding with a sync.
      const mounted = (await running(signal)).flatMap(({ identity }) => identity.volumes ?? []);
      const checked: typeof use = async (within, containers) => {
        const result = await use(within, containers);
        await refuseNewWriters(containers, within);
        return result;
      };
      return await volumes.leases.alone(
        mounted.map(({ volumeId }) => volumeId),
        signal,
        () => volumes.pauses.during(() => running(signal), limit, checked),
      );
    },
  };
}
