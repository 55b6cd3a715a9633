/** Shows an update's plan, prompts for confirmation and starts it. Shared by `skep update` and `skep rollback`. */

import type { RouteInput } from '../../api/endpoints.ts';
import type { Plan } from '../../api/status/plan-shapes.ts';
import { savingText, startsWithoutText } from '../../api/volumes/kept-data.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { refuseUncheckedData } from '../../wording/volumes/unchecked-data.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { findLrp } from '../names/lookup.ts';
import { awaitEveryCell } from '../progress/await-every-cell.ts';
import { awaitLrp } from '../progress/await-lrp.ts';
import type { PolicyFlags } from '../progress/policy-flags.ts';
import { skipsWatch } from '../progress/until-flag.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { askPlan, confirm, confirmName, printPlan } from '../session/prompt.ts';
import { taskMirrorWarnings } from '../volumes/mirror-warning.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { followUpgrade } from './follow-upgrade.ts';
import { updatePlanLines } from './update-prose.ts';
import { watchUpdate } from './watch.ts';

type Body = RouteInput<'startUpdate'>['body'];

const scaleTimeoutMs = 5 * 60_000;

/** Plans and starts an update. Returns the exit status. */
export async function carryOut(cli: Cli, guid: ProcessGuid, body: Body, flags: PolicyFlags): Promise<number> {
  const { client, signal } = cli;
  const plan = await planOf(cli, guid, body);
  if (body?.before !== undefined)
    for (const warning of await taskMirrorWarnings(cli, { like: guid }, '--before'))
      cli.warn(`Warning: ${warning}`);
  if (flags.plan === true) {
    if (cli.format === 'table' || cli.format === 'wide') show(cli, guid, plan, cli.print);
    else await printPlan(cli, plan);
    return plan.unplaced.length === 0 ? exitCodes.done : exitCodes.unplaced;
  }
  if (isNothing(plan)) return await leaveAsItIs(cli, guid, plan, flags);
  show(cli, guid, plan, cli.note);
  await ask(cli, guid, plan, flags);
  const ifDefinition = plan.definition === undefined ? {} : { ifDefinition: plan.definition };
  const request = { params: { guid }, body: { ...body, ...ifDefinition } };
  const { id, ...begun } = await inFlags(client.call('startUpdate', request, { signal }));
  for (const note of begun.notes ?? []) if (plan.warnings?.includes(note) !== true) cli.warn(note);
  if (cli.format === 'name') cli.print(guid);
  if (begun.upgrade !== undefined) {
    await followUpgrade(cli, guid, begun.upgrade, flags.detach === true);
    if (isMachineOutput(cli)) await printData(cli, { guid, ...begun });
    return exitCodes.done;
  }
  if (id !== undefined && flags.detach !== true)
    return await watchUpdate(cli, guid, { id, skipsWatch: skipsWatch(cli, flags) });
  if (isMachineOutput(cli)) await printData(cli, { guid, id, ...begun });
  if (id !== undefined) {
    cli.note(
      `The update of ${guid} continues in the background. To follow its progress: skep update --watch ${guid}`,
    );
    return exitCodes.done;
  }
  return flags.detach === true ? exitCodes.done : await untilScaled(cli, guid, flags);
}

/** An earlier command may have started this same update, and a rerun script needs its result. */
async function leaveAsItIs(cli: Cli, guid: ProcessGuid, plan: Plan, flags: PolicyFlags): Promise<number> {
  cli.note(`${guid} is up to date: nothing was changed`);
  const data = { definition: plan.definition, fields: [] };
  const rollout = flags.detach === true ? undefined : (await findLrp(cli, guid)).rollout;
  if (rollout?.phase === 'watching')
    return await watchUpdate(cli, guid, { id: rollout.id, skipsWatch: skipsWatch(cli, flags), data });
  if (isMachineOutput(cli)) await printData(cli, { guid, ...data });
  return exitCodes.done;
}

/** Waits for scaling to finish, for an update that changes only the instance count. */
async function untilScaled(
  cli: Cli,
  guid: ProcessGuid,
  { readyWithin, timeout = readyWithin }: PolicyFlags,
): Promise<number> {
  const { desired } = await findLrp(cli, guid);
  const timeoutMs = timeout ?? scaleTimeoutMs;
  const takeBack = `skep update ${guid} ${desired.everyCell === true ? '--no-every-cell ' : ''}-n N`;
  if (desired.everyCell === true) return await awaitEveryCell(cli, { desired, timeoutMs, takeBack });
  return await awaitLrp(cli, { guid, wanted: desired.instances, desired, timeoutMs, takeBack });
}

async function planOf(cli: Cli, guid: ProcessGuid, request: Body): Promise<Plan> {
  const body = { kind: 'update', guid, ...request } as const;
  return await inFlags(askPlan(cli, (limits) => cli.client.call('plan', { body }, limits)));
}

/** Ignores `stops`: without a difference, those instances were already due to stop. */
const isNothing = ({ differences = [], moves, unplaced }: Plan): boolean =>
  [differences, moves, unplaced].every((list) => list.length === 0);

function show(cli: Cli, guid: string, plan: Plan, print: Cli['print']): void {
  const { paint, flags, format } = cli;
  const options = { paint, headers: flags.headers, wide: format === 'wide' };
  for (const line of updatePlanLines(guid, plan, options)) print(painted(line));
}

async function ask(cli: Cli, guid: string, plan: Plan, flags: PolicyFlags): Promise<void> {
  const { deletes = [], startsWithout = [], uncheckedHosts, unplaced } = plan;
  if (flags.deleteData !== true) refuseUncheckedData([{ name: guid, uncheckedHosts }]);
  const question =
    unplaced.length === 0 ? `Update ${guid}?` : `The update is expected to fail. Update ${guid} anyway?`;
  if (deletes.length + startsWithout.length === 0 || flags.deleteData === true)
    return await confirm(cli, question);
  if (startsWithout.length > 0) cli.warn(startsWithoutText(guid, startsWithout));
  if (deletes.length > 0) {
    cli.warn(
      `${guid} will start without its existing data in ${deletes.join(', ')}, because that data is in an anonymous volume.`,
    );
    cli.warn(savingText(guid));
  }
  await confirmName(cli, guid, { flag: '--delete-data' });
}
