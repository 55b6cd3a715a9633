/** Estimates the pause that an application's periodically copied volumes on one host would share. */

import { someOf } from '../../base/core/text.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { type PauseOutlook, pauseOutlook } from '../../rules/standby-pause.ts';
import { pauseFacts } from '../volumes/pause-facts.ts';
import { servicesMounting, withVolumeFailover } from './failover.ts';
import type { Prepared } from './prepare.ts';
import { recordsOf } from './volumes.ts';

function copiedVolumes({ state, target, volumes }: Prepared, isMirrored: (name: string) => boolean) {
  return withVolumeFailover(state, target).volumes.flatMap(({ name, failover, standby }) => {
    const [record] = recordsOf(state, target, name);
    const isSpread = servicesMounting(target, name).some(
      (lrp) => lrp.instances > 1 && volumeMounts(lrp).every(({ each }) => each),
    );
    if (!(failover ?? record?.failover) || isMirrored(name) || isSpread) return [];

    const { pauseLimitMs, cell } = standby || record?.standby || standbySettingSchema.parse({});
    const bytes = record?.bytes ?? volumes.find((one) => one.name === name)?.adopts?.[0]?.volume.bytes;
    return { name, record, home: record?.home, pauseLimitMs, cell, bytes };
  });
}

/** Undefined if the volume would sync alone. New volumes are expected to join the others. */
export function commonPauseOutlook(
  prepared: Prepared,
  name: string,
  isMirrored: (name: string) => boolean,
): PauseOutlook | undefined {
  const all = copiedVolumes(prepared, isMirrored);
  const own = all.find((one) => one.name === name);
  const usualHome = all.find(({ home }) => home !== undefined)?.home;
  const group = all.filter(
    ({ home = usualHome, cell }) => home === (own?.home ?? usualHome) && cell === own?.cell,
  );
  if (own === undefined || group.length < 2) return undefined;

  const limitMs = Math.min(...group.map(({ pauseLimitMs }) => pauseLimitMs));
  const sizes = group.flatMap(({ bytes }) => bytes ?? []);
  const [first, ...others] = group.flatMap(({ record }) => record ?? []);
  // The last pause is only representative if all the volumes shared it.
  const wasShared = new Set(group.map(({ record }) => (record?.standby || undefined)?.pause?.at)).size === 1;
  const outlook = pauseOutlook({
    volume: volumeText({ domain: prepared.target.name, name }),
    ...(first && pauseFacts(prepared.state, [first, ...others], limitMs)),
    ...(!wasShared && { pause: undefined }),
    limitMs,
    bytes: sizes.length === 0 ? undefined : sizes.reduce((sum, bytes) => sum + bytes),
    isInFile: true,
    hasFailover: true,
  });

  const names = group.filter((one) => one !== own).map((one) => one.name);
  const fallback = outlook.advice
    ? ' If it does, volumes that are not mounted together sync separately.'
    : '';
  return { ...outlook, text: `The pause is shared with ${someOf(names, 3)}. ${outlook.text}${fallback}` };
}
