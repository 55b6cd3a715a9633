/**
 * A single SSH connection per host, shared by all of a command's scripts. Firewalls rate-limit connections: `ufw limit
 * ssh` refuses the sixth within 30 s.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { beginMark, sshFailure, sshOptions } from './core/ssh-words.ts';
import { exitOf, isShared, loginDeadlineMs, textOf, typingDeadlineMs } from './process.ts';

const batch = ['-o', 'BatchMode=yes'];

export interface Connection {
  /** Returns the program and arguments that precede the remote command, logging in first if needed. */
  words(): Promise<readonly string[]>;
  /** Call after an SSH failure. Discards a broken connection and returns its stderr. */
  check(): Promise<string>;
  close(): void;
}

/** The ssh process that keeps the connection open. */
interface Held {
  readonly socket: readonly string[];
  said(): string;
  end(): void;
}

export class SshConnection implements Connection {
  readonly #cli: Cli;
  readonly #destination: string;
  #words: Promise<readonly string[]> | undefined;
  #held: Held | undefined;
  /** Kept after the process exits, for its stderr. */
  #last: Held | undefined;

  constructor(cli: Cli, destination: string) {
    this.#cli = cli;
    this.#destination = destination;
  }

  words(): Promise<readonly string[]> {
    this.#words ??= this.#find().catch((error: unknown) => {
      this.close();
      throw error;
    });
    return this.#words;
  }

  /** Logs in interactively, letting ssh prompt on the terminal. */
  async logInAtTerminal(): Promise<void> {
    this.close();
    this.#words = Promise.resolve(await this.#logIn(true));
  }

  async check(): Promise<string> {
    const held = this.#last;
    if (held === undefined) return '';
    const isOpen = await isShared(this.#cli.io, this.#destination, held.socket, this.#cli.signal);
    if (!isOpen && this.#held === held) this.close();
    return held.said();
  }

  close(): void {
    this.#held?.end();
    this.#held = undefined;
    this.#words = undefined;
  }

  async #find(): Promise<readonly string[]> {
    const isOwn = await isShared(this.#cli.io, this.#destination, [], this.#cli.signal);
    return await (isOwn ? this.#hold([], ['-o', 'ControlMaster=no'], false) : this.#logIn(false));
  }

  #logIn(mayAsk: boolean): Promise<readonly string[]> {
    const folder = mkdtempSync(join(tmpdir(), 'skep-'));
    const master = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no'];
    const remove = (): void => rmSync(folder, { recursive: true, force: true });
    return this.#hold(['-S', join(folder, 'ssh')], master, mayAsk, remove);
  }

  /** This ssh exits when its stdin closes, so it never outlives this process. */
  async #hold(
    socket: readonly string[],
    options: readonly string[],
    mayAsk: boolean,
    cleanUp?: () => void,
  ): Promise<readonly string[]> {
    const words = [...sshOptions, ...socket, ...options, ...(mayAsk ? [] : batch), '--', this.#destination];
    // A jump host's ssh does not inherit our options, so detach from the terminal to stop it from prompting.
    const child = spawn('ssh', [...words, `echo ${beginMark}; exec cat`], {
      env: this.#cli.io.env,
      detached: !mayAsk,
    });
    const end = (): void => {
      child.kill();
      cleanUp?.();
    };
    const held = { socket, said: textOf(child.stderr), end };
    this.#held = held;
    this.#last = held;
    child.once('exit', () => this.#held === held && this.close());
    await this.#loggedIn(child, held, mayAsk);
    return ['ssh', ...sshOptions, ...socket, '-o', 'ControlMaster=no', ...batch, '--', this.#destination];
  }

  #loggedIn(child: ChildProcessWithoutNullStreams, { said }: Held, mayAsk: boolean): Promise<void> {
    const { io, signal } = this.#cli;
    const printed = textOf(child.stdout);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    child.stdout.on('data', () => printed().includes(beginMark) && resolve());
    exitOf(child).then(() => reject(sshFailure(this.#destination, `${printed()}${said()}`, false)), reject);
    const late = (): Error =>
      new SkepError(
        'Timeout',
        mayAsk ? 'timed out waiting for input at the SSH prompt' : 'SSH login timed out',
      );
    return withDeadline(io.clock, mayAsk ? typingDeadlineMs : loginDeadlineMs, signal, late, () => promise);
  }
}
