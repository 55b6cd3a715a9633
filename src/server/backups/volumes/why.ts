/** Adds a note to the `why` response if an instance has been crashing since its volume was restored. */

import type { Why } from '../../../api/status/why-shapes.ts';
import { hasCrashedSince } from '../../../model/crash-time.ts';
import { volumesOf } from '../../../model/volume-use.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { crashAfterRestoreAdvice } from '../../../wording/volumes/backup-text.ts';
import { writersOf } from './repository.ts';

/** An instance that has been running this long is considered recovered. */
const steadyMs = 60_000;

export function withRestores(
  state: ClusterState,
  instances: Why['instances'],
  now: number,
): Why['instances'] {
  return instances.map((instance) => {
    const { actual } = instance;
    const isCrashing = actual.crashCount > 0 && (actual.state !== 'RUNNING' || now - actual.since < steadyMs);
    const lrp = isCrashing ? lrpOf(state, actual) : undefined;
    if (lrp === undefined) return instance;

    const [found] = volumesOf(lrp, actual).flatMap((use) => {
      const volume = volumeOf(state, use);
      if (volume?.restored === undefined || !hasCrashedSince(actual, volume.restored.at)) return [];
      return crashAfterRestoreAdvice(volume, lrp.guid, writersOf(state, volume), now) ?? [];
    });
    if (found === undefined) return instance;
    const hint = [...found.ways, ...(instance.hint === undefined ? [] : [instance.hint])].join('\n');
    return { ...instance, summary: `${instance.summary}\n${found.text}`, ...(hint !== '' && { hint }) };
  });
}
