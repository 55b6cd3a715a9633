/** The standard way to run a short-lived program and collect its output. See run-program.ts for streaming. */
import type { ExecFileException } from 'node:child_process';

export interface ShortProgramOptions {
  /** The program is killed after this time. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The program's entire environment. Defaults to that of this process. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  readonly cwd?: string | undefined;
  readonly input?: string | undefined;
  /** The limit per output stream. A program that exceeds it is killed. */
  readonly maxOutputBytes?: number | undefined;
}

export interface ProgramOutput {
  readonly stdout: string;
  readonly stderr: string;
}

/** Thrown when a program fails to start or exits unsuccessfully. The message includes its command line and stderr. */
export class ProgramError extends Error implements ProgramOutput {
  /** The exit status, or a spawn error such as `ENOENT`. Undefined if killed by a signal. */
  readonly code: number | string | undefined;
  readonly signal: string | undefined;
  /** Whether the program was killed because it timed out. */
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
  // Loaded lazily, because every command imports this file but few start a program.
  const { execFile } = process.getBuiltinModule('node:child_process');
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    // Use SIGKILL, because a program could ignore SIGTERM and outlive its deadline.
    const limits = { timeout: deadlineMs, killSignal: 'SIGKILL', maxBuffer: maxOutputBytes } as const;
    const child = execFile(program, args, { ...limits, signal, env, cwd }, (failure, stdout, stderr) => {
      if (failure === null) resolve({ stdout, stderr });
      else reject(signal?.aborted ? (signal.reason as Error) : new ProgramError(failure, { stdout, stderr }));
    });
    // Ignore write errors: a program that exits early closes stdin, and its status has the reason.
    child.stdin?.on('error', () => undefined).end(input);
  });
}

/** Returns a failed program's output, or empty strings for any other error. */
export const outputOfFailure = (error: unknown): ProgramOutput =>
  error instanceof ProgramError ? error : { stdout: '', stderr: '' };
