/** `skep logs`: prints instance output in chronological order. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { awayText } from '../../client/lrp-logs.ts';
import { type ContainerChoice, sidecarNames } from '../../client/sidecar-names.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { instanceName } from '../../model/instance-name.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { lastCrashText } from '../../wording/workloads/crash-text.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { parseWhole } from '../core/quantity.ts';
import type { Target } from '../core/target.ts';
import { applicationHere } from '../names/application-here.ts';
import { listLrps } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { endNote } from './end-note.ts';
import { followNewServices, printLrpLogs } from './follow-lrp-logs.ts';
import {
  asSearch,
  defaultLines,
  engineRange,
  type LogFlags,
  type LogRange,
  logReader,
  noteDefaultLimit,
  printerOptionsOf,
  rangeOf,
  withLogFlags,
} from './log-flags.ts';
import { type LogOrigin, LogPrinter } from './log-printer.ts';
import { cellOf, findTargets, type TargetFlags } from './log-targets.ts';
import { type Reading, readRest } from './read-rest.ts';
import { nothingStored, openStored } from './stored-logs.ts';

/** The maximum number of exit notes. More would just be noise. */
const notesMax = 10;

interface Flags extends LogFlags, TargetFlags {
  readonly previous?: boolean;
}

const manual = `
By default, the command prints the latest lines from the current containers, and --grep and
--stream filter those lines. Without NAME, it uses the application in the current directory.

With --history, --since, --until, --host or --definition, or for a removed service, it
searches all stored logs, across crashes, updates and moves. In this mode, -n limits the
number of matching lines, and any gaps in the logs are reported with their cause.

Lines are sorted by time and prefixed with their instance and host, plus the version
number if there are several. -f also picks up new instances and reports when one exits.
Control characters are escaped, for example as ^[, but colours are preserved in a terminal.

Examples:
  $ skep logs hello
  $ skep logs -f -n 20 hello worker/0
  $ skep logs -f --app shop
  $ skep logs --previous hello/2
  $ skep logs hello:proxy
  $ skep logs hello --since 15m --stream err --grep 'timeout|refused'
  $ skep logs hello --history --grep 'order 4711'
  $ skep logs hello --history --grep Exception -A 20
  $ skep logs hello --since 03:00 --until 03:20
  $ skep logs --host host-b --since 10m
  $ skep logs -f hello -o jsonl`;

export function logsCommand(host: CliProcess): Command {
  const command = new Command('logs')
    .description('Prints the standard output and standard error of instances.')
    .argument('[name...]', 'service, task, application or NAME/INDEX; append :SIDECAR to select a sidecar')
    .usage('[OPTIONS] [NAME...]');
  withLogFlags(command)
    .option('--app <name>', 'show logs for this application; pass NAME to show only some of its services')
    .option('--host <name>', 'only show logs from this host; omit NAME to include all its containers')
    .option(
      '--definition <number>',
      "only show logs for this version of the service, as numbered in 'skep history'",
      (text) => parseWhole('--definition', text, 1, 999_999_999),
    )
    .option('--sidecar <name>', 'only show logs from this sidecar')
    .option('--main', 'only show logs from the main container')
    .option('--previous', 'show logs from the previous, crashed container')
    .details(manual)
    .action((names: string[], flags: Flags) =>
      runCli(host, command, (cli) => logs(cli, names, flags), { moreFormats: ['jsonl'] }),
    );
  return withGlobals(command, ['jsonl']);
}

export async function logs(cli: Cli, names: readonly string[], flags: Flags): Promise<number> {
  const options = await printerOptionsOf(cli, flags);
  const asked = rangeOf(cli, flags);
  const printer = new LogPrinter(cli, { ...options, since: asked.since, until: asked.until });
  const { about, lrps, instances, away, isAsked, isGone } = await findTargets(cli, names, flags);
  const range = isGone || (flags.host ?? flags.definition) !== undefined ? asSearch(asked) : asked;
  const previous = flags.previous === true;
  if (previous && flags.follow === true) {
    throw new SkepError('InvalidRequest', '--previous cannot be used with -f', {
      field: '--previous',
    });
  }
  const stored = previous || !range.isSearch ? nothingStored : await openStored(cli, printer, range, about);
  try {
    if (flags.follow !== true)
      return await readAll({ cli, printer, stored, range }, instances, {
        lrps,
        away,
        previous,
        choice: about.sidecar,
      });
    const following = { range: engineRange(range), stored, isAsked, sidecar: about.sidecar };
    // Keep following live logs if the search fails.
    const past = stored.print().catch((error: unknown) => cli.warn(`-- ${messageOf(error)} --`));
    const print = (lrp: Partial<Target>) => printLrpLogs(cli, printer, lrp, following);
    const later = about.application ? [followNewServices(cli, about.application, lrps ?? [], print)] : [];
    await Promise.all([past, ...later, ...(lrps ?? [{}]).map(print)]);
    return exitCodes.done;
  } finally {
    printer.finish();
  }
}

interface Asked {
  readonly lrps: readonly Target[] | undefined;
  readonly away: readonly ActualLrp[];
  readonly previous: boolean;
  readonly choice: ContainerChoice;
}

/**
 * Selects the containers to read, where undefined is the main container. After a crash, defaults to the one that
 * crashed.
 */
function containersToRead(cli: Cli, { previous, choice }: Pick<Asked, 'previous' | 'choice'>) {
  const sidecarsOf = sidecarNames(logReader(cli), choice);
  return async (lrp: ActualLrp): Promise<(string | undefined)[]> => {
    if (previous || lrp.instanceGuid === undefined) return [(choice ?? lrp.crashCause?.sidecar) || undefined];
    return [...(choice ? [] : [undefined]), ...(await sidecarsOf(lrp))];
  };
}

/**
 * Returns 9 when it could not read some of the logs. When it could read none, it returns the status of the first
 * failure.
 */
async function readAll(
  reading: Reading,
  all: readonly ActualLrp[],
  { lrps = [], away, previous, choice }: Asked,
): Promise<number> {
  const { cli, printer, stored, range } = reading;
  const isNamed = (lrp: ActualLrp): boolean =>
    lrps.some(({ name, index }) => name === lrp.guid && index === lrp.index);
  // Skip instances that never had a container, since they have no logs.
  const instances = all.filter(
    (lrp) =>
      lrp.instanceGuid !== undefined || lrp.crashCount > 0 || lrp.state === 'COMPLETED' || isNamed(lrp),
  );
  // The printer needs all streams before the first line in order to sort them.
  const containers = await Promise.all(instances.map(containersToRead(cli, { previous, choice })));
  const printed = stored.print();
  const notes: string[] = [];
  const read = async (lrp: ActualLrp, i: number, sidecar: string | undefined): Promise<() => number> => {
    const { guid, index, instanceGuid, definition = 1 } = lrp;
    const name = instanceName(guid, index);
    const origin = {
      name,
      cellId: cellOf(lrp) ?? '(last host)',
      id: withSidecarName(instanceGuid ?? `${i}`, sidecar),
      definition,
      sidecar,
    };
    const named = { ...origin, name: withSidecarName(name, sidecar) };
    const query = { target: name, task: false, follow: false, previous, ...(sidecar && { sidecar }) };
    try {
      const end = await readRest(reading, printed, {
        origin,
        query,
        instanceGuid,
        isRunning: lrp.state === 'RUNNING',
      });
      if (end.at !== undefined) notes.push(endNote(cli, named, end, lrp));
      return () => exitCodes.done;
    } catch (error) {
      // This container may still be waiting for its turn to start.
      const isEarly = (containers[i]?.length ?? 0) > 1 && !previous && lrp.state === 'CLAIMED';
      if (isEarly && error instanceof SkepError && error.code === 'NotRunning') return () => exitCodes.done;
      return () => tellFailure(cli, named, whySilent(lrp, error));
    }
  };
  const reads = instances.flatMap((lrp, i) => (containers[i] ?? []).map((one) => read(lrp, i, one)));
  const [{ code, counts }, outcomes] = await Promise.all([printed, Promise.all(reads)]);
  printer.finish();
  const codes = outcomes.map((tell) => tell());
  for (const note of notes.slice(0, notesMax)) cli.note(note);
  if (!range.isSearch) for (const lrp of away.slice(0, notesMax)) cli.warn(`-- ${awayText(lrp)} --`);
  if (instances.length + away.length === 0 && lrps.length > 0 && !range.isSearch) {
    const why = [...new Set(lrps.map(({ name }) => `skep why ${name}`))].join(', ');
    cli.note(`No logs are available because no instance has a container. For details: ${why}`);
  }
  if (counts.size === 0 && range.grep === undefined) noteDefaultLimit(cli, range, [printer.longest]);
  if (!range.isSearch && !previous) await hintAtHistory(cli, range, instances, lrps);
  const failed = codes.filter((each) => each !== exitCodes.done);
  if (failed.length === 0) return code;
  return failed.length < codes.length || counts.size > 0 || code === exitCodes.partial
    ? exitCodes.partial
    : (failed[0] ?? exitCodes.failed);
}

/** Cron emails anything written to stderr, so scripts get the hint only if the output would otherwise mislead. */
async function hintAtHistory(
  cli: Cli,
  { grep, isTailImplied }: LogRange,
  instances: readonly ActualLrp[],
  targets: readonly Target[],
): Promise<void> {
  const hasEarlier =
    instances.length === 0 ||
    instances.some(
      ({ crashCount, rollout, definition = 1 }) => crashCount > 0 || rollout !== undefined || definition > 1,
    );
  if (grep !== undefined && isTailImplied)
    cli.note(
      `-- --grep only searched the last ${defaultLines} lines of each container; add --history to search all logs --`,
    );
  else if (
    (cli.io.stderr.isTTY === true && (grep !== undefined || hasEarlier)) ||
    (await composeShowsMore(cli, targets, hasEarlier))
  )
    cli.note('-- showing logs from current containers only; add --history to include earlier ones --');
}

/** Compose keeps a container and its log through `restart`, `stop` and `start`, so its users expect those lines. */
async function composeShowsMore(cli: Cli, targets: readonly Target[], hasEarlier: boolean): Promise<boolean> {
  const application = await applicationHere(cli);
  const own = application === undefined ? [] : await listLrps(cli, application).catch(() => []);
  return own.some(
    ({ desired }) =>
      targets.some(({ name }) => name === desired.guid) && (hasEarlier || desired.modificationIndex > 0),
  );
}

/** If the instance failed to start, reports that cause instead of the missing log. */
function whySilent(lrp: ActualLrp | undefined, error: unknown): unknown {
  const isSilent =
    error instanceof SkepError && (error.code === 'NotRunning' || error.code === 'ResourceNotFound');
  if (lrp === undefined || !isSilent || !neverRan(lastCrash(lrp))) return error;
  const why = lastCrashText(lrp);
  return new SkepError('NotRunning', `no logs, because the container failed to start: ${why}`, {
    hint: `skep why ${instanceName(lrp.guid, lrp.index)}`,
  });
}

function tellFailure(cli: Cli, origin: LogOrigin, error: unknown): number {
  cli.warn(`skep: ${origin.name}: ${messageOf(error)}`);
  if (!(error instanceof SkepError)) return exitCodes.failed;
  if (error.hint !== undefined) cli.warn(`  hint: ${error.hint}`);
  return exitCodeOf(error.code);
}
