/** Catches an exclusion that was written as a path in the container, and so would match nothing in the volume. */

import { z } from 'zod';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { containersMounting, usersOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call } from '../../context.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';

const lookDeadlineMs = 10_000;

export async function refuseContainerPaths(
  context: ApiContext,
  volume: Volume,
  patterns: readonly string[],
  call: Call,
): Promise<void> {
  const { state } = context.replica;
  const mounts = usersOf(state, volume).flatMap(({ guid }) => {
    const lrp = state.desired.get(guid as ProcessGuid)?.value;
    return lrp === undefined ? [] : containersMounting(lrp, volume).map(({ mount }) => mount);
  });

  for (const pattern of patterns) {
    const mount = mounts.find(({ path }) => isWithin(pattern, path));
    if (mount === undefined || (await hasPath(context, volume, mount.path, call))) continue;

    const meant = `${mount.subpath === undefined ? '' : `/${mount.subpath}`}${pattern.slice(mount.path.length)}`;
    throw new SkepError(
      'InvalidRequest',
      `${pattern} would exclude nothing: paths start at the root of the volume, which is mounted at ${mount.path}`,
      {
        field: 'exclude',
        hint: meant === '' ? 'to exclude the whole volume, use --off' : `use --exclude ${shellWord(meant)}`,
      },
    );
  }
}

/** A volume that is mounted at /data may well have a /data of its own. */
async function hasPath(context: ApiContext, { id, data, home, isNew }: Volume, path: string, call: Call) {
  if (home === undefined || isNew === true) return false;
  const ask = { action: 'listFiles', source: { volumeId: id, setId: data }, path } as const;
  const late = () => new SkepError('Timeout', `host ${home} did not respond`);
  try {
    await withDeadline(context.clock, lookDeadlineMs, call.signal, late, (signal) =>
      askAboutBackups({ context, signal }, home, ask, z.unknown()),
    );
    return true;
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return false;
    throw error;
  }
}
