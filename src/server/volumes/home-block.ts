/** Asks a home whose Docker is down to block its containers, for a handover or a manual takeover. */

import { type HandoverState } from '../../api/failover/verdicts.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { handoverDelayMs, isStillBlocked, mayTakeOver } from '../../rules/handover.ts';
import { pairIdOf } from '../../store/core/failover.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

/** The home reads /proc, applies a fence and writes a file. */
const askTimeoutMs = 30_000;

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
