/** Asks a home whose Docker is down to block its containers, for a handover or a manual takeover. */

import {
  type HandoverState,
  handoverDelayMs,
  isStillBlocked,
  mayTakeOver,
} from '../../api/failover/handover.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { capabilities, cellKnows } from '../../model/capabilities.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { protectionOf } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { isEngineDown } from '../../store/core/failover.ts';
import { olderServer } from '../../store/core/older-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

/** The home reads /proc, applies a fence and writes a file. */
const askTimeoutMs = 30_000;

export function pairIdOf(volume: Volume): string | undefined {
  const protection = protectionOf(volume);
  return protection.kind === 'copies' ? protection.failover.pair?.id : undefined;
}

/** Whether Docker is down on the home, and the volumes can leave without it. */
export const canHandOver = (state: ClusterState, volumes: readonly Volume[], home: CellId): boolean =>
  isEngineDown(state, home) &&
  volumes.every((volume) => pairIdOf(volume) !== undefined) &&
  cellKnows(state.cells.get(home)?.value, capabilities.handovers) &&
  olderServer(state, capabilities.handovers) === undefined;

export function askToBlock(
  context: ApiContext,
  home: CellId,
  volumes: readonly Volume[],
  { signal, isTakeover = false }: { readonly signal: AbortSignal; readonly isTakeover?: boolean },
): Promise<HandoverState> {
  const pairIds = volumes.map((volume) => pairIdOf(volume) ?? '');
  return askCell(context, home, 'handOver', { pairIds, isTakeover }, signal, askTimeoutMs);
}

/** Throws unless the home confirms that no client can reach the volumes' containers. */
export async function fenceForTakeover(
  context: ApiContext,
  home: CellId,
  volumes: readonly Volume[],
  signal: AbortSignal,
): Promise<void> {
  const state = await askToBlock(context, home, volumes, { signal, isTakeover: true });
  if (mayTakeOver(state)) return;

  const [message, hint] =
    state === 'waiting'
      ? [
          `Docker on ${home} has not been down for ${spanOf(handoverDelayMs)} yet`,
          'wait, since Skep may then move the volume without losing data',
        ]
      : [
          `${home} could not fence the containers that are still running`,
          `restart Docker on ${home}, or power the host off and try again`,
        ];
  throw new SkepError('InvalidStateTransition', message, { hint });
}

/** Call it in the transaction that activates another copy. */
export function requireBlock(stored: Volume, blockedPair: string | undefined): void {
  if (isStillBlocked(pairIdOf(stored), blockedPair)) return;

  const name = volumeText(stored);
  throw new SkepError('ResourceConflict', `${stored.home} may have resumed using volume ${name}`, {
    hint: `for details: skep volume show ${name}`,
  });
}
