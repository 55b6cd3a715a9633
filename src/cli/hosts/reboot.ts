/** `skep host reboot`: reboots hosts one at a time while services keep running. */

import type { RebootPlan } from '../../api/hosts/upkeep-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { hostBootHere } from '../../base/host-boot.ts';
import { allHosts } from '../../client/pages.ts';
import type { CellId } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { askPlan, confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import {
  pauseText,
  possibleMoves,
  type Roles,
  rebootLines,
  rebootOrder,
  withRepeatedMoves,
  withVolumesMoved,
} from './core/reboot-plan.ts';
import { awaitReturn, moveVolumesOff, orderReboot } from './reboot-one.ts';
import { serverLacks, timeoutOption, untilNothingLeft } from './wait.ts';

const manual = `
The command shows a plan, then reboots one host at a time. It drains everything that can
move and waits for tasks to finish. Services with a volume on the host stop last and are
down until it returns. The agent performs the reboot, so SSH is not needed, but the host's
configuration must have "allowReboot: true" under "cell:".

With --move-volumes, each application's volumes first move to another host together, so its
services are down only for the final sync. They do not move back afterwards.

A host is rebooted only if the cluster can keep quorum and all other services can stay up
without it. Use --anyway to override this, for example in a cluster of one or two hosts. The
command stops if a host does not come back healthy.

It waits up to an hour for the drain, 15 minutes for the host and 5 minutes for its
services. Pressing Ctrl-C before the reboot cancels the drain. After the reboot, the cluster
undrains the host automatically.

Examples:
  $ skep host reboot host-b
  $ skep host reboot --all --plan
  $ skep host reboot --all --move-volumes
  $ skep host reboot --needed --yes`;

interface Flags {
  readonly all?: boolean;
  readonly needed?: boolean;
  readonly plan?: boolean;
  readonly anyway?: boolean;
  readonly moveVolumes?: boolean;
}

export function hostRebootCommand(host: CliProcess): Command {
  const command = new Command('reboot')
    .summary('drain and reboot hosts one at a time')
    .description('Reboots hosts one at a time, moving their services elsewhere first.')
    .argument('[hosts...]', "host names, as shown by 'skep hosts'")
    .addOption(new Option('--all', 'reboot all hosts').conflicts('needed'))
    .option('--needed', 'only reboot hosts where package updates require it')
    .option('--plan', 'preview the changes without applying them')
    .option('--move-volumes', "move each host's volumes first, so that services do not wait for it to boot")
    .option('--anyway', 'continue even if a reboot causes loss of quorum or service downtime')
    .addOption(timeoutOption())
    .details(manual)
    .action((names: string[], flags: Flags) => runCli(host, command, (cli) => reboot(cli, names, flags)));
  return withGlobals(command);
}

async function reboot(cli: Cli, names: readonly string[], flags: Flags): Promise<number> {
  if (names.length === 0 ? !flags.all && !flags.needed : flags.all) {
    throw new SkepError('InvalidRequest', 'specify the hosts to reboot, or use --all or --needed', {
      hint: 'to list hosts: skep hosts',
    });
  }
  const { roles, hosts, leftOut } = await survey(cli, names);
  for (const text of leftOut) cli.warn(text);
  const rebooted = flags.plan === true ? [] : await awaitEarlier(cli, hosts, roles);
  const moveVolumes = flags.moveVolumes === true;
  const plans = await planAll(
    cli,
    hosts.filter((host) => !rebooted.includes(host)),
    roles,
    flags,
  );
  const say = flags.plan === true && !isMachineOutput(cli) ? cli.print : cli.warn;
  for (const line of rebootLines(moveVolumes ? withRepeatedMoves(plans) : plans, roles.own)) say(line);
  if (!moveVolumes && plans.some((plan) => possibleMoves(plan).length > 0))
    say('To move the volumes first, so that their services do not wait for the reboot, add --move-volumes.');
  if (flags.plan === true && isMachineOutput(cli)) await printData(cli, plans);
  // While a host is drained, the other hosts' plans assume it is unavailable.
  const isBegun = plans[0]?.host === roles.begun;
  for (const [place, plan] of plans.entries()) refuse(plan, flags.anyway === true || (isBegun && place > 0));
  const exitCode = leftOut.length > 0 ? exitCodes.partial : exitCodes.done;
  if (flags.plan === true) {
    if (plans.length === 0) cli.note(nothingToDo);
    return exitCode;
  }
  if (plans.length > 0)
    await confirm(cli, `Reboot ${plans.length === 1 ? plans[0]?.host : plural(plans.length, 'host')}?`);
  const rebooting = await inTurn(cli, plans, {
    anyway: flags.anyway === true,
    moveVolumes,
    own: roles.own,
    rebooted,
  });
  await report(cli, rebooted, rebooting);
  return rebooting === undefined || rebooting === plans.at(-1)?.host ? exitCode : exitCodes.partial;
}

const nothingToDo = 'No host needs a reboot.';

async function report(cli: Cli, rebooted: readonly CellId[], rebooting: CellId | undefined): Promise<void> {
  if (isMachineOutput(cli)) return await printData(cli, { rebooted, rebooting });
  if (cli.format === 'name') for (const host of rebooted) cli.print(host);
  else if (rebooted.length > 0) cli.print(`Rebooted and healthy: ${rebooted.join(', ')}.`);
  else if (rebooting === undefined) cli.print(nothingToDo);
  if (rebooting !== undefined)
    cli.warn(
      `${rebooting} is shutting down, so this command will exit. The host returns to service automatically once it is back online. To check: skep status`,
    );
  else if (rebooted.length > 0)
    cli.note('Instances do not move back automatically. To redistribute them: skep rebalance');
}

interface Survey {
  readonly roles: Roles;
  readonly hosts: CellId[];
  /** Messages explaining why hosts were skipped. */
  readonly leftOut: string[];
}

async function survey(cli: Cli, names: readonly string[]): Promise<Survey> {
  const { client, signal } = cli;
  const status = await client.call('status', {}, { signal });
  const cells = await allHosts({ client, signal });
  const { lost = [] } = await client.call('listCells', { query: { limit: 1 } }, { signal });
  const drainedOff = lost.filter(({ drained }) => drained?.reason === 'reboot').map(({ cellId }) => cellId);
  const begun =
    cells.find(({ spec }) => spec?.drain?.upkeep?.kind === 'reboot')?.presence.cellId ?? drainedOff[0];
  const servers = status.servers.map(({ server }) => server);
  const here = hostBootHere();
  const own =
    'socketPath' in cli.address
      ? status.server
      : cells.find(({ presence }) => here !== undefined && presence.hostBoot === here)?.presence.cellId;
  const roles = { servers, leader: status.leader?.server, own, begun };
  const hosts: string[] = [...cells.map(({ presence }) => presence.cellId), ...drainedOff];
  const away: string[] = lost.map(({ cellId }) => cellId).filter((host) => !hosts.includes(host));
  const bare = servers.filter((server) => !hosts.includes(server) && !away.includes(server));
  const notCell = (host: string): string =>
    `Skep cannot reboot ${host} because it is a dedicated server that runs no containers`;
  const named = bare.find((host) => names.includes(host));
  if (named !== undefined) {
    throw new SkepError('InvalidRequest', notCell(named), {
      hint: "run 'skep server ls' to check that the cluster can tolerate a server failure, then reboot the host manually",
    });
  }
  if (names.length > 0) return { roles, hosts: names as CellId[], leftOut: [] };
  const leftOut = [...bare.map(notCell), ...away.map((host) => `skipping ${host} because it is down`)];
  return { roles, hosts: hosts as CellId[], leftOut };
}

/** Waits for a host that is still rebooting from an earlier command, so it is not rebooted twice. */
async function awaitEarlier(cli: Cli, hosts: readonly CellId[], { begun }: Roles): Promise<CellId[]> {
  const id = hosts.find((host) => host === begun);
  if (id === undefined) return [];
  const { present, spec } = await cli.client.call('getDrain', { params: { id } }, { signal: cli.signal });
  const hostBoot = spec?.drain?.upkeep?.hostBoot;
  if (present || hostBoot === undefined) return [];
  cli.note(`${id}: reboot already in progress`);
  // Readiness before the reboot is unknown, so at least wait for the services with volumes on this host.
  const { rows } = await cli.client.call('listVolumes', { query: { cell: id } }, { signal: cli.signal });
  const unready = await unreadyNow(cli, id);
  for (const { guid } of rows.flatMap(({ users }) => users)) unready.delete(guid);
  await awaitReturn(cli, id, hostBoot, unready);
  return [id];
}

async function planAll(
  cli: Cli,
  hosts: readonly CellId[],
  roles: Roles,
  flags: Flags,
): Promise<RebootPlan[]> {
  const isMeant = ({ host, neededFor, hostBoot }: RebootPlan): boolean =>
    flags.needed !== true || neededFor !== undefined || host === roles.begun || hostBoot === undefined;

  const plans: RebootPlan[] = [];
  for (const host of rebootOrder(hosts, roles)) {
    const plan = await planOf(cli, host, flags.moveVolumes === true, plans.at(-1)?.host);
    if (isMeant(plan)) plans.push(plan);
  }
  return plans;
}

/** Volumes preferably move to the `previous` host, which has rebooted by then, so that they need not move again. */
async function planOf(
  cli: Cli,
  id: CellId,
  moveVolumes: boolean,
  previous: CellId | undefined,
): Promise<RebootPlan> {
  const query = moveVolumes && previous !== undefined ? { prefer: previous } : {};
  const plan = await askPlan(cli, (limits) =>
    cli.client.call('planReboot', { params: { id }, query }, limits),
  );
  return moveVolumes ? withVolumesMoved(plan) : plan;
}

async function unreadyNow({ client, signal }: Cli, id: CellId): Promise<Set<string>> {
  const { unready } = await client.call('getHostHealth', { params: { id } }, { signal });
  return new Set(unready.map(({ guid }) => guid));
}

function refuse({ host, refusal, risks: [risk] }: RebootPlan, isAnyway: boolean): void {
  const accept = risk && { ...risk, hint: `${risk.hint}. To reboot despite the warnings, add --anyway` };
  const obstacle = refusal ?? (isAnyway ? undefined : accept);
  if (obstacle === undefined) return;
  throw new SkepError('InvalidStateTransition', `cannot reboot ${host}: ${obstacle.text}`, {
    hint: obstacle.hint,
  });
}

interface Turns {
  readonly anyway: boolean;
  readonly moveVolumes: boolean;
  readonly own: string | undefined;
  /** Each host is appended once it is healthy again. */
  readonly rebooted: CellId[];
}

/** Reboots the hosts in order. Returns early with the local host's name once its reboot is requested. */
async function inTurn(cli: Cli, plans: readonly RebootPlan[], turns: Turns): Promise<CellId | undefined> {
  const { anyway, moveVolumes, own, rebooted } = turns;
  const flags = `${moveVolumes ? ' --move-volumes' : ''}${anyway ? ' --anyway' : ''}`;
  const left = plans.map(({ host }) => host);
  const tellRest = (host: CellId): void => {
    const when = left.includes(host) ? 'To continue' : `Once ${host} is healthy, continue with`;
    if (left.length > 0) cli.warn(`${when}: skep host reboot ${left.join(' ')}${flags}`);
  };
  for (const agreed of plans) {
    const { host } = agreed;
    try {
      const plan = await planAgain(cli, agreed, turns);
      const unready = await unreadyNow(cli, host);
      if (plan !== undefined && moveVolumes) await moveVolumesOff(cli, plan);
      if (plan !== undefined) await orderReboot(cli, plan, anyway);
      left.shift();
      if (host === own) {
        tellRest(host);
        return host;
      }
      await awaitReturn(cli, host, agreed.hostBoot ?? '', unready);
      cli.note(`${host} is healthy`);
      rebooted.push(host);
    } catch (error) {
      if (rebooted.length > 0) cli.warn(`Rebooted and healthy: ${rebooted.join(', ')}.`);
      if (plans.length > 1) tellRest(host);
      throw error;
    }
  }
  return undefined;
}

/**
 * Replans, since the cluster may have changed after confirmation. Returns undefined if the host has already rebooted.
 */
async function planAgain(
  cli: Cli,
  agreed: RebootPlan,
  { anyway, moveVolumes, rebooted }: Turns,
): Promise<RebootPlan | undefined> {
  const { host } = agreed;
  const wait = {
    host,
    late: 'is still waiting for the servers',
    limitMs: 60_000,
    hint: 'check the servers: skep server ls',
  };
  await untilNothingLeft(cli, wait, () => serverLacks(cli));
  const plan = await planOf(cli, host, moveVolumes, rebooted.at(-1));
  if (plan.hostBoot !== undefined && plan.hostBoot !== agreed.hostBoot) {
    cli.note(`${host} has already rebooted`);
    return undefined;
  }
  refuse(plan, anyway);
  refuseNewPause(agreed, plan, anyway);
  return plan;
}

/** Rejects downtime that was not in the plan the operator confirmed. */
function refuseNewPause(agreed: RebootPlan, now: RebootPlan, isAnyway: boolean): void {
  const pause = now.pauses.find(({ guid }) => !agreed.pauses.some((known) => known.guid === guid));
  if (pause === undefined || isAnyway) return;
  const message = `cannot reboot ${now.host}, because that would cause downtime that was not in the plan: ${pauseText(pause)}`;
  throw new SkepError('InvalidStateTransition', message, {
    hint: `to review the new plan: skep host reboot ${now.host}`,
  });
}
