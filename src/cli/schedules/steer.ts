/** `skep schedule run`, `pause`, `resume` and `rm`. */

import { Command } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { TaskOutput } from '../tasks/output.ts';
import { awaitTask } from '../tasks/run.ts';
import type { CliProcess } from '../terminal/io.ts';
import { getSchedule, printChanged } from './show.ts';

const named = (verb: string, summary: string, description: string): Command =>
  new Command(verb)
    .summary(summary)
    .description(description)
    .argument('<name>', 'schedule name')
    .details(`\nExample:\n  $ skep schedule ${verb} report`);

export function scheduleRunCommand(host: CliProcess): Command {
  const command = named(
    'run',
    'run a scheduled job now',
    'Runs the job now, even if the schedule is paused. Prints its output and returns its exit status.',
  );
  withWaitFlags(command)
    .plannable()
    .action((name: string, flags: WaitFlags) => runCli(host, command, (cli) => run(cli, name, flags)));
  return withGlobals(command);
}

async function run(cli: Cli, name: string, flags: WaitFlags): Promise<number | undefined> {
  const { task } = await cli.client.call('runSchedule', { params: { name } }, { signal: cli.signal });
  if (cli.format === 'name') cli.print(task);
  if (flags.detach !== true) {
    const output = cli.format === 'table' ? new TaskOutput(cli, task) : undefined;
    const options = { endsUnplaced: true, waitsForHolds: true, waitsForEnd: true, output };
    return await awaitTask(cli, task, flags.timeout, options);
  }
  if (isMachineOutput(cli)) await printData(cli, { task });
  else cli.note(`Submitted ${task}. To wait for it: skep task wait ${task}`);
  return undefined;
}

function steering(
  host: CliProcess,
  command: Command,
  route: 'pauseSchedule' | 'resumeSchedule',
  done: string,
): Command {
  command.plannable().action((name: string) =>
    runCli(host, command, async (cli) => {
      const { schedule } = await cli.client.call(route, { params: { name } }, { signal: cli.signal });
      await printChanged(cli, schedule, done);
      return undefined;
    }),
  );
  return withGlobals(command);
}

export function schedulePauseCommand(host: CliProcess): Command {
  const description = 'Suspends future runs until you resume the schedule. A run in progress continues.';
  return steering(host, named('pause', 'pause a schedule', description), 'pauseSchedule', 'is paused');
}

export function scheduleResumeCommand(host: CliProcess): Command {
  const description = 'Resumes a paused schedule. Runs that were due while it was paused are skipped.';
  return steering(
    host,
    named('resume', 'resume a paused schedule', description),
    'resumeSchedule',
    'is active',
  );
}

export function scheduleRmCommand(host: CliProcess): Command {
  const description = 'Removes a schedule and its run history. A run in progress continues.';
  const command = named('rm', 'remove a schedule', description)
    .plannable()
    .aliases(['remove', 'delete'])
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const { application } = await getSchedule(cli, name);
        await confirm(cli, `Remove schedule ${name} and its run history?`);
        const { running } = await cli.client.call(
          'removeSchedule',
          { params: { name } },
          { signal: cli.signal },
        );
        if (isMachineOutput(cli)) await printData(cli, { name, running });
        cli.note(`Removed ${name}.`);
        for (const task of running)
          cli.warn(`A run is still in progress. To cancel it: skep task cancel ${task}`);
        if (application !== undefined)
          cli.warn(
            `The next 'skep up' for ${application} will recreate the schedule unless you remove it from the Compose file.`,
          );
        return undefined;
      }),
    );
  return withGlobals(command);
}
