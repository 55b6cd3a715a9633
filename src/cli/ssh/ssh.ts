/**
 * Runs shell scripts as root on another host using the user's own `ssh`, config, agent, jump hosts and known hosts.
 * Pass secrets on stdin, because the script itself is visible in `ps`.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatDuration } from '../core/format.ts';
import type { Cli } from '../session/cli.ts';
import { mayAsk, readPassword } from '../session/prompt.ts';
import { type Connection, SshConnection } from './connection.ts';
import {
  beginMark,
  checkDestination,
  isAskedAgain,
  mayWorkWithPrompt,
  remoteCommand,
  SshError,
  scriptFailure,
  statusOfSsh,
} from './core/ssh-words.ts';
import { exitOf, outputTailChars, textOf } from './process.ts';

const defaultDeadlineMs = 120_000;

export interface ScriptOptions {
  readonly input?: string | AsyncIterable<Uint8Array>;
  /** If set, stdout is streamed here instead of being returned in the result. */
  readonly output?: Writable;
  readonly deadlineMs?: number;
}

export interface ScriptResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Remote {
  readonly destination: string;
  /**
   * All scripts share one connection. If it drops, the next script reconnects.
   * @throws SshError or Timeout
   */
  run(script: string, options?: ScriptOptions): Promise<ScriptResult>;
  /** Like `run`, but returns stdout. Throws with the last lines of output on a nonzero exit status. */
  must(script: string, options?: ScriptOptions): Promise<string>;
  /** Closes the connection, which otherwise keeps the process alive. */
  close(): void;
}

interface Login {
  readonly destination: string;
  readonly connection: Connection;
  /** Logs in interactively. Cleared after the first attempt. */
  askSsh?: (() => Promise<void>) | undefined;
  sudoPassword?: string;
  sudoTries?: number;
}

/**
 * Logs in and verifies root access. On a terminal, ssh may prompt, and Skep prompts for the sudo password. Prompts are
 * serialized when several hosts are opened at once.
 * @throws SshError, whose message does not name the host
 */
export async function openRemote(cli: Cli, destination: string): Promise<Remote> {
  const connection = new SshConnection(cli, checkDestination(destination));
  return await open(cli, { destination, connection, askSsh: () => connection.logInAtTerminal() });
}

const noConnection: Connection = {
  words: () => Promise.resolve(['sh', '-c']),
  check: () => Promise.resolve(''),
  close: () => undefined,
};

/** Like `openRemote`, but for the local machine, without SSH. */
export const openLocal = (cli: Cli): Promise<Remote> =>
  open(cli, { destination: 'localhost', connection: noConnection });

async function open(cli: Cli, login: Login): Promise<Remote> {
  const run: Remote['run'] = (script, options = {}) => runScript(cli, login, script, options);
  const remote: Remote = {
    destination: login.destination,
    run,
    async must(script, options) {
      const { code, stdout, stderr } = await run(script, options);
      if (code === 0) return stdout;
      const said = (stderr.trim() || stdout.trim()).split('\n').slice(-12).join('\n');
      throw new SkepError('Internal', said || `a command exited with status ${code}`);
    },
    close: () => login.connection.close(),
  };
  try {
    await becomeRoot(cli, login);
    return remote;
  } catch (error) {
    remote.close();
    throw error;
  }
}

async function becomeRoot(cli: Cli, login: Login): Promise<void> {
  for (;;) {
    try {
      await runScript(cli, login, 'true', {});
      return;
    } catch (error) {
      if (!(await askAbout(cli, login, error))) throw error;
    }
  }
}

/** Matches sudo's default. */
const sudoTriesMax = 3;
const questions = new WeakMap<Cli, Promise<unknown>>();

/** Prompts the user if that could fix the error. Returns true if the caller should retry. */
async function askAbout(cli: Cli, login: Login, error: unknown): Promise<boolean> {
  if (!(error instanceof SshError) || !mayAsk(cli)) return false;
  const askSsh = mayWorkWithPrompt(error) ? login.askSsh : undefined;
  if (askSsh === undefined && (error.kind !== 'sudoPassword' || login.sudoTries === sudoTriesMax))
    return false;
  login.askSsh = undefined;
  const turn = (questions.get(cli) ?? Promise.resolve()).then(async () => {
    cli.signal.throwIfAborted();
    if (askSsh !== undefined) return await askSsh();
    const what = login.sudoTries === undefined ? 'Password' : 'Sorry, try again. Password';
    login.sudoTries = (login.sudoTries ?? 0) + 1;
    login.sudoPassword = await readPassword(cli, `${what} for sudo on ${login.destination}`);
  });
  questions.set(
    cli,
    turn.catch(() => undefined),
  );
  await turn;
  return true;
}

async function runScript(
  cli: Cli,
  login: Login,
  script: string,
  options: ScriptOptions,
): Promise<ScriptResult> {
  const { deadlineMs = defaultDeadlineMs } = options;
  const late = (): Error =>
    new SkepError('Timeout', `remote command timed out after ${formatDuration(deadlineMs)}`, {
      hint: 'check whether the host or its network is overloaded, then run the same command again',
    });
  const [program = 'ssh', ...words] = await login.connection.words();
  return await withDeadline(cli.io.clock, deadlineMs, cli.signal, late, async (signal) => {
    const hasPassword = login.sudoPassword !== undefined;
    const command = remoteCommand(hasPassword);
    const child = spawn(program, [...words, command], { env: cli.io.env, detached: true, signal });
    const stderr = textOf(child.stderr);
    const input = inputOf(login, script, options, () => sudoVerdict(child, stderr));
    const { code, stdout, hasBegun } = await talk(child, input, options.output);
    if (hasBegun && code !== statusOfSsh) return { code, stdout, stderr: afterBeginning(stderr()) };
    const said = `${stderr()}${code === statusOfSsh ? await login.connection.check() : ''}`;
    throw scriptFailure(login.destination, { code, said, hasBegun, hasPassword });
  });
}

/** Strips output from the login and sudo. */
const afterBeginning = (stderr: string): string => stderr.split(`${beginMark}\n`).at(-1) ?? '';

/** Whether sudo accepted the password. */
function sudoVerdict(child: ChildProcessWithoutNullStreams, stderr: () => string): Promise<boolean> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (stderr().includes(beginMark)) resolve(true);
      else if (isAskedAgain(stderr())) resolve(false);
    };
    child.stderr.on('data', look).once('close', () => resolve(false));
    look();
  });
}

async function* inputOf(
  { sudoPassword }: Login,
  script: string,
  { input = '' }: ScriptOptions,
  isAccepted: () => Promise<boolean>,
) {
  const start = `echo ${beginMark}; echo ${beginMark} >&2; cd /; PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin`;
  yield `${Buffer.from(`${start}\n${script}`).toString('base64')}\n`;
  if (sudoPassword !== undefined) {
    yield `${sudoPassword}\n`;
    // Hold the input until sudo accepts the password, or sudo would treat it as more passwords or consume part of it.
    if (input === '' || !(await isAccepted())) return;
  }
  if (typeof input === 'string') yield input;
  else yield* input;
}

async function talk(
  child: ChildProcessWithoutNullStreams,
  input: AsyncIterable<string | Uint8Array>,
  output: Writable | undefined,
): Promise<{ code: number; stdout: string; hasBegun: boolean }> {
  const ended = exitOf(child);
  // A script may exit without reading all its input. Rely on its exit status instead.
  pipeline(Readable.from(input), child.stdin).catch(() => undefined);
  let hasBegun = false;
  async function* afterMark(chunks: AsyncIterable<Buffer>) {
    const mark = `${beginMark}\n`;
    let before = Buffer.alloc(0);
    for await (const chunk of chunks) {
      if (hasBegun) yield chunk;
      else {
        before = Buffer.concat([before.subarray(-mark.length), chunk]);
        hasBegun = before.includes(mark);
        if (hasBegun) yield before.subarray(before.indexOf(mark) + mark.length);
      }
    }
  }
  let stdout = '';
  const decoder = new TextDecoder();
  const keep = new Writable({
    write(chunk: Buffer, _encoding, done) {
      stdout = (stdout + decoder.decode(chunk, { stream: true })).slice(-outputTailChars);
      done();
    },
  });
  const [code] = await Promise.all([ended, pipeline(child.stdout, afterMark, output ?? keep)]);
  return { code, stdout, hasBegun };
}
