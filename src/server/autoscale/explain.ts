/** Explains an LRP's autoscaling to operators. Works on any server, because cells report to all of them. */

import { upAbove, withinRange } from '../../model/autoscale.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { autoscaleText, isAsleep, noRouteNote, waitText } from '../../wording/workloads/autoscale-text.ts';
import type { ApiContext } from '../context.ts';
import { instancesFor, loadText, type Situation, whyAwake, whyNotFewer } from './core/autoscale-step.ts';
import { situationOf, trafficOf } from './situation.ts';

/** Describes a service's autoscaling state for `skep why`. */
export function explainAutoscale(context: ApiContext, guid: ProcessGuid): string | undefined {
  const lrp = context.replica.state.desired.get(guid)?.value;
  if (lrp?.autoscale === undefined || lrp.removedAt !== undefined) return undefined;
  const seen = situationOf(context, lrp, trafficOf(context));
  if (seen === undefined) return stoppedText(lrp);
  if (!isAsleep(lrp)) return [...awakeText(seen)].join('; ');
  const { routes, silentEdges } = seen;
  if (routes.length === 0)
    return 'the service will scale up from zero shortly, because its last route was removed';
  const deaf =
    silentEdges.length === 0
      ? ''
      : `, except through edge host ${silentEdges.join(', ')}, which is not reporting requests`;
  return `a request to ${routes.join(' or ')} starts the service${deaf}; to start it now: skep scale ${guid} 1`;
}

function* awakeText(seen: Situation): Generator<string> {
  const { policy, instances, load, unplaced } = seen;
  const fewest = withinRange(policy, 1);
  const notFewer = whyNotFewer(seen);
  const isPartial = seen.unmeasured + seen.silentEdges.length > 0;
  const metrics = loadText(policy, load);
  yield `it autoscales between ${policy.min} and ${policy.max} instances`;
  if (metrics !== '') yield `currently ${isPartial ? 'at least ' : ''}${metrics}`;
  if (load.open > 0) yield `active requests: ${load.open}`;
  if (instancesFor(policy, load) > instances * upAbove) {
    if (unplaced > 0)
      yield `it needs more instances, but ${unplaced} of the existing ones cannot be scheduled`;
    else if (instances >= policy.max) yield 'it needs more instances than its maximum allows';
  } else if (notFewer !== undefined && policy.max > fewest) {
    yield instances > fewest ? `it is not scaling down, because ${notFewer}` : notFewer;
  } else if (instances > fewest) yield `it scales down after ${waitText(policy.downAfterMs)} of low load`;
  if (policy.min > 0) return;
  const awake = whyAwake(seen);
  yield awake === undefined
    ? `it scales to zero after ${waitText(policy.sleepAfterMs)} without requests`
    : `it is not scaling to zero, because ${awake}`;
}

const stoppedText = ({ guid, autoscale }: DesiredLrp): string =>
  `autoscaling does not start a stopped service. To start it: skep scale ${guid} ${autoscale?.min || 1}`;

/**
 * Notes about autoscaling behaviour that the user making this change may not expect.
 * @param before undefined for a new LRP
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
    yield `${guid} is scaled to zero. Skep will start it to verify the new version`;
  } else if (!isNew && before?.instances !== instances) {
    yield `${guid} uses autoscaling, so its instance count may change again. To disable autoscaling: skep update ${guid} --no-autoscale`;
  }
  if (!isNew) return;
  const sleeps = autoscale.min === 0;
  if ((sleeps || autoscale.requests !== undefined) && !state.edge.routesTo.has(guid)) {
    yield noRouteNote(next);
  }
  if (sleeps && service?.publish !== undefined) {
    yield `only requests through a route prevent ${guid} from scaling to zero. Its published ports are unavailable while it is scaled to zero`;
  }
}

/** Appends to a response's `notes`. */
export function withNotes(
  told: { notes?: string[] } | undefined,
  more: Iterable<string>,
): { notes?: string[] } {
  const notes = [...(told?.notes ?? []), ...more];
  return notes.length === 0 ? {} : { notes };
}
