/** The decisions about standby copies: where one goes, when it is due, and how a refresh changes the record. */
import type { Volume } from '../../model/volume.ts';
import type { StandbySetting } from '../../model/volume-standby.ts';

/** The volume with this setting. `false` gives the copy up. The result is the same object when nothing changes. */
export function withStandby(volume: Volume, setting: StandbySetting | false, now: number): Volume {
  const { standby, job, sets } = volume;
  if (setting === false) {
    if (!standby) return volume;
    const idle =
      job?.kind === 'move' ? {} : { spares: undefined, job: job?.kind === 'copy' ? undefined : job };
    return { ...volume, ...idle, standby: false, sets: sets.filter(({ kind }) => kind !== 'standby') };
  }
  const { everyMs, pauseLimitMs, cell } = setting;
  if (!standby) return { ...volume, standby: { ...setting, since: now } };
  if (standby.everyMs === everyMs && standby.pauseLimitMs === pauseLimitMs && standby.cell === cell)
    return volume;
  return { ...volume, standby: { ...standby, everyMs, pauseLimitMs, cell, failed: undefined } };
}
