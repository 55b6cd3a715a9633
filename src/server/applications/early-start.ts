/**
 * An update's last instances must stay healthy for 10 s by default. Dependent services update during that period, so
 * that a chain of dependencies waits for it only once. If the update fails, watched.ts rolls them back too.
 */

import type { Step } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { type IndexRecords, isReady } from '../../model/instance-problem.ts';
import { isOutdated, phaseOf, type Rollout } from '../../model/rollout.ts';
import { type Applying, mustComplete, ownLrp } from '../records/applications.ts';
import { instancesOf, isOutOfRotation } from './service-health.ts';
import { mayOverlap, updateOf } from './watched.ts';

/** Whether `step` may start before the monitoring period of its dependency's update begins. */
export function mayStartEarly(applying: Applying, step: Step, dependency: Step): boolean {
  const change = updateInLastPeriod(applying, dependency)?.change;
  if (change === undefined) return false;

  return mayOverlap(applying, step, applying.now + change.watchMs) && isReversible(applying, step);
}

function lookUp({ state, application, revision }: Applying, step: Step) {
  const service = revision.services.find(({ name }) => name === step.name);
  return { service, desired: service && ownLrp(state, application.name, service.lrp.guid) };
}

/** The step's update, if every new instance is healthy and no old one gets traffic. An explicit `delay` is always waited out. */
function updateInLastPeriod(applying: Applying, step: Step): Rollout | undefined {
  const { state, revision, now } = applying;
  const rollout = step.state === 'going' ? updateOf(applying, step) : undefined;
  if (rollout === undefined || !['replacing', 'watching'].includes(phaseOf(rollout))) return undefined;

  const { service, desired } = lookUp(applying, step);
  if (!service || !desired || service.update.steadyMs !== undefined) return undefined;
  if (mustComplete(revision, step, desired)) return undefined;

  const isHealthy = ({ ordinary, evacuating }: IndexRecords): boolean => {
    if (!ordinary || !isReady(ordinary) || isOutdated(rollout, ordinary) || ordinary.crashCount > 0)
      return false;
    if (!isOutOfRotation(evacuating, now)) return false;

    // Without a health check, the instance may still exit at once. Without an old instance to hand over from, the
    // hosts need a moment to route to the new one.
    const isProven = desired.healthcheck?.test !== undefined && evacuating?.turnedAwayAt !== undefined;
    return isProven || now - ordinary.updatedAt >= defaults.rolloutSteadyMs;
  };
  return instancesOf(state, desired).every(isHealthy) ? rollout : undefined;
}

/** A rollback restores a service's definition, but does not undo its creation, scaling or new names and ports. */
function isReversible(applying: Applying, step: Step): boolean {
  const { service, desired } = lookUp(applying, step);
  // `depends_on.restart` is meant to reconnect to the new instances, so the old ones must be out of rotation.
  if (!service || !desired || service.dependsOn.some(({ restart }) => restart)) return false;
  if (step.action !== 'update') return step.action === 'keep';

  const { lrp } = service;
  const isScaled =
    lrp.autoscale === undefined && lrp.everyCell !== true && lrp.instances !== desired.instances;
  const settingsOf = ({ service, autoscale, everyCell = false }: typeof lrp | typeof desired) =>
    JSON.stringify([service, autoscale, everyCell]);
  return !isScaled && settingsOf(lrp) === settingsOf(desired);
}
