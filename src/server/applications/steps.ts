/** Determines from the records which deployment steps have finished and which may start. */

import { spanOf } from '../../base/core/words.ts';
import type { Step } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { imagePort, isGuarded, routeName } from '../../model/route.ts';
import { stopTimeMs } from '../../model/sidecar-use.ts';
import { type Applying, guidOf, mustBeHealthy, mustComplete, ownLrp } from '../records/applications.ts';
import { isOver } from './after-steps.ts';
import { conditionTexts } from './dependencies.ts';
import { mayStartEarly } from './early-start.ts';
import { handoversOf, waitsFor } from './handover.ts';
import { hasRelapsed, hasStarted, judge } from './service-health.ts';
import { mayOverlap, type Recall, recallOf, requiredBy, stepWatchedUntil, updateOf } from './watched.ts';

/** Why a step must wait for another step, or is skipped because that step failed. */
interface Obstacle {
  readonly isFinal: boolean;
  readonly text: string;
}

interface NextSteps {
  readonly steps: Step[];
  /** The waiting steps that are no longer blocked. */
  readonly due: Step[];
  /** The updates that must be rolled back now. */
  readonly recalls: Recall[];
}

export function nextSteps(applying: Applying): NextSteps {
  const steps = applying.application.apply.steps.map((step) =>
    step.state === 'going' || hasRelapsed(applying, step)
      ? judged(applying, { ...step, state: 'going' })
      : step,
  );
  const recalls = new Map<Step, Recall>();
  for (const [place, step] of steps.entries()) {
    const recall = recallOf(applying, steps, step);
    if (recall === undefined) continue;
    steps[place] = { ...step, state: 'going' };
    // An old version may crash until its dependencies have been rolled back too.
    if (requiredBy(applying.revision, [...recalls.keys()], step.name).length === 0) recalls.set(step, recall);
  }
  const due: Step[] = [];
  for (const [place, step] of steps.entries()) {
    if (step.state !== 'waiting') continue;
    const obstacle = obstacleOf(applying, steps, step);
    if (obstacle === undefined) due.push(step);
    else if (obstacle.isFinal) steps[place] = { ...step, state: 'skipped', text: obstacle.text };
  }
  return {
    steps,
    due: withoutGathered(applying, steps, due),
    recalls: [...recalls.values()].filter(({ rollout }) => !rollout.change?.back),
  };
}

/** New routes are batched for `ms` while more than `above` others are waiting for their services. */
export const routeGathering = { above: 10, ms: 10_000 } as const;

/**
 * Batches new routes, because services become healthy one by one and every route write reloads HAProxy. Routes with
 * access rules are never delayed.
 */
function withoutGathered({ revision, now }: Applying, steps: readonly Step[], due: Step[]): Step[] {
  const fresh = steps.filter(({ kind, action }) => kind === 'route' && action === 'create');
  const coming = fresh.filter((step) => step.state === 'waiting' && !due.includes(step));
  const hasJustStored = fresh.some(
    ({ state, since = 0 }) => state === 'done' && Math.abs(now - since) < routeGathering.ms,
  );
  if (!hasJustStored || coming.length <= routeGathering.above) return due;
  const guarded = revision.routes.filter(isGuarded).map(routeName);
  return due.filter((step) => !fresh.includes(step) || guarded.includes(step.name));
}

function judged({ state, application, revision, now }: Applying, step: Step): Step {
  const guid = guidOf(application, step.name);
  if (step.action === 'remove') {
    const lrp = guid && state.desired.get(guid)?.value;
    if (!lrp || lrp.removedAt === undefined) return { ...step, state: 'done' };
    const limitMs = defaults.stopDeadlineMs + stopTimeMs(lrp);
    const text = `it did not stop within ${spanOf(limitMs)}: skep why ${guid}`;
    return now - (step.since ?? 0) < limitMs ? step : { ...step, state: 'failed', text };
  }
  const desired = guid && ownLrp(state, application.name, guid);
  const service = revision.services.find(({ name }) => name === step.name);
  if (!desired || service === undefined)
    return { ...step, state: 'failed', text: 'the service was removed during the deployment' };
  const verdict = judge(
    {
      state,
      desired,
      service,
      mustComplete: mustComplete(revision, step, desired),
      mustBeHealthy: mustBeHealthy(revision, step),
      now,
    },
    step,
  );
  return verdict.state === 'going' ? step : { ...step, ...verdict };
}

const nameOf = ({ kind, name }: Step): string => (kind === 'route' ? `route ${name}` : name);

/** Returns undefined if the other step has succeeded. */
function behind(other: Step, goal: string): Obstacle | undefined {
  if (other.state === 'done') return undefined;
  if (!isOver(other)) return { isFinal: false, text: `waiting until ${nameOf(other)} ${goal}` };
  return { isFinal: true, text: other.state === 'failed' ? `${nameOf(other)} failed` : (other.text ?? '') };
}

const worstOf = (obstacles: readonly (Obstacle | undefined)[]): Obstacle | undefined =>
  obstacles.find((one) => one?.isFinal) ?? obstacles.find((one) => one !== undefined);

/** Returns undefined if the step may start. */
export function obstacleOf(applying: Applying, steps: readonly Step[], step: Step): Obstacle | undefined {
  const first = step.isFirst === true ? [] : steps.filter(({ isFirst }) => isFirst === true);
  const own =
    step.action === 'remove'
      ? beforeRemoval(applying, steps, step)
      : step.kind === 'route'
        ? beforeRoute(applying, steps, step)
        : beforeService(applying, steps, step);
  return worstOf([...first.map((other) => behind(other, 'is removed')), ...own]);
}

/** The updates of a service's transitive dependencies. One may still fail after the services in between are done. */
const updatesUnder = (applying: Applying, steps: readonly Step[], name: string): Step[] =>
  requiredBy(applying.revision, steps, name).filter((other) =>
    other.action === 'update' ? other.definition !== undefined : isUpdating(applying, other),
  );

function isUpdating(applying: Applying, step: Step): boolean {
  const rollout = updateOf(applying, step);
  return rollout !== undefined && (rollout.ended === undefined || step.state === 'failed');
}

/** Waits for the whole step, and reports when only its monitoring period remains. */
const behindAll = (applying: Applying, other: Step, goal: string): Obstacle | undefined =>
  behind(
    other,
    stepWatchedUntil(applying, other) === undefined ? goal : 'has finished its monitoring period',
  );

function beforeService(applying: Applying, steps: readonly Step[], step: Step) {
  const { state, application, revision, now } = applying;
  const { dependsOn = [] } = revision.services.find(({ name }) => name === step.name) ?? {};
  const services = steps.filter(({ kind }) => kind === 'service');
  const handovers = handoversOf(state, revision, services);
  const givers = services.filter(({ name }) =>
    handovers.some(({ from, to }) => from === name && to === step.name),
  );
  const isGiver = handovers.some(({ from }) => from === step.name);
  const behindUpdate = (other: Step): Obstacle | undefined => {
    const until = stepWatchedUntil(applying, other);
    const isFree =
      until === undefined ? mayStartEarly(applying, step, other) : mayOverlap(applying, step, until);
    return isFree && !isGiver ? undefined : behindAll(applying, other, 'is updated');
  };
  const needs = dependsOn.map(({ service, condition, optional, restart }) => {
    if (isGiver && waitsFor(revision, handovers, service, step.name)) return undefined;
    const other = services.find(({ name }) => name === service);
    if (other === undefined || (optional === true && isOver(other))) return undefined;
    if (other.action === 'update' || isUpdating(applying, other)) return behindUpdate(other);
    const guid = other.state === 'going' ? guidOf(application, service) : undefined;
    const mayBeRestarting = restart && other.action === 'keep';
    const lrp =
      guid && condition === 'started' && !mayBeRestarting ? ownLrp(state, application.name, guid) : undefined;
    if (lrp && hasStarted(state, lrp, now)) return undefined;
    return behind(other, conditionTexts[condition]);
  });
  return [
    ...givers.map((other) => behindAll(applying, other, 'is updated')),
    ...needs,
    ...updatesUnder(applying, steps, step.name).map(behindUpdate),
  ];
}

/** Traffic moves to a new target once it is healthy. Other settings, such as a password, apply immediately. */
function beforeRoute(applying: Applying, steps: readonly Step[], step: Step) {
  const { state, application, revision } = applying;
  const had = state.edge.routes.get(step.name)?.value.targets ?? [];
  const { targets = [] } = revision.routes.find((route) => routeName(route) === step.name) ?? {};
  return targets.flatMap(({ guid, port }) => {
    const other = steps.find(({ kind, name }) => kind === 'service' && guidOf(application, name) === guid);
    const stays = (before: number): boolean =>
      port === imagePort ? other?.action === 'keep' : before === port;
    const isKnown =
      had.some((one) => one.guid === guid && stays(one.port)) && ownLrp(state, application.name, guid);
    if (isKnown || other === undefined) return [];
    return [other, ...updatesUnder(applying, steps, other.name)].map((one) =>
      behindAll(applying, one, 'is healthy'),
    );
  });
}

/**
 * Removals run last, because old instances may still need the removed services. Each is removed before its
 * dependencies.
 */
function beforeRemoval(applying: Applying, steps: readonly Step[], step: Step) {
  const { application, now } = applying;
  const changes = step.isFirst === true ? [] : steps.filter(({ action }) => action !== 'remove');
  const users =
    step.kind === 'route' ? [] : application.services.filter(({ needs }) => needs.includes(step.name));
  const earlier = steps.filter(
    (other) =>
      other.action === 'remove' &&
      other.isFirst === step.isFirst &&
      !isOver(other) &&
      other.kind === 'service' &&
      users.some(({ name }) => name === other.name),
  );
  // Edge hosts keep forwarding traffic briefly after a route is removed.
  const routes = steps.filter(
    (other) =>
      step.kind === 'service' &&
      other.kind === 'route' &&
      other.action === 'remove' &&
      (other.isFirst === true || step.isFirst !== true) &&
      (!isOver(other) || Math.abs(now - (other.since ?? 0)) < defaults.turnAwayMs),
  );
  return [
    ...routes.map((other) => ({ isFinal: false, text: `waiting until ${nameOf(other)} is removed` })),
    ...changes.map((other) => behindAll(applying, other, 'is done')),
    ...earlier.map((other) => behind(other, 'has stopped')),
  ];
}
