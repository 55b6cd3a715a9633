/** `skep schedule add` and `skep schedule set`. */

import type { RouteInput } from '../../api/endpoints.ts';
import { invalidRequest } from '../../base/core/errors.ts';
import { type Job, specOfSchedule } from '../../model/schedule.ts';
import { likeSidecar } from '../../wording/workloads/sidecar-text.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { splitSidecar } from '../core/target.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { confirmTaskMounts } from '../volumes/mirror-warning.ts';
import { inFlags, type SpecFlags, specOf, withSpecFlags } from '../workload-flags/spec-flags.ts';
import { type PlacementFlags, placementOf, withPlacementFlags } from '../workloads/placement-flags.ts';
import { getSchedule, printChanged } from './show.ts';

type Body = RouteInput<'setSchedule'>['body'];

interface TimingFlags {
  readonly timeZone?: string;
  readonly startWithin?: number;
  readonly timeLimit?: number;
  readonly overlap?: boolean;
}

interface AddFlags extends TimingFlags, SpecFlags, PlacementFlags {
  readonly like?: string;
  readonly in?: string;
  readonly app?: string;
  readonly replace?: boolean;
}

interface SetFlags extends TimingFlags {
  readonly schedule?: string;
  readonly image?: string;
}

const addManual = `
WHEN is a five-field cron expression, or a phrase such as hourly, 'every 15m', 'daily 02:30'
or 'sunday 04:00'. If daylight saving time skips 02:30, that run starts at 03:00. If 02:30
occurs twice, the job runs only the first time.

With --like, each run gets a new container with the service's current configuration, as with
'skep task run --like'. With --in, the command runs inside a ready instance, as with
'skep exec', which requires the console role. The command is not run through a shell, so use
sh -c for pipes and redirection.

A run is delayed while the previous one is still running or no instance is ready. It is
recorded as missed once the next run is due or --start-within has elapsed.

Examples:
  $ skep schedule add report '0 3 * * *' --like shop_web --time-limit 1h -- python3 nightly.py
  $ skep schedule add vacuum 'sunday 04:00' --in shop_db --user postgres -- vacuumdb --all
  $ skep schedule add sync hourly registry.local/sync:2 --secret token -v cache:/cache`;

const setManual = `
The run history and any settings you omit are preserved. To change a setting that is not
listed here, run 'skep schedule add' again with --replace.

Examples:
  $ skep schedule set report --schedule '30 4 * * 1-5' --time-limit 2h
  $ skep schedule set report -- python3 nightly.py --full`;

const duration = (flag: string) => (text: string) => parseDurationMs(flag, text);

const withTimingFlags = (command: Command, defaults: readonly [zone: string, window: string]): Command =>
  command
    .option('--time-zone <zone>', `time zone, such as Europe/Berlin${defaults[0]}`)
    .option(
      '--time-limit <duration>',
      'maximum duration of each run; 0 for no limit',
      duration('--time-limit'),
    )
    .option(
      '--start-within <duration>',
      `how long after its scheduled time a run may still start${defaults[1]}`,
      duration('--start-within'),
    )
    .option('--overlap', 'start a run even if the previous one is still running');

const timingOf = ({ timeZone, startWithin, timeLimit, overlap }: TimingFlags) => ({
  ...(timeZone !== undefined && { timeZone }),
  ...(startWithin !== undefined && { startWithinMs: startWithin }),
  ...(timeLimit !== undefined && { timeLimitMs: timeLimit || undefined }),
  ...(overlap !== undefined && { overlap }),
});

export function scheduleAddCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('create a scheduled job')
    .description('Creates a scheduled job.')
    .usage('[OPTIONS] NAME WHEN (--like SERVICE | --in SERVICE | IMAGE) [-- COMMAND ARGUMENTS…]')
    .argument('<name>', 'schedule name (letters, digits, "_" and "-")')
    .argument('<when>', "when to run, in quotes, such as '0 3 * * *'")
    .argument('[command...]', 'image and command; omit the image with --like or --in')
    .option('--like <service>', "run in a new container with this service's configuration")
    .option('--in <service>', 'run inside an instance of this service; use NAME:SIDECAR for a sidecar');
  withTimingFlags(command, [' (default: local)', ' (default: 1h)'])
    .option('--replace', 'replace the schedule with the same name, keeping its run history')
    .option('--app <app>', 'application whose volumes and services the job uses (default: default)');
  withPlacementFlags(withSpecFlags(command))
    .details(addManual)
    .plannable()
    .action((name: string, cron: string, words: string[], flags: AddFlags) =>
      runCli(host, command, async (cli) => {
        refuseSplitCron(cron);
        const timeZone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
        const job = jobOf(cli, words, flags);
        if (job.kind === 'image') await confirmTaskMounts(cli, job.task, 'schedule');
        if (job.kind === 'like')
          await confirmTaskMounts(cli, { like: job.service, mounts: job.change?.mounts }, 'schedule');
        return await store(cli, name, { cron, timeZone, ...timingOf(flags), job, replace: flags.replace });
      }),
    );
  return withGlobals(command);
}

/** Detects an unquoted cron expression, which the shell splits into arguments and glob-expands. */
function refuseSplitCron(cron: string): void {
  if (/^[\d*,/-]+$/.test(cron))
    throw invalidRequest(
      `"${cron}" is only the first field of a cron expression`,
      "quote all five fields: '0 3 * * *'",
    );
}

function jobOf(cli: Cli, words: readonly string[], flags: AddFlags): Body['job'] {
  const { like, in: inside, app } = flags;
  const fields = (args: readonly string[]) => ({ ...specOf(cli, flags, args), ...placementOf(flags) });
  if (like !== undefined && inside !== undefined)
    throw invalidRequest(
      '--like and --in cannot be used together',
      '--like starts a new container, while --in uses a running one',
    );
  if ((like ?? inside) !== undefined && app !== undefined)
    throw invalidRequest(
      '--app cannot be used here: the job belongs to the same application as its service',
      'remove --app',
    );
  if (like?.includes(':') === true) throw likeSidecar(like);
  if (like !== undefined) return { kind: 'like', service: like, change: fields(words) };
  if (inside !== undefined) {
    const { action, ...others } = fields(words);
    if (Object.keys(others).length > 0 || action?.dir !== undefined)
      throw invalidRequest(
        '--in uses a running container, so --user is the only container option allowed',
        'to set other container options, use --like instead of --in',
      );
    if (words.length === 0)
      throw invalidRequest(
        '--in requires a command',
        `specify the command after "--": --in ${inside} -- COMMAND`,
      );
    const [service, sidecar] = splitSidecar(inside);
    return { kind: 'in', service, sidecar, args: [...words], user: flags.user };
  }
  const [image, ...args] = words;
  if (image === undefined)
    throw invalidRequest('no service or image specified', 'add --like SERVICE, --in SERVICE or an image');
  return { kind: 'image', task: { image, ...(app !== undefined && { domain: app }), ...fields(args) } };
}

export function scheduleSetCommand(host: CliProcess): Command {
  const command = new Command('set')
    .summary("change a schedule's timing, limits, image or command")
    .description("Changes a schedule's timing, limits, image or command.")
    .usage('[OPTIONS] NAME [-- COMMAND ARGUMENTS…]')
    .argument('<name>', 'schedule name')
    .argument('[command...]', 'new command to run')
    .option('--schedule <when>', "when to run, such as '0 3 * * *' or 'daily 02:30'")
    .option('--image <image>', 'new image (only for jobs that were created with an image)');
  withTimingFlags(command, ['', ''])
    .option('--no-overlap', 'wait for the previous run to finish before starting another')
    .details(setManual)
    .plannable()
    .action((name: string, args: string[], flags: SetFlags) =>
      runCli(host, command, async (cli) => {
        const change = { ...timingOf(flags), ...(flags.schedule !== undefined && { cron: flags.schedule }) };
        if (flags.schedule !== undefined) refuseSplitCron(flags.schedule);
        if (Object.keys(change).length + args.length === 0 && flags.image === undefined)
          throw invalidRequest('no changes specified', 'see: skep schedule set --help');
        const before = await getSchedule(cli, name);
        const job = withCommand(withImage(before.job, flags.image), args);
        const spec = { ...specOfSchedule(before), ...change, job };
        return await store(cli, name, { ...spec, replace: true, ifChangedAt: before.changedAt });
      }),
    );
  return withGlobals(command);
}

function withImage(job: Job, image: string | undefined): Job {
  if (image === undefined) return job;
  if (job.kind === 'image') return { ...job, task: { ...job.task, image } };
  throw invalidRequest(
    `the job uses the same image as ${job.service}`,
    `to change the image, update the service: skep update ${job.service} --image IMAGE`,
  );
}

function withCommand(job: Job, args: string[]): Job {
  if (args.length === 0) return job;
  if (job.kind === 'in') return { ...job, args };
  if (job.kind === 'image') return { ...job, task: { ...job.task, action: { ...job.task.action, args } } };
  return { ...job, change: { ...job.change, action: { ...job.change.action, kind: 'run', args } } };
}

async function store(cli: Cli, name: string, body: Body): Promise<undefined> {
  const call = cli.client.call('setSchedule', { params: { name }, body }, { signal: cli.signal });
  const { schedule, notes } = await inFlags(call);
  await printChanged(cli, schedule, 'is saved');
  for (const note of notes) cli.warn(`${name}: ${note}`);
  return undefined;
}
