/** Runs the kernel networking tools: nft, ip, bridge, conntrack and ss. */
import { spawn } from 'node:child_process';
import { type Clock, pause } from '../../base/clock.ts';
import { exactBackoffMs } from '../../base/core/backoff.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { ProgramError, runShortProgram } from '../../base/short-program.ts';

/** Generous: loading thousands of services takes half a second. */
const usualDeadlineMs = 20_000;
const maxOutputBytes = 64 * 1024 * 1024;

export interface RunOptions {
  readonly signal: AbortSignal;
  readonly input?: string;
  readonly deadlineMs?: number;
  /** The name to use in errors when `program` is only a wrapper. */
  readonly title?: string;
}

/** Returns the program's stdout. On failure, throws `Unavailable` with the first line of stderr. */
export async function runTool(
  program: string,
  args: readonly string[],
  options: RunOptions,
): Promise<string> {
  const { signal, input, deadlineMs = usualDeadlineMs, title = program } = options;
  try {
    return (await runShortProgram(program, args, { deadlineMs, signal, input, maxOutputBytes })).stdout;
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    throw new SkepError('Unavailable', `${title} ${reasonOf(error, deadlineMs)}`);
  }
}

function reasonOf({ code, signal, isLate, stderr }: ProgramError, deadlineMs: number): string {
  if (code === 'ENOENT') return 'is not installed';
  if (isLate) return `timed out after ${deadlineMs / 1_000} s`;
  const [line = ''] = stderr.trim().split('\n');
  return line === '' ? `failed with status ${code ?? signal}` : `failed: ${line}`;
}

const restartBackoff = { firstMs: 1_000, maxMs: 60_000 };
const stderrCharsMax = 500;

/**
 * Keeps a monitor program running until the signal aborts, and passes its output to `heard`. If it exits, `heard` is
 * called without text, because events may have been lost.
 */
export async function listenTo(
  program: string,
  args: readonly string[],
  heard: (text?: string) => void,
  { clock, log, signal }: { readonly clock: Clock; readonly log: Log; readonly signal: AbortSignal },
): Promise<void> {
  let failures = 0;
  while (!signal.aborted) {
    const startedAt = clock.monotonic();
    const reason = await runMonitor(program, args, heard, signal);
    if (signal.aborted) return;

    failures = clock.monotonic() - startedAt > restartBackoff.maxMs ? 1 : failures + 1;
    const waitMs = exactBackoffMs(restartBackoff, failures);
    log.warn('network.watch_ended', { program, reason, waitMs });
    heard();
    await pause(clock, waitMs, signal);
  }
}

/** Resolves with the reason why the program ended. */
function runMonitor(
  program: string,
  args: readonly string[],
  heard: (text: string) => void,
  signal: AbortSignal,
): Promise<string> {
  const child = spawn(program, [...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const stop = (): void => void child.kill();
  signal.addEventListener('abort', stop, { once: true });

  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', heard);
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-stderrCharsMax);
  });

  return new Promise((resolve) => {
    child.on('error', ({ message }) => resolve(message));
    child.on('close', (status, killer) => {
      signal.removeEventListener('abort', stop);
      resolve(`exited with ${killer ?? status}${stderr && `: ${stderr.trim()}`}`);
    });
  });
}
