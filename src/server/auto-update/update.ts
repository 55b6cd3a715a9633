/** Starts the update to a newer image, using the same function as `skep update`. */

import { type UpdateRequest, updateRequestSchema } from '../../api/updates/update-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type DesiredLrp, definitionOf, wantedIndexes } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { automaticUpdate, type ImageWatch, isUpdateTime } from '../../model/image-watch.ts';
import { phaseOf } from '../../model/rollout.ts';
import { volumesOf } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, volumeOf } from '../../store/core/volumes.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { timeoutOf } from '../applications/service-change.ts';
import type { ApiContext, Call } from '../context.ts';
import { isAbout, whyNoUpdate } from '../images/watch-findings.ts';
import { whyDataNeedsPerson } from '../mounts/image-data.ts';
import { isApplying, readRevision } from '../records/applications.ts';
import { demandRehearsal } from '../rehearsals/demand.ts';
import { newImageSubject } from '../rehearsals/subjects.ts';
import { jobInside } from '../schedules/inside.ts';
import { upgradeFor } from '../updates/begin-upgrade.ts';
import { beginUpdate } from '../updates/updates.ts';
import { changeWatch, type Watched, watchedIn } from './records.ts';

/** How many digests and names a record keeps. */
const keptMax = 64;

/** Starts only one update at a time, so that a failure has a single cause. */
export async function beginDueUpdate(context: ApiContext, call: Call): Promise<void> {
  const { state } = context.replica;
  const isBusy = [...state.watchedLrps].some((guid) => {
    const rollout = activeRollout(state, guid);
    return rollout !== undefined && !['paused', 'canary'].includes(phaseOf(rollout));
  });
  for (const watched of isBusy ? [] : watchedIn(state)) {
    if (!isDue(state, watched, context.clock.now())) continue;
    try {
      if (await begin(context, watched, call)) return;
    } catch (error) {
      if (call.signal.aborted || (error instanceof SkepError && error.code === 'Fenced')) throw error;
      // The next pass retries. An update that stays pending is reported as a problem.
      context.log.warn('image.update_not_begun', { lrp: watched.lrp.guid, reason: messageOf(error) });
    }
  }
}

function isDue(state: ClusterState, { lrp, setting, watch }: Watched, now: Millis): boolean {
  if (watch.newer === undefined || !isUpdateTime(setting, now)) return false;
  return (whyNoUpdate(state, lrp, watch) ?? whyNotNow(state, lrp)) === undefined;
}

/**
 * Only a healthy service can reveal that a new image is bad, and an update must not interrupt a job that uses its data.
 */
export function whyNotNow(state: ClusterState, lrp: DesiredLrp): string | undefined {
  const application = state.applications.get(lrp.domain)?.value;
  if (activeRollout(state, lrp.guid) !== undefined || (application !== undefined && isApplying(application)))
    return 'another change is in progress';
  if (lrp.instances === 0 && !isAsleep(lrp)) return `${lrp.guid} is stopped`;
  for (const index of wantedIndexes(lrp)) {
    const instance = state.actual.get(lrp.guid)?.get(index)?.ordinary?.value;
    if (instance?.state !== 'RUNNING' || !instance.routable) return 'not all instances are ready';
    const isUsed = volumesOf(lrp, instance).some(
      (use) =>
        volumeOf(state, use)?.job !== undefined ||
        mountersOf(state, use).some((one) => one.instance === undefined),
    );
    if (isUsed) return 'its volume is in use by a task, copy or backup';
    if (jobInside(state, instance.cellId, instance.instanceGuid ?? ''))
      return 'a scheduled job is running in one of its containers';
  }
  return undefined;
}

/** Returns false if the update must wait, or was rejected with the reason stored in the record. */
async function begin(context: ApiContext, { lrp, watch }: Watched, call: Call): Promise<boolean> {
  const { newer } = watch;
  if (newer === undefined) return false;
  const change = (next: (old: ImageWatch) => ImageWatch) =>
    changeWatch(context, call, lrp.guid, (old) => (old && isAbout(old, lrp) ? next(old) : undefined));
  const refuse = async (text: string): Promise<false> => {
    const refusal = { definition: lrp.generation, text: clipReason(text) };
    await change((old) => ({ ...old, newer: { ...newer, refusal } }));
    return false;
  };
  const dataRisk = await whyDataNeedsPerson(context, lrp, call.signal);
  if (dataRisk !== undefined) return await refuse(dataRisk);
  const request = { ...(await policyOf(context, lrp, call.signal)), change: { image: newer.image } };
  try {
    await upgradeFor(context, lrp, { ...request, imageDigest: newer.digest }, call.signal);
  } catch (error) {
    if (!(error instanceof SkepError) || error.retryable) throw error;
    return await refuse([error.message, error.hint].filter(Boolean).join('; '));
  }
  if (lrp.watchImage?.rehearse === true) {
    const { state, name, text } = await demandRehearsal(context, call, {
      application: lrp.domain,
      purpose: 'watch',
      key: `${lrp.guid} ${definitionOf(lrp)} ${newer.digest} ${newer.since}`,
      subject: () => newImageSubject(context, lrp, newer, call.signal),
    });
    if (state === 'going') return false;
    if (state === 'failed')
      return await refuse(`its test deployment failed (skep rehearsal show ${name}): ${text}`);
  }
  // A job may have started while the cells were being queried.
  if (whyNotNow(context.replica.state, lrp) !== undefined) return false;
  // Record the replaced image first, so `skep up` never sees the new image without this entry.
  await change((old) => ({ ...old, replaced: withOne(old.replaced, lrp.image) }));
  try {
    const about = { imageDigest: newer.digest, ifDefinition: lrp.generation, message: automaticUpdate };
    await beginUpdate(context, lrp, { ...request, ...about }, call);
  } catch (error) {
    if (!(error instanceof SkepError) || !['InvalidRequest', 'ResourceNotFound'].includes(error.code))
      throw error;
    return await refuse(error.message);
  }
  // Until this is stored, the history shows that the image was tried.
  await change((old) => ({ ...old, tried: withOne(old.tried, newer.digest) }));
  return true;
}

/** Always keeps the first entry, which is the name in an unedited Compose file. */
function withOne(list: readonly string[], entry: string): string[] {
  const all = [...new Set([...list, entry])];
  return all.length > keptMax ? all.toSpliced(1, 1) : all;
}

/** Uses the update policy from the Compose file, minus the canary, which no one is there to approve. */
async function policyOf(
  context: ApiContext,
  { guid, domain }: DesiredLrp,
  signal: AbortSignal,
): Promise<UpdateRequest> {
  const application = context.replica.state.applications.get(domain)?.value;
  const revision =
    application && (await readRevision(context, application, application.history[0].number, signal));
  const service = revision?.services.find(({ lrp }) => lrp.guid === guid);
  return updateRequestSchema.parse(
    service ? { ...service.update, timeoutMs: timeoutOf(service), canary: undefined } : {},
  );
}
