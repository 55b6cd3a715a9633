/** Estimates the container pauses for the standby copies that a plan enables or changes. */

import { standbySettingSchema } from '../../model/volume-standby.ts';
import { volumeText } from '../../model/volume-use.ts';
import { withStandby } from '../../rules/standby.ts';
import { type PauseOutlook, pauseOutlook } from '../../rules/standby-pause.ts';
import { pauseFacts } from '../volumes/pause-facts.ts';
import { togetherWith } from '../volumes/targets.ts';
import { commonPauseOutlook } from './common-pause.ts';
import { withVolumeFailover } from './failover.ts';
import type { Prepared } from './prepare.ts';
import { recordsOf, type VolumeChange } from './volumes.ts';

/** Adds estimates to the plan's volumes, and a warning with possible fixes for each pause that may exceed its limit. */
export function withPauses(
  prepared: Prepared,
  mirrored: ReadonlyMap<string, unknown>,
): { volumes: VolumeChange[]; warnings: string[] } {
  const warnings: string[] = [];
  const volumes = prepared.volumes.map((change) => {
    if (mirrored.has(change.name)) return change;

    const own = outlookOf(prepared, change);
    const common = own && commonPauseOutlook(prepared, change.name, (name) => mirrored.has(name));
    const { text, advice } = common ?? own ?? {};
    if (advice !== undefined)
      warnings.push(
        `syncing the standby copy of volume ${change.name} may require pausing containers for longer than the limit allows. Try: ${advice.hint}`,
      );
    return text === undefined ? change : { ...change, pause: `Each sync pauses the containers. ${text}` };
  });
  return { volumes, warnings };
}

/** For per-instance volumes, the estimate uses the largest. */
function outlookOf(
  { state, target, switches }: Prepared,
  { name, action, adopts = [] }: VolumeChange,
): PauseOutlook | undefined {
  const entry = withVolumeFailover(state, target).volumes.find((one) => one.name === name);
  const isImplied = entry?.failover && !recordsOf(state, target, name).some(({ standby }) => standby);
  const resumed = switches.has(name) ? recordsOf(state, target, name)[0]?.standby : undefined;
  const standby = entry?.standby ?? resumed ?? (isImplied && standbySettingSchema.parse({}));
  if (!standby || action === 'leave') return undefined;
  const { pauseLimitMs: limitMs } = standby;
  const records = recordsOf(state, target, name).sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0));
  const [volume] = records;
  if (volume === undefined) {
    const sizes = adopts.flatMap((one) => one.volume.bytes ?? []);
    const bytes = sizes.length === 0 ? undefined : Math.max(...sizes);
    return pauseOutlook({
      volume: volumeText({ domain: target.name, name }),
      limitMs,
      bytes,
      isInFile: true,
    });
  }
  if (!resumed && records.every((one) => withStandby(one, standby, 0) === one)) return undefined;
  return pauseOutlook({ ...pauseFacts(state, togetherWith(state, volume), limitMs), isInFile: true });
}
