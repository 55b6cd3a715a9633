/** Warns before a command gives anything other than PostgreSQL write access to a mirrored volume. */

import { posix } from 'node:path';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Mount } from '../../model/mount.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import { findLrp } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';
import { confirmSideEffect } from '../session/prompt.ts';

interface TaskMounts {
  /** The service whose application and mounts the task inherits. */
  readonly like?: string | undefined;
  readonly domain?: string | undefined;
  /** These replace inherited mounts at the same path. */
  readonly mounts?: readonly Mount[] | null | undefined;
}

async function listMirrored(cli: Cli): Promise<VolumeView[]> {
  const { rows } = await cli.client
    .call('listVolumes', { query: {} }, { signal: cli.signal })
    .catch((error: unknown) => {
      // The server's version has no volumes.
      if (error instanceof SkepError && error.code === 'ResourceNotFound') return { rows: [] };
      throw error;
    });
  return rows.filter(({ mirror }) => mirror?.followers.length);
}

const writablePaths = ({ users }: VolumeView, service: string | undefined): string[] =>
  users.flatMap(({ kind, guid, readOnly, path }) =>
    kind === 'lrp' && guid === service && !readOnly ? path : [],
  );

/** The mirrored volumes that a task would mount for writing. */
async function writtenMirrors(cli: Cli, task: TaskMounts): Promise<VolumeView[]> {
  const mounts = task.mounts ?? [];
  const written = mounts.flatMap((mount) => (mount.kind === 'volume' && !mount.readOnly ? mount.volume : []));
  const mirrored = task.like === undefined && written.length === 0 ? [] : await listMirrored(cli);
  if (mirrored.length === 0) return [];

  const service = task.like === undefined ? undefined : (await findLrp(cli, task.like)).desired;
  const domain = service?.domain ?? task.domain ?? 'default';
  const isWritten = (volume: VolumeView): boolean =>
    (volume.domain === domain && written.includes(volume.name)) ||
    writablePaths(volume, service?.guid).some((path) => mounts.every((mount) => mount.path !== path));
  return mirrored.filter(isWritten);
}

/** One warning for each mirror that a task would discard. */
export async function taskMirrorWarnings(cli: Cli, task: TaskMounts, cause: string): Promise<string[]> {
  return (await writtenMirrors(cli, task)).flatMap((volume) => rebuildWarnings(volume, cause));
}

export async function confirmTaskMounts(
  cli: Cli,
  task: TaskMounts,
  kind: 'task' | 'schedule',
): Promise<void> {
  const [cause, instead] = kind === 'task' ? ['this task', "'skep exec'"] : ['each run', '--in'];
  for (const volume of await writtenMirrors(cli, task)) {
    const given = task.mounts?.find((mount) => mount.kind === 'volume' && mount.volume === volume.name);
    const { path = 'PATH' } = given ?? volume.users.find(({ readOnly }) => !readOnly) ?? {};
    const advice = `To keep it, use ${instead}, or mount the volume read-only with -v ${shellWord(`${volume.name}:${path}:ro`)}`;
    for (const warning of rebuildWarnings(volume, cause))
      await confirmSideEffect(cli, `${warning}. ${advice}`, { plan: cli.endAtQuestion !== undefined });
  }
}

export async function confirmCopyInto(cli: Cli, service: string, destination: string): Promise<void> {
  const target = posix.resolve('/', destination);
  const volume = (await listMirrored(cli)).find((volume) =>
    writablePaths(volume, service).some((path) => isWithin(target, posix.resolve(path))),
  );
  for (const warning of rebuildWarnings(volume, 'this copy'))
    await confirmSideEffect(cli, `${warning}. To keep it, copy to a path outside the volume, such as /tmp.`, {
      plan: cli.endAtQuestion !== undefined,
    });
}
