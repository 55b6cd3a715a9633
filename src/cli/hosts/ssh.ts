/**
 * Runs shell scripts as root on another host, with the user's own `ssh`: their config, agent, jump hosts and known
 * hosts. Secrets belong into the input of a script, because the host's `ps` shows the script itself.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../cli.ts';
import { formatDuration } from '../core/format.ts';
import { mayAsk, readPassword } from '../prompt.ts';
import {
  beginMark,
  checkDestination,
  remoteCommand,
  SshError,
  sshFailure,
  sshOptions,
} from './core/ssh-words.ts';

const defaultDeadlineMs = 120_000;
const typingDeadlineMs = 10 * 60_000;
/** Of each stream, the end is kept. */
const keptChars = 4 * 1_024 ** 2;
const statusOfSsh = 255;

export interface ScriptOptions {
  readonly input?: string | AsyncIterable<Uint8Array>;
  /** Gets the standard output as it comes, instead of `stdout` of the result. */
  readonly output?: Writable;
  readonly deadlineMs?: number;
}

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Remote {
  readonly destination: string;
  /** Each script makes a new connection. @throws SshError when it fails or breaks; Timeout */
  run(script: string, options?: ScriptOptions): Promise<Ran>;
  /** Returns the output. It also throws when the status is not 0, with the last lines. */
  must(script: string, options?: ScriptOptions): Promise<string>;
  /** Ends the connection that is kept open after the user has typed something for ssh. */
  close(): void;
}

interface Login {
  readonly destination: string;
  /** The program and its arguments, before the remote command. */
  words: readonly string[];
  sudoPassword?: string;
  sudoTries?: number;
  close?: () => void;
}

/**
 * Logs in and becomes root once, to find out whether that works. At a terminal, ssh may ask its questions, and we ask
 * for the password of sudo. Several hosts can be opened at once: their questions take turns.
 * @throws SshError, whose message does not name the host
 */
export async function openRemote(cli: Cli, destination: string): Promise<Remote> {
  const words = ['ssh', ...sshOptions, '-o', 'BatchMode=yes', '--', checkDestination(destination)];
  return await open(cli, { destination, words });
}

/** The same for this machine, without ssh. */
export const openLocal = (cli: Cli): Promise<Remote> =>
  open(cli, { destination: 'localhost', words: ['sh', '-c'] });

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
    close: () => login.close?.(),
  };
  for (;;) {
    try {
      await run('true');
      return remote;
    } catch (error) {
      if (await askAbout(cli, login, error)) continue;
      remote.close();
      throw error;
    }
  }
}

/** As sudo itself. */
const sudoTriesMax = 3;
const questions = new WeakMap<Cli, Promise<unknown>>();

/** True when the user has answered something, so that another try makes sense. */
async function askAbout(cli: Cli, login: Login, error: unknown): Promise<boolean> {
  if (!(error instanceof SshError) || !mayAsk(cli)) return false;
  const isForSsh = ['unknownKey', 'password', 'refusedKey'].includes(error.kind) && login.close === undefined;
  if (!isForSsh && (error.kind !== 'sudoPassword' || login.sudoTries === sudoTriesMax)) return false;
  const turn = (questions.get(cli) ?? Promise.resolve()).then(async () => {
    cli.signal.throwIfAborted();
    if (isForSsh) return await keepOpen(cli, login);
    const what = login.sudoTries === undefined ? 'Password' : 'That was wrong. Password';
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

/** One connection for which ssh may ask at the terminal. Later scripts share it. It ends with its input, so with us. */
async function keepOpen(cli: Cli, login: Login): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-'));
  const shared = [...sshOptions, '-S', join(folder, 'ssh')];
  const own = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', '--', login.destination];
  const child = spawn('ssh', [...shared, ...own, `echo ${beginMark}; exec cat`], { env: cli.io.env });
  const close = (): void => {
    child.kill();
    rmSync(folder, { recursive: true, force: true });
  };
  const said = textOf(child.stderr);
  const late = (): Error => new SkepError('Timeout', 'nobody answered the question of ssh');
  const loggedIn = new Promise<void>((resolve, reject) => {
    const printed = textOf(child.stdout);
    child.stdout.on('data', () => printed().includes(beginMark) && resolve());
    child.once('error', reject).once('close', () => reject(sshFailure(login.destination, said(), false)));
  });
  await withDeadline(cli.io.clock, typingDeadlineMs, cli.signal, late, () => loggedIn).catch((error) => {
    close();
    throw error;
  });
  login.close = close;
  login.words = ['ssh', ...shared, '-o', 'ControlMaster=no', '-o', 'BatchMode=yes', '--', login.destination];
}

async function runScript(cli: Cli, login: Login, script: string, options: ScriptOptions): Promise<Ran> {
  const { deadlineMs = defaultDeadlineMs } = options;
  const late = (): Error =>
    new SkepError('Timeout', `a command has not ended after ${formatDuration(deadlineMs)}`, {
      hint: 'look whether the host or its line is overloaded, then run the same command again',
    });
  return await withDeadline(cli.io.clock, deadlineMs, cli.signal, late, async (signal) => {
    const [program = 'ssh', ...words] = login.words;
    const command = remoteCommand(login.sudoPassword !== undefined);
    // Without a terminal, the ssh of a jump host cannot ask either: it does not get our options.
    const child = spawn(program, [...words, command], { env: cli.io.env, detached: true, signal });
    const stderr = textOf(child.stderr);
    const { code, stdout, hasBegun } = await talk(child, inputOf(login, script, options), options.output);
    if (!hasBegun || code === statusOfSsh) throw sshFailure(login.destination, stderr(), hasBegun);
    return { code, stdout, stderr: stderr() };
  });
}

async function* inputOf({ sudoPassword }: Login, script: string, { input = '' }: ScriptOptions) {
  const start = `echo ${beginMark}; cd /; PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin`;
  yield `${Buffer.from(`${start}\n${script}`).toString('base64')}\n`;
  if (sudoPassword !== undefined) yield `${sudoPassword}\n`;
  if (typeof input === 'string') yield input;
  else yield* input;
}

async function talk(
  child: ChildProcessWithoutNullStreams,
  input: AsyncIterable<string | Uint8Array>,
  output: Writable | undefined,
): Promise<{ code: number; stdout: string; hasBegun: boolean }> {
  const ended = new Promise<number>((resolve, reject) => {
    child.once('close', (code) => resolve(code ?? statusOfSsh));
    child.on('error', (error: NodeJS.ErrnoException) => {
      const hint = 'install the client of OpenSSH: apt-get install openssh-client';
      reject(
        error.code === 'ENOENT' ? new SkepError('InvalidConfig', 'there is no ssh here', { hint }) : error,
      );
    });
  });
  // A script may end without reading all. Its status says how it went.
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
      stdout = (stdout + decoder.decode(chunk, { stream: true })).slice(-keptChars);
      done();
    },
  });
  const [code] = await Promise.all([ended, pipeline(child.stdout, afterMark, output ?? keep)]);
  return { code, stdout, hasBegun };
}

function textOf(stream: Readable): () => string {
  let text = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    text = (text + chunk).slice(-keptChars);
  });
  return () => text;
}
