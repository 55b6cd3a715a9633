/** Starts and stops a console's process. */
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { ProcessStream, Runtime, TerminalSize } from '../runtime.ts';

/** Set to the session ID in every console process, so that the next agent can find leftover processes. */
export const consoleVariable = 'SKEP_CONSOLE';

const cannotRun = 126;
const notFound = 127;

interface ProgramOptions {
  readonly exec: Runtime['exec'];
  readonly containerId: string;
  /** The commands to try, in this order. */
  readonly tries: readonly (readonly string[])[];
  readonly user: string | undefined;
  readonly session: string;
  /** Called for each attempt. */
  size(): TerminalSize;
  /** Aborting kills the program. */
  readonly signal: AbortSignal;
}

export interface Program {
  /** The process of the latest attempt. */
  readonly process: ProcessStream;
  /** The output of the program. Throws `NotRunning` when the container has none of the commands. */
  readonly output: AsyncIterable<Uint8Array>;
  /** The exit code, available once the output has ended. */
  exitCode(): Promise<number | undefined>;
}

/** Throws the error of the engine when there is no running container. */
export async function startProgram(options: ProgramOptions): Promise<Program> {
  const { exec, containerId, tries, user, session, signal } = options;
  const env: readonly EnvVar[] = [
    { name: 'TERM', value: 'xterm-256color' },
    { name: consoleVariable, value: session },
  ];
  const start = (args: readonly string[]): Promise<ProcessStream> =>
    exec(containerId, { args, tty: true, stdin: true, env, user, size: options.size(), signal });
  let process = await start(tries[0] ?? []);

  async function* output(): AsyncGenerator<Uint8Array> {
    let refusal = '';
    for (let i = 0; i < tries.length; i++) {
      if (i > 0) process = await start(tries[i] ?? []);
      refusal = '';
      for await (const { stream, data } of process.output) {
        if (stream === 'stdout') yield data;
        else refusal += new TextDecoder().decode(data);
      }
      const code = await process.exitCode;
      const isRefused = refusal !== '' && (code === cannotRun || code === notFound);
      if (!isRefused || signal.aborted) return;
    }
    throw new SkepError('NotRunning', refusal.trim());
  }

  return {
    get process() {
      return process;
    },
    output: output(),
    exitCode: () => process.exitCode,
  };
}

/** The grace period after SIGHUP, so that a shell can save its history. */
const hangUpGraceMs = 2_000;
/** How long to wait after SIGKILL. The engine normally closes the process's streams immediately. */
const killDeadlineMs = 5_000;
/** The engine reports a container's exit shortly after its processes have exited. */
const inspectForMs = 1_000;
const inspectPollMs = 50;
/** Exit statuses of programs that were ended from outside. */
const endedFromOutside: readonly (number | undefined)[] = [undefined, 129, 137, 143];

interface EndOptions {
  readonly program: Program;
  readonly clock: Clock;
  readonly log: Log;
  readonly session: string;
}

/**
 * Sends SIGHUP, as a lost terminal does, then SIGKILL to what is left. Resolves when the program has ended. Never
 * throws.
 */
export async function endProgram({ program, clock, log, session }: EndOptions): Promise<void> {
  const { process } = program;
  const ended = process.exitCode.then(
    () => undefined,
    () => undefined,
  );
  const within = async (ms: number): Promise<void> => {
    const late = Promise.withResolvers<void>();
    const timer = clock.after(ms, () => late.resolve());
    await Promise.race([ended, late.promise]);
    timer.cancel();
  };
  try {
    await process.kill('SIGHUP');
    await within(hangUpGraceMs);
    // Send SIGKILL even if the program has exited, because its children may have ignored SIGHUP.
    await process.kill('SIGKILL');
    await within(killDeadlineMs);
  } catch (error) {
    log.warn('console.end_failed', { session, reason: messageOf(error) });
  }
}

interface EndedOptions {
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly containerId: string;
  readonly code: number | undefined;
}

/** Returns why the program ended, or undefined if it exited on its own while its container kept running. */
export async function whyItEnded({
  runtime,
  clock,
  containerId,
  code,
}: EndedOptions): Promise<string | undefined> {
  const { signal } = new AbortController();
  try {
    for (const giveUpAt = clock.monotonic() + inspectForMs; ; ) {
      const container = await runtime.inspect(containerId, { signal });
      if (container === undefined) return 'container removed';
      if (container.state === 'exited') return 'container stopped';
      if (!endedFromOutside.includes(code) || clock.monotonic() >= giveUpAt) return undefined;
      await clock.sleep(inspectPollMs, signal);
    }
  } catch (error) {
    return code === undefined
      ? `lost the connection to the container engine: ${messageOf(error)}`
      : undefined;
  }
}
