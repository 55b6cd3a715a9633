/**
 * How a new instance is judged that replaces another one, and how the old one leaves. Drains, rebalances, restarts and
 * updates all ask here.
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

/** Whether it can serve or has completed, so that an older instance of its index may stop. */
export function isReady(state: ClusterState, lrp: ActualLrp): boolean {
  if (lrp.state === 'COMPLETED') return true;
  if (runsOnce(state, lrp)) return false;
  return lrp.state === 'RUNNING' && lrp.routable && lrp.retire === undefined && !isLost(state, lrp.cellId);
}

/** `pulling`: a slow pull takes its time. `crashed`: it waits for its next start. `nowhere`: no cell can take it. */
export type Progress = 'ready' | 'starting' | 'pulling' | 'crashed' | 'nowhere';

/**
 * How far a replacement is.
 * @param lrp undefined: its record is not made yet
 */
export function progressOf(state: ClusterState, lrp: ActualLrp | undefined): Progress {
  if (lrp === undefined) return 'starting';
  if (isReady(state, lrp)) return 'ready';
  if (lrp.state === 'CRASHED') return 'crashed';
  if (lrp.placementError !== undefined) return 'nowhere';
  return waitsForImage(state, lrp) ? 'pulling' : 'starting';
}

/** Whether its cell still pulls a slow image for it. Another cell would have to begin again. */
export function waitsForImage(state: ClusterState, lrp: ActualLrp): boolean {
  if (lrp.state !== 'CLAIMED' || lrp.cellId === undefined) return false;
  const slow = state.cells.get(lrp.cellId)?.value.slowImages;
  const running = slow === undefined ? undefined : lrpOf(state, lrp);
  return running !== undefined && imagesToRun(running).some((image) => slow?.includes(image));
}

/** A decision about an instance, or when to look at it again. */
export interface ReplacementHealth {
  readonly decision?: LrpDecision | undefined;
  readonly dueAt?: Millis | undefined;
}

/** What decides when an instance may stop. */
export interface Moment {
  readonly state: ClusterState;
  readonly now: Millis;
  /** The newest revision that the rules of all hosts follow: see `RouteWatch`. */
  readonly routes: number;
}

/** Whether clients reach the instance through the address of its service. */
export const isRouted = ({ state, routes }: Moment, { guid }: ActualLrp): boolean =>
  routes !== Number.POSITIVE_INFINITY && state.services.has(guid);

/** When to look again whether all hosts follow a change. */
export function followedAt(moment: Moment, record: Versioned<ActualLrp>): Millis | undefined {
  const isFollowed = !isRouted(moment, record.value) || record.revision <= moment.routes;
  return isFollowed ? undefined : moment.now + defaults.routesPollMs;
}

/**
 * Stops an instance. First all hosts stop sending connections to it. Clients that know its host ports get some time to
 * turn away. Its cell lets running requests end.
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
