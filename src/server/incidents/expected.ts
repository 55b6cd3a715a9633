/** Requested operations are not incidents unless they take too long. */

import type { FoundProblem } from '../../api/status/problem.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, Millis, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { isTurn, serves } from '../../model/instance-problem.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import { type PlannedPauses } from '../hosts/planned-pauses.ts';
import { triedIn } from '../images/watch-findings.ts';
import { type UnhealthyInstance, unhealthyInstances } from '../workloads/unhealthy.ts';
import { patienceMs } from './policy.ts';
import { volumeIn } from './subjects.ts';

/** Returns an LRP's instances that should be serving by now but are not. */
export function failingInstances(
  state: ClusterState,
  guid: ProcessGuid,
  now: Millis,
  pauses: PlannedPauses,
): UnhealthyInstance[] {
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined) return [];
  return unhealthyInstances(state, guid, now).filter(
    (one) => now >= expectedUntil(state, desired, one) && !failsByPause(guid, one, now, pauses),
  );
}

function failsByPause(
  guid: ProcessGuid,
  instance: UnhealthyInstance,
  now: Millis,
  pauses: PlannedPauses,
): boolean {
  const { ordinary, suspect } = instance;
  if (suspect !== undefined) return false;
  const refusal = ordinary?.placementError;
  if (refusal !== undefined) {
    const awaited = refusal.cause?.cellId;
    return pauses.rebooting.some((host) => host === (awaited ?? host));
  }
  // A crash loop stays a problem for some minutes after its last crash.
  const failedAt = serves(instance) ? (ordinary?.crashes?.at(-1)?.at ?? now) : now;
  return failedAt < pauses.until(guid);
}

/** True for other problems that are side effects of a planned pause. */
export function comesWithPause(
  state: ClusterState,
  one: FoundProblem,
  now: Millis,
  pauses: PlannedPauses,
): boolean {
  const { code, subject } = one;
  if (code === 'cells.none' || code === 'app.unprotected') return pauses.rebooting.length > 0;
  if (code === 'engine.down' || code === 'host.unreachable') return pauses.rebooting.includes(subject);
  if (code === 'volume.home') return pauses.rebooting.includes(volumeIn(state, one)?.home ?? '');
  const login = code === 'route.login' ? state.edge.routes.get(subject)?.value.forwardAuth?.guid : undefined;
  return login !== undefined && now < pauses.until(login);
}

function expectedUntil(state: ClusterState, desired: DesiredLrp, instance: UnhealthyInstance): Millis {
  const { ordinary, suspect, trouble, isLooping } = instance;
  if (suspect !== undefined) return 0;
  const change = changeUntil(state, desired, instance);
  if (trouble === 'crashed' || isLooping) return change;
  if (ordinary === undefined) return Math.max(change, desired.updatedAt + patienceMs.start);
  const { since, placementError, turnedAwayAt, retire } = ordinary;
  // An instance that fails to stop is reported as a separate problem.
  if (retire !== undefined) return Infinity;
  if (placementError !== undefined && !isTurn(placementError)) {
    const { code, said } = placementError.cause ?? {};
    if (code === 'volume-held') return since + patienceMs.volumeHold;
    return code === 'volume-in-use' && said === undefined ? since + patienceMs.start : change;
  }
  if (state.lrpWatch.unreadySince(desired.guid, instance.index) !== undefined) return change;
  if (ordinary.state === 'RUNNING') return Math.max(change, (turnedAwayAt ?? since) + patienceMs.start);
  // The brain reschedules a hung start, which resets `since`.
  const begunAt = Math.min(since, state.lrpWatch.startingSince(desired.guid) ?? since);
  return Math.max(change, begunAt + Math.max(patienceMs.pull, desired.startTimeoutMs));
}

/** Updates, restarts and a service's first `skep up` report their own instance failures. */
function changeUntil(state: ClusterState, { guid, domain }: DesiredLrp, instance: UnhealthyInstance): Millis {
  const rollout = activeRollout(state, guid);
  const turn = rollout?.turns.find(({ index }) => index === instance.index);
  if (turn !== undefined && rollout?.change?.pause === undefined) return turn.since + patienceMs.change;
  const { apply, services = [] } = state.applications.get(domain)?.value ?? {};
  const service = services.find((one) => one.guid === guid)?.name;
  const step = apply?.steps.find(
    ({ kind, name, action }) => kind === 'service' && name === service && action === 'create',
  );
  if (step?.state === 'going') return (step.since ?? 0) + patienceMs.change;
  // It crashed until the services that it needs were up, and has not crashed since.
  const crashedAt = instance.ordinary?.crashes?.at(-1)?.at ?? Infinity;
  return step?.state === 'done' && serves(instance) && crashedAt <= (apply?.endedAt ?? Infinity)
    ? Infinity
    : 0;
}

/** Handles every problem except unhealthy LRP instances; see `failingInstances`. */
export function isExpected(
  state: ClusterState,
  { code, subject, since }: FoundProblem,
  now: Millis,
): boolean {
  const lastsLess = (ms: number, from = since): boolean => from !== undefined && now - from < ms;
  if (code === 'cell.draining') {
    const isMoving = volumesOn(state, subject as CellId).some(({ job }) => job?.kind === 'move');
    return lastsLess(isMoving ? patienceMs.drainWithVolumes : patienceMs.drain);
  }
  if (code === 'host.upkeep') return lastsLess(patienceMs.maintenance);
  if (code === 'update.waiting') {
    const { by, problem } = activeRollout(state, subject as ProcessGuid)?.change?.pause ?? {};
    return (by !== undefined || problem?.code === 'canary') && lastsLess(patienceMs.decision);
  }
  // A scheduled run fails if it waits too long, and its schedule reports that.
  if (code === 'task.unplaced') return state.tasks.get(subject as TaskGuid)?.value.schedule !== undefined;
  if (code === 'image.newer') return hasTriedNewer(state, subject as ProcessGuid);
  if (code === 'image.rollback')
    return state.rollouts.get(subject as ProcessGuid)?.value.change?.back?.problem.code === 'aborted';
  if (code === 'server.silent' || code === 'server.agent') {
    const drain = state.cellSpecs.get(subject as CellId)?.value.drain;
    return drain !== undefined && lastsLess(patienceMs.maintenance, since ?? drain.doneAt ?? drain.at);
  }
  return false;
}

/** If the newer image was already tried, its rollback was reported or a user chose the older one. */
function hasTriedNewer(state: ClusterState, guid: ProcessGuid): boolean {
  const [lrp, watch] = [state.desired.get(guid)?.value, state.imageWatches.get(guid)?.value];
  return lrp !== undefined && watch !== undefined && triedIn(state, lrp, watch) !== undefined;
}
