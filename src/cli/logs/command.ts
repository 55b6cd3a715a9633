/** `skep logs`: prints what instances write, in the order of time. */

import { Command } from 'commander';
import { lastCrashText } from '../../api/lrps/crash-text.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type LogQuery, readLog } from '../../client/log-source.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { instanceName } from '../../model/instance-name.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { type Cli, runCli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { parseTarget, type Target } from '../core/target.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { findLrp, listInstances, listLrps, noSuchInstance } from '../lookup.ts';
import { endNote } from './end-note.ts';
import { printLrpLogs } from './follow-lrp-logs.ts';
import { type LogFlags, logReader, printerOptionsOf, sinceOf, tailOf, withLogFlags } from './log-flags.ts';
import { type LogOrigin, LogPrinter } from './log-printer.ts';

/** How many ends are told. With more instances, nobody reads them. */
const notesMax = 10;

interface Flags extends LogFlags {
  readonly previous?: boolean;
  readonly app?: string;
}

const manual = `
Lines of several instances come in the order of their time. Each begins with its instance
and cell, and during an update with its definition. With -f, it also shows the lines of new instances, and says when an instance
ends. It continues after crashes, restarts and moves to other cells. Control characters are
shown as text, such as ^[. On a terminal, colours work.

Examples:
  $ skep logs hello
  $ skep logs -f -n 20 hello worker/0
  $ skep logs -f --app shop
  $ skep logs --previous hello/2
  $ skep logs hello --since 15m --stream err --grep 'timeout|refused'
  $ skep logs -f hello -o jsonl`;

export function logsCommand(host: Host): Command {
  const command = new Command('logs')
    .summary('print what instances write')
    .description('Prints what instances write to standard output and standard error.')
    .argument('[name...]', 'NAME of an LRP, or NAME/INDEX')
    .usage('[OPTIONS] NAME...');
  withLogFlags(command)
    .option('--app <name>', 'all LRPs of this application; with NAME, only these of its services')
    .option('--previous', 'print what the previous container wrote, the one that crashed')
    .addHelpText('after', manual)
    .action((names: string[], flags: Flags) =>
      runCli(host, command, (cli) => logs(cli, names, flags), { moreFormats: ['jsonl'] }),
    );
  return withGlobals(command, ['jsonl']);
}

export async function logs(cli: Cli, names: readonly string[], flags: Flags): Promise<number> {
  const options = await printerOptionsOf(cli, flags);
  const range = { tail: tailOf(flags), since: sinceOf(cli, flags) };
  const printer = new LogPrinter(cli, { ...options, since: range.since });
  const targets: Target[] = [];
  for (const text of await namesOf(cli, names, flags)) {
    const target = parseTarget(text);
    targets.push({ ...target, name: (await findLrp(cli, target.name)).desired.guid });
  }
  if (flags.follow !== true) return await readAll(cli, printer, targets, flags, range);
  if (flags.previous === true) {
    throw new SkepError('InvalidRequest', '--previous: this log has ended, so -f cannot follow it', {
      field: '--previous',
    });
  }
  await Promise.all(targets.map((target) => printLrpLogs(cli, printer, target, range))).finally(() =>
    printer.finish(),
  );
  return exitCodes.done;
}

async function namesOf(cli: Cli, names: readonly string[], { app }: Flags): Promise<readonly string[]> {
  if (names.length > 0) return app === undefined ? names : names.map((name) => lrpNameOf(app, name));
  if (app === undefined)
    throw new SkepError('InvalidRequest', 'NAME is missing', {
      hint: 'name an LRP, or an application with --app NAME',
    });
  const lrps = await listLrps(cli, app);
  if (lrps.length > 0) return lrps.map(({ desired }) => desired.guid);
  throw new SkepError('ResourceNotFound', `nothing of an application "${app}" runs`, {
    hint: '`skep apps` lists them',
  });
}

/**
 * Returns 9 when it could not read some of the logs. When it could read none, it returns the status of the first
 * failure.
 */
async function readAll(
  cli: Cli,
  printer: LogPrinter,
  targets: readonly Target[],
  flags: Flags,
  range: Pick<LogQuery, 'tail' | 'since'>,
): Promise<number> {
  const instances: ActualLrp[] = [];
  for (const target of targets) instances.push(...(await instancesOf(cli, target)));
  if (instances.length === 0) {
    const why = [...new Set(targets.map(({ name }) => `skep why ${name}`))].join(', ');
    cli.note(`No instance has a container, so there is no log: ${why}`);
  }
  const origins = instances.map(
    (lrp, i): LogOrigin => ({
      name: instanceName(lrp.guid, lrp.index),
      cellId: lrp.cellId ?? (lrp.crashes?.at(-1) ?? lrp.completed)?.cellId ?? '(last cell)',
      id: `${i}`,
      definition: lrp.definition ?? 1,
    }),
  );
  const listeners = origins.map((origin) => printer.add(origin));
  const notes: string[] = [];
  const read = async (origin: LogOrigin, i: number): Promise<number> => {
    const listener = listeners[i];
    if (listener === undefined) return exitCodes.failed;
    const query = {
      target: origin.name,
      task: false,
      follow: false,
      previous: flags.previous === true,
      ...range,
    };
    return await readLog(logReader(cli), query, listener, () => false)
      .then(
        (end) => {
          if (end.at !== undefined) notes.push(endNote(cli, origin, end, instances[i]));
          return exitCodes.done;
        },
        (error: unknown) => tellFailure(cli, origin, whySilent(instances[i], error)),
      )
      .finally(() => printer.end(origin));
  };
  const codes: number[] = await Promise.all(origins.map(read));
  printer.finish();
  for (const note of notes.slice(0, notesMax)) cli.note(note);
  const failed = codes.filter((code) => code !== exitCodes.done);
  if (failed.length === 0) return exitCodes.done;
  return failed.length < codes.length ? exitCodes.partial : (failed[0] ?? exitCodes.failed);
}

/** For an instance that could not start, the useful answer is why, and not that it has no log. */
function whySilent(lrp: ActualLrp | undefined, error: unknown): unknown {
  const isSilent =
    error instanceof SkepError && (error.code === 'NotRunning' || error.code === 'ResourceNotFound');
  if (lrp === undefined || !isSilent || !neverRan(lastCrash(lrp))) return error;
  const why = lastCrashText(lrp);
  return new SkepError('NotRunning', `there is no output, because its last start failed: ${why}`, {
    hint: `skep why ${instanceName(lrp.guid, lrp.index)}`,
  });
}

function tellFailure(cli: Cli, origin: LogOrigin, error: unknown): number {
  cli.warn(`skep: ${origin.name}: ${escapeText(messageOf(error))}`);
  if (!(error instanceof SkepError)) return exitCodes.failed;
  if (error.hint !== undefined) cli.warn(`  hint: ${escapeText(error.hint)}`);
  return exitCodeOf(error.code);
}

/** The instances of the target that run or ran. An instance that never had a container wrote nothing. */
async function instancesOf(cli: Cli, { name, index }: Target): Promise<ActualLrp[]> {
  const all = (await listInstances(cli, name)).filter((lrp) => lrp.presence === 'ORDINARY');
  if (index === undefined)
    return all.filter(
      (lrp) => lrp.instanceGuid !== undefined || lrp.crashCount > 0 || lrp.state === 'COMPLETED',
    );
  const found = all.filter((lrp) => lrp.index === index);
  if (found.length > 0) return found;
  return noSuchInstance(name, index, all);
}
