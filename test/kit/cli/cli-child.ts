/**
 * Runs the CLI as a background process, with access to its output, input, signals and exit status. Use it for streaming
 * commands, and `cluster.skep` for commands that exit on their own.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { skepProgram } from '../program.ts';
import { eventually } from '../wait.ts';

export interface CliChild {
  readonly process: ChildProcessByStdio<Writable, Readable, Readable>;
  stdout(): string;
  stderr(): string;
  /** Resolves once standard output or standard error matches. */
  until(pattern: RegExp): Promise<void>;
  /** The exit status, or the name of the signal that ended it. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** Kills the process if it is still running. */
  kill(): Promise<void>;
}

/** @param server `address:port` of the agent to connect to */
export function startCli(server: string, args: readonly string[]): CliChild {
  const [command, ...program] = skepProgram;
  const child = spawn(command, [...program, ...args], {
    env: { ...process.env, SKEP_SERVER: server, NO_COLOR: '1' },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  const text = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream].setEncoding('utf8').on('data', (data: string) => {
      text[stream] += data;
    });
  }
  // A command that exits early closes its input. The exit status already reports that.
  child.stdin.on('error', () => undefined);
  const ended = new Promise<number | NodeJS.Signals>((resolve) =>
    child.once('close', (code, signal) => resolve(code ?? signal ?? -1)),
  );
  return {
    process: child,
    stdout: () => text.stdout,
    stderr: () => text.stderr,
    ended,
    until: (pattern) =>
      eventually(`${pattern} is printed`, async () => {
        if (pattern.test(text.stdout) || pattern.test(text.stderr)) return;
        throw new Error(`it printed ${JSON.stringify(text)}; status ${child.exitCode ?? child.signalCode}`);
      }),
    async kill() {
      if (child.exitCode === null && child.signalCode === null) child.kill('SIGKILL');
      await ended;
    },
  };
}
