/** `skep restart`: asks the server to replace instances a few at a time, and watches it. */

import type { LrpView, RouteInput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import { limitScope, type ScopeFlag, scopeOption } from '../applications/project-scope.ts';
import { servicesOf, withRestartingDependants } from '../applications/services-of.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { parseDurationMs, parseWhole } from '../core/quantity.ts';
import { parseTarget } from '../core/target.ts';
import { wholeApplication } from '../names/application-here.ts';
import { findLrp, requireWholeName } from '../names/lookup.ts';
import { Command, Option } from '../parsing/command.ts';
import { defaultTimeoutMs, withGlobals } from '../parsing/flags.ts';
import { warnOfJobsInside } from '../schedules/jobs-inside.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { planEnd, printPlans, requireIndex } from '../workloads/plans.ts';
import { followRollout } from './follow-rollout.ts';

const manual = `
The cluster replaces instances one at a time while this command shows the progress. Each old
instance stops once its replacement is ready or, if there is no check, has been running for
two seconds. The old instance stops first if there is no capacity for both, or if the
replacement needs its data. A Compose service keeps its files outside volumes, unless you
pass --recreate.

If a new instance crashes or misses the --ready-within deadline, the restart stops and the
remaining instances are left untouched. The restart continues if you press Ctrl-C; use
'skep cancel NAME' to stop it.

Without NAME, the command restarts the application in the current directory. Completed
one-shot services run again only if you specify them by name.

Examples:
  $ skep restart hello
  $ skep restart hello/2 worker --max-parallel 2
  $ skep cancel hello`;

const atOnceMax = 50;

interface Flags extends ScopeFlag {
  readonly deps?: boolean;
  readonly maxParallel: number;
  readonly readyWithin: number;
  readonly recreate?: true;
}

export function restartCommand(host: CliProcess): Command {
  const command = new Command('restart')
    .description('Performs a rolling restart of services, waiting for each new instance to start.')
    .argument('[name...]', 'service, application or NAME/INDEX')
    .option(
      '--max-parallel <n>',
      'how many instances to replace at the same time',
      (text) => parseWhole('--max-parallel', text, 1, atOnceMax),
      1,
    )
    .addOption(
      new Option('--ready-within <duration>', 'how long each replacement may take to become ready')
        .argParser((text) => parseDurationMs('--ready-within', text))
        .default(defaultTimeoutMs, '5m'),
    )
    .option('--recreate', 'discard the files that a Compose service has written outside its volumes')
    .option('--no-deps', 'do not restart dependent services that set depends_on.restart', true)
    .addOption(scopeOption())
    .details(manual)
    .plannable()
    .action((names: string[], flags: Flags) =>
      runCli(host, command, async (cli) => {
        return await restart(cli, await namesOf(cli, names, flags), flags);
      }),
    );
  return withGlobals(command);
}

/** Expands an application to its services. */
async function namesOf(cli: Cli, names: readonly string[], flags: Flags): Promise<readonly string[]> {
  const application = await wholeApplication(cli, names);
  if (application === undefined)
    return flags.deps === false ? names : await withRestartingDependants(cli, names);

  const services = await servicesOf(cli, await limitScope(cli, application, 'restart', flags));
  const guids = services.flatMap(({ guid, instances }) => (instances > 0 ? guid : []));
  if (guids.length > 0) return guids;
  throw new SkepError('NotRunning', `no service in ${application.name} is running`, { hint: 'skep start' });
}

const stopsFirstText = (guid: string, folders: readonly string[]): string =>
  `An instance of ${guid} will stop before its replacement starts, so that the data in ${folders.join(', ')} can be reused. If its host is cordoned, the replacement starts on another host without that data. To find the old data: skep volume kept`;

const endsWatchText = (guid: string, from: number): string =>
  `Warning: restarting ${guid} ends the monitoring period of its last update, so that update will not roll back automatically. To roll it back manually: skep rollback ${guid} ${from}`;

interface Options {
  readonly lrps: { readonly guid: ProcessGuid; readonly indexes?: number[] }[];
  /** LRPs in an update's monitoring period, mapped to their previous definition. */
  readonly watched: ReadonlyMap<ProcessGuid, number>;
}

async function restart(cli: Cli, names: readonly string[], flags: Flags): Promise<number> {
  const { lrps, watched } = await optionsOf(cli, names);
  const body = {
    lrps,
    atOnce: flags.maxParallel,
    timeoutMs: flags.readyWithin,
    ...(flags.recreate && { recreate: true }),
  };
  for (const { guid } of lrps) await tellImageData(cli, { guid }, { container: stopsFirstText });
  await warnOfJobsInside(cli, {}, (instance) => {
    const { name, index = 0 } = parseTarget(instance);
    return lrps.some(({ guid, indexes }) => guid === name && (indexes?.includes(index) ?? true));
  });
  const tellWatches = (): void => watched.forEach((from, guid) => cli.warn(endsWatchText(guid, from)));
  if (flags.plan === true) {
    tellWatches();
    const pace = `${flags.maxParallel} at a time. Where possible, each new instance starts before the old one stops. Instances that write to a volume stop before their replacements start`;
    return await printPlans(cli, lrps, ({ guid, indexes }) =>
      planEnd(cli, guid, `Skep would replace the following instances of ${guid}, ${pace}.`, indexes),
    );
  }
  const begun = await begin(cli, body);
  tellWatches();
  for (const [place, { guid, id }] of begun.entries()) {
    const rest = begun.slice(place).map((one) => one.guid);
    const code = await watchRestart(cli, guid, id, rest);
    if (code !== exitCodes.done) return code;
  }
  return exitCodes.done;
}

/** An instance named both directly and through its LRP is replaced only once. */
async function optionsOf(cli: Cli, names: readonly string[]): Promise<Options> {
  const options = new Map<ProcessGuid, Set<number> | undefined>();
  const watched = new Map<ProcessGuid, number>();
  for (const name of names) {
    const { name: lrp, index } = parseTarget(name);
    const { desired, rollout } = await findLrp(cli, lrp);
    const { guid } = desired;
    requireWholeName(lrp, guid);
    // Validate here, since the index is not sent to the server if the whole LRP is also named.
    requireIndex(desired, index);
    if (rollout?.phase === 'watching' && rollout.from !== undefined) watched.set(guid, rollout.from);
    const known = options.has(guid) ? options.get(guid) : new Set<number>();
    options.set(guid, index === undefined ? undefined : known?.add(index));
  }
  const lrps = [...options].map(([guid, indexes]) =>
    indexes === undefined ? { guid } : { guid, indexes: [...indexes] },
  );
  return { lrps, watched };
}

async function begin(cli: Cli, body: RouteInput<'restart'>['body']) {
  const { restarts, notes = [] } = await cli.client.call('restart', { body }, { signal: cli.signal });
  for (const note of notes) cli.warn(`Warning: ${note}`);
  return restarts;
}

type Rollout = NonNullable<LrpView['rollout']>;

/** Watches the restart until it ends. Returns the exit status. */
async function watchRestart(cli: Cli, guid: string, id: string, rest: readonly string[]): Promise<number> {
  let last: Rollout | undefined;
  try {
    const end = await followRollout(cli, {
      kind: 'restart',
      guid,
      id,
      howToWatch: `skep ps -w ${guid}`,
      afterInterrupt: `To cancel it: ${rest.map((guid) => `skep cancel ${guid}`).join('; ')}`,
      isDone: ({ endedAt }) => endedAt !== undefined,
      news(before, now) {
        last = now;
        return turnNews(guid, before, now);
      },
    });
    return end === undefined ? exitCodeOf('ResourceConflict') : await tellEnd(cli, guid, end);
  } catch (error) {
    if (cli.signal.aborted && last !== undefined && isMachineOutput(cli))
      await printData(cli, resultOf(guid, last));
    throw error;
  }
}

function turnNews(guid: string, before: Rollout | undefined, now: Rollout): string[] {
  const known = before?.turns ?? [];
  const ended = now.problem === undefined ? known.filter((one) => !now.turns.includes(one)) : [];
  const begun = now.turns.filter((one) => !known.includes(one));
  return [
    ...ended.map((index) => `${instanceName(guid, index)} replaced (${now.done} of ${now.of})`),
    ...begun.map((index) => `${instanceName(guid, index)} is being replaced`),
  ];
}

const resultOf = (guid: string, { of, done, skipped }: Rollout) => ({
  guid,
  wanted: of,
  replaced: done,
  skipped,
});

const codes: Readonly<Record<string, number>> = { late: exitCodes.timedOut, 'no-place': exitCodes.unplaced };

async function tellEnd(cli: Cli, guid: string, ended: Rollout): Promise<number> {
  const { done, of, skipped, problem } = ended;
  if (isMachineOutput(cli)) await printData(cli, resultOf(guid, ended));
  if (problem === undefined) {
    if (of === 0) cli.note(`${guid} has no instances to restart. If it is stopped: skep start ${guid}`);
    if (skipped > 0) cli.note(`${plural(skipped, 'instance')} of ${guid} had no container to restart`);
    if (!isMachineOutput(cli)) cli.print(`${guid}: ${done} of ${of} replaced`);
    return exitCodes.done;
  }
  cli.warn(`${problem.text}: skep events ${guid}`);
  cli.warn(`${guid}: ${done} of ${plural(of, 'instance')} replaced; the rest are unchanged`);
  return codes[problem.code] ?? exitCodes.failed;
}

export async function cancelRestart(cli: Cli, guid: ProcessGuid): Promise<number> {
  const stopped = await cli.client.call('stopRestart', { params: { guid } }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, { guid, ...stopped });
  cli.note(`Cancelled the restart of ${guid}: ${stopped.done} of ${stopped.of} instances replaced.`);
  return exitCodes.done;
}
