/** `x-skep.schedules` of a service. */

import { inUsualWords, nextRun } from '../../api/schedules/calendar.ts';
import { SkepError } from '../../base/core/errors.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { type ServiceSchedule, scheduleNameOf } from '../../model/application-schedule.ts';
import { spellsPassword } from '../../model/passwords.ts';
import { isLineInOneWord, scheduleNameSchema } from '../../model/schedule.ts';
import type { Job, Member } from './job.ts';
import type { Passwords } from './passwords.ts';
import type { Spot } from './spot.ts';

const jobLabel =
  /^((ofelia|chadburn)\.job-.*\.schedule|swarm\.cronjob\.schedule|deck-chores\..*\.(cron|interval))$/;

function warnOfJobLabels({ service, spot }: Member): void {
  for (const [labels, place] of [
    [service.labels, spot.at('labels')],
    [service.deploy?.labels, spot.at('deploy', 'labels')],
  ] as const)
    for (const key of Object.keys(labels ?? {}).filter((one) => jobLabel.test(one)))
      place
        .at(key)
        .warn(
          'This job may never run, because the program that reads the label sees only the containers of its own host. Use x-skep.schedules.',
        );
}

export function schedulesOf(job: Job, member: Member, passwords: Passwords): ServiceSchedule[] {
  const { spot, extension, main } = member;
  warnOfJobLabels(member);
  const guid = lrpNameOf(job.project.name, member.name);
  return Object.entries(extension.schedules).flatMap(([name, schedule]) => {
    const place = spot.at('x-skep', 'schedules', name);
    const { error } = scheduleNameSchema.safeParse(scheduleNameOf(guid, name));
    if (error !== undefined || name === '')
      return (
        place.refuse(
          `The name ${scheduleNameOf(guid, name)} ${error?.issues[0]?.message ?? 'is not whole'}.`,
        ) ?? []
      );
    if (main !== undefined && schedule.in !== true)
      return (
        place.refuse(`A new container would not have the network of ${main.name}. Add "in: true".`) ?? []
      );
    if (schedule.in === true && schedule.command === undefined)
      return place.refuse('A job inside an instance needs a command.') ?? [];
    if (schedule.in !== true && job.members.some((one) => one.main === member))
      place.warn(
        `It runs in a new container, without the network that ${member.name} shares. If that has a VPN, the job bypasses it. Add "in: true".`,
      );
    const { schedule: cron, timeZone } = inUsualWords({
      schedule: schedule.cron,
      timeZone: schedule.timeZone,
    });
    checkTimes(place, { cron, timeZone });
    if (isLineInOneWord(schedule.command ?? []))
      place
        .at('command')
        .warn('This is one word with spaces, and no shell splits it. For a shell, write [sh, -c, "…"].');
    const line = schedule.command?.join(' ') ?? '';
    if (spellsPassword(line) || passwords.hide(line) !== line)
      place
        .at('command')
        .warn(
          'This seems to hold a password. Skep stores it without encryption, and operators can read it. Use a variable of the service: sh -c "… $$NAME".',
        );
    return { name, ...schedule, cron, timeZone, ...(main && { sidecar: member.name }) };
  });
}

function checkTimes(place: Spot, { cron, timeZone }: Pick<ServiceSchedule, 'cron' | 'timeZone'>): void {
  try {
    if (nextRun({ schedule: cron, timeZone }, 0) === undefined)
      place.at('cron').refuse('Its time never comes.');
  } catch (error) {
    if (!(error instanceof SkepError)) throw error;
    place
      .at(error.field === 'timeZone' ? 'timeZone' : 'cron')
      .refuse(`${error.message}. Write ${error.hint}.`);
  }
}
