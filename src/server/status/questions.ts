/** The handlers of `skep why` and `skep plan`. */

import { seesValues } from '../../api/access.ts';
import type { Difference, Plan, PlanRequest } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { type Rollout, watchEndOf } from '../../model/rollout.ts';
import { type Sidecar } from '../../model/sidecar.ts';
import { hiddenDifference, hiddenWords } from '../../rules/hidden-values.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfinishedTask } from '../../store/core/unfinished-task.ts';
import { watchDifferences } from '../../wording/images/watch-text.ts';
import { serviceDifferences } from '../../wording/networking/service-diff.ts';
import { explain } from '../../wording/status/why.ts';
import { questionsOf } from '../../wording/status/why-groups.ts';
import { differencesOf, sharedMountDifferences } from '../../wording/updates/definition-diff.ts';
import { uncheckedDataText } from '../../wording/volumes/unchecked-data.ts';
import { autoscaleDifferences } from '../../wording/workloads/autoscale-text.ts';
import { withLossVerdicts } from '../applications/verdict/reports.ts';
import { autoscaleNotes, explainAutoscale } from '../autoscale/explain.ts';
import { withRestores } from '../backups/volumes/why.ts';
import { type ApiContext, type Call, currentState, type Handler, planOf } from '../context.ts';
import { imageWarnings, pinRequested } from '../images/images.ts';
import { sidecarNotes, withPinnedSidecars } from '../images/sidecars.ts';
import { noSuchLrp, refuseRemoved } from '../lookup.ts';
import { filesLeftNotes, planRebalance } from '../mounts/container-files.ts';
import { leftDataWarning, mountedDataLeft } from '../mounts/data-places.ts';
import { dataAtStake, imageDirectories, leavingNotes } from '../mounts/image-data.ts';
import { admitNewVolumes } from '../mounts/known.ts';
import { movedMounts } from '../mounts/moved-mounts.ts';
import { mountNotes } from '../mounts/notes.ts';
import { updateDataOutlook } from '../mounts/postgres-version.ts';
import { deployedWriter, refuseSecondWriter } from '../mounts/writers.ts';
import { admitService } from '../networking/admit-service.ts';
import { outageHeadline } from '../outages/outage.ts';
import { awayEdgeWarnings } from '../routes/host-state.ts';
import { endedJobWarnings } from '../schedules/inside.ts';
import { passwordWarnings } from '../secrets/database-password.ts';
import { drainWarnings } from '../updates/at-risk.ts';
import { upgradeFor } from '../updates/begin-upgrade.ts';
import { requestedUpdate } from '../updates/update-request.ts';
import { leftOutBefore, taskBefore, taskName } from '../updates/update-task.ts';
import { rolloutView } from '../views/rollouts.ts';
import { homesText, withAges } from '../volumes/why.ts';
import { refusedScheduleNotes } from '../workloads/without-sidecars.ts';
import { askWhatCellsDo } from './instance-questions.ts';

const why: Handler<'why'> = async (context, { params, query }, call) => {
  const state = await currentState(context, call.signal);
  const outage = outageHeadline(context, state, state.desired.get(params.guid as ProcessGuid)?.value.domain);
  const question = { guid: params.guid, index: query.index };
  const told = await askWhatCellsDo(context, questionsOf(state, question), call.signal);
  const now = context.clock.now();
  const held = state.rollouts.get(params.guid as ProcessGuid)?.value;
  const rollout = held && rolloutView(state, held);
  const scaling = explainAutoscale(context, params.guid as ProcessGuid);
  const answer = explain(state, {
    ...question,
    now,
    told,
    rollout,
    scaling,
    homes: homesText(state, params.guid),
  });
  if (answer === undefined) throw noSuchLrp(state, params.guid);
  const { index } = query;
  const standing =
    index === undefined
      ? undefined
      : context.explainer?.standing(state, params.guid as ProcessGuid, index, now);
  const shortfall = await context.explainer?.shortfall(state, question, context.clock, call.signal);
  return {
    ...(outage && { outage }),
    ...withAges(state, { ...answer, instances: withRestores(state, answer.instances, now) }, now),
    ...(standing === undefined ? {} : { standing }),
    ...(shortfall === undefined ? {} : { shortfall }),
  };
};

const plan: Handler<'plan'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  if (body.kind === 'rebalance') return planRebalance(context, body.maxMoves, call);
  if (body.kind !== 'update') {
    const planned = withLossVerdicts(context, body, await planOf(context, state, body, call));
    const warnings = leavingNotes(state, [...planned.stops, ...planned.moves]);
    if (body.kind === 'drain')
      warnings.push(
        ...(await filesLeftNotes(context, planned.moves, call.signal)),
        ...drainWarnings(state, body.cells),
      );
    const scaled = body.kind === 'scale' && state.desired.get(body.guid)?.value;
    if (scaled) {
      const deployed = await deployedWriter(context, scaled, call.signal);
      refuseSecondWriter(state, { ...scaled, instances: body.instances }, [scaled, deployed]);
    }
    return warnings.length === 0 ? planned : { ...planned, warnings };
  }
  if (seesValues(call.caller)) return planUpdate(context, state, body, call);
  const { change = {} } = body;
  const hasValues = (one: Sidecar) =>
    one.env.length > 0 || one.logging?.options || hiddenWords(one).length > 0;
  const what =
    (change.env && 'environment variables') ??
    (change.logging?.options && 'log options') ??
    (hiddenWords(change).length > 0 ? 'commands and checks' : undefined) ??
    (change.sidecars?.some(hasValues) ? 'sidecars' : undefined);
  if (what !== undefined) {
    const message = `viewers cannot plan changes to ${what}, because the plan would reveal their values`;
    throw new SkepError('Unauthorized', message, {
      hint: `omit the ${what}, or ask an operator to run the plan`,
    });
  }
  const planned = await planUpdate(context, state, body, call);
  return { ...planned, differences: planned.differences?.map(hiddenDifference) };
};

/** Plans an update, with the same validation as the update itself. */
async function planUpdate(
  context: ApiContext,
  state: ClusterState,
  { guid, ...request }: Extract<PlanRequest, { kind: 'update' }>,
  call: Call,
): Promise<Plan> {
  const desired = refuseRemoved(state, guid, state.desired.get(guid)?.value);
  const running = activeRollout(state, guid);
  const imageDigest = await pinRequested(context, state, desired, request, call.signal);
  const pinned = await withPinnedSidecars(context, desired, request, call.signal);
  const now = context.clock.now();
  const { next, atOnce, isDone } = requestedUpdate(state, desired, running, { ...pinned, imageDigest }, now);
  await admitNewVolumes(context, next, desired, call.signal);
  const definition = desired.generation;
  const differences = differencesOf(desired, next);
  differences.push(...shapeDifferences(desired, next));
  const reached = serviceDifferences(desired.service, next.service);
  const isScaled = differences.length > 0;
  const watched = watchDifferences(desired, next);
  const shared = sharedMountDifferences(desired, next);
  differences.push(...reached, ...autoscaleDifferences(desired, next), ...watched);
  differences.push(...shared);
  const { notes = [] } = reached.length === 0 ? {} : await admitService(context, next, desired, call.signal);
  notes.push(...autoscaleNotes(state, desired, next), ...mountNotes(state, desired, next));
  notes.push(...passwordWarnings(state, desired, next), ...(isDone ? [] : sidecarNotes(context, guid, next)));
  if (request.before !== undefined) notes.push(...leftOutBefore(next));
  const known = { definition, differences, ...(notes.length === 0 ? {} : { warnings: notes }) };
  if (isDone && next !== desired && !isScaled) {
    return { ...emptyPlan(settingsSummary(reached, watched, shared)), ...known };
  }
  if (isDone && next !== desired) {
    return { ...(await planOf(context, state, { kind: 'reshape', next }, call)), ...known };
  }
  if (isDone) return { ...emptyPlan(`nothing would change: ${guid} is already up to date`), ...known };

  unfinishedTask(state, running, request.before !== undefined);
  const upgrade = await upgradeFor(context, desired, { ...pinned, imageDigest }, call.signal);
  const before =
    request.before && taskBefore(state, next, taskName(state, guid, next.generation), request.before, now);
  const { stopFirst, noOverlap, canary } = request;
  const question = { kind: 'update', next, atOnce, stopFirst, noOverlap, canary, before } as const;
  const [planned, ofImages, { directories: deletes, uncheckedHosts }] = await Promise.all([
    planOf(context, state, question, call),
    imageWarnings(context, state, desired, next, call.signal),
    dataAtStake(context, desired, call.signal),
  ]);
  const { warnings: ofData, ...snapshots } = updateDataOutlook(state, desired, next, upgrade);
  const missed = upgrade ? [] : movedMounts(guid, desired, next, imageDirectories(context, desired));
  const warnings = [
    ...missed.map(({ warning }) => warning),
    ...notes,
    ...mountedDataLeft(state, desired, next, upgrade && [upgrade.volume]).map(leftDataWarning),
    ...ofData,
    ...historyWarnings(state, next, running),
    ...ofImages,
    ...(uncheckedHosts.length > 0 ? [uncheckedDataText(guid, uncheckedHosts)] : []),
    ...awayEdgeWarnings(state, guid),
    ...endedJobWarnings(state, guid),
    ...refusedScheduleNotes(state, guid, next),
    ...(planned.warnings ?? []),
  ];
  return {
    ...planned,
    ...known,
    warnings,
    ...(deletes.length > 0 && { deletes }),
    ...(uncheckedHosts.length > 0 && { uncheckedHosts }),
    ...(missed.length > 0 && { startsWithout: missed.map(({ path }) => path) }),
    ...snapshots,
  };
}

const emptyPlan = (summary: string): Plan => ({ summary, moves: [], stops: [], unplaced: [], tasks: 0 });

function settingsSummary(...[networking, imageWatch, shared]: (readonly Difference[])[]): string {
  const what =
    (networking?.[0] && 'names and published ports change') ??
    (imageWatch?.[0] && 'image watch settings change') ??
    (shared?.[0] ? 'shared mounts change' : 'autoscaling changes');
  return `no instances would be replaced: ${what} immediately`;
}

/** Differences outside the definition: the instance count and per-host mode. */
function shapeDifferences(before: DesiredLrp, next: DesiredLrp): Difference[] {
  const [old, fresh] = [before, next].map(({ everyCell }) => (everyCell === true ? 'yes' : 'no'));
  return [
    ...(old === fresh ? [] : [{ field: 'one on every cell', before: old, after: fresh }]),
    ...(before.instances === next.instances
      ? []
      : [{ field: 'instances', before: `${before.instances}`, after: `${next.instances}` }]),
  ];
}

/** Warns about a rollout in progress or an earlier failure of this version. */
function historyWarnings(state: ClusterState, next: DesiredLrp, running: Rollout | undefined): string[] {
  const { guid, generation } = next;
  const failed = state.definitions.get(guid)?.get(generation)?.value.failed;
  const how =
    watchEndOf(running) === undefined
      ? 'in progress, and this update would replace it'
      : 'still in its monitoring period, which this update would cut short';
  const took = running && `the ${running.kind} by ${running.by} is ${how}`;
  return [
    ...(took === undefined ? [] : [took]),
    ...(failed === undefined ? [] : [`version ${generation} failed previously: ${failed.text}`]),
  ];
}

export const questionHandlers = { why, plan };
