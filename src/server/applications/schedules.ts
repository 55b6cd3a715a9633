/** Plans and applies changes to the schedules in an application's Compose file. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import {
  scheduleNameOf,
  scheduleOwner,
  schedulesOf,
  serviceScheduleOf,
} from '../../model/application-schedule.ts';
import { placeText, writtenByBoth } from '../../model/data-places.ts';
import { type Schedule, type ScheduleSpec, serviceOf, specOfSchedule } from '../../model/schedule.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { jobText, rulesText } from '../../wording/schedules/schedule-text.ts';
import { requireSidecar } from '../../wording/workloads/sidecar-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Applying, guidOf } from '../records/applications.ts';
import {
  deleteSchedule,
  refuseTooMany,
  refuseUnusable,
  specToStore,
  storeSchedule,
} from '../schedules/records.ts';
import { refuseBypass } from '../workloads/without-sidecars.ts';
import type { Kept } from './kept.ts';

export interface ScheduleChange {
  readonly name: string;
  /** The name of the LRP for the schedule's service. */
  readonly guid: string | undefined;
  readonly before?: Schedule | undefined;
  /** Absent if the schedule is being removed. */
  readonly after?: ScheduleSpec;
}

type Services = Pick<ApplicationSpec, 'name' | 'services'>;

const ownSchedules = ({ schedules }: ClusterState, application: string): Schedule[] =>
  [...schedules.values()].flatMap(({ value }) => (value.application === application ? value : []));

const isSame = (a: ScheduleSpec, b: ScheduleSpec): boolean =>
  JSON.stringify(specOfSchedule(a)) === JSON.stringify(specOfSchedule(b));

function changesOf(state: ClusterState, { name: application, services }: Services): ScheduleChange[] {
  const wanted = services.flatMap(schedulesOf);
  const changed = wanted.flatMap(({ name, spec }) => {
    const before = state.schedules.get(name)?.value;
    const after = specToStore(spec, before);
    const stays = before?.application === application && isSame(before, after);
    return stays ? [] : { name, guid: serviceOf(after.job), before, after };
  });
  const gone = ownSchedules(state, application).filter(
    ({ name }) => !wanted.some((one) => one.name === name),
  );
  return [...changed, ...gone.map((before) => ({ name: before.name, guid: serviceOf(before.job), before }))];
}

function refuseForeign(application: string, before: Schedule | undefined): void {
  if (before === undefined || before.application === application) return;
  const owner =
    before.application === undefined ? 'was created manually' : `belongs to ${before.application}`;
  throw new SkepError('ResourceExists', `schedule ${before.name} already exists and ${owner}`, {
    hint: `rename the schedule in the Compose file, or remove the existing one: skep schedule rm ${before.name}`,
  });
}

/** Reject now, because every run would be rejected. A one-shot service is exempt, since it may be the job itself. */
function refuseSecondWriter({ lrp, schedules = [] }: Service): void {
  const bare = schedules.find(({ command }) => command === undefined);
  const written = writtenByBoth(lrp, withoutSidecars(lrp));
  if (bare === undefined || written === undefined || lrp.completes === 'must') return;
  throw new SkepError(
    'InvalidRequest',
    `schedule ${scheduleNameOf(lrp.guid, bare.name)} has no command, and running a second copy of ${lrp.guid} could corrupt ${placeText(written)}`,
    { hint: 'add a command to the schedule in the Compose file' },
  );
}

function refuseWrongContainer({ lrp, schedules = [] }: Service): void {
  for (const { name, sidecar, in: isInside } of schedules) {
    const what = `schedule ${scheduleNameOf(scheduleOwner(lrp, sidecar), name)}`;
    const hint = 'add "in: true" to the schedule in the Compose file';
    if (sidecar !== undefined) requireSidecar(lrp.guid, lrp, sidecar);
    if (isInside === true) continue;
    if (sidecar !== undefined)
      throw new SkepError('InvalidRequest', `${what} can run only inside its sidecar`, { hint });
    refuseBypass(what, lrp, { hint });
  }
}

/** Throws if a schedule is invalid. Services that the deployment skips keep their schedules. */
export function compareSchedules(
  state: ClusterState,
  target: Services,
  kept: Kept,
  now: number,
): ScheduleChange[] {
  const changes = changesOf(state, target).filter(({ guid }) => !kept.lrps.has(guid ?? ''));
  for (const service of target.services.filter(({ lrp }) => !kept.lrps.has(lrp.guid))) {
    refuseSecondWriter(service);
    refuseWrongContainer(service);
  }
  refuseTooMany(state, changes.filter(({ before }) => before === undefined).length);
  for (const { name, before, after } of changes) {
    refuseForeign(target.name, before);
    if (after !== undefined) refuseUnusable(state, name, after, now);
  }
  return changes;
}

const facts: readonly ((spec: ScheduleSpec) => string)[] = [
  ({ cron, timeZone }) => `${cron} (${timeZone})`,
  ({ job }) => jobText(job),
  rulesText,
];

export function scheduleDifference({ name, before, after }: ScheduleChange): Difference {
  const field = `schedule ${name}`;
  const changed = facts.filter((fact) => !before || !after || fact(before) !== fact(after));
  if (changed.length === 0) return { field, before: 'as stored', after: 'changed' };
  const text = (spec: ScheduleSpec | undefined) => spec && changed.map((fact) => fact(spec)).join('; ');
  return { field, before: text(before), after: text(after) };
}

/** Includes manual changes and removals, as far as a Compose file can express them. */
export function withLiveSchedules(
  state: ClusterState,
  { schedules: applied = [], ...service }: Service,
): Service {
  const own = ownSchedules(state, service.lrp.domain).filter(
    ({ job }) => serviceOf(job) === service.lrp.guid,
  );
  const schedules = own.flatMap((schedule) => {
    const { job } = schedule;
    const prefix = `${scheduleOwner(service.lrp, job.kind === 'in' ? job.sidecar : undefined)}_`;
    const name = schedule.name.slice(prefix.length);
    // The schedule was moved to another container, so it would have a different name in a file.
    if (!schedule.name.startsWith(prefix))
      return applied.filter(
        (one) => schedulesOf({ ...service, schedules: [one] })[0]?.name === schedule.name,
      );
    return serviceScheduleOf(name, schedule) ?? applied.find((one) => one.name === name) ?? [];
  });
  return schedules.length === 0 ? service : { ...service, schedules };
}

type Service = ApplicationSpec['services'][number];

/** A new command may need the new image, so a schedule changes only after its service has updated successfully. */
function isItsTurn({ action, state }: Step): boolean {
  if (action === 'keep') return state !== 'waiting' && state !== 'skipped';
  return state === 'done' || (action === 'remove' && state === 'going');
}

/** Stores and removes the schedules that are due. Returns the steps, failing those whose schedule was rejected. */
export async function applySchedules(
  context: ApiContext,
  { name: application, services, apply }: Application,
  revision: Revision,
  steps: readonly Step[],
  call: Call,
): Promise<Step[]> {
  const isDown = apply.kind === 'down';
  const next = [...steps];
  const target = isDown ? { name: application, services: [] } : revision;
  for (const { name, guid, after: spec } of changesOf(context.replica.state, target)) {
    const service = services.find((one) => one.guid === guid)?.name;
    const place = steps.findIndex((one) => one.kind === 'service' && one.name === service);
    const step = steps[place];
    // A service without a step is either skipped or no longer part of the application.
    if (!isDown && (step === undefined ? service !== undefined : !isItsTurn(step))) continue;
    try {
      const check = (before: Schedule | undefined): void => refuseForeign(application, before);
      const startsPaused = apply.pausedSchedules?.includes(name);
      if (spec === undefined) await deleteSchedule(context, name, call);
      else await storeSchedule(context, { name, spec, application, check, startsPaused }, call);
    } catch (error) {
      const isRefusal = error instanceof SkepError && ['ResourceExists', 'TooLarge'].includes(error.code);
      if (!isRefusal || step === undefined) throw error;
      next[place] = { ...step, state: 'failed', text: messageOf(error) };
    }
  }
  return next;
}

/** Whether schedules change when one of these steps is done. */
export const hasDueSchedules = (
  { state, application, revision }: Applying,
  steps: readonly Step[],
): boolean =>
  changesOf(state, revision).some(({ guid }) => steps.some(({ name }) => guidOf(application, name) === guid));
