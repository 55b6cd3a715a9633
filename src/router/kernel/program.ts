/** Runs the programs that speak to the kernel: nft, ip, bridge, conntrack, ss. */
import { type ExecFileException, execFile, spawn } from 'node:child_process';
import { type Clock, pause } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';

/** Thousands of services take half a second. */
const usualDeadlineMs = 20_000;
const mostOutput = 64 * 1024 * 1024;

export interface RunOptions {
  readonly signal: AbortSignal;
  readonly input?: string;
  readonly deadlineMs?: number;
  /** Its name in an error, where `program` only starts it. */
  readonly title?: string;
}

/** Returns what the program prints. Throws `Unavailable` with the first line of its complaint when it fails. */
export function runProgram(program: string, args: readonly string[], options: RunOptions): Promise<string> {
  const { deadlineMs = usualDeadlineMs, title = program } = options;
  return new Promise((resolve, reject) => {
    const limits = { timeout: deadlineMs, killSignal: 'SIGKILL', maxBuffer: mostOutput } as const;
    const child = execFile(
      program,
      [...args],
      { ...limits, signal: options.signal },
      (error, output, complaint) => {
        if (error === null) return resolve(output);
        if (options.signal.aborted) return reject(options.signal.reason as Error);
        reject(new SkepError('Unavailable', `${title} ${reasonOf(error, complaint, deadlineMs)}`));
      },
    );
    // A program that ends early closes its input. Its exit status says why.
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(options.input ?? '');
  });
}

function reasonOf(error: ExecFileException, complaint: string, deadlineMs: number): string {
  if (error.code === 'ENOENT') return 'is not installed';
  if (error.killed === true) return `did not end within ${deadlineMs / 1_000} s`;
  const [line = ''] = complaint.trim().split('\n');
  return line === '' ? `failed with status ${error.code}` : `says: ${line}`;
}

const restartMs = 1_000;

/**
 * Runs a program that reports events, for as long as the signal allows. `heard` gets what it prints. It is also called,
 * without a text, when the program has ended, because events may be lost then.
 */
export async function listenTo(
  program: string,
  args: readonly string[],
  heard: (text?: string) => void,
  { clock, log, signal }: { readonly clock: Clock; readonly log: Log; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    const reason = await new Promise<string>((resolve) => {
      const child = spawn(program, [...args], { stdio: ['ignore', 'pipe', 'ignore'] });
      const stop = (): void => void child.kill();
      signal.addEventListener('abort', stop, { once: true });
      child.stdout.setEncoding('utf8').on('data', heard);
      child.on('error', ({ message }) => resolve(message));
      child.on('close', (status, killer) => resolve(`ended with ${killer ?? status}`));
      child.on('close', () => signal.removeEventListener('abort', stop));
    });
    if (signal.aborted) return;
    log.warn('network.watch_ended', { program, reason });
    heard();
    await pause(clock, restartMs, signal);
  }
}
