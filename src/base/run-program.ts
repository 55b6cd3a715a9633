/**
 * Runs a program that streams a lot of data. Stops it when the signal aborts, and settles only after it exits. See
 * short-program.ts for quick commands.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { type Clock, pause } from './clock.ts';
import { errnoOf } from './core/errno.ts';
import { SkepError } from './core/errors.ts';
import { yieldToContainers } from './cpu-share.ts';

export interface ProgramOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly cwd?: string | undefined;
  /** Extra environment variables. Only `PATH` is inherited. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly input?: AsyncIterable<Uint8Array> | undefined;
  /** Awaited for each chunk, which applies backpressure to the program. */
  readonly onOutput?: ((chunk: Buffer) => Promise<void> | void) | undefined;
  /** Receives stderr as it arrives. If this throws, the program is stopped. */
  readonly onStderr?: ((chunk: Buffer) => void) | undefined;
  /** Fails with `error` if the program reads almost nothing for `ms`. */
  readonly silence?: { readonly ms: number; readonly error: Error } | undefined;
}

export interface ProgramEnd {
  /** -1 if the program was killed by a signal. */
  readonly status: number;
  /** The end of the program's standard error. */
  readonly stderr: string;
}

const stderrMaxChars = 4_096;
/** The time between SIGINT and SIGKILL, which lets restic remove its lock. */
const graceMs = 5_000;
/** The minimum that counts as progress, because an idle program still reads a few bytes. */
const progressBytes = 32 * 1_024;

/** Runs a program. Throws `InvalidConfig` if it is not installed. */
export async function runProgram(
  program: string,
  args: readonly string[],
  { clock, signal, cwd, env, input, onOutput, onStderr, silence }: ProgramOptions,
): Promise<ProgramEnd> {
  signal.throwIfAborted();
  const variables = { PATH: process.env['PATH'], LC_ALL: 'C', TZ: 'UTC', ...env };
  const child = spawn(program, args, { cwd, env: variables });
  await once(child, 'spawn').catch((cause: unknown) => {
    if (errnoOf(cause) !== 'ENOENT') throw cause;
    throw new SkepError(
      'InvalidConfig',
      `${program} is not installed. To install it: apt-get install ${program}`,
    );
  });
  const [failed, over] = [new AbortController(), new AbortController()];
  void yieldToContainers(child.pid, clock, over.signal);
  const ending = AbortSignal.any([signal, failed.signal]);
  const fail = (error: unknown): void => failed.abort(error);
  const stop = async (): Promise<void> => {
    child.kill('SIGINT');
    if (!(await pause(clock, graceMs, over.signal))) return;
    child.kill('SIGKILL');
    // Closes the pipes, because a child of the program may keep them open.
    for (const pipe of [child.stdout, child.stderr]) pipe.destroy();
  };
  if (ending.aborted) void stop();
  ending.addEventListener('abort', () => void stop(), { signal: over.signal });
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => {
    stderr = `${stderr}${chunk.toString()}`.slice(-stderrMaxChars);
    try {
      onStderr?.(chunk);
    } catch (error) {
      fail(error);
    }
  });
  // Ignore write errors: a program that exits early closes stdin, and its status has the reason.
  pipeline(reporting(input, fail), child.stdin).catch(() => undefined);
  const reading = (async () => {
    for await (const chunk of child.stdout) if (!ending.aborted) await onOutput?.(chunk as Buffer);
  })().catch(fail);
  if (silence)
    void untilSilent(child.pid, silence.ms, clock, over.signal).then((is) => is && fail(silence.error));
  const [status] = (await once(child, 'close')) as [number | null];
  over.abort();
  await reading;
  ending.throwIfAborted();
  return { status: status ?? -1, stderr };
}

async function* reporting(input: ProgramOptions['input'], fail: (error: unknown) => void) {
  try {
    yield* input ?? [];
  } catch (error) {
    fail(error);
  }
}

async function untilSilent(
  pid: number | undefined,
  ms: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  for (let before = 0; await pause(clock, ms, signal); ) {
    const counts = await readFile(`/proc/${pid}/io`, 'utf8').catch(() => '');
    // NaN on kernels without I/O accounting, so the program is never considered stalled.
    const read = Number(/^rchar: (\d+)/.exec(counts)?.[1]);
    if (read - before < progressBytes) return true;
    before = read;
  }
  return false;
}

/** Returns a chunk handler that calls `onLine` for each complete line. */
export function inLines(onLine: (line: string) => void, end = '\n'): (chunk: Buffer) => void {
  let rest = '';
  return (chunk) => {
    // Names of files need not be UTF-8, and latin1 keeps every byte.
    const lines = `${rest}${chunk.toString('latin1')}`.split(end);
    rest = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  };
}
