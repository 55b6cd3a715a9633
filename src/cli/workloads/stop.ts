/** `skep stop`: stops all instances of LRPs and keeps their definitions, or replaces one instance. */

import { leavesText } from '../../api/volumes/kept-data.ts';
import { someOf } from '../../base/core/text.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { instanceName } from '../../model/instance-name.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { limitScope, type ScopeFlag, scopeOption } from '../applications/project-scope.ts';
import { servicesOf } from '../applications/services-of.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { parseTarget } from '../core/target.ts';
import { wholeApplication } from '../names/application-here.ts';
import { findLrp, requireWholeName, strayLocations, straysOf } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { defaultTimeoutMs, type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { awaitLrp } from '../progress/await-lrp.ts';
import { tellLostLogins } from '../routes/of-login.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { type LrpPlan, planCount, planEnd, printPlans, requireIndex } from './plans.ts';
import { printChanged } from './scale.ts';
import { countAtStart } from './start.ts';

const manual = `
Stopping a service stops all its instances but keeps its configuration, so you can start it
again with 'skep start NAME'. If you stop a single instance with NAME/INDEX, Skep replaces
it. To remove a service, use 'skep rm NAME'.

Without NAME, the command asks for confirmation and stops the application in the current
directory, in reverse dependency order.

Examples:
  $ skep stop hello
  $ skep stop hello/2
  $ skep stop shop --plan
  $ skep stop --yes`;

export function stopCommand(host: CliProcess): Command {
  const command = new Command('stop')
    .description('Stops services without removing them, or stops a single instance.')
    .argument('[name...]', 'service, application or NAME/INDEX');
  withWaitFlags(command).addOption(scopeOption());
  command
    .details(manual)
    .plannable()
    .action((names: string[], flags: WaitFlags & ScopeFlag) =>
      runCli(host, command, (cli) => stop(cli, names, flags)),
    );
  return withGlobals(command);
}

interface Stop {
  readonly lrp: DesiredLrp;
  readonly index?: number | undefined;
  /** Turns off every-cell mode. `skep start` can restore it from the Compose file. */
  readonly leavesEveryCell?: boolean;
}

async function stop(cli: Cli, names: readonly string[], flags: WaitFlags & ScopeFlag): Promise<number> {
  const stops = await stopsOf(cli, names, flags);
  if (flags.plan === true) return await printPlans(cli, stops, (one) => planStop(cli, one));
  const code = await stopAll(cli, stops, flags);
  await printChanged(
    cli,
    stops.map(({ lrp }) => lrp),
  );
  return code;
}

async function stopAll(cli: Cli, stops: readonly Stop[], flags: WaitFlags): Promise<number> {
  for (const [at, one] of stops.entries()) {
    const code = await stopOne(cli, one, flags);
    if (code === exitCodes.done) continue;
    const rest = stops.slice(at + 1).map(({ lrp }) => lrp.guid);
    if (rest.length > 0) cli.warn(`Not stopped: ${rest.join(', ')}.`);
    return code;
  }
  return exitCodes.done;
}

/** Resolves all names before stopping anything. */
async function stopsOf(cli: Cli, names: readonly string[], flags: ScopeFlag): Promise<Stop[]> {
  const application = await wholeApplication(cli, names);
  if (application !== undefined) {
    const scope = await limitScope(cli, application, 'stop', flags);
    const lrps = (await servicesOf(cli, scope)).filter((lrp) => lrp.instances > 0 || isAsleep(lrp));
    const guids = lrps.map(({ guid }) => guid);
    if (lrps.length === 0) cli.note(`${application.name} has no running services. To start it: skep start`);
    else if (flags.plan !== true) await confirm(cli, `Stop ${someOf(guids, 10)}?`);
    return lrps.toReversed().map((lrp) => ({ lrp, leavesEveryCell: lrp.everyCell === true }));
  }
  const stops: Stop[] = [];
  for (const text of new Set(names)) {
    const { name, index } = parseTarget(text);
    const { desired } = await findLrp(cli, name);
    requireWholeName(name, desired.guid);
    stops.push({ lrp: desired, index });
  }
  return stops;
}

async function planStop(cli: Cli, { lrp, index, leavesEveryCell }: Stop): Promise<LrpPlan> {
  const { guid } = lrp;
  if (index !== undefined) {
    requireIndex(lrp, index);
    const summary = `${instanceName(guid, index)} would be stopped and replaced with a new instance.`;
    return await planEnd(cli, guid, summary, [index]);
  }
  await tellLosses(cli, guid);
  return await planCount(cli, guid, { instances: 0, ...(leavesEveryCell && { everyCell: false }) });
}

async function tellLosses(cli: Cli, guid: string): Promise<void> {
  await tellImageData(cli, { guid }, { container: leavesText });
  await tellLostLogins(cli, [guid]);
}

export const stopService = (cli: Cli, lrp: DesiredLrp): Promise<number> =>
  stopOne(cli, { lrp, leavesEveryCell: lrp.everyCell === true }, { timeout: defaultTimeoutMs });

async function stopOne(cli: Cli, { lrp, index, leavesEveryCell }: Stop, flags: WaitFlags): Promise<number> {
  const { client, signal } = cli;
  const { guid, instances } = lrp;
  const params = { guid };
  if (index !== undefined) {
    await client.call('retireInstance', { params: { guid, index } }, { signal });
    cli.note(`${instanceName(guid, index)} is stopping; a new instance will replace it.`);
    return exitCodes.done;
  }
  await tellLosses(cli, guid);
  if (leavesEveryCell)
    await client.call('startUpdate', { params, body: { everyCell: false, instances: 0 } }, cli);
  const { desired } = await client.call('updateLrp', { params, body: { instances: 0 } }, { signal });
  const before = Math.max(1, instances, desired.autoscale?.min ?? 0);
  const isSame = leavesEveryCell || before === (await countAtStart(cli, desired).catch(() => undefined));
  const back = isSame ? `skep start ${guid}` : `skep scale ${guid} ${before}`;
  const ways = isSame ? back : `skep start ${guid}, or to restore the previous instance count: ${back}`;
  cli.note(`The configuration of ${guid} was kept. To start the service again: ${ways}`);
  if (flags.detach === true) return exitCodes.done;

  const code = await awaitLrp(cli, { guid, wanted: 0, desired, timeoutMs: flags.timeout, takeBack: back });
  if (code === exitCodes.done) await warnAboutUnknownContainers(cli, guid);
  return code;
}

async function warnAboutUnknownContainers(cli: Cli, guid: string): Promise<void> {
  const unknown = await straysOf(cli, guid);
  if (unknown.length === 0) return;

  cli.warn(
    `Containers that are newer than the restored cluster state are still running: ${strayLocations(unknown)}. To remove them together with the service: skep rm ${guid}`,
  );
}
