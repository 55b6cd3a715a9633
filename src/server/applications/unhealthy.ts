/**
 * Fails a deployment as soon as Docker would mark a new container unhealthy. The container itself gets its full start
 * timeout, so only its host knows about the failing check until then.
 */

import type { Step } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { paceOf } from '../../model/healthcheck-pace.ts';
import { instanceName } from '../../model/instance-name.ts';
import { restorableVolumes } from '../../store/core/changed-data.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { askCells } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Applying, guidOf, ownLrp } from '../records/applications.ts';
import { instancesOf } from '../routes/ports.ts';
import { recallUpdate } from '../updates/steer-update.ts';

const askedInstancesMax = 3;

/** Returns the step as failed, or fails its update, if one of its new instances is unhealthy. */
export async function failIfUnhealthy(
  context: ApiContext,
  applying: Applying,
  step: Step,
  call: Call,
): Promise<Step> {
  const { state, application, revision, now } = applying;
  const guid = step.kind === 'service' && step.state === 'going' && guidOf(application, step.name);
  const lrp = guid && ownLrp(state, application.name, guid);
  if (!lrp || lrp.healthcheck === undefined || lrp.generation !== step.definition) return step;

  // An explicit timeout overrides the retries of the health check.
  const { timeoutMs = 0 } = revision.services.find(({ name }) => name === step.name)?.update ?? {};
  const earliestMs = Math.max(timeoutMs, earliestVerdictMs(lrp));
  const questions = instancesOf(state, lrp.guid)
    .filter(
      (one) =>
        one.state === 'CLAIMED' && (one.definition ?? 1) === step.definition && now - one.since >= earliestMs,
    )
    .flatMap(({ cellId, instanceGuid, index }) =>
      cellId ? { cellId, index, params: { instanceGuid } } : [],
    );
  const { answers } = await askCells(context, 'doing', questions.slice(0, askedInstancesMax), call.signal);

  const [text] = answers.flatMap(({ index, answer }) => {
    const check = 'phase' in answer ? answer.checks?.find(({ isUnhealthy }) => isUnhealthy) : undefined;
    if (check === undefined) return [];
    return `${instanceName(lrp.guid, index)} is unhealthy (if it is just slow to start, increase start_period): ${check.output}`;
  });
  if (text === undefined) return step;

  const rollout = activeRollout(state, lrp.guid);
  if (rollout?.change === undefined) return { ...step, state: 'failed', text };
  // A rollback to a snapshot would stop an instance that may be migrating, so it gets the update's full timeout.
  if (restorableVolumes(state, rollout) === undefined)
    await recallUpdate(context, rollout, text, call, 'late');
  return step;
}

/** Assumes the fastest pace for any setting that the image may supply. */
function earliestVerdictMs({ healthcheck = {}, startTimeoutMs }: DesiredLrp): number {
  const { start, failures, intervalMs } = paceOf(healthcheck, { intervalMs: 5_000, retries: 1 });
  return Math.max(startTimeoutMs, start.periodMs + failures * intervalMs);
}
