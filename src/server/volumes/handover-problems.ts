/** What the status says about a volume with failover while Docker is down on its home. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { advice } from '../../base/core/advice.ts';
import { spanOf } from '../../base/core/words.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { protectionOf } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { handoverDelayMs } from '../../rules/handover.ts';
import { blockedPairOf, canHandOver, isEngineDown } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function handoverProblems(state: ClusterState, volume: Volume): VolumeView['problems'] {
  const [{ home }, protection, to] = [volume, protectionOf(volume), standbyHostOf(volume)];
  if (home === undefined || protection.kind !== 'copies' || !isEngineDown(state, home)) return [];
  if (state.cellSpecs.get(home)?.value.drain !== undefined) return [];

  const severity = 'error';
  const down = `Docker is down on its host ${home}`;
  const restart = `restart Docker on ${home}`;
  if (blockedPairOf(volume) !== undefined)
    return [
      {
        severity,
        text: `${down}, so it is moving to ${to} with a final sync`,
        hint: 'wait for the move to finish',
      },
    ];
  if (to === undefined || !canHandOver(state, [volume], home))
    return [{ severity, text: `${down}, and it cannot move without Docker`, hint: restart }];

  const { obstacle } = protection.failover;
  if (obstacle === undefined) {
    const hint = `${restart}, or wait: after ${spanOf(handoverDelayMs)}, Skep moves the volume to ${to} if its containers have stopped`;
    return [{ severity, text: `${down}, so its services may not be running`, hint }];
  }

  const text = `${down}, and it cannot move: ${obstacle.text}`;
  if (!state.cells.has(to)) return [{ severity, text, hint: restart }];

  const takeover = {
    text: `fence its containers and fail over to the standby copy on ${to}`,
    command: ['volume', 'takeover', volumeText(volume)],
    loses: 'the writes since the last sync',
  };
  return [{ severity, text, ...advice({ text: restart }, takeover), canTakeOver: true }];
}
