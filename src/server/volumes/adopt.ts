/** Turns existing Docker volumes into Skep volumes. */

import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import { foundText } from '../../wording/applications/adoption.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

const adoptDeadlineMs = 30_000;

export function recordOf(
  { name, cellId, volume }: Adoption,
  domain: string,
  set: { readonly id: string; readonly volumeId: string },
  now: number,
  isExclusive = false,
): Volume {
  const adopted = { name: volume.name, cellId, set: set.id, ...(isExclusive && { isExclusive }) };
  const place = { home: cellId, epoch: 1, data: set.id, sets: [], bytes: volume.bytes, adopted };
  return { v: 1, domain, name, id: set.volumeId, ...place, createdAt: now };
}

/**
 * Adopts Docker volumes: the cell makes a set of each, and then the record is written. If the server dies in between,
 * the next try finds that set.
 */
export async function adoptVolumes(
  context: ApiContext,
  call: Call,
  domain: string,
  adoptions: readonly Adoption[],
): Promise<void> {
  const draw = (): string => randomName(context.rng);
  const isExclusive = isUpgraded(context.replica.state);
  for (const adoption of adoptions) {
    const { name, cellId, volume } = adoption;
    const requested = { id: draw(), volumeId: draw(), domain, name };
    const params = { volume: volume.name, set: requested };
    const set = await askCell(context, cellId, 'adoptVolume', params, call.signal, adoptDeadlineMs);

    const key = volumeKey(requested);
    const subject = volumeText(requested);
    await write(context, call, [key, discardKey(cellId, set.id)], ([record, discard]) => {
      const before = decodeRecord('volume', record);
      if (before?.data === set.id) return { result: undefined };
      if (discard !== undefined || volumeText(set) !== subject || (before && before.isNew !== true))
        throw new SkepError(
          'ResourceConflict',
          `volume ${subject} was modified concurrently, so it was not adopted`,
          {
            hint: 'run the command again',
          },
        );

      const { standby, backup } = before ?? {};
      const next = { ...recordOf(adoption, domain, set, context.clock.now(), isExclusive), standby, backup };
      const message = `adopted Docker volume ${volume.bytes === undefined ? `${volume.name} on ${cellId}` : foundText(adoption)}`;
      const line = putEvent(context, call, { type: 'volume.created', subject, message, cellId });
      return { puts: [put(key, next), line], result: undefined };
    });
  }
}
