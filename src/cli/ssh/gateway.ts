/**
 * An SSH host through which a context reaches the servers. The connection persists for a minute, so later commands skip
 * the login. Its socket is in a directory private to this user.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, rmSync, statSync, utimesSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Io } from '../terminal/io.ts';
import { beginMark, sshFailure } from './core/ssh-words.ts';
import {
  type LoginOptions,
  loginWords,
  relayCommand,
  relayFailure,
  sharingWords,
} from './core/tunnel-words.ts';
import { exitOf, isShared, loginDeadlineMs, textOf, typingDeadlineMs } from './process.ts';
import type { SshStream } from './stream.ts';

export type GatewayIo = Pick<Io, 'env' | 'clock'>;

/** How long to assume the user's own connection is open, since it can close without notice. */
const ownBelievedMs = 5_000;

/** The directory must be private, since anyone with access to a socket can use its SSH session. */
function createPrivateDirectory({ env }: GatewayIo): string {
  const uid = process.getuid?.();
  const folder = join(env['TMPDIR'] || '/tmp', `skep-ssh-${uid}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const found = lstatSync(folder);
  if (found.isDirectory() && found.uid === uid && (found.mode & 0o077) === 0) return folder;
  throw new SkepError('InvalidConfig', `SSH socket directory ${folder} is accessible to other users`, {
    hint: 'remove the directory, or set TMPDIR to a private directory',
  });
}

export class Gateway {
  readonly login: string;
  readonly #io: GatewayIo;
  readonly #socket: string;
  /** A marker that exists while this connection is known to refuse TCP forwarding. */
  readonly #relayMark: string;
  #held: Socket | undefined;
  #ownUntil = 0;

  constructor(io: GatewayIo, clusterId: string, login: string) {
    this.#io = io;
    this.login = login;
    // Socket paths are limited to about 100 bytes.
    const name = createHash('sha256').update(`${clusterId} ${login}`).digest('hex').slice(0, 12);
    this.#socket = join(createPrivateDirectory(io), name);
    this.#relayMark = `${this.#socket}.relay`;
  }

  get isOpen(): boolean {
    return this.#held !== undefined || this.#io.clock.monotonic() < this.#ownUntil;
  }

  /** When a server last responded through this gateway, or 0 if there is no connection. */
  get usedAt(): number {
    return statSync(this.#socket, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  }

  /** Reuses an earlier command's connection, if open. Staying connected to its socket keeps it alive. */
  attach(): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect(this.#socket).resume();
      socket.on('error', () => undefined);
      socket.once('connect', () => {
        this.release();
        this.#held = socket.unref();
        resolve(true);
      });
      socket.once('close', () => {
        if (this.#held === socket) this.#held = undefined;
        resolve(false);
      });
    });
  }

  /** Reuses a shared connection from the user's SSH config, if open. */
  async attachOwn(signal: AbortSignal): Promise<boolean> {
    if (!(await isShared(this.#io, this.login, [], signal))) return false;
    this.#ownUntil = this.#io.clock.monotonic() + ownBelievedMs;
    return true;
  }

  /** @throws SshError; Timeout */
  async logIn(options: Omit<LoginOptions, 'socket'>, outer: AbortSignal): Promise<void> {
    const { env, clock } = this.#io;
    const { mayAsk } = options;
    rmSync(this.#relayMark, { recursive: true, force: true });
    const words = loginWords(this.login, { ...options, socket: this.#socket });
    const late = (): Error => new SkepError('Timeout', 'SSH login timed out');
    const deadlineMs = mayAsk ? typingDeadlineMs : loginDeadlineMs;
    const said = await withDeadline(clock, deadlineMs, outer, late, async (signal) => {
      const child = spawn('ssh', words, {
        env,
        signal,
        detached: !mayAsk,
        stdio: ['ignore', 'ignore', 'pipe'],
      });
      const stderr = textOf(child.stderr);
      await exitOf(child).finally(() => child.stderr.destroy());
      return stderr();
    });
    // Ignore the exit status, since a forwarding-only account cannot run commands.
    if (!(await this.attach())) throw sshFailure(this.login, said, false);
  }

  /**
   * Resolves once the server responds.
   * @throws Unavailable
   */
  async carry(stream: SshStream, address: string): Promise<void> {
    const relay = relayCommand(address);
    const { env } = this.#io;
    const shared = sharingWords(this.#held && this.#socket);
    const mayForward = !existsSync(this.#relayMark);
    if (mayForward && (await stream.attempt(env, [...shared, '-W', address, '--', this.login])) === undefined)
      return this.#noteAnswer(false);
    const said = await stream.attempt(env, [...shared, '--', this.login, relay], `${beginMark}\n`);
    if (said !== undefined) throw relayFailure(this.login, address, said);
    this.#noteAnswer(true);
  }

  #noteAnswer(isRelayed: boolean): void {
    try {
      if (isRelayed) mkdirSync(this.#relayMark, { recursive: true });
      utimesSync(this.#socket, new Date(), new Date());
    } catch {
      // Ignore errors, since these markers only speed up the next command.
    }
  }

  release(): void {
    this.#held?.destroy();
    this.#held = undefined;
  }
}
