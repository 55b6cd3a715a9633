/** Applies the failover setting to a volume record, and describes it. */
import { exactSpan } from '../../base/core/words.ts';
import type { Volume } from '../../model/volume.ts';
import { disarmed, type FailoverSetting } from '../../model/volume-failover.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { withStandby } from '../volumes/standby.ts';

/** Returns the same object if nothing changes. Disabling failover keeps the standby copy. */
export function withFailover(volume: Volume, setting: FailoverSetting | false, now: number): Volume {
  const { failover, ...rest } = volume;
  if (setting === false) return failover === undefined ? volume : rest;
  if (failover?.maxLossMs === setting.maxLossMs && failover.mirror === setting.mirror) return volume;

  const copied = volume.standby ? volume : withStandby(volume, standbySettingSchema.parse({}), now);
  return { ...copied, failover: { ...disarmed(setting), pair: failover?.pair, attempt: failover?.attempt } };
}

export const failoverText = (setting: FailoverSetting | false | undefined): string =>
  setting ? `automatic, losing at most ${exactSpan(setting.maxLossMs)} of writes` : 'off';
