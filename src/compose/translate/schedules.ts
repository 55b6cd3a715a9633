/** `x-skep.schedules` of a service. */

import { inUsualWords, nextRun } from '../../api/schedules/calendar.ts';
import { SkepError } from '../../base/core/errors.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { type ServiceSchedule, scheduleNameOf } from '../../model/application-schedule.ts';
import { spellsPassword } from '../../model/passwords.ts';
import { isLineInOneWord, scheduleNameSchema } from '../../model/schedule.ts';
import type { Job, Member } from './job.ts';
import type { Location } from './location.ts';
import type { Passwords } from './passwords.ts';

const jobLabel =
  /^((ofelia|chadburn)\.job-.*\.schedule|swarm\.cronjob\.schedule|deck-chores\..*\.(cron|interval))$/;

function warnOfJobLabels({ service, location }: Member): void {
  for (const [labels, place] of [
    [service.labels, location.at('labels')],
    [service.deploy?.labels, location.at('deploy', 'labels')],
  ] as const)
    for (const key of Object.keys(labels ?? {}).filter((one) => jobLabel.test(one)))
      place
        .at(key)
        .warn(
          'This job may never run, because the tool that reads this label sees only containers on its own host. Use x-skep.schedules.',
        );
}

export function schedulesOf(job: Job, member: Member, passwords: Passwords): ServiceSchedule[] {
  const { location, extension, main } = member;
  warnOfJobLabels(member);
  const guid = lrpNameOf(job.project.name, member.name);
  return Object.entries(extension.schedules).flatMap(([name, schedule]) => {
    const place = location.at('x-skep', 'schedules', name);
    const { error } = scheduleNameSchema.safeParse(scheduleNameOf(guid, name));
    if (error !== undefined || name === '')
      return (
        place.refuse(
          `The name ${scheduleNameOf(guid, name)} ${error?.issues[0]?.message ?? 'is incomplete'}.`,
        ) ?? []
      );
    if (main !== undefined && schedule.in !== true)
      return (
        place.refuse(
          `The job would run in a new container that does not share the network of ${main.name}. Add "in: true" to run it inside an existing instance.`,
        ) ?? []
      );
    if (schedule.in === true && schedule.command === undefined)
      return place.refuse('A job that runs inside an instance requires a command.') ?? [];
    if (schedule.in !== true && job.members.some((one) => one.main === member))
      place.warn(
        `The job runs in a new container, outside the network shared by ${member.name}, and bypasses any VPN on that network. Add "in: true" to run it inside an existing instance.`,
      );
    const { schedule: cron, timeZone } = inUsualWords({
      schedule: schedule.cron,
      timeZone: schedule.timeZone,
    });
    checkTimes(place, { cron, timeZone });
    if (isLineInOneWord(schedule.command ?? []))
      place
        .at('command')
        .warn(
          'This is a single argument containing spaces, and is not run through a shell. To use a shell: [sh, -c, "…"].',
        );
    const line = schedule.command?.join(' ') ?? '';
    if (spellsPassword(line) || passwords.hide(line) !== line)
      place
        .at('command')
        .refuse(
          'This value appears to contain a password, and would be stored in plaintext. Use one of the service\'s environment variables: sh -c "… $$NAME".',
        );
    return { name, ...schedule, cron, timeZone, ...(main && { sidecar: member.name }) };
  });
}

function checkTimes(place: Location, { cron, timeZone }: Pick<ServiceSchedule, 'cron' | 'timeZone'>): void {
  try {
    if (nextRun({ schedule: cron, timeZone }, 0) === undefined)
      place.at('cron').refuse('This schedule would never run.');
  } catch (error) {
    if (!(error instanceof SkepError)) throw error;
    place.at(error.field === 'timeZone' ? 'timeZone' : 'cron').refuse(`${error.message}; ${error.hint}.`);
  }
}
