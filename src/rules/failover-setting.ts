/** Applies the failover setting to a volume record, and describes it. */

import { exactSpan } from '../base/core/words.ts';
import type { Volume } from '../model/volume.ts';
import { allowsMirror, disarmed, type FailoverSetting, isLossless } from '../model/volume-failover.ts';
import { standbySettingSchema } from '../model/volume-standby.ts';
import { withMirror } from './mirror-fallback.ts';
import { withStandby } from './standby.ts';

/** Returns the same object if nothing changes. Disabling failover keeps the standby copy. */
export function withFailover(volume: Volume, setting: FailoverSetting | false, now: number): Volume {
  const { failover, mirror, fallback, ...rest } = volume;
  if (setting === false) return failover === undefined ? volume : rest;
  if (failover?.maxLossMs === setting.maxLossMs && failover.mirror === setting.mirror) return volume;

  const copied = volume.standby ? volume : withStandby(volume, standbySettingSchema.parse({}), now);
  const next = { ...copied, failover: disarmed(setting) };
  if (mirror !== undefined) return allowsMirror(setting) ? next : { ...next, mirror: undefined };
  if (isLossless(setting)) return withMirror(next);

  return {
    ...next,
    failover: {
      ...next.failover,
      pair: failover?.pair,
      attempt: failover?.attempt,
      cannotFence: failover?.cannotFence,
    },
    fallback: allowsMirror(setting) ? fallback : undefined,
  };
}

export function failoverText(setting: FailoverSetting | false | undefined, isMirrored = false): string {
  if (!setting) return 'off';
  const loss =
    isMirrored || isLossless(setting)
      ? 'no confirmed commits'
      : `at most ${exactSpan(setting.maxLossMs)} of writes`;
  const choice = setting.mirror ? ', with a mirror for PostgreSQL' : ', without a mirror';
  return `automatic, losing ${loss}${setting.mirror === undefined ? '' : choice}`;
}
