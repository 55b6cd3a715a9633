/** `skep why`: explains the state of any named resource. */

import { type Named, partsOfName } from '../../api/names.ts';
import type { TraceStep } from '../../api/networking/service-shapes.ts';
import { type StoryKind, storyKinds } from '../../api/timeline/story-command.ts';
import { SkepError } from '../../base/core/errors.ts';
import { listServices } from '../applications/apps.ts';
import { escapeText, painted } from '../core/escape.ts';
import { parseTime } from '../core/period.ts';
import { whyLines } from '../core/prose.ts';
import { wrongValue } from '../core/quantity.ts';
import { parseTarget, type Target } from '../core/target.ts';
import { printHostOutage, printHostProblems } from '../hosts/host-problems.ts';
import { printPaths } from '../mesh/paths.ts';
import { here, requireApplicationHere } from '../names/application-here.ts';
import { unlessNotFound } from '../names/find-application.ts';
import { findContainer, findTask } from '../names/lookup.ts';
import { isUnclearName, namedIfAny } from '../names/named.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { showVolume } from '../volumes/list.ts';
import { printNeighbours, printStories } from './stories.ts';
import { askStory, printStory } from './story.ts';

interface Flags {
  readonly from?: string;
  readonly at?: string;
  readonly kind?: StoryKind;
}

const manual = `
Explains why something is not running, or why it was scheduled on its host. For an
unschedulable instance, it shows which hosts are full and what the closest match is missing.
After a crash, it shows how the process exited and when Skep will retry. For a failing
check, it shows the output. For a starting instance, it shows image progress and any pending
check. Recent events are listed at the end.

Use --at to investigate a past incident. It shows the state at that time, the preceding
change, any crash, the last log lines, CPU and memory usage, other workloads on the host,
and how Skep responded. This also works for resources that have since been removed. For an
application, route or volume, it covers the services that currently belong to it. Specify
the time as 15m (ago), 03:12 (most recent), 2026-11-21T03:12 (local) or 2026-11-21T03:12Z.
For hosts and schedules, it defaults to now.

With NAME:PORT, the command traces a connection from the service name to its instances and
reports how far it gets. With a route or URL, it traces a client request through DNS, the
edge hosts and the certificate to the instances. On a mesh network, reports on the current
state also show the paths to the hosts.

Examples:
  $ skep why hello
  $ skep why hello/2
  $ skep why hello --at 03:12
  $ skep why nightly-backup
  $ skep why db:5432 --from shop
  $ skep why shop.example.com/cart`;

export function whyCommand(host: CliProcess): Command {
  const command = new Command('why')
    .description('Explains the state of a resource and diagnoses problems.')
    .argument('<name>', 'application, service, task, schedule, volume, route, host, NAME/INDEX or NAME:PORT')
    .option('--from <app>', 'trace the connection to NAME:PORT from this application (default: default)')
    .option('--at <time>', 'explain what happened at this time')
    .addOption(
      new Option('--kind <kind>', 'resource type, if NAME is ambiguous; --at then defaults to now').choices(
        storyKinds,
      ),
    )
    .details(manual)
    .action((name: string, flags: Flags) =>
      runCli(host, command, (cli) =>
        (flags.at ?? flags.kind) === undefined ? explain(cli, name, flags) : tell(cli, name, flags),
      ),
    );
  return withGlobals(command);
}

async function explain(cli: Cli, typed: string, { from }: Flags): Promise<number | undefined> {
  // `app:3000` means a service's port, unless an application is named 3000.
  const chosen = partsOfName(typed).kind && (await namedIfAny(cli, typed));
  if (chosen === undefined && typed !== here) {
    const visit = from === undefined ? await traceVisit(cli, typed) : undefined;
    if (visit !== undefined) return await printSteps(cli, visit);
    if (typed.includes(':')) return await trace(cli, typed, from);
  }
  const named =
    chosen ?? (await findSubject(cli, typed).catch((error: unknown) => remembered(cli, typed, error)));
  const { kind, name } = named;
  switch (kind) {
    case 'lrp':
    case 'task':
      return await printWhy(cli, named);
    case 'app':
      return await listServices(cli, name);
    case 'volume':
      return await showVolume(cli, name);
    case 'route':
      return await printSteps(
        cli,
        await cli.client.call('traceRoute', { query: { name, tryPorts: 'true' } }, cli),
      );
    case 'schedule':
      return await printStory(cli, await askStory(cli, named, cli.io.clock.now(), kind));
    case 'host':
      await printHostOutage(cli, name);
      await printStory(cli, await askStory(cli, named, cli.io.clock.now(), 'cell'));
      await printPaths(cli, [name]);
      await printHostProblems(cli, name);
      return undefined;
  }
}

async function printWhy(cli: Cli, { name: guid, index }: Named): Promise<undefined> {
  const why = await cli.client.call('why', { params: { guid }, query: { index } }, cli);
  if (isMachineOutput(cli)) return await printData(cli, why);
  const { clock, offsetMinutes } = cli.io;
  const now = clock.now();
  for (const line of whyLines(why, now, cli.paint, offsetMinutes(now))) cli.print(painted(line));
  const hosts = why.instances.flatMap(({ actual }) => (actual.netInfo?.outerAddress && actual.cellId) || []);
  if (hosts.length > 0) await printPaths(cli, hosts);
}

async function tell(cli: Cli, typed: string, { from, kind, at: time = 'now' }: Flags): Promise<undefined> {
  if (from !== undefined || (typed.includes(':') && (await namedIfAny(cli, typed)) === undefined)) {
    const hint = 'specify the route or its service, such as: skep why web --at 03:12';
    throw new SkepError('InvalidRequest', '--at cannot be used when tracing a connection', { hint });
  }
  const now = cli.io.clock.now();
  const at = parseTime('--at', time, { now, offsetMinutes: cli.io.offsetMinutes });
  if (at < 0) throw wrongValue('--at', time, 'a time after 1970');
  if (/^\d\d?:\d\d/.test(time) && now - at > 23 * 3_600_000)
    cli.note(`It is not ${time} yet today, so this report covers yesterday.`);
  const print = async (target: Target, asked: StoryKind | undefined): Promise<undefined> => {
    const story = await askStory(cli, target, at, asked);
    await printStory(cli, story);
    if (story.kind === 'lrp') await printNeighbours(cli, target.name, at);
  };
  if (typed === here) return await printStories(cli, await findSubject(cli, typed), at);
  try {
    // Try the exact name first, since it may belong to a removed resource.
    return await print(parseTarget(typed), kind);
  } catch (error) {
    if (!isUnclearName(error)) throw error;
    const named = await findSubject(cli, typed).catch(() => undefined);
    if (named === undefined) throw error;
    const own = kind ?? storyKinds.find((one) => one === (named.kind === 'host' ? 'cell' : named.kind));
    return await (own === undefined ? printStories(cli, named, at) : print(named, own));
  }
}

/** Finds a host or schedule that exists only in past events. Otherwise throws `error`. */
async function remembered(cli: Cli, name: string, error: unknown): Promise<Named> {
  if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
  const kind = (await askStory(cli, { name }, cli.io.clock.now()).catch(() => undefined))?.kind;
  if (kind !== 'cell' && kind !== 'schedule') throw error;
  return { kind: kind === 'cell' ? 'host' : kind, name };
}

/** Returns undefined if the name is not a route. `db.shop:5432` may be either a TCP route or a service. */
async function traceVisit({ client, signal }: Cli, name: string) {
  if (!/^:|^[^/]*\.|:\/\//.test(name)) return undefined;
  const asked = client.call('traceRoute', { query: { name, tryPorts: 'true' } }, { signal });
  if (!/^[\w.-]+:(?!\/)/.test(name)) return await asked;
  const found = await asked.catch(() => undefined);
  return found?.route.protocol === 'tcp' && found.route.host !== undefined ? found : undefined;
}

async function trace(cli: Cli, to: string, from: string | undefined): Promise<number> {
  const query = { to, ...(from === undefined ? {} : { from }) };
  return await printSteps(cli, await cli.client.call('traceConnection', { query }, { signal: cli.signal }));
}

/** Returns exit status 1 if any step of the connection fails. */
async function printSteps(cli: Cli, found: { readonly steps: readonly TraceStep[] }): Promise<number> {
  if (isMachineOutput(cli)) await printData(cli, found);
  else {
    for (const { ok, text, hint } of found.steps) {
      cli.print(painted(`${ok ? cli.paint('green', 'ok') : cli.paint('red', 'no')}  ${escapeText(text)}`));
      if (hint !== undefined) cli.print(painted(`    ${cli.paint('cyan', 'Try:')} ${escapeText(hint)}`));
    }
  }
  return found.steps.every(({ ok }) => ok) ? 0 : 1;
}

/** Rethrows the LRP lookup error if no resource has the name. */
async function findSubject(cli: Cli, typed: string): Promise<Named> {
  if (typed === here)
    return { kind: 'app', name: await requireApplicationHere(cli, 'specify an application') };
  try {
    const { name, index } = parseTarget(typed);
    return { kind: 'lrp', name: (await findContainer(cli, name)).view.desired.guid, index };
  } catch (error) {
    if (!isUnclearName(error)) throw error;
    const named = await namedIfAny(cli, typed);
    if (named !== undefined) return named;
    const task = error.code === 'ResourceNotFound' ? await unlessNotFound(findTask(cli, typed)) : undefined;
    if (task === undefined) throw error;
    return { kind: 'task', name: task.guid };
  }
}
