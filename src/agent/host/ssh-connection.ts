/**
 * One SSH connection for each SFTP server, shared by all restic processes. A backup starts dozens of them, but
 * `ufw limit ssh` allows five connections in 30 seconds, and some storage providers ten at a time.
 */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { SkepError } from '../../base/core/errors.ts';
import type { ProgramOptions } from '../../base/run-program.ts';
import { runProgram } from '../../base/run-program.ts';
import type { BackupTarget } from '../../model/backup-target.ts';
import type { BackupKeys } from '../../model/volume-backup.ts';
import { limit } from '../limit.ts';
import type { SecretDirectory } from '../secrets/directory.ts';
import { resticFailure, sshAlias } from '../volumes/core/restic-text.ts';

const idleSeconds = 8;
/** OpenSSH's default `MaxSessions`. */
const sessionsMax = 10;
/** The first delay outlasts the idle connections of other hosts, and the second ufw's block. */
const retryDelaysMs = [(idleSeconds + 1) * 1_000, 31_000];
/** A socket path has at most 107 bytes, and ssh appends 17 while it creates the socket. */
const socketPathMax = 90;

export interface SshFiles {
  readonly config: string;
  readonly log: string;
  readLog(): string;
}

export class SshConnection {
  readonly #directory: SecretDirectory;
  readonly #name: string;
  readonly #logins = limit(1);
  readonly #sessions = limit(sessionsMax);
  #hasConnected = false;

  constructor(directory: SecretDirectory, name: string) {
    this.#directory = directory;
    this.#name = name;
  }

  get socket(): string {
    const path = this.#directory.pathOf(this.#name, 's');
    return Buffer.byteLength(path) <= socketPathMax ? path : 'none';
  }

  /** Runs `use` once the connection is open. */
  session<T>(
    target: string,
    files: SshFiles,
    options: Pick<ProgramOptions, 'clock' | 'signal'>,
    use: () => Promise<T>,
  ): Promise<T> {
    return this.#sessions.run(async () => {
      if (this.socket !== 'none')
        await this.#logins.run(() => this.#connect(target, files, options), options.signal);
      return await use();
    }, options.signal);
  }

  /** Opens an empty session, which starts the connection or resets its idle timer. */
  async #connect(
    target: string,
    { config, log, readLog }: SshFiles,
    options: Pick<ProgramOptions, 'clock' | 'signal'>,
  ): Promise<void> {
    this.#directory.write(this.#name, 'keep', Buffer.alloc(0));
    const sharing = ['-S', this.socket, '-oControlMaster=auto', `-oControlPersist=${idleSeconds}`];
    const silence = { ms: 60_000, error: new SkepError('Timeout', `${target} did not respond within 60 s`) };

    for (let attempt = 0; ; attempt++) {
      const logged = readLog().length;
      const { status } = await runProgram(
        'ssh',
        ['-F', config, '-E', log, ...sharing, sshAlias, '-s', 'sftp'],
        { ...options, silence },
      );
      const reason = readLog().slice(logged);
      // Some servers end a session without an exit status.
      if (status !== 255 || existsSync(this.socket)) break;

      // A refused connection can also mean a wrong port, which should be reported quickly.
      const isLimit =
        /Connection (reset|closed)|too many/i.test(reason) ||
        (/Connection refused/.test(reason) && (this.#hasConnected || attempt === 0));
      const delayMs = retryDelaysMs[attempt];
      if (!isLimit || delayMs === undefined) throw resticFailure(target, '', reason);
      await options.clock.sleep(delayMs, options.signal);
    }
    this.#hasConnected = true;
  }
}

/** Shared by the server and the worker in one agent. */
const connections = new Map<string, SshConnection>();

/** Other credentials get another connection, so that they are really tested. */
export function sshConnectionTo(
  directory: SecretDirectory,
  { user, host, port }: Extract<BackupTarget, { kind: 'sftp' }>,
  { key, hostKeys }: NonNullable<BackupKeys['ssh']>,
): SshConnection {
  const name = hash('sha256', JSON.stringify([user, host, port, key, hostKeys])).slice(0, 24);
  const connection = connections.get(name) ?? new SshConnection(directory, name);
  connections.set(name, connection);
  return connection;
}
