/** `skep task run` starts a task, and `skep task wait` waits for it to finish. */

import type { RouteOutput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { lastCrash } from '../../model/old-reason.ts';
import type { Task } from '../../model/task.ts';
import { taskReason } from '../../wording/descriptions/task-status.ts';
import { likeSidecar } from '../../wording/workloads/sidecar-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { parseTarget, splitSidecar } from '../core/target.ts';
import { findTask } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withTimeoutFlag, withWaitFlags } from '../parsing/flags.ts';
import { reportInterrupt, reportTimeout } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { confirmTaskMounts } from '../volumes/mirror-warning.ts';
import { inFlags, type SpecFlags, specOf, withSpecFlags } from '../workload-flags/spec-flags.ts';
import { uploadsOf, withUploadFlag } from '../workload-flags/step-flags.ts';
import { type PlacementFlags, placementOf, withPlacementFlags } from '../workloads/placement-flags.ts';
import { type ServiceFlags, serviceFieldsOf, withReachFlags } from '../workloads/service-flags.ts';
import { checkInteractive, joinTask } from './interactive.ts';
import { passOn, TaskOutput } from './output.ts';
import { prepareCopy, prepareTool, withProjectEnv } from './tool-service.ts';
import { type WatchOptions, watchTask } from './watch.ts';

interface RunFlags extends SpecFlags, PlacementFlags, WaitFlags, Pick<ServiceFlags, 'mayReach' | 'egress'> {
  readonly app?: string;
  readonly resultFile?: string;
  readonly callback?: string;
  readonly timeLimit?: number;
  readonly upload?: readonly string[];
  readonly like?: string;
  readonly build?: boolean;
  readonly deps?: boolean;
  readonly interactive?: boolean;
}

const runManual = `
Waits for the task to finish, prints its output and returns its exit status. With
--result-file, only that file's contents are printed. If no host has enough capacity, the
command exits with status 5 and the task starts once capacity is available. Pressing Ctrl-C
does not stop the task.

With --like, the task inherits a service's current image, entrypoint, user, environment
variables, secrets, files, volumes, networks and limits, but not its ports, checks or
sidecars. Flags override the inherited values, and the command defaults to the service's
own. Skep waits without a timeout, and asks for confirmation if the task would bypass a
sidecar such as a VPN. In a Compose project directory, you can also use a service whose
profile is not enabled.

A task with write access to a mirrored PostgreSQL volume discards the mirror, so Skep warns
first and prompts in a terminal. Use 'skep exec' for psql and pg_dump.

Add --build to get the behaviour of 'docker compose run --build'. The task then uses the
current Compose files and sources, and gets its own anonymous volumes. The service's
dependencies are deployed first, but the service itself is not changed.

-i attaches standard input and streams the output byte for byte, and -it also allocates a
TTY. Interactive tasks are not logged, stop when you disconnect, and require the console
role.

Without -i, text written to a file or pipe is unchanged. In a terminal, control characters
other than colours are escaped, for example as ^[. Bytes that are not valid UTF-8 are lost,
so use -i or an encoding such as base64 for binary data. With --like, the exit status is 9
if the command succeeded but its redirected output had missing bytes, missing lines or a
masked secret.

Examples:
  $ skep task run hello busybox -- echo hello
  $ skep task run report registry.local/report:1 --result-file /out.json -m 1G
  $ skep task run night registry.local/backup:3 -d -- backup --full
  $ skep task run sum python:3 --download https://files.example/sum.tgz:/app --time-limit 5m \\
      --upload /tmp/sum.csv=https://files.example/sums -- python3 /app/sum.py
  $ skep task run scan scanner:2 --result-file /out.json --callback https://ci.example/done
  $ skep task run --like web --build -- rake db:migrate
  $ skep task run -it --like web -- rails console`;

const waitManual = `
Exits with the status of the task's command.

Example:
  $ skep task wait night --timeout 2h`;

export function taskRunCommand(host: CliProcess): Command {
  const command = new Command('run')
    .summary('run a one-off task')
    .description('Runs a one-off task from an image. The task runs at most once.')
    .usage('[OPTIONS] (NAME IMAGE | [NAME] --like SERVICE) [-- COMMAND ARGUMENTS…]')
    .argument('[name]', 'task name (letters, digits, "_" and "-")')
    .argument('[image]', 'image to run, such as busybox:1.37')
    .argument('[command...]', "override the image's default command")
    .option('--like <service>', 'use the configuration of this service or instance (NAME/INDEX)')
    .option('--build', 'with --like, use the current Compose files and sources, and start the dependencies')
    .option('--no-deps', 'with --build, do not start or update the dependencies', true)
    .option('-i, --interactive', 'pass standard input to the command')
    .option('--result-file <path>', 'file in the container to return as the result')
    .option('--time-limit <duration>', 'stop the task after this time; 0 for no limit', (text) =>
      parseDurationMs('--time-limit', text),
    )
    .option(
      '--callback <url>',
      'POST the final status and result to this URL, then delete the task; implies --detach',
    )
    .option('--app <app>', 'application whose volumes and services the task uses (default: default)');
  withSpecFlags(withUploadFlag(command));
  withPlacementFlags(withReachFlags(command));
  withWaitFlags(command);
  command
    .details(runManual)
    .plannable()
    .action(() => {
      const input = inputOf(command);
      return runCli(host, command, (cli) => run(cli, input));
    });
  return withGlobals(command);
}

export function taskWaitCommand(host: CliProcess): Command {
  const command = new Command('wait')
    .summary('wait for a task to finish')
    .description('Waits for a task to finish.')
    .argument('<name>', 'task name');
  withTimeoutFlag(command);
  command.details(waitManual).action((name: string, flags: Pick<WaitFlags, 'timeout'>) =>
    runCli(host, command, async (cli) => {
      const task = await findTask(cli, name);
      return await awaitTask(cli, task.guid, flags.timeout);
    }),
  );
  return withGlobals(command);
}

interface Input {
  readonly name: string | undefined;
  readonly source: { readonly image: string } | { readonly like: string };
  readonly args: readonly string[];
  readonly flags: RunFlags;
}

/** With --like there is no image, and only an argument before the flags or before `--` is a name. */
function inputOf(command: Command): Input {
  const flags = command.opts<RunFlags>();
  if (flags.like === undefined) {
    if (flags.build) throw new SkepError('InvalidRequest', '--build requires --like SERVICE');
    const [name, image, ...args] = command.args;
    if (name !== undefined && image !== undefined) return { name, source: { image }, args, flags };
    const missing = `error: missing required argument '${name === undefined ? 'name' : 'image'}'`;
    return command.error(missing, { code: 'commander.missingArgument' });
  }
  const typed = (command.parent?.parent as { readonly rawArgs?: string[] } | undefined)?.rawArgs ?? [];
  const isFirst = command.args.length > 0 && typed[typed.indexOf('run') + 1] === command.args[0];
  const names = typed.includes('--')
    ? command.args.length - (typed.length - 1 - typed.indexOf('--'))
    : Number(isFirst);
  if (names > 1 || (flags.app ?? flags.mayReach ?? flags.egress) !== undefined) {
    throw new SkepError(
      'InvalidRequest',
      "--like inherits the service's image, application and network rules, so they cannot be specified",
      {
        field: '--like',
        hint: 'skep task run [NAME] --like SERVICE -- COMMAND',
      },
    );
  }
  const name = names === 1 ? command.args[0] : undefined;
  return { name, source: { like: flags.like }, args: command.args.slice(names), flags };
}

async function create(cli: Cli, { name, source, args, flags }: Input): Promise<Task> {
  const { client, signal } = cli;
  const fields = {
    ...(flags.resultFile !== undefined && { resultFile: flags.resultFile }),
    ...(flags.callback !== undefined && { completionCallbackUrl: flags.callback }),
    ...(flags.interactive === true && { interactive: true }),
    ...(flags.timeLimit && { timeLimitMs: flags.timeLimit }),
    ...uploadsOf(flags.upload),
    ...specOf(cli, 'like' in source ? await withProjectEnv(cli, flags) : flags, args),
    ...placementOf(flags),
  };
  if ('image' in source) {
    const body = {
      guid: name ?? '',
      ...source,
      ...(flags.app !== undefined && { domain: flags.app }),
      ...serviceFieldsOf({ mayReach: flags.mayReach, egress: flags.egress }),
      ...fields,
    };
    await confirmTaskMounts(cli, body, 'task');
    return (await inFlags(client.call('desireTask', { body }, { signal }))).task;
  }
  const [target, sidecar] = splitSidecar(source.like);
  if (sidecar !== undefined) throw likeSidecar(source.like);
  const { name: typed, index } = parseTarget(target);
  if (flags.build && index !== undefined)
    throw new SkepError('InvalidRequest', '--build requires a service name, not NAME/INDEX');
  const { service, ...own } = flags.build
    ? await prepareCopy(cli, typed, flags.deps)
    : { service: await prepareTool(cli, typed) };
  await confirmTaskMounts(cli, { like: service, mounts: fields.mounts }, 'task');

  const desire = async (allowed: Record<string, true>): Promise<RouteOutput<'desireTaskLike'>> => {
    const input = {
      params: { guid: service },
      body: { guid: name, index, change: { ...fields, ...own }, ...allowed },
    };
    return await client.call('desireTaskLike', input, { signal }).catch(async (error: unknown) => {
      if (!(error instanceof SkepError)) throw error;
      const { field = '', message, hint } = error;
      if (!['allowSecondCopy', 'allowBypass'].includes(field) || field in allowed) throw error;
      cli.warn(`Warning: ${message}.${field === 'allowBypass' ? ` Instead, ${hint}.` : ''}`);
      await confirm(cli, 'Run it anyway?');
      return await desire({ ...allowed, [field]: true });
    });
  };
  const { task, notes } = await inFlags(desire({}));
  for (const note of notes) cli.warn(`${task.guid}: ${note}`);
  return task;
}

async function run(cli: Cli, input: Input): Promise<number> {
  const { flags } = input;
  if (flags.interactive === true) checkInteractive(cli, flags);
  // Users expect --like to forward stdin, as Compose's `run` does.
  else if (flags.like !== undefined && cli.io.hasPipedInput())
    cli.warn(
      'Warning: standard input is not passed to the task. Add -i to pass it, or </dev/null to silence this warning.',
    );
  const task = await create(cli, input);
  if (flags.interactive === true) return await joinTask(cli, task, flags.timeout);
  if (cli.format === 'name') cli.print(task.guid);
  // Do not wait with --callback, since the task may be deleted before its output is read.
  if (flags.detach !== true && flags.callback === undefined) {
    const showsOutput = flags.resultFile === undefined && cli.format === 'table';
    const output = showsOutput ? new TaskOutput(cli, task.guid, 'For unmodified output, add -i.') : undefined;
    const isLike = flags.like !== undefined;
    const options = { endsUnplaced: true, waitsForHolds: isLike, waitsForEnd: isLike, output };
    const code = await awaitTask(cli, task.guid, flags.timeout, options);
    // Without --like, keep the command's own status, which scripts for older releases rely on.
    if (code !== exitCodes.done || !isLike || output?.isDamaged !== true) return code;
    cli.warn(
      'The command succeeded, but its output was altered or incomplete. To save or pipe the exact output, such as a database dump, add -i.',
    );
    return exitCodes.partial;
  }
  if (isMachineOutput(cli)) await printData(cli, task);
  else if (flags.callback !== undefined)
    cli.note(`Submitted ${task.guid}. To follow its result and callback: skep events -f ${task.guid}`);
  else cli.note(`Submitted ${task.guid}. To wait for it to finish: skep task wait ${task.guid}`);
  return exitCodes.done;
}

interface AwaitOptions extends WatchOptions {
  /** If set, prints the task's output. */
  readonly output?: TaskOutput | undefined;
}

export async function awaitTask(
  cli: Cli,
  guid: string,
  timeoutMs: number,
  options: AwaitOptions = {},
): Promise<number> {
  const change = { what: 'the task', howToWatch: `skep task wait ${guid}` };
  const end = await watchTask(cli, guid, timeoutMs, {
    ...options,
    onRunning: () => options.output?.follow(),
  });
  switch (end.kind) {
    case 'over':
      if (hasRun(end.task)) await options.output?.finish(end.task.cause !== undefined);
      else options.output?.stop();
      return await tellEnd(cli, end.task, options.output !== undefined);
    case 'unplaced':
      cli.warn(`${guid} cannot be scheduled: ${taskReason(end.task)}`);
      cli.warn(
        `The task will start as soon as a host has enough capacity. For details: skep why ${guid}. To cancel it: skep task cancel ${guid}`,
      );
      return exitCodes.unplaced;
    case 'gone':
      throw new SkepError(
        'ResourceNotFound',
        `task ${guid} was removed, so its result is no longer available`,
      );
    case 'timeout':
      return reportTimeout(cli, change, timeoutMs);
    case 'stopped':
      return reportInterrupt(cli, change);
  }
}

/** A task whose container never starts gets a cell, but no log. */
const hasRun = ({ cellId, exitCode, crashCause, failureReason: crashReason }: Task): boolean =>
  cellId !== undefined && (exitCode !== undefined || !neverRan(lastCrash({ crashCause, crashReason })));

/** Prints the task's result, ending it with a newline on a terminal so that the prompt starts on its own line. */
function printResult({ io: { stdout } }: Cli, result: string): void {
  if (result !== '') passOn(stdout, stdout.isTTY === true ? `${result.trimEnd()}\n` : result);
}

/** Returns the exit status of the task's command; 1 when it failed without one. */
async function tellEnd(cli: Cli, task: Task, outputWasShown: boolean): Promise<number> {
  if (isMachineOutput(cli)) await printData(cli, task);
  else if (!outputWasShown) printResult(cli, task.result ?? '');
  const where = outputWasShown || !hasRun(task) ? '' : `; to view its output: skep task logs ${task.guid}`;
  if (!task.failed) {
    cli.note(`${task.guid} completed${where}`);
    return exitCodes.done;
  }
  cli.warn(`${task.guid} failed: ${taskReason(task)}${where}`);
  return task.exitCode !== undefined && task.exitCode > 0 ? task.exitCode : exitCodes.failed;
}
