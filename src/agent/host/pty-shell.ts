/**
 * Opens a login shell on this host in a pseudo-terminal. The terminal closes when the agent exits, so the shell cannot
 * outlive it.
 */

import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { setPriority } from 'node:os';
import { dirname, join } from 'node:path';
import { ReadStream } from 'node:tty';
import { fileURLToPath } from 'node:url';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { statField } from '../../base/core/proc-stat.ts';
import type { Log } from '../../base/log.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { signalPid } from '../../base/signal-pid.ts';
import type { OpenHostShell } from '../host.ts';
import type { ProcessStream, TerminalSize } from '../runtime.ts';
import { type HostCommand, hostCommand } from './host-shell-command.ts';

// Finds all processes of a terminal.

/**
 * Returns the processes in `leader`'s session; see setsid(2). The kernel does not reuse the PID while any member is
 * alive, so if it exists after the leader has exited, it belongs to an unrelated process.
 */
async function sessionMembers(leader: number, hasLeaderEnded: boolean): Promise<number[]> {
  const members: number[] = [];
  // The terminal UI runs its commands through this too, and a Mac has no /proc.
  for (const name of existsSync('/proc') ? await readdir('/proc') : []) {
    const pid = Number(name);
    if (Number.isInteger(pid) && (await sessionOf(pid)) === leader) members.push(pid);
  }
  return hasLeaderEnded && members.includes(leader) ? [] : members;
}

async function sessionOf(pid: number): Promise<number | undefined> {
  try {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
    return Number(statField(stat, 'session'));
  } catch {
    // The process has just exited.
    return undefined;
  }
}

// Node has no pseudo-terminal support, so this uses node-pty's native addon, but not its JavaScript wrapper, which
// reads ahead without limit (docs/internals/decisions.md). The addon is next to the program in a release, and in
// node_modules in a checkout.

/** The arguments that this version of node-pty expects. */
interface NativePty {
  fork(
    file: string,
    args: readonly string[],
    env: readonly string[],
    cwd: string,
    columns: number,
    rows: number,
    uid: number,
    gid: number,
    isUtf8: boolean,
    helperPath: string,
    onExit: (code: number, signal: number) => void,
  ): { readonly fd: number; readonly pid: number };
  resize(fd: number, columns: number, rows: number): void;
}

interface Pty {
  /**
   * Runs a command in a new terminal of the given size. `onExit` gets a shell-style exit status: 128 plus the signal
   * number if the process was killed.
   */
  fork(
    command: HostCommand,
    size: TerminalSize,
    onExit: (status: number) => void,
  ): { readonly fd: number; readonly pid: number };
  resize(fd: number, size: TerminalSize): void;
}

/** Throws `Unavailable` if there is no addon for this platform. */
function loadPty(): Pty {
  const { native, helper } = loadNative();
  return {
    fork({ file, args, env, folder }, { columns, rows }, onExit) {
      const pairs = Object.entries(env).map(([name, value]) => `${name}=${value}`);
      const ended = (code: number, signal: number): void => onExit(signal > 0 ? 128 + signal : code);
      return native.fork(file, args, pairs, folder, columns, rows, -1, -1, true, helper, ended);
    },
    resize: (fd, { columns, rows }) => native.resize(fd, columns, rows),
  };
}

/** On macOS, node-pty starts programs through a helper next to the addon. */
function loadNative(): { native: NativePty; helper: string } {
  const load = createRequire(import.meta.url);
  const kind = `${process.platform}-${process.arch}`;
  const released = fileURLToPath(new URL(`./pty-${kind}.node`, import.meta.url));
  try {
    const path = existsSync(released) ? released : load.resolve(`@lydell/node-pty-${kind}/pty.node`);
    return { native: load(path) as NativePty, helper: join(dirname(path), 'spawn-helper') };
  } catch (error) {
    throw new SkepError(
      'Unavailable',
      `cannot load pseudo-terminal support on this host: ${messageOf(error)}`,
      {
        hint: "install the release for this host's CPU architecture, or use ssh",
        cause: error,
      },
    );
  }
}

/** How long to wait for more output after the shell exits, since a background process may hold the terminal open. */
const lastWordsMs = 200;
const systemctlDeadlineMs = 5_000;

type Output = { readonly stream: 'stdout'; readonly data: Uint8Array };

interface PtyShellOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** Builds the command for a session. Defaults to a login shell. */
  readonly commandOf?: (session: string) => HostCommand;
}

export function ptyShell({ clock, log, commandOf = hostCommand }: PtyShellOptions): OpenHostShell {
  return async ({ session, size, signal }) => {
    const pty = loadPty();
    const command = commandOf(session);
    const exit = Promise.withResolvers<number | undefined>();
    let hasExited = false;
    const { fd, pid } = pty.fork(command, size, (status) => {
      hasExited = true;
      exit.resolve(status);
    });
    resetCpuShare(pid, log);
    const terminal = new ReadStream(fd);
    // Without a listener, an error between reads would crash the agent. The next read reports it.
    terminal.on('error', (error) => log.debug('host_shell.terminal', { reason: error.message }));
    void exit.promise.then(() => endWithoutWords(terminal, clock));
    const kill = async (signalName: string): Promise<void> => {
      if (command.unit !== undefined && signalName !== 'SIGHUP')
        await killUnit(command.unit, signalName, log);
      const members = signalName === 'SIGKILL' ? await sessionMembers(pid, hasExited) : [];
      for (const member of hasExited ? members : new Set([pid, ...members])) signalPid(member, signalName);
    };
    const killAll = (): void => {
      kill('SIGKILL')
        .catch((error: unknown) => log.warn('host_shell.left_running', { session, reason: messageOf(error) }))
        .finally(() => terminal.destroy());
    };
    if (signal.aborted) killAll();
    else signal.addEventListener('abort', killAll, { once: true });
    return {
      output: outputOf(terminal, () => hasExited || signal.aborted),
      write: (data) => write(terminal, data),
      endInput: () => void write(terminal, Uint8Array.of(4)).catch(() => undefined),
      async resize({ columns, rows }) {
        if (!hasExited && !terminal.destroyed) pty.resize(fd, { columns, rows });
      },
      kill,
      exitCode: exit.promise,
    } satisfies ProcessStream;
  };
}

/** The shell must not inherit the agent's raised CPU priority and OOM protection. */
function resetCpuShare(pid: number, log: Log): void {
  try {
    setPriority(pid, 0);
    writeFileSync(`/proc/${pid}/oom_score_adj`, '0');
  } catch (error) {
    log.debug('host_shell.share', { reason: messageOf(error) });
  }
}

async function* outputOf(terminal: ReadStream, isOver: () => boolean): AsyncGenerator<Output> {
  try {
    for await (const data of terminal) yield { stream: 'stdout', data: data as Uint8Array };
  } catch (error) {
    // Linux reports EIO when the last process of the terminal has ended.
    if ((error as NodeJS.ErrnoException).code === 'EIO' || isOver()) return;
    throw new SkepError('Unavailable', `the shell's terminal failed: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

/**
 * Closes the terminal when the shell has ended and no more output comes, even if a background process still holds it.
 */
async function endWithoutWords(terminal: ReadStream, clock: Clock): Promise<void> {
  const ended = new AbortController();
  terminal.once('close', () => ended.abort());
  for (let seen = -1; !terminal.destroyed; ) {
    if (seen === terminal.bytesRead && terminal.readableLength === 0) terminal.destroy();
    seen = terminal.bytesRead;
    await pause(clock, lastWordsMs, ended.signal);
  }
}

async function write(terminal: ReadStream, data: Uint8Array): Promise<void> {
  if (terminal.destroyed) throw new SkepError('NotRunning', 'cannot send input: the shell has exited');
  if (!terminal.write(data)) await Promise.race([once(terminal, 'drain'), once(terminal, 'close')]);
}

/** If the unit has already ended, systemctl reports an error, which does not matter. */
async function killUnit(unit: string, signalName: string, log: Log): Promise<void> {
  await runShortProgram('systemctl', ['kill', `--signal=${signalName}`, unit], {
    deadlineMs: systemctlDeadlineMs,
  }).catch((error: unknown) => log.debug('host_shell.kill_unit', { unit, reason: messageOf(error) }));
}
