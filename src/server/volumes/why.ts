/** Volume details for `skep why`. */

import { atText } from '../../api/moments.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import { advice } from '../../base/core/advice.ts';
import type { Refusal } from '../../model/actual-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeIdOf, volumesOf, volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { mirrorText } from '../../wording/mirror/text.ts';
import { waitAdvice } from '../outages/progress.ts';
import { waysNow } from './problems.ts';

/** Describes how volumes restrict the LRP's placement. Empty if they do not. */
export function homesText(state: ClusterState, guid: string): string {
  const lrp = state.desired.get(guid as ProcessGuid)?.value;
  const uses = lrp === undefined || lrp.removedAt !== undefined ? [] : volumesOf(lrp);
  const shared = uses.filter(({ mount }) => mount.each !== true).flatMap((use) => volumeOf(state, use) ?? []);
  const homed = shared.find(({ home }) => home !== undefined);
  if (homed !== undefined && isMirrored(homed))
    return `volume ${volumeText(homed)} has its ${mirrorText(homed)}`;
  if (homed !== undefined) {
    const copy = standbyCopyOf(homed);
    const none = homed.standby ? '. It has no standby copy yet' : '';
    const standby =
      copy === undefined
        ? none
        : `. Its standby copy on ${copy.cellId} was synced ${atText(copy.at)}${copy.damage ? ', but is damaged' : ''}`;
    return `it can run only on ${homed.home}, where volume ${volumeText(homed)} is stored${standby}`;
  }

  return uses.some(({ mount }) => mount.each === true)
    ? 'each instance can run only on the host that stores its volume'
    : '';
}

/** Builds the hints about an offline home at request time, because they include the age of a copy. */
export function withAges(state: ClusterState, why: Why, now: Millis): Why {
  const hintOf = (refusal: Refusal | undefined): { hint?: string } => {
    const { code, wanted: [text = ''] = [] } = refusal?.cause ?? {};
    const volume = code === 'volume-home' ? volumeOf(state, volumeIdOf(text)) : undefined;
    return volume?.home === undefined || state.cells.has(volume.home)
      ? {}
      : { hint: (waitAdvice(state, volume, now) ?? advice(...waysNow(state, volume, now))).hint };
  };
  const instances = why.instances.map((instance) => {
    const waiting = state.actual.get(instance.actual.guid)?.get(instance.actual.index)?.ordinary?.value;
    return { ...instance, ...hintOf(waiting?.placementError) };
  });
  return {
    ...why,
    instances,
    ...(why.task && { task: { ...why.task, ...hintOf(why.task.task.placementError) } }),
  };
}
