/**
 * A schedule declared on an application's service. Its job uses the service's configuration, or runs inside an
 * instance.
 */

import { z } from 'zod';
import { lrpNameOf } from './application-names.ts';
import { guidSchema, type ProcessGuid } from './ids.ts';
import {
  argsOf,
  commandSchema,
  type ScheduleSpec,
  scheduleSpecSchema,
  specOfSchedule,
  timingShape,
} from './schedule.ts';
import { sidecarNameSchema } from './sidecar.ts';

export const serviceScheduleSchema = z.strictObject({
  /** The schedule is called `APPLICATION_SERVICE_NAME`. */
  name: guidSchema,
  ...timingShape,
  /** Runs without a shell. Defaults to the service's command. */
  command: commandSchema.optional(),
  /** Runs the job inside a ready instance instead of a new container. Requires the `console` permission. */
  in: z.boolean().optional(),
  /** With `in`, the sidecar to run in. Its name replaces `SERVICE` in the schedule name. */
  sidecar: sidecarNameSchema.optional(),
  /** Defaults to the service's user. */
  user: z.string().min(1).max(128).optional(),
});
export type ServiceSchedule = z.infer<typeof serviceScheduleSchema>;

interface Service {
  readonly lrp: { readonly guid: ProcessGuid; readonly domain: string };
  readonly schedules?: readonly ServiceSchedule[] | undefined;
}

function specOf(
  service: ProcessGuid,
  { name: _name, command: args = [], in: isInside, sidecar, user, ...timing }: ServiceSchedule,
) {
  const process = { args, ...(user !== undefined && { user }) };
  const job = isInside
    ? { kind: 'in', service, ...(sidecar !== undefined && { sidecar }), ...process }
    : { kind: 'like', service, change: { action: { kind: 'run', ...process } } };
  // Parsing puts the fields in stored order, so equal schedules serialize identically.
  return specOfSchedule(scheduleSpecSchema.parse({ ...timing, job }));
}

export const scheduleNameOf = (guid: string, name: string): string => `${guid}_${name}`;

/** Returns the prefix of the schedule's name. */
export const scheduleOwner = ({ guid, domain }: Service['lrp'], sidecar: string | undefined): string =>
  sidecar === undefined ? guid : lrpNameOf(domain, sidecar);

export const schedulesOf = ({ lrp, schedules = [] }: Service): { name: string; spec: ScheduleSpec }[] =>
  schedules.map((schedule) => ({
    name: scheduleNameOf(scheduleOwner(lrp, schedule.sidecar), schedule.name),
    spec: specOf(lrp.guid, schedule),
  }));

/** Returns undefined if the schedule cannot be fully expressed in an application file. */
export function serviceScheduleOf(name: string, schedule: ScheduleSpec): ServiceSchedule | undefined {
  const { job, ...timing } = specOfSchedule(schedule);
  if (job.kind === 'image') return undefined;
  const [args, user] = [argsOf(job), job.kind === 'in' ? job.user : job.change.action?.user];
  const own = {
    name,
    ...timing,
    ...(args.length > 0 && { command: [...args] }),
    ...(job.kind === 'in' && { in: true, ...(job.sidecar !== undefined && { sidecar: job.sidecar }) }),
    ...(user !== undefined && { user }),
  };
  return JSON.stringify(specOf(job.service, own).job) === JSON.stringify(job) ? own : undefined;
}
