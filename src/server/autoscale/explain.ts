/** Tells operators what autoscaling does with an LRP. Every server can, because cells report to all of them. */

import { autoscaleText, isAsleep, noRouteNote, waitText } from '../../api/lrps/autoscale-text.ts';
import { upAbove, withinRange } from '../../model/autoscale.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { instancesFor, loadText, type Situation, whyAwake, whyNotFewer } from './core/autoscale-step.ts';
import { situationOf, trafficOf } from './situation.ts';

/** For `skep why`. */
export function explainAutoscale(context: ApiContext, guid: ProcessGuid): string | undefined {
  const lrp = context.replica.state.desired.get(guid)?.value;
  if (lrp?.autoscale === undefined || lrp.removedAt !== undefined) return undefined;
  const seen = situationOf(context, lrp, trafficOf(context));
  if (seen === undefined) return stoppedText(lrp);
  if (!isAsleep(lrp)) return [...awakeText(seen)].join('; ');
  const { routes, silentEdges } = seen;
  if (routes.length === 0) return 'it wakes in a moment, because its last route is gone';
  const deaf =
    silentEdges.length === 0
      ? ''
      : `, but not at edge host ${silentEdges.join(', ')}, which reports no requests`;
  return `a request to ${routes.join(' or ')} wakes it${deaf}; to wake it now: skep scale ${guid} 1`;
}

function* awakeText(seen: Situation): Generator<string> {
  const { policy, instances, load, unplaced } = seen;
  const fewest = withinRange(policy, 1);
  const notFewer = whyNotFewer(seen);
  const isPartial = seen.unmeasured + seen.silentEdges.length > 0;
  const metrics = loadText(policy, load);
  yield `it follows the load with ${policy.min}..${policy.max} instances`;
  if (metrics !== '') yield `now ${isPartial ? 'at least ' : ''}${metrics}`;
  if (load.open > 0) yield `open requests: ${load.open}`;
  if (instancesFor(policy, load) > instances * upAbove) {
    if (unplaced > 0) yield `it needs more, but ${unplaced} already found no place`;
    else if (instances >= policy.max) yield 'it needs more than its maximum';
  } else if (notFewer !== undefined && policy.max > fewest) {
    yield instances > fewest ? `no instance stops, because ${notFewer}` : notFewer;
  } else if (instances > fewest) yield `some stop after ${waitText(policy.downAfterMs)} with little load`;
  if (policy.min > 0) return;
  const awake = whyAwake(seen);
  yield awake === undefined
    ? `it sleeps after ${waitText(policy.sleepAfterMs)} without a request`
    : `it stays awake, because ${awake}`;
}

const stoppedText = ({ guid, autoscale }: DesiredLrp): string =>
  `autoscaling does not start a stopped LRP. To start it: skep scale ${guid} ${autoscale?.min || 1}`;

/**
 * What may surprise whoever makes this change.
 * @param before undefined: the LRP is new
 */
export function* autoscaleNotes(
  state: ClusterState,
  before: DesiredLrp | undefined,
  next: DesiredLrp,
): Generator<string> {
  const { guid, autoscale, instances, service } = next;
  if (autoscale === undefined) return;
  const isNew = autoscaleText(before?.autoscale) !== autoscaleText(autoscale);
  if (instances === 0 && !isAsleep(next)) yield stoppedText(next);
  else if (before !== undefined && isAsleep(before) && next.generation !== before.generation) {
    yield `${guid} sleeps. Skep wakes it to see whether the new definition works`;
  } else if (!isNew && before?.instances !== instances) {
    yield `${guid} follows the load, so Skep may change this number again. To keep it: skep update ${guid} --no-autoscale`;
  }
  if (!isNew) return;
  const sleeps = autoscale.min === 0;
  if ((sleeps || autoscale.requests !== undefined) && !state.edge.routesTo.has(guid)) {
    yield noRouteNote(next);
  }
  if (sleeps && service?.publish !== undefined) {
    yield `only requests through a route keep ${guid} awake. Its published ports do not answer while it sleeps`;
  }
}

/** The `notes` of an answer, with more of them. */
export function withNotes(
  told: { notes?: string[] } | undefined,
  more: Iterable<string>,
): { notes?: string[] } {
  const notes = [...(told?.notes ?? []), ...more];
  return notes.length === 0 ? {} : { notes };
}
