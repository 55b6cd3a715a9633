/** Runs a deployment's PostgreSQL upgrades on the test copy, to measure their downtime. */

import { upgradedPostgresSchema } from '../../api/volumes/postgres-answers.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { spanOf } from '../../base/core/words.ts';
import { upgradeText } from '../../model/postgres-upgrade.ts';
import type { CopiedVolume, Rehearsal, RehearsedService } from '../../model/rehearsal.ts';
import { switchData } from '../../model/volume.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { decodeRecord, latestState, put } from '../write.ts';
import { namesOf } from './plan.ts';
import { changeRehearsal } from './records.ts';

export async function upgradeCopies(context: ApiContext, call: Call, rehearsal: Rehearsal): Promise<void> {
  for (const copied of rehearsal.volumes)
    if (copied.upgrade !== undefined && copied.upgrade.tookMs === undefined)
      await upgradeCopy(context, call, rehearsal, copied, copied.upgrade);
}

async function upgradeCopy(
  context: ApiContext,
  call: Call,
  rehearsal: Rehearsal,
  { id: volumeId, name }: CopiedVolume,
  upgrade: NonNullable<CopiedVolume['upgrade']>,
): Promise<void> {
  const { clock, rng } = context;
  const volume = volumeOf(await latestState(context, call.signal), { domain: rehearsal.name, name });
  const changed = new SkepError(
    'ResourceConflict',
    `the test copy of volume ${name} was modified concurrently`,
  );
  if (volume?.id !== volumeId || volume.home === undefined) throw changed;

  const { home: cellId, domain, epoch } = volume;
  const set = { id: randomName(rng), volumeId, domain, name, epoch };
  const withFields = (stored: Rehearsal, fields: Partial<CopiedVolume>): Rehearsal => ({
    ...stored,
    volumes: stored.volumes.map((one) => (one.id === volumeId ? { ...one, ...fields } : one)),
  });
  await changeRehearsal(context, call, rehearsal, (stored) => {
    const { set: id } = stored.volumes.find((one) => one.id === volumeId) ?? {};
    const discard = { v: 1, cellId, volumeId, isCopy: true, at: clock.now() } as const;
    return {
      next: withFields(stored, { set: set.id }),
      puts: id === undefined ? [] : [put(discardKey(cellId, id), { ...discard, id })],
    };
  });

  const startedAt = clock.monotonic();
  const ask = { action: 'upgradePostgres', volume: namesOf(volume), upgrade, set } as const;
  await askAboutBackups({ context, signal: call.signal }, cellId, ask, upgradedPostgresSchema);
  const tookMs = Math.round(clock.monotonic() - startedAt);

  await changeRehearsal(
    context,
    call,
    rehearsal,
    (stored, [record]) => {
      const own = decodeRecord('volume', record);
      if (own?.data !== volume.data) throw changed;
      return {
        next: withFields(stored, { set: undefined, upgrade: { ...upgrade, tookMs } }),
        puts: [put(volumeKey(own), switchData(own, { id: set.id, cellId }, clock.now()))],
      };
    },
    [volumeKey(volume)],
  );
}

/** The time for the upgrade, and for the new version to start. */
export const downtimeTexts = ({ volumes }: Rehearsal, services: readonly RehearsedService[]): string[] =>
  volumes.flatMap(({ upgrade }) => {
    if (upgrade?.tookMs === undefined) return [];
    const startMs = services.find(({ of }) => of === upgrade.service)?.tookMs ?? 0;
    return `upgrading ${upgrade.service} from ${upgradeText(upgrade)} took ${spanOf(upgrade.tookMs + startMs)}, so expect about that much downtime`;
  });
