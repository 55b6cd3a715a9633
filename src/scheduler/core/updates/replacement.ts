/**
 * Evaluates replacement instances and stops old ones gracefully. Shared by drains, rebalances, restarts and updates.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { defaults } from '../../../model/defaults.ts';
import type { Millis } from '../../../model/ids.ts';
import { imagesToRun } from '../../../model/image-name.ts';
import type { MoveCause } from '../../../model/move-cause.ts';
import { lrpOf, runsOnce } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { Versioned } from '../../../store/core/versioned.ts';
import { isLost } from '../cell-watch.ts';
import type { LrpDecision } from '../decision.ts';

/** Whether the instance is serving or has completed, so that the older instance at its index may stop. */
export function isReady(state: ClusterState, lrp: ActualLrp): boolean {
  if (lrp.state === 'COMPLETED') return true;
  if (runsOnce(state, lrp)) return false;
  return lrp.state === 'RUNNING' && lrp.routable && lrp.retire === undefined && !isLost(state, lrp.cellId);
}

/** `pulling`: waiting for a slow image pull. `crashed`: in restart backoff. `nowhere`: cannot be placed. */
export type Progress = 'ready' | 'starting' | 'pulling' | 'crashed' | 'nowhere';

/**
 * Returns a replacement's progress.
 * @param lrp undefined if its record does not exist yet
 */
export function progressOf(state: ClusterState, lrp: ActualLrp | undefined): Progress {
  if (lrp === undefined) return 'starting';
  if (isReady(state, lrp)) return 'ready';
  if (lrp.state === 'CRASHED') return 'crashed';
  if (lrp.placementError !== undefined) return 'nowhere';
  return waitsForImage(state, lrp) ? 'pulling' : 'starting';
}

/** Whether its cell is still pulling a slow image, which another cell would have to pull from scratch. */
export function waitsForImage(state: ClusterState, lrp: ActualLrp): boolean {
  if (lrp.state !== 'CLAIMED' || lrp.cellId === undefined) return false;
  const slow = state.cells.get(lrp.cellId)?.value.slowImages;
  const running = slow === undefined ? undefined : lrpOf(state, lrp);
  return running !== undefined && imagesToRun(running).some((image) => slow?.includes(image));
}

/** A decision about an instance, or the time to recheck it. */
export interface ReplacementHealth {
  readonly decision?: LrpDecision | undefined;
  readonly dueAt?: Millis | undefined;
}

/** The inputs that determine when an instance may stop. */
export interface Moment {
  readonly state: ClusterState;
  readonly now: Millis;
  /** The latest revision that all hosts' routing rules reflect. See `RouteWatch`. */
  readonly routes: number;
}

/** Whether clients reach the instance through the address of its service. */
export const isRouted = ({ state, routes }: Moment, { guid }: ActualLrp): boolean =>
  routes !== Number.POSITIVE_INFINITY && state.services.has(guid);

/** Returns when to poll again, or undefined if all hosts have applied the record's change. */
export function followedAt(moment: Moment, record: Versioned<ActualLrp>): Millis | undefined {
  const isFollowed = !isRouted(moment, record.value) || record.revision <= moment.routes;
  return isFollowed ? undefined : moment.now + defaults.routesPollMs;
}

/**
 * Stops an instance gracefully. All hosts stop routing to it first, and clients that use its host ports get a grace
 * period. Its cell lets in-flight requests finish.
 */
export function stopGently(
  moment: Moment,
  record: Versioned<ActualLrp>,
  because: MoveCause,
): ReplacementHealth {
  const { now } = moment;
  const { routable, turnedAwayAt, netInfo } = record.value;
  if (turnedAwayAt === undefined && routable) return { decision: { kind: 'turnAway', record, because } };
  const lookAt = followedAt(moment, record);
  if (lookAt !== undefined) return { dueAt: lookAt };
  const isHidden = isRouted(moment, record.value) && netInfo?.ports.length === 0;
  const dueAt = (turnedAwayAt ?? 0) + (isHidden ? 0 : defaults.turnAwayMs);
  const isSoon = dueAt > now && dueAt <= now + defaults.clockErrorMs;
  return isSoon ? { dueAt } : { decision: { kind: 'retire', record, because } };
}
