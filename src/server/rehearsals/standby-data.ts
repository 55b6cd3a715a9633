/** Brings the data for a failover drill to the standby host, without changing a standby copy or a follower. */

import { z } from 'zod';
import type { AskOf } from '../../api/volumes/backup-asks.ts';
import { wayText } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { secondsText } from '../../rules/standby.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { homeWithData } from '../backups/volumes/repository.ts';
import type { ApiContext, Call } from '../context.ts';
import { poolFixFor } from '../mounts/pool-fix.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { checkCopy } from '../volumes/check-copy.ts';
import { withTransfer } from '../volumes/transfer.ts';
import { DrillInterrupted, requireStandbyCopy } from './failover-drill.ts';

interface Clone {
  /** The live volume. */
  readonly volume: Volume;
  readonly set: AskOf<'completeSet'>['set'];
}

/** A sync reused a standby copy's directory while it was being cloned. */
export class CopyReplaced extends DrillInterrupted {
  constructor({ replica }: ApiContext, host: CellId) {
    const fix = poolFixFor(replica.state, host);
    super(
      `syncs replace the standby copies faster than they can be cloned; sync less often${fix ? `, or ${wayText(fix)}` : ''}`,
    );
  }
}

/** The records are read at one moment, so a recovery group's clones come from the same sync. */
export async function cloneStandbyCopies(
  context: ApiContext,
  call: Call,
  host: CellId,
  clones: readonly Clone[],
): Promise<void> {
  const sources = clones.map((one) => ({ ...one, copy: requireStandbyCopy(one.volume) }));
  if (sources.some(({ copy }) => copy.cellId !== host))
    throw new DrillInterrupted(`${host} is no longer the standby host`);

  try {
    for (const { volume, copy } of sources) {
      const damage = await checkCopy(context, call, volume, copy);
      if (damage !== undefined)
        throw new SkepError(
          'InvalidStateTransition',
          `the standby copy of ${volumeText(volume)} is damaged: ${damage}`,
        );
    }

    const copies = sources.map(({ volume, copy, set }) => ({
      source: { volumeId: volume.id, setId: copy.id },
      set,
    }));
    await askAboutBackups(
      { context, signal: call.signal },
      host,
      { action: 'cloneCopies', copies },
      z.unknown(),
    );
  } catch (error) {
    const areListed = sources.every(({ volume, copy }) =>
      volumeOf(context.replica.state, volume)?.sets.some(({ id }) => id === copy.id),
    );
    throw areListed ? error : new CopyReplaced(context, host);
  }
}

/** Copies a mirrored database the way a sync would. Returns the length of the pause. */
export async function copyPrimary(
  context: ApiContext,
  { signal }: Call,
  to: CellId,
  { volume, set }: Clone,
  pauseLimitMs: number,
): Promise<number> {
  // The rehearsal tracks the new set, so the live volume's record stays as it is.
  const job = {
    context,
    signal,
    volumes: [volume] as const,
    save: async () => undefined,
    progress: () => undefined,
  };
  const route = {
    from: homeWithData(context.replica.state, volume),
    to,
    images: [],
    maySnapshot: true,
    into: [set],
  };

  const result = await withTransfer(job, route, async (transfer) => {
    await transfer.live();
    return await transfer.last(pauseLimitMs);
  });
  if ('setOf' in result) return result.pausedMs;

  const fix = poolFixFor(context.replica.state, route.from);
  throw new DrillInterrupted(
    `copying ${volumeText(volume)} needs a pause of more than ${secondsText(pauseLimitMs)}; increase --pause-limit, or choose a time with fewer writes${fix ? `, or ${wayText(fix)}` : ''}`,
  );
}
