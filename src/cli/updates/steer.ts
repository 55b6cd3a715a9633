/** `--watch`, `--pause`, `--continue` and `--abort` of an update in progress, from any terminal. */

import type { LrpView } from '../../api/endpoints.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { type Command, Option } from '../command.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { findLrp, requireWholeName } from '../lookup.ts';
import { skipsWatch, type UntilFlag } from './until-flag.ts';
import { watchUpdate } from './watch.ts';

const orders = ['watch', 'pause', 'continue', 'abort'] as const;
type Order = (typeof orders)[number];

const commands = { watch: 'update --watch', pause: 'pause', continue: 'resume', abort: 'cancel' };

export interface SteerFlags extends UntilFlag, Partial<Readonly<Record<Order, boolean>>> {
  readonly detach?: boolean;
  /** Set by `skep rollout status`: if there is no update to watch, report whether the service is ready. */
  readonly orReady?: boolean;
}

/** `skep pause`, `resume` and `cancel` have replaced `--pause`, `--continue` and `--abort`. */
export function withSteerFlags(command: Command): Command {
  return command
    .optionsGroup('For an update in progress:')
    .addOption(
      new Option('-w, --watch', 'follow its progress until it finishes').conflicts([
        'pause',
        'continue',
        'abort',
      ]),
    )
    .addOption(new Option('--or-ready').hideHelp())
    .addOption(new Option('--pause').hideHelp().conflicts(['continue', 'abort']))
    .addOption(new Option('--continue').hideHelp().conflicts('abort'))
    .addOption(new Option('--abort').hideHelp());
}

interface Typed {
  readonly name: string;
  /** The command line also specifies changes. */
  readonly changes: boolean;
}

/** Returns the exit status; undefined when none of these flags was given. */
export async function steer(
  cli: Cli,
  guid: ProcessGuid,
  flags: SteerFlags,
  { name, changes }: Typed,
): Promise<number | undefined> {
  const order = orders.find((one) => flags[one] === true);
  if (order === undefined) return undefined;
  if (changes) {
    throw new SkepError(
      'InvalidRequest',
      `--${order} applies to an update in progress and cannot be combined with other changes`,
      {
        field: `--${order}`,
        hint: `remove the other options: skep ${commands[order]} ${guid}`,
      },
    );
  }
  if (order === 'watch') return await join(cli, guid, flags);
  requireWholeName(name, guid);
  return await steerUpdate(cli, guid, order, flags);
}

export async function steerUpdate(
  cli: Cli,
  guid: ProcessGuid,
  order: Exclude<Order, 'watch'>,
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
  if (isData(cli)) await printData(cli, { guid, ...rollout });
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
async function join(cli: Cli, guid: ProcessGuid, { until, orReady }: SteerFlags): Promise<number> {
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
  if (isData(cli)) await printData(cli, view);
  else
    cli.print(`${desired.guid}: ${counts.ready} of ${desired.instances} ready; ${activity} is in progress`);
  if (!isRestarting && counts.ready >= desired.instances) return exitCodes.done;

  cli.note(`For details: skep why ${desired.guid}`);
  return exitCodes.failed;
}
