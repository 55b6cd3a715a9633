/** Starts a service's deployment step, using the same functions as the CLI commands. */

import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Step } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { needsConsent } from '../../model/one-shot.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { historyOf } from '../../store/core/definitions.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Applying, guidOf, ownLrp } from '../records/applications.ts';
import { retryUpdate } from '../updates/steer-update.ts';
import { beginUpdate } from '../updates/updates.ts';
import { retireInstance } from '../workloads/instances.ts';
import { createLrp, removeLrp, updateLrp } from '../workloads/lrps.ts';
import { hasOtherNotes } from './compare-services.ts';
import { restartIfDue } from './dependant-restarts.ts';
import { stuckIndexes, updateFor } from './service-change.ts';

/** Returns the updated step. Safe to repeat, because it checks the current state first. */
export async function beginStep(
  context: ApiContext,
  applying: Applying,
  step: Step,
  call: Call,
): Promise<Step> {
  const { state, application, revision, now } = applying;
  const { text: _refusal, ...rest } = step;
  const service =
    step.action === 'remove' ? undefined : revision.services.find(({ name }) => name === step.name);
  if (service !== undefined) {
    const definition = await changeService(context, applying, service, step, call);
    return { ...rest, state: 'going', since: now, definition };
  }
  const guid = guidOf(application, step.name);
  if (guid && ownLrp(state, application.name, guid))
    await removeLrp(context, { params: { guid }, query: {} }, call);
  return { ...rest, state: 'going', since: now };
}

/**
 * Volumes that a service mounts together must share a home, which the brain infers from the LRP. So create that LRP
 * with zero instances before another service uses any of them.
 */
export async function announceVolumes(
  context: ApiContext,
  { state, revision }: Applying,
  waiting: readonly Step[],
  call: Call,
): Promise<void> {
  for (const { name, lrp } of revision.services) {
    const isNew = waiting.some(
      (step) => step.kind === 'service' && step.name === name && step.action === 'create',
    );
    if (!isNew || state.desired.has(lrp.guid) || lrp.everyCell === true || volumeMounts(lrp).length < 2)
      continue;
    // Names and ports are added in the service's own step, because another service may still hold them.
    const { autoscale: _autoscale, service: _service, ...rest } = lrp;
    await createLrp(context, { ...rest, instances: 0 }, async () => revision.digests[lrp.guid], call).catch(
      unlessRefused,
    );
  }
}

/** Ignores a permanent error, because the step itself will hit it and report it. */
function unlessRefused(error: unknown): void {
  if (!(error instanceof SkepError) || error.retryable) throw error;
}

/** Returns the number of the definition that should run. */
async function changeService(
  context: ApiContext,
  applying: Applying,
  service: ApplicationService,
  { action }: Step,
  call: Call,
): Promise<number | undefined> {
  const { state, application, revision, now } = applying;
  const { lrp } = service;
  const { guid } = lrp;
  const imageDigest = revision.digests[guid];
  const desired = ownLrp(state, application.name, guid);
  if (desired === undefined) {
    if (action !== 'create') return undefined;
    if (state.desired.get(guid)?.value.removedAt !== undefined)
      throw new SkepError('Busy', 'its old instances are still stopping');
    return (await createLrp(context, lrp, async () => imageDigest, call)).desired.generation;
  }
  if (action === 'repeat') await repeat(context, desired, application.apply.at, call);
  if (action === 'keep') await restartIfDue(context, applying, service, desired, call);
  if (action === 'repeat' || action === 'keep') {
    await retryUpdate(context, guid, call);
    return desired.generation;
  }
  const message = `revision ${revision.number} of ${application.name}`;
  // A previous leader may have started this update. Do not start it again if it has failed.
  const begun = historyOf(state, desired).find((one) => one.message === message);
  if (begun !== undefined) return begun.number;
  if (hasOtherNotes(desired, lrp))
    await updateLrp(
      context,
      { params: { guid }, query: {}, body: { annotation: lrp.annotation, routes: lrp.routes } },
      call,
    );
  const { routes: ownRoutes, apply } = application;
  const request = updateFor(
    state,
    desired,
    { service, imageDigest, ownRoutes, noSnapshot: apply.noSnapshot },
    now,
  );
  const { definition, id, upgrade } = await beginUpdate(
    context,
    desired,
    { ...request, message, nextRoutes: revision.routes, upgradePostgres: apply.upgradePostgres },
    call,
  );
  if ((id ?? upgrade) !== undefined) return definition;

  await repeat(context, desired, application.apply.at, call);
  await retryUpdate(context, guid, call);
  await restartIfDue(context, applying, service, desired, call);
  return definition;
}

/**
 * Reruns stuck instances, except for a one-shot service that started or failed after the deployment was stored: the
 * user has not confirmed that rerun.
 */
async function repeat(
  context: ApiContext,
  desired: DesiredLrp,
  appliedAt: number,
  call: Call,
): Promise<void> {
  const until = needsConsent(desired) ? appliedAt : Infinity;
  for (const index of stuckIndexes(context.replica.state, desired, until))
    await retireInstance(context, { params: { guid: desired.guid, index } }, call);
}
