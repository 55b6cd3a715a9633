/** The one way to run a program that answers and ends. For one that moves much data, see run-program.ts. */
import type { ExecFileException } from 'node:child_process';

export interface ShortProgramOptions {
  /** Then the program is killed. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Its whole environment. Absent: that of this process. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  readonly cwd?: string | undefined;
  readonly input?: string | undefined;
  /** Of each stream. A program that prints more is killed. */
  readonly maxOutputBytes?: number | undefined;
}

export interface ProgramOutput {
  readonly stdout: string;
  readonly stderr: string;
}

/** A program did not start, or did not end with status 0. The message has its command line and its standard error. */
export class ProgramError extends Error implements ProgramOutput {
  /** Its exit status, or why it could not run, such as `ENOENT`. Undefined: a signal has ended it. */
  readonly code: number | string | undefined;
  readonly signal: string | undefined;
  /** It was killed at its deadline. */
  readonly isLate: boolean;
  readonly stdout: string;
  readonly stderr: string;

  constructor(failure: ExecFileException, { stdout, stderr }: ProgramOutput) {
    super(failure.message);
    this.code = failure.code ?? undefined;
    this.signal = failure.signal ?? undefined;
    this.isLate = failure.killed === true;
    this.stdout = stdout;
    this.stderr = stderr;
  }
}

const usualMaxOutputBytes = 1_024 ** 2;

/**
 * Runs a program without a shell, and returns what it has printed. Throws `ProgramError` when it fails. When the signal
 * aborts, the program gets SIGTERM, and this throws the signal's reason at once.
 */
export function runShortProgram(
  program: string,
  args: readonly string[],
  { deadlineMs, signal, env, cwd, input = '', maxOutputBytes = usualMaxOutputBytes }: ShortProgramOptions,
): Promise<ProgramOutput> {
  // Every command loads this file, and few start a program.
  const { execFile } = process.getBuiltinModule('node:child_process');
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    // A program could ignore SIGTERM, and outlive its deadline.
    const limits = { timeout: deadlineMs, killSignal: 'SIGKILL', maxBuffer: maxOutputBytes } as const;
    const child = execFile(program, args, { ...limits, signal, env, cwd }, (failure, stdout, stderr) => {
      if (failure === null) resolve({ stdout, stderr });
      else reject(signal?.aborted ? (signal.reason as Error) : new ProgramError(failure, { stdout, stderr }));
    });
    // A program that ends early closes its input. Its status says why.
    child.stdin?.on('error', () => undefined).end(input);
  });
}

/** What a failed program has printed. Both texts are empty for any other error. */
export const outputOfFailure = (error: unknown): ProgramOutput =>
  error instanceof ProgramError ? error : { stdout: '', stderr: '' };
