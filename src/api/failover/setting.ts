/** Applies the failover setting to a volume record, and describes it. */

import { exactSpan } from '../../base/core/words.ts';
import type { Volume } from '../../model/volume.ts';
import { allowsMirror, disarmed, type FailoverSetting, isLossless } from '../../model/volume-failover.ts';
import { newMirror } from '../../model/volume-mirror.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { withStandby } from '../volumes/standby.ts';

/** Returns the same object if nothing changes. Disabling failover keeps the standby copy. */
export function withFailover(
  volume: Volume,
  setting: FailoverSetting | false,
  now: number,
  isDatabase = false,
): Volume {
  const { failover, mirror, ...rest } = volume;
  if (setting === false) return failover === undefined ? volume : rest;
  if (failover?.maxLossMs === setting.maxLossMs && failover.mirror === setting.mirror) return volume;

  const copied = volume.standby ? volume : withStandby(volume, standbySettingSchema.parse({}), now);
  const kept = allowsMirror(setting)
    ? (mirror ?? (isDatabase || isLossless(setting) ? newMirror : undefined))
    : undefined;
  if ((kept ?? mirror) !== undefined) return { ...copied, failover: disarmed(setting), mirror: kept };
  return { ...copied, failover: { ...disarmed(setting), pair: failover?.pair, attempt: failover?.attempt } };
}

export function failoverText(setting: FailoverSetting | false | undefined, isMirrored = false): string {
  if (!setting) return 'off';
  const loss =
    isMirrored || isLossless(setting)
      ? 'no confirmed commits'
      : `at most ${exactSpan(setting.maxLossMs)} of writes`;
  return `automatic, losing ${loss}${setting.mirror === false ? ', without a mirror' : ''}`;
}
