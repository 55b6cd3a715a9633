/** Volume-related decisions for instances and tasks that are already placed. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { andLost, type MoveCause } from '../../../model/move-cause.ts';
import { hasMounts, type VolumeUse, volumesOf, volumeText } from '../../../model/volume-use.ts';
import { claimant } from '../../../store/core/claims.ts';
import { lrpAt } from '../../../store/core/definitions.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../../store/core/versioned.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { isLost } from '../cell-watch.ts';
import { isForgotten } from '../every-cell.ts';
import { type Moment, type ReplacementHealth, stopGently } from '../updates/replacement.ts';

/** Returns why these volumes cannot be used on the cell now. Unreadable records are ignored. */
export function whyNotOn(
  state: ClusterState,
  uses: readonly VolumeUse[],
  cellId: CellId,
): MoveCause | undefined {
  let holdCause: MoveCause | undefined;
  for (const use of uses) {
    if (state.corrupt.has(volumeKey(use))) continue;
    const record = volumeOf(state, use);
    const volume = volumeText(use);
    if (record?.driver === undefined && record?.home !== cellId) {
      return { code: 'volume-moved', volume, ...(record?.home && { to: record.home }) };
    }
    if (record.hold !== undefined) holdCause ??= { code: 'volume-held', volume, said: record.hold.text };
  }
  return holdCause;
}

/** Returns a volume-related decision that takes precedence for this index, if any. */
export function volumeDecision(
  moment: Moment,
  { suspect, evacuating, ordinary }: ActualSlots,
  desired: DesiredLrp,
): ReplacementHealth | undefined {
  // Fast path: most LRPs have never had a mount.
  if (!hasMounts(desired) && !moment.state.definitions.has(desired.guid)) return undefined;
  for (const record of [suspect, evacuating, ordinary]) {
    const outcome = record && decideForInstance(moment, record, desired);
    if (outcome !== undefined) return outcome;
  }
  return undefined;
}

/** Decides whether to remove an instance because a volume has moved, is held, or is on a forgotten cell. */
function decideForInstance(
  moment: Moment,
  record: Versioned<ActualLrp>,
  desired: DesiredLrp,
): ReplacementHealth | undefined {
  const { state } = moment;
  const { presence, retire, definition = 1 } = record.value;
  const cellId = claimant(record.value);
  const lrp = lrpAt(state, desired, definition);
  if (cellId === undefined || lrp === undefined || !hasMounts(lrp)) return undefined;

  const uses = volumesOf(lrp, record.value);
  const because = whyNotOn(state, uses, cellId);
  const hasMoved = because?.code === 'volume-moved';
  // Like a task, it runs at most once. So a hold waits for it to finish, and only an operator can rerun it after a
  // loss.
  if (lrp.completes === 'must' && (!hasMoved || isLost(state, cellId))) return undefined;

  if (isLost(state, cellId)) {
    if (hasMoved) return deleteFromLostCell(record, cellId, andLost(because, cellId));
    const isGivenUp = uses.length > 0 && presence !== 'ORDINARY' && isForgotten(state, cellId);
    return isGivenUp ? deleteFromLostCell(record, cellId, { code: 'cell-forgotten', cellId }) : undefined;
  }

  if (presence === 'SUSPECT') return hasMoved ? { decision: { kind: 'delete', record, because } } : undefined;
  if (because === undefined || retire !== undefined) return undefined;

  // A graceful stop only helps if other instances keep serving.
  const othersKeepRunning =
    !hasMoved && desired.instances > 1 && uses.every(({ mount }) => mount.each === true);
  return othersKeepRunning
    ? stopGently(moment, record, because)
    : { decision: { kind: 'retire', record, because } };
}

/** Deletes the record without a stop. If the cell returns, it finds no claim and stops the container. */
function deleteFromLostCell(
  record: Versioned<ActualLrp>,
  lostCell: CellId,
  because: MoveCause,
): ReplacementHealth {
  return { decision: { kind: 'delete', record, because, lostCell } };
}
