/** Process integration for the terminal UI: signals, exit and crash reports. */

import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { stackOf } from '../../base/core/errors.ts';
import type { Keeper } from './keeper.ts';
import type { Environment } from './profile.ts';

export type EndSignal = 'SIGTERM' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT';

export interface TerminalHost {
  /** Handles the signal with `run` instead of the default action. Returns a function that removes the handler. */
  onSignal(name: EndSignal | 'SIGTSTP' | 'SIGCONT', run: () => void): () => void;
  /** Calls `run` on an uncaught error. */
  onCrash(run: (error: unknown) => void): () => void;
  onExit(run: () => void): () => void;
  /** Suspends the process group, as Ctrl-Z does. Has no effect if nothing could resume it. */
  stop(): void;
  exit(status: number): void;
  /** Sets whether the UI owns the terminal, which must then be restored even if the process is killed. */
  holds(held: boolean): void;
  /** Writes a crash report and returns its path. */
  recordCrash(error: unknown): string;
  /** Copies text through tmux to the outer terminal. By default, tmux ignores clipboard sequences from programs. */
  copyToTmux(text: string): void;
  /** Writes a line to stderr. */
  say(line: string): void;
}

interface ProcessHostOptions {
  readonly env: Environment;
  /** Returns the current time in ms since 1970. */
  readonly now: () => number;
  readonly keeper: Keeper;
}

export function processHost({ env, now, keeper }: ProcessHostOptions): TerminalHost {
  return {
    onSignal(name, run) {
      process.on(name, run);
      return () => process.off(name, run);
    },
    onCrash(run) {
      process.on('uncaughtException', run);
      process.on('unhandledRejection', run);
      return () => {
        process.off('uncaughtException', run);
        process.off('unhandledRejection', run);
      };
    },
    onExit(run) {
      process.on('exit', run);
      return () => process.off('exit', run);
    },
    stop: stopGroup,
    exit: (status) => process.exit(status),
    holds: (held) => (held ? keeper.holds() : keeper.released()),
    recordCrash(error) {
      const name = `crash-${new Date(now()).toISOString().replace(/[:.]/g, '-')}-${process.pid}.txt`;
      const text = `${stackOf(error) ?? String(error)}\n`;
      return (
        record(join(stateFolder(env), name), text) ??
        record(join(tmpdir(), `skep-${name}`), text) ??
        '(could not be saved)'
      );
    },
    copyToTmux,
    say: (line) => void process.stderr.write(`${line}\n`),
  };
}

function copyToTmux(text: string): void {
  const child = spawn('tmux', ['load-buffer', '-w', '-'], { stdio: ['pipe', 'ignore', 'ignore'] });
  // Ignore an old or missing tmux, since the clipboard sequence was also sent.
  child.on('error', () => undefined);
  child.stdin.on('error', () => undefined);
  child.stdin.end(text);
  child.unref();
}

/**
 * Suspends the whole group, as Ctrl-Z does, including parents such as sudo or npm. An orphaned group ignores SIGTSTP,
 * whereas SIGSTOP would hang it forever.
 */
function stopGroup(): void {
  const handlers = process.listeners('SIGTSTP');
  process.removeAllListeners('SIGTSTP');
  process.kill(0, 'SIGTSTP');
  for (const handler of handlers) process.on('SIGTSTP', handler as () => void);
}

function stateFolder(env: Environment): string {
  return join(env['XDG_STATE_HOME'] || join(env['HOME'] || homedir(), '.local', 'state'), 'skep');
}

/** Returns the path, or undefined if it cannot be written. */
function record(path: string, text: string): string | undefined {
  try {
    mkdirSync(join(path, '..'), { recursive: true, mode: 0o700 });
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  } catch {
    // Let the caller try the next location. A full disk must not hide the original error.
    return undefined;
  }
}
