/** Follows, pauses, resumes or cancels an update in progress, from any terminal. */

import type { LrpView } from '../../api/endpoints.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { findLrp } from '../names/lookup.ts';
import { type Command, Option } from '../parsing/command.ts';
import { skipsWatch, type UntilFlag } from '../progress/until-flag.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { watchUpdate } from './watch.ts';

type Order = 'pause' | 'continue' | 'abort';

export interface SteerFlags extends UntilFlag {
  readonly watch?: boolean;
  readonly detach?: boolean;
  /** Set by `skep rollout status`: if there is no update to watch, report whether the service is ready. */
  readonly orReady?: boolean;
}

export const withSteerFlags = (command: Command): Command =>
  command
    .optionsGroup('For an update in progress:')
    .option('-w, --watch', 'follow its progress until it finishes')
    .addOption(new Option('--or-ready').hideHelp());

export async function steerUpdate(
  cli: Cli,
  guid: ProcessGuid,
  order: Order,
  flags: SteerFlags,
): Promise<number> {
  const { client, signal } = cli;
  const { rollout, notes = [] } = await client.call('steerUpdate', { params: { guid, order } }, { signal });
  for (const note of notes) cli.warn(note);
  if (order !== 'pause' && flags.detach !== true) {
    return await watchUpdate(cli, guid, {
      id: rollout.id,
      wasAborted: order === 'abort',
      skipsWatch: skipsWatch(cli, flags),
    });
  }
  if (isMachineOutput(cli)) await printData(cli, { guid, ...rollout });
  cli.note(steeredText(guid, order, rollout));
  return exitCodes.done;
}

function steeredText(guid: string, order: Order, { done, of, from, to }: RolloutView): string {
  if (order === 'continue')
    return `Resumed the update of ${guid}. To follow its progress: skep update --watch ${guid}`;
  if (order === 'abort')
    return `${guid} is rolling back to version ${from}. To follow its progress: skep update --watch ${guid}`;
  return `The update of ${guid} is paused: ${done} of ${of} running version ${to}. To continue: skep resume ${guid}`;
}

/** Also accepts an update that has just ended, and reports its result. */
export async function joinUpdate(
  cli: Cli,
  guid: ProcessGuid,
  { until, orReady }: SteerFlags,
  hasChanges: boolean,
): Promise<number> {
  if (hasChanges)
    throw new SkepError(
      'InvalidRequest',
      '--watch applies to an update in progress and cannot be combined with other changes',
      {
        field: '--watch',
        hint: `remove the other options: skep update --watch ${guid}`,
      },
    );

  const view = await findLrp(cli, guid);
  const { rollout } = view;
  if (rollout?.to !== undefined)
    return await watchUpdate(cli, guid, { id: rollout.id, skipsWatch: until === 'healthy' });
  if (orReady) return await reportReadiness(cli, view);
  throw new SkepError('ResourceNotFound', `no update of ${guid} is in progress`, {
    hint: `to list past updates: skep history ${guid}`,
  });
}

async function reportReadiness(cli: Cli, view: LrpView): Promise<number> {
  const { desired, counts, rollout } = view;
  const isRestarting = rollout !== undefined && rollout.endedAt === undefined;
  const activity = isRestarting ? 'a restart' : 'no update';
  if (isMachineOutput(cli)) await printData(cli, view);
  else
    cli.print(`${desired.guid}: ${counts.ready} of ${desired.instances} ready; ${activity} is in progress`);
  if (!isRestarting && counts.ready >= desired.instances) return exitCodes.done;

  cli.note(`For details: skep why ${desired.guid}`);
  return exitCodes.failed;
}
