/** `skep down`: removes the services and routes of an application. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { leavesText } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural, someOf } from '../../base/core/text.ts';
import { volumeText } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationHere, requireApplicationHere } from '../names/application-here.ts';
import { applicationIfAny, findApplication, unlessNotFound } from '../names/find-application.ts';
import { listTasks } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { edgeInForce } from '../progress/in-force.ts';
import { tellLostLogins } from '../routes/of-login.ts';
import { tellLostSchedules } from '../schedules/of-application.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess, Exit } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { type ApplyFlags, planAndApply } from './apply.ts';
import { followApply } from './follow.ts';
import { applyTimeoutMs, withFollowFlags } from './follow-flags.ts';
import { limitScope, type ScopeFlag, scopeOption } from './project-scope.ts';
import { releaseAfterDown } from './release-volumes.ts';
import { removeStaging } from './staging.ts';

interface Flags extends Pick<ApplyFlags, 'detach' | 'timeout'>, ScopeFlag {
  readonly removeOrphans?: boolean;
  readonly forget?: boolean;
}

const manual = `
Routes are removed first, then services stop in reverse dependency order. Volumes, secrets
and history are kept, and the next 'skep up' reuses them. Only 'skep volume rm' deletes
data. A copy made with 'skep restore --as' is removed completely, with its volumes.

Examples:
  $ skep down
  $ skep down shop
  $ skep down shop --forget --yes`;

export function downCommand(host: CliProcess): Command {
  const command = new Command('down')
    .summary("remove an application's services, keeping its volumes")
    .description("Removes an application's services and routes.")
    .argument('[name]', 'application name (default: the one in the current directory)')
    .option('--remove-orphans', "also cancel the application's unfinished tasks")
    .addOption(scopeOption().conflicts(['forget', 'removeOrphans']))
    .option('--plan', 'preview what would be removed; exit with 11 if there are changes, or 0 if not')
    .option('--forget', "also delete the application's history, secrets and files");
  withFollowFlags(command)
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, async (cli) => await takeDown(cli, await nameOf(cli, name), flags)),
    );
  return withGlobals(command);
}

async function nameOf(cli: Cli, name = '.'): Promise<string> {
  if (name === '.') return await requireApplicationHere(cli, 'specify an application');
  const here = await applicationHere(cli);
  if (here === undefined || here === name || (await applicationIfAny(cli, name)) !== undefined) return name;
  const service = (await applicationIfAny(cli, here))?.services.find((one) => one.name === name);
  if (service === undefined) return name;
  throw new SkepError('ResourceNotFound', `${name} is a service, but 'skep down' expects an application`, {
    hint: `use 'skep stop ${name}' to stop the service, or 'skep rm ${name}' to remove it until the next 'skep up'`,
  });
}

async function takeDown(cli: Cli, name: string, flags: Flags): Promise<Exit> {
  const { plan, forget = false, detach = false, timeout = applyTimeoutMs, removeOrphans = false } = flags;
  const found = await applicationIfAny(cli, name);
  if (found === undefined && (await isRestoredCopy(cli, name)))
    return {
      words: ['rehearsal', 'rm', name],
      without: ['--forget', '--detach', '--timeout', '--remove-orphans'],
    };

  const view = found ?? (await findApplication(cli, name));
  const scope = removeOrphans ? view : await limitScope(cli, view, 'down', flags);
  if (scope.services.length < view.services.length) return await removeServices(cli, view, scope, flags);

  if (view.copyOf !== undefined) return await removeStaging(cli, view, { plan: plan === true, timeout });

  const tasks = await tasksToCancel(cli, name, removeOrphans);
  const { state, services, wanted, volumes, addresses, follow } = view;
  const runs = `${plural(services.length, 'service')} with ${plural(wanted, 'instance')}`;
  await tellImageData(cli, { domain: name }, { container: leavesText });
  const guids = services.map(({ guid }) => guid);
  await tellLostLogins(cli, guids);
  await tellLostSchedules(cli, name, guids);
  if (follow !== undefined)
    cli.note(
      `This pauses Git deployments for ${name}. To disable them permanently: skep app unfollow ${name}`,
    );
  if (plan === true) {
    await checkRequest(cli, 'removeApplication', { params: { name }, query: {} });
    return await printPlan(cli, view, forget);
  }
  if (state !== 'down')
    await confirm(cli, `Take down ${name} (${runs})${forget ? ' and delete its history and secrets' : ''}?`);
  else if (forget) await confirm(cli, `Delete the history and secrets for ${name}?`);

  for (const guid of tasks) await cancelTask(cli, guid);
  const { rows } = await cli.client.call('listRoutes', { query: {} }, { signal: cli.signal });
  const hasRoutes = rows.some((route) => addresses.includes(route.name));
  const request = { params: { name }, query: { forget: String(forget) } };
  const { id } = await cli.client.call('removeApplication', request, { signal: cli.signal });
  if (id === undefined) cli.note(`${name} is already down.`);
  const code =
    id === undefined ? exitCodes.done : await followApply(cli, name, id, { detach, timeout, isDown: true });
  const names = volumes.map((volume) => volumeText({ domain: name, name: volume.name }));
  if (code === exitCodes.done && names.length > 0 && !detach) await releaseAfterDown(cli, name);
  if (code === exitCodes.done && names.length > 0)
    cli.note(`Volumes kept: ${names.join(', ')}. To delete their data: skep volume rm VOLUME…`);
  return code === exitCodes.done && hasRoutes && !detach ? await edgeInForce(cli, { revokes: true }) : code;
}

/** A restored copy without a route is a rehearsal, not an application. */
async function isRestoredCopy(cli: Cli, name: string): Promise<boolean> {
  const { rows } = await cli.client.call('listRehearsals', { query: {} }, cli);
  return rows.some((row) => row.name === name && row.purpose === 'restore');
}

/** Without `--remove-orphans`, only warns about unfinished tasks. */
async function tasksToCancel(cli: Cli, name: string, removeOrphans: boolean): Promise<string[]> {
  const guids = (await listTasks(cli))
    .filter(
      ({ domain, state, inside }) =>
        domain === name && !inside && (state === 'PENDING' || state === 'RUNNING'),
    )
    .map(({ guid }) => guid);
  if (guids.length === 0) return [];

  if (removeOrphans) cli.note(`These tasks will be cancelled: ${someOf(guids, 10)}`);
  else
    cli.warn(`Warning: these tasks keep running: ${someOf(guids, 10)}. To cancel them, add --remove-orphans`);
  return removeOrphans ? guids : [];
}

async function cancelTask(cli: Cli, guid: string): Promise<void> {
  await unlessNotFound(cli.client.call('cancelTask', { params: { guid } }, cli)).catch((error: unknown) => {
    // The task may have finished in the meantime.
    if (!(error instanceof SkepError) || error.code !== 'InvalidStateTransition') throw error;
  });
}

/** Deploys a revision without the services in `scope`, and leaves the others unchanged. */
async function removeServices(
  cli: Cli,
  { name, services }: ApplicationView,
  scope: ApplicationView,
  flags: Flags,
): Promise<number> {
  const { spec } = await cli.client.call('getApplicationSpec', { params: { name }, query: {} }, cli);
  const keep = services.filter((one) => !scope.services.includes(one)).map((one) => one.name);
  return await planAndApply(
    cli,
    name,
    { spec: { name, services: [], middlewares: spec.middlewares }, keep },
    flags,
  );
}

async function printPlan(cli: Cli, view: ApplicationView, forget: boolean): Promise<number> {
  const { name, state } = view;
  const services = state === 'down' ? [] : view.services.map(({ guid }) => guid);
  const addresses = state === 'down' ? [] : view.addresses;
  const keptVolumes = view.volumes.map((volume) => volumeText({ domain: name, name: volume.name }));
  const lines = [
    ...(state === 'down' ? [`${name} is already down.`] : []),
    ...addresses.map((address) => `closes   ${address}`),
    ...services.map((guid) => `removes  ${guid}`),
    `${forget ? 'deletes' : 'keeps  '}  its history, secrets and files`,
    ...keptVolumes.map((volume) => `keeps    volume ${volume}`),
  ];
  if (isMachineOutput(cli)) await printData(cli, { name, services, addresses, keptVolumes, forget });
  else for (const line of lines) cli.print(line);
  return state === 'down' && !forget ? exitCodes.done : exitCodes.changes;
}
