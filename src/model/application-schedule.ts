/** A schedule as a service of an application has it. Its job is like that service, or runs inside it. */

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
  /** No shell reads it. Absent: the command of the service. */
  command: commandSchema.optional(),
  /** `true`: it runs inside a ready instance, which needs the right `console`. Otherwise in a new container. */
  in: z.boolean().optional(),
  /** With `in`: the sidecar in which it runs. Its name then stands for `SERVICE` in that of the schedule. */
  sidecar: sidecarNameSchema.optional(),
  /** Absent: the user of the service. */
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
  // The schema orders the fields as they are stored, so that equal schedules have equal texts.
  return specOfSchedule(scheduleSpecSchema.parse({ ...timing, job }));
}

export const scheduleNameOf = (guid: string, name: string): string => `${guid}_${name}`;

/** What the name of the schedule begins with. */
export const scheduleOwner = ({ guid, domain }: Service['lrp'], sidecar: string | undefined): string =>
  sidecar === undefined ? guid : lrpNameOf(domain, sidecar);

export const schedulesOf = ({ lrp, schedules = [] }: Service): { name: string; spec: ScheduleSpec }[] =>
  schedules.map((schedule) => ({
    name: scheduleNameOf(scheduleOwner(lrp, schedule.sidecar), schedule.name),
    spec: specOf(lrp.guid, schedule),
  }));

/** Undefined: a file cannot say all of it. */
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
