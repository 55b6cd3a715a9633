/** `skep why`: explains the state of an LRP, an instance or a task. */

import { Command, Option } from 'commander';
import type { TraceStep } from '../../api/services/service-shapes.ts';
import { type StoryKind, storyKinds } from '../../api/story/story-command.ts';
import type { Story } from '../../api/story/story-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { listServices } from '../applications/apps.ts';
import { here, orApplication } from '../applications/here.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { parseTime } from '../core/period.ts';
import { whyLines } from '../core/prose.ts';
import { wrongValue } from '../core/quantity.ts';
import { parseTarget, type Target } from '../core/target.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { findContainer, findTask } from '../lookup.ts';
import { printPaths } from '../mesh/paths.ts';
import { askStory, printStory } from './story.ts';

interface Flags {
  readonly from?: string;
  readonly at?: string;
  readonly kind?: StoryKind;
}

const manual = `
Says why something does not run, or why it runs where it does. For an instance without a
place: which cells had no room, and what the nearest cell lacks. After a crash: how it
ended, and when Skep tries again. For a failing check: what the check said. While an
instance starts, its cell tells how far it is: the image, and the check that has not passed
yet. Below you see the latest events about it.

With --at it tells what happened at a time: the state, the last change before, the crash,
the last lines, CPU and memory, the neighbours on the host, and what Skep did. NAME may then
also be a schedule, a cell, or something that was removed. A time is 15m (ago), 03:12 (the
last one), 2026-11-21T03:12 (local) or 2026-11-21T03:12Z. For a cell or a schedule the
default is now.

With NAME:PORT it follows a connection to a service: from the name to the instances that
may answer, and says where it ends. With a route or a URL it follows a client: from the
DNS over the edge hosts and the certificate to the instances. In a mesh, each answer
about the present also shows the paths to the hosts.

Examples:
  $ skep why hello
  $ skep why hello/2
  $ skep why hello --at 03:12
  $ skep why nightly-backup
  $ skep why db:5432 --from shop
  $ skep why shop.example.com/cart`;

export function whyCommand(host: Host): Command {
  const command = new Command('why')
    .summary('explain why something is as it is')
    .description('Explains why an LRP, one of its instances or a task is as it is.')
    .argument('<name>', 'NAME of an LRP or a task, NAME/INDEX, NAME:PORT of a service, or a route')
    .option('--from <app>', 'with NAME:PORT: the application of the program that connects (default: default)')
    .option('--at <time>', 'tell what happened at this time')
    .addOption(
      new Option(
        '--kind <kind>',
        'what NAME is, if several things have that name; alone it means --at now',
      ).choices(storyKinds),
    )
    .addHelpText('after', manual)
    .action((name: string, flags: Flags) =>
      runCli(host, command, async (cli) => {
        if ((flags.at ?? flags.kind) !== undefined) return await tell(cli, name, flags.at ?? 'now', flags);
        if (name === here) return await listServices(cli, name);
        const visit = flags.from === undefined ? await traceVisit(cli, name) : undefined;
        if (visit !== undefined) return await printSteps(cli, visit);
        if (name.includes(':')) return await trace(cli, name, flags.from);
        const target = parseTarget(name);
        const query = target.index === undefined ? {} : { index: target.index };
        const guid = await findSubject(cli, target.name)
          .catch((error: unknown) => storyOfNow(cli, target, error))
          .catch(async (error: unknown) => ({ wholeOf: await orApplication(cli, name, error) }));
        if (typeof guid !== 'string') {
          if ('wholeOf' in guid) return await listServices(cli, guid.wholeOf);
          await printStory(cli, guid);
          if (guid.kind === 'cell') await printPaths(cli, [target.name]);
          return undefined;
        }
        const why = await cli.client.call('why', { params: { guid }, query }, { signal: cli.signal });
        if (isData(cli)) await printData(cli, why);
        else {
          const { clock, offsetMinutes } = cli.io;
          const now = clock.now();
          for (const line of whyLines(why, now, cli.paint, offsetMinutes(now))) cli.print(line);
          const hosts = why.instances.flatMap(
            ({ actual }) => (actual.netInfo?.outerAddress && actual.cellId) || [],
          );
          if (hosts.length > 0) await printPaths(cli, hosts);
        }
        return undefined;
      }),
    );
  return withGlobals(command);
}

async function tell(cli: Cli, name: string, time: string, { from, kind }: Flags): Promise<undefined> {
  if (from !== undefined || name.includes(':')) {
    const hint = 'name the LRP behind it, such as: skep why web --at 03:12';
    throw new SkepError('InvalidRequest', '--at cannot follow a connection of the past', { hint });
  }
  const now = cli.io.clock.now();
  const at = parseTime('--at', time, { now, offsetMinutes: cli.io.offsetMinutes });
  if (at < 0) throw wrongValue('--at', time, 'a time after 1970');
  if (/^\d\d?:\d\d/.test(time) && now - at > 23 * 3_600_000)
    cli.note(`It is not ${escapeText(time)} yet, so this page is about yesterday.`);
  const target = parseTarget(name);
  const story = await askStory(cli, target, at, kind).catch(async (error: unknown) => {
    if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
    // The whole name comes first, because it may be that of something removed.
    const whole = await findSubject(cli, target.name).catch(() => target.name);
    if (whole === target.name) throw error;
    return await askStory(cli, { ...target, name: whole }, at, kind);
  });
  return await printStory(cli, story);
}

/** A cell or a schedule has only the page of `--at`. Throws `error` if the name is neither. */
async function storyOfNow(cli: Cli, target: Target, error: unknown): Promise<Story> {
  if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
  const story = await askStory(cli, target, cli.io.clock.now()).catch(() => undefined);
  if (story?.kind === 'cell' || story?.kind === 'schedule') return story;
  throw error;
}

/** Undefined: it is no route. `db.shop:5432` may be a TCP route or a service. */
async function traceVisit({ client, signal }: Cli, name: string) {
  if (!/^:|^[^/]*\.|:\/\//.test(name)) return undefined;
  const asked = client.call('traceRoute', { query: { name } }, { signal });
  if (!/^[\w.-]+:(?!\/)/.test(name)) return await asked;
  const found = await asked.catch(() => undefined);
  return found?.route.protocol === 'tcp' && found.route.host !== undefined ? found : undefined;
}

async function trace(cli: Cli, to: string, from: string | undefined): Promise<number> {
  const query = { to, ...(from === undefined ? {} : { from }) };
  return await printSteps(cli, await cli.client.call('traceConnection', { query }, { signal: cli.signal }));
}

/** The exit status is 1 when a connection ends on its way. */
async function printSteps(cli: Cli, found: { readonly steps: readonly TraceStep[] }): Promise<number> {
  if (isData(cli)) await printData(cli, found);
  else {
    for (const { ok, text, hint } of found.steps) {
      cli.print(`${ok ? cli.paint('green', 'ok') : cli.paint('red', 'no')}  ${escapeText(text)}`);
      if (hint !== undefined) cli.print(`    ${cli.paint('cyan', 'Try:')} ${escapeText(hint)}`);
    }
  }
  return found.steps.every(({ ok }) => ok) ? 0 : 1;
}

/** Looks for an LRP, then for a task. If there is neither, it throws the error about the LRP. */
async function findSubject(cli: Cli, name: string): Promise<string> {
  try {
    return (await findContainer(cli, name)).view.desired.guid;
  } catch (error) {
    if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
    const task = await findTask(cli, name).catch((cause: unknown) => {
      if (cause instanceof SkepError && cause.code === 'ResourceNotFound') throw error;
      throw cause;
    });
    return task.guid;
  }
}
