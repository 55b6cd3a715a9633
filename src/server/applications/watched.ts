/**
 * An update ends with a monitoring period for its new instances. Dependent services update in the meantime, so the
 * periods overlap. If the update then fails, they roll back too. Changes that cannot be rolled back wait until
 * monitoring ends.
 */
import type { Application, Revision, Step } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { imagesToRun } from '../../model/image-name.ts';
import { type Rollout, watchEndOf } from '../../model/rollout.ts';
import { allMounts } from '../../model/volume-use.ts';
import { type Applying, guidOf, mustBeHealthy, mustComplete, ownLrp } from '../records/applications.ts';
import { afterSteps } from './after-steps.ts';
import { hasCompleted } from './completed.ts';
import { hasDueSchedules } from './schedules.ts';
import { hasRelapsed, isAllNew } from './service-health.ts';

/** The update to this step's definition. An earlier deployment may have started it. */
export function updateOf(
  { state, application }: Pick<Applying, 'state' | 'application'>,
  step: Step,
): Rollout | undefined {
  const guid = step.definition === undefined ? undefined : guidOf(application, step.name);
  const rollout = guid && ownLrp(state, application.name, guid) && state.rollouts.get(guid)?.value;
  return rollout && rollout.change?.to === step.definition ? rollout : undefined;
}

/** When the step's monitoring period ends, if monitoring is all that remains. */
export function stepWatchedUntil(applying: Applying, step: Step): number | undefined {
  const { state, application, revision, now } = applying;
  const rollout = step.state === 'going' ? updateOf(applying, step) : undefined;
  const until = watchEndOf(rollout);
  const desired = rollout && ownLrp(state, application.name, rollout.guid);
  if (until === undefined || desired === undefined) return undefined;
  const goals = {
    mustComplete: mustComplete(revision, step, desired),
    mustBeHealthy: mustBeHealthy(revision, step),
  };
  return isAllNew({ state, desired, now, ...goals }) ? until : undefined;
}

/** When the deployment's last monitoring period ends, if monitoring is all that remains. */
export function watchedUntil(applying: Applying): number | undefined {
  const open = applying.application.apply.steps.filter(
    (step) => step.state !== 'done' || hasRelapsed(applying, step),
  );
  const ends = open.flatMap((step) => stepWatchedUntil(applying, step) ?? []);
  if (open.length === 0 || ends.length < open.length || hasDueSchedules(applying, open)) return undefined;
  return Math.max(...ends);
}

/**
 * Lets the next command treat a revision that is only being monitored as successful, as was reported to the operator.
 */
export function withoutWatch(applying: Applying): Application {
  const { application, now } = applying;
  if (watchedUntil(applying) === undefined) return application;
  const steps = application.apply.steps.map((step): Step => ({ ...step, state: 'done' }));
  return afterSteps(application, steps, now);
}

/** The steps of a service's required dependencies, direct or transitive. */
export function requiredBy({ services }: Revision, steps: readonly Step[], name: string): Step[] {
  const needs = new Map(services.map((one) => [one.name, one.dependsOn]));
  const reached = new Set([name]);
  for (const one of reached)
    for (const { service, optional } of needs.get(one) ?? []) if (optional !== true) reached.add(service);
  return steps.filter((step) => step.kind === 'service' && step.name !== name && reached.has(step.name));
}

/** Whether the step may start while a dependency is being monitored until `until`. */
export function mayOverlap(
  { state, application, revision, now }: Applying,
  step: Step,
  until: number,
): boolean {
  const service = revision.services.find(({ name }) => name === step.name);
  if (service === undefined || step.action === 'keep') return true;
  const { lrp, update } = service;
  if (mustComplete(revision, step, lrp) || hasCompleted(state, lrp.guid)) return false;
  const before = ownLrp(state, application.name, lrp.guid);
  if (before === undefined) return true;
  // A new image may convert its data, which the old one then cannot read.
  const images = imagesToRun({ ...lrp, imageDigest: revision.digests[lrp.guid] });
  const isNewImage = images.join() !== imagesToRun(before).join();
  if (isNewImage && allMounts(lrp).some(({ readOnly }) => readOnly !== true)) return false;
  // A rollback needs the update's record, which is only kept for a few minutes after its own monitoring period.
  return until - now <= Math.max(update.watchMs ?? 0, defaults.updateWatchMs);
}

/** Whether the step's update failed and was rolled back. */
export const hasReturned = (applying: Applying, step: Step): boolean =>
  step.state === 'failed' && updateOf(applying, step)?.change?.back !== undefined;

export interface Recall {
  readonly rollout: Rollout;
  /** The service that has failed. */
  readonly cause: string;
}

/** Returns the step's update if it depends on one that has since failed. A manual rollback does not cascade. */
export function recallOf(applying: Applying, steps: readonly Step[], step: Step): Recall | undefined {
  const rollout = step.state === 'going' || step.state === 'done' ? updateOf(applying, step) : undefined;
  if (rollout === undefined || rollout.change?.from === rollout.change?.to) return undefined;
  const returned = steps.filter((other) => hasReturned(applying, other));
  const cause = requiredBy(applying.revision, returned, step.name).find((other) => {
    const failed = updateOf(applying, other);
    return failed !== undefined && failed.change?.back?.by === undefined && failed.at <= rollout.at;
  });
  return cause && { rollout, cause: cause.name };
}
