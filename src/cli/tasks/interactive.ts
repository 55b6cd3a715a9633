/** `skep task run -i`: attaches this terminal to a task, which starts on attach and stops on disconnect. */
import { SkepError } from '../../base/core/errors.ts';
import type { Task } from '../../model/task.ts';
import { taskReason } from '../../wording/descriptions/task-status.ts';
import { ScreenFollower } from '../console/screen-follower.ts';
import { tidyTerminal } from '../console/session.ts';
import { joinConsole } from '../console/terminal.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { openOrFail } from '../names/pick-instance.ts';
import type { Cli } from '../session/cli.ts';
import { type End, watchTask } from './watch.ts';

const cancelDeadlineMs = 3_000;

/** Validates the flags first, to avoid creating an unusable task. */
export function checkInteractive(cli: Cli, flags: { tty?: unknown; detach?: unknown; resultFile?: unknown }) {
  const refuse = (message: string, hint: string) =>
    new SkepError('InvalidRequest', message, { field: '-i', hint });
  if (flags.tty === true && cli.io.stdin.isTTY !== true)
    throw refuse('-t: standard input is not a terminal', 'use -i without -t');
  if (flags.detach === true || flags.resultFile !== undefined || cli.format !== 'table')
    throw refuse('-i cannot be used with -d, -o or --result-file', 'remove -d, -o and --result-file');
}

/** Returns the exit status of the command, or 255 when the connection failed. */
export async function joinTask(cli: Cli, task: Task, timeoutMs: number): Promise<number> {
  const running = Promise.withResolvers<undefined>();
  const opened = new AbortController();
  // Shows pull progress until the program takes over this terminal.
  const watcher = { ...cli, signal: AbortSignal.any([cli.signal, opened.signal]) };
  const onRunning = (): void => running.resolve(undefined);
  const options = { endsUnplaced: true, waitsForHolds: true, onRunning };
  const watching = watchTask(watcher, task.guid, timeoutMs, options);
  try {
    const end = await Promise.race([watching, running.promise]);
    return end === undefined ? await connect(cli, task, () => opened.abort()) : tellUnstarted(cli, task, end);
  } finally {
    const hasStarted = opened.signal.aborted;
    opened.abort();
    await watching.catch(() => undefined);
    if (!hasStarted) await cancel(cli, task);
  }
}

async function connect(cli: Cli, { guid, tty }: Task, onOpened: () => void): Promise<number> {
  const query = { kind: 'attach', target: guid, task: true, stdin: true } as const;
  const socket = await openOrFail(cli, () => cli.client.openStream(query, { signal: cli.signal }));
  if (socket === undefined) return exitCodes.transport;
  const screen = tty === true ? new ScreenFollower() : undefined;
  const code = await joinConsole(cli, socket, {
    name: guid,
    stdin: true,
    // Raw mode starts when the cell signals it. Until then, Ctrl-C cancels the wait.
    tty: false,
    detachable: false,
    forwardsSignals: false,
    onControl: ({ kind }) => void (kind === 'opened' && onOpened()),
    onOutput: (data) => screen?.push(data),
  });
  if (screen !== undefined) tidyTerminal(cli, screen);
  return code;
}

function tellUnstarted(cli: Cli, { guid }: Task, end: End): number {
  const reason = 'task' in end ? `: ${taskReason(end.task)}` : '';
  cli.warn(`${guid} did not start${end.kind === 'timeout' ? ' in time' : reason}`);
  if (end.kind === 'unplaced') return exitCodes.unplaced;
  return end.kind === 'timeout' ? exitCodes.timedOut : exitCodes.failed;
}

/**
 * Also runs after Ctrl-C. Errors are ignored: the task has either ended or will be stopped by its cell when no client
 * attaches.
 */
async function cancel({ client }: Cli, { guid }: Task): Promise<void> {
  const limits = { signal: new AbortController().signal, deadlineMs: cancelDeadlineMs };
  await client.call('cancelTask', { params: { guid } }, limits).catch(() => undefined);
}
