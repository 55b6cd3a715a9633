/** `skep start`: starts LRPs that were stopped with `skep stop`. */

import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { limitScope, type ScopeFlag, scopeOption } from '../applications/project-scope.ts';
import { servicesOf, stoppedNeeds } from '../applications/services-of.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { wholeApplication } from '../names/application-here.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { findLrp, requireWholeName } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { awaitEveryCell } from '../progress/await-every-cell.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { type Count, planCount, printPlans } from './plans.ts';
import { printChanged, scale } from './scale.ts';

const manual = `
A Compose service starts with the number of instances set by the last 'skep up'. Any other
service starts with one. Use 'skep scale NAME N' for a different number. Services that are
already running are not affected.

Services start in dependency order. Without NAME, the command starts the application in the
current directory, except for services whose profile is not enabled.

Examples:
  $ skep start hello
  $ skep start`;

export function startCommand(host: CliProcess): Command {
  const command = new Command('start')
    .description('Starts the specified services, or all stopped services in an application.')
    .argument('[name...]', 'service or application name');
  withWaitFlags(command)
    .addOption(scopeOption())
    .details(manual)
    .plannable()
    .action((names: string[], flags: WaitFlags & ScopeFlag) =>
      runCli(host, command, (cli) => start(cli, names, flags)),
    );
  return withGlobals(command);
}

async function start(cli: Cli, names: readonly string[], flags: WaitFlags & ScopeFlag): Promise<number> {
  const application = await wholeApplication(cli, names);
  const lrps =
    application === undefined
      ? []
      : await servicesOf(cli, await limitScope(cli, application, 'start', flags));
  for (const name of new Set(application === undefined ? names : [])) {
    const { desired } = await findLrp(cli, name);
    requireWholeName(name, desired.guid);
    for (const one of [...(await stoppedNeeds(cli, desired)), desired])
      if (!lrps.some(({ guid }) => guid === one.guid)) lrps.push(one);
  }
  if (flags.plan === true)
    return await printPlans(cli, lrps, async (lrp) => {
      const count = await countToStart(cli, lrp);
      return count && (await planCount(cli, lrp.guid, count));
    });
  const code = await startAll(cli, lrps, flags);
  await printChanged(cli, lrps);
  return code;
}

async function startAll(cli: Cli, lrps: readonly DesiredLrp[], flags: WaitFlags): Promise<number> {
  for (const [at, desired] of lrps.entries()) {
    const code = await startOne(cli, desired, flags);
    if (code === exitCodes.done) continue;
    const rest = lrps.slice(at + 1).flatMap(({ guid, instances }) => (instances === 0 ? guid : []));
    if (rest.length > 0)
      cli.warn(`Still stopped: ${rest.join(', ')}. To start them: skep start ${rest.join(' ')}`);
    return code;
  }
  return exitCodes.done;
}

async function startOne(cli: Cli, desired: DesiredLrp, flags: WaitFlags): Promise<number> {
  const count = await countToStart(cli, desired);
  if (count === undefined) return exitCodes.done;
  if (count.instances === undefined) return await startOnEveryCell(cli, desired, flags);
  return await scale(cli, desired.guid, count.instances, flags);
}

/** Returns the instance count to start, or prints why there is nothing to start. */
async function countToStart(cli: Cli, desired: DesiredLrp): Promise<Count | undefined> {
  const { guid, domain, instances, everyCell } = desired;
  if (instances > 0 || everyCell === true || isAsleep(desired)) {
    cli.note(`${guid} is not stopped.`);
    return undefined;
  }
  const written = await lastApplied(cli, domain, guid);
  if (written?.everyCell === true) return { everyCell: true };
  const wanted = countFor(desired, written?.instances);
  if (wanted > 0) return { instances: wanted };
  cli.note(`${guid} has 0 replicas in its Compose file. To scale it up: skep scale ${guid} N`);
  return undefined;
}

function countFor({ autoscale }: DesiredLrp, written = 1): number {
  if (autoscale === undefined) return written;
  return Math.min(Math.max(1, written, autoscale.min), autoscale.max);
}

/** The number of instances `skep start` would run for the LRP. */
export const countAtStart = async (cli: Cli, lrp: DesiredLrp): Promise<number> =>
  countFor(lrp, (await lastApplied(cli, lrp.domain, lrp.guid))?.instances);

/** Requests an explicit revision. Otherwise the server returns the running state, which has zero instances. */
async function lastApplied(cli: Cli, name: string, guid: string) {
  const revision = (await applicationIfAny(cli, name))?.revision;
  if (revision === undefined) return undefined;
  const { spec } = await cli.client.call(
    'getApplicationSpec',
    { params: { name }, query: { revision } },
    cli,
  );
  return spec.services.find(({ lrp }) => lrp.guid === guid)?.lrp;
}

async function startOnEveryCell(cli: Cli, { guid }: DesiredLrp, flags: WaitFlags): Promise<number> {
  await cli.client.call('startUpdate', { params: { guid }, body: { everyCell: true } }, cli);
  if (flags.detach === true) return exitCodes.done;
  const { desired } = await findLrp(cli, guid);
  const takeBack = `skep update ${guid} --no-every-cell -n 0`;
  return await awaitEveryCell(cli, { desired, timeoutMs: flags.timeout, takeBack });
}
