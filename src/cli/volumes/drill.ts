/** `skep volume drill VOLUME`: tests the latest backup now, or schedules the test. */

import { SkepError } from '../../base/core/errors.ts';
import { rehearse } from '../rehearsals/rehearse.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { timeText } from '../session/local-times.ts';
import { findVolume } from './find.ts';

interface DrillFlags {
  readonly schedule?: string | undefined;
  readonly timeZone?: string | undefined;
  readonly detach?: boolean;
}

export async function drill(cli: Cli, text: string, flags: DrillFlags) {
  const { client, signal } = cli;
  const { schedule, timeZone } = flags;
  if (timeZone !== undefined && schedule === undefined)
    throw new SkepError('InvalidRequest', '--time-zone requires --schedule');

  const { domain, name, ...volume } = await findVolume(cli, text);
  const params = { domain, name };
  if (schedule === undefined)
    return await rehearse(cli, flags, {
      plan: (limits) => client.call('planDrill', { params }, limits),
      start: (limits) => client.call('startDrill', { params }, limits),
    });

  const set = await client.call('setDrill', { params, body: { schedule, timeZone } }, { signal });
  if (isMachineOutput(cli)) await printData(cli, set);
  cli.note(
    set.nextAt === undefined
      ? `No restore drills are scheduled for ${volume.text}.`
      : `The next restore drill for ${volume.text} is due at ${timeText(cli, set.nextAt)}. The backup schedule is unchanged.`,
  );
  return undefined;
}
