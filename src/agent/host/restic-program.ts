/** Runs restic on one repository, with its credentials and an inactivity timeout. */

import { lookup } from 'node:dns/promises';
import { readFile, statfs } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import { proxyVariables } from '../../base/outgoing/proxy.ts';
import { inLines, type ProgramOptions, runProgram } from '../../base/run-program.ts';
import { isLoopback } from '../../model/address.ts';
import { type BackupTarget, parseTarget } from '../../model/backup-target.ts';
import type { BackupKeys, Repository } from '../../model/volume-backup.ts';
import type { SecretDirectory } from '../secrets/directory.ts';
import type { TargetSpace } from '../volumes/backups/ports.ts';
import {
  isOnNetworkDisk,
  lastingFailure,
  resticFailure,
  resticVariables,
  sshAlias,
  sshConfig,
} from '../volumes/core/restic-text.ts';
import { secretDirectory } from './secret-directory.ts';
import type { SshConnection, SshFiles } from './ssh-connection.ts';
import { sshConnectionTo } from './ssh-connection.ts';

export interface ResticOptions {
  /** Directory targets must be under one of these. */
  readonly backupFolders: readonly string[];
  readonly cacheFolder: string;
  /** A dedicated in-memory directory. ssh reads its key only from a file. */
  readonly keyDirectory: SecretDirectory;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Overrides the restic executable in tests. */
  readonly program?: string | undefined;
  readonly silenceMs?: number | undefined;
}

const defaultSilenceMs = 5 * 60_000;

interface Agent extends Pick<ResticOptions, 'clock' | 'rng'> {
  readonly config: {
    readonly socket: string;
    readonly dataDir: string;
    readonly cell: Pick<ResticOptions, 'backupFolders'>;
  };
}

/** @param cache the name of a directory in the data directory */
export function resticOptions({ config, clock, rng }: Agent, cache: string): ResticOptions {
  const cacheFolder = join(config.dataDir, cache);
  // A different `dataDir` yields an in-memory directory separate from container secrets.
  const keyDirectory = secretDirectory({ socket: config.socket, dataDir: cacheFolder });
  return { backupFolders: config.cell.backupFolders, cacheFolder, keyDirectory, clock, rng };
}

/** Removes keys left behind by a killed agent. */
export function removeLeftKeys({ keyDirectory }: ResticOptions): void {
  for (const owner of keyDirectory.owners()) keyDirectory.remove(owner);
}

export async function withRestic<T>(
  options: ResticOptions,
  repository: Repository,
  signal: AbortSignal,
  use: (restic: Restic) => Promise<T>,
): Promise<T> {
  const { keyDirectory, rng } = options;
  const typed = parseTarget(repository.target);
  if (typed === undefined)
    throw new SkepError('InvalidRequest', `${repository.target} is not a valid backup target`);
  const target = typed.kind === 'folder' ? await allowedFolder(options, typed.path, signal) : typed;
  const owner = randomName(rng);
  try {
    const ssh = target.kind === 'sftp' ? prepareSsh(keyDirectory, owner, target, repository.keys) : undefined;
    return await use(new Restic(options, repository, target, ssh, signal));
  } finally {
    keyDirectory.remove(owner);
  }
}

/**
 * Inspects the directory from a child process, because a hung network disk would block one of the agent's threads
 * forever.
 */
async function ask({ clock }: ResticOptions, [program = '', ...args]: string[], signal: AbortSignal) {
  let output = '';
  const onOutput = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  const silence = { ms: 60_000, error: new SkepError('Timeout', 'the backup disk is not responding') };
  await runProgram(program, args, { clock, signal, onOutput, silence });
  return output;
}

async function allowedFolder(
  options: ResticOptions,
  typed: string,
  signal: AbortSignal,
): Promise<BackupTarget> {
  const { backupFolders } = options;
  const resolved = await ask(options, ['realpath', '-mz', '--', typed, ...backupFolders], signal);
  const [path = '', ...allowed] = resolved.split('\0').slice(0, -1);
  if (allowed.some((directory) => path.startsWith(`${directory.replace(/\/$/, '')}/`)))
    return { kind: 'folder', path };
  const where =
    backupFolders.length === 0
      ? 'has no allowed backup directories'
      : `only allows backups under ${backupFolders.join(', ')}`;
  throw new SkepError('InvalidRequest', `cannot back up to ${path || typed}: the host ${where}`, {
    field: 'target',
    hint: 'add the directory to cell.backupFolders in /etc/skep/agent.yaml, and restart the agent',
  });
}

interface Ssh extends SshFiles {
  readonly connection: SshConnection;
}

function prepareSsh(
  directory: SecretDirectory,
  owner: string,
  target: Extract<BackupTarget, { kind: 'sftp' }>,
  { ssh }: BackupKeys,
): Ssh {
  if (ssh === undefined)
    throw new SkepError('InvalidRequest', 'an SFTP target requires an SSH key and a host key');
  const write = (name: string, text: string): string => {
    directory.write(owner, name, Buffer.from(text));
    return directory.pathOf(owner, name);
  };
  // ssh cannot read a key with Windows line endings.
  const key = write('key', `${ssh.key.replaceAll('\r', '').trimEnd()}\n`);
  const knownHosts = write('known_hosts', ssh.hostKeys.map((one) => `${sshAlias} ${one}\n`).join(''));
  const config = write('config', sshConfig(target, { key, knownHosts }));
  // restic often exits before it has relayed ssh's error.
  const readLog = (): string => `${directory.read(owner, 'log') ?? ''}`;
  return { config, log: write('log', ''), readLog, connection: sshConnectionTo(directory, target, ssh) };
}

type Running = Partial<Pick<ProgramOptions, 'cwd' | 'input' | 'onOutput' | 'signal'>> & {
  readonly alsoGood?: number;
};

export class Restic {
  readonly #options: ResticOptions;
  readonly #repository: Repository;
  readonly #target: BackupTarget;
  readonly #flags: readonly string[];
  readonly #ssh: Ssh | undefined;

  readonly #signal: AbortSignal;

  constructor(
    options: ResticOptions,
    repository: Repository,
    target: BackupTarget,
    ssh: Ssh | undefined,
    signal: AbortSignal,
  ) {
    this.#options = options;
    this.#repository = repository;
    this.#target = target;
    const flags = ssh
      ? [
          `--option=sftp.command=ssh -F '${ssh.config}' -E '${ssh.log}' -S '${ssh.connection.socket}' ${sshAlias} -s sftp`,
        ]
      : [];
    this.#flags = [...flags, `--cache-dir=${options.cacheFolder}`, '--cleanup-cache'];
    this.#ssh = ssh;
    this.#signal = signal;
  }

  async isLocal(): Promise<boolean> {
    const target = this.#target;
    if (target.kind === 'folder')
      return !isOnNetworkDisk(await readFile('/proc/self/mountinfo', 'utf8'), target.path);
    const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
    const found = await lookup(target.host, { all: true }).catch(() => []);
    return found.some(({ address }) => isLoopback(address) || own.includes(address));
  }

  async space(): Promise<TargetSpace | undefined> {
    if (this.#target.kind !== 'folder') return undefined;
    const { bavail, blocks, bsize } = await statfs(this.#target.path);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }

  async create(): Promise<void> {
    if (this.#target.kind === 'folder') {
      const find = ['find', this.#target.path, '-mindepth', '1', '-type', 'f', '-print', '-quit'];
      if ((await ask(this.#options, find, this.#signal)) !== '')
        throw new SkepError(
          'InvalidRequest',
          `${this.#repository.target} contains files that are not part of a backup repository: choose a new directory`,
        );
    }
    await this.run(['init']);
  }

  /** Runs a command with `--json` and returns the list it prints. */
  async list(args: readonly string[]): Promise<string> {
    // Skips any note about the cache that restic prints before the JSON.
    return /^(\[|null).*/m.exec(await this.output([...args, '--json']))?.[0] ?? '';
  }

  async output(args: readonly string[]): Promise<string> {
    const chunks: Buffer[] = [];
    await this.run(args, { onOutput: (chunk) => void chunks.push(chunk) });
    return Buffer.concat(chunks).toString();
  }

  /** `unlock` removes only the locks of processes that are gone, or that were not renewed for 30 minutes. */
  async run(args: readonly string[], running: Running = {}): Promise<void> {
    try {
      await this.#once(args, running);
    } catch (error) {
      if (!(error instanceof SkepError) || error.code !== 'Busy') throw error;
      await this.#once(['unlock'], { ...running, input: undefined });
      // Cannot retry: the first attempt consumed part of the input.
      if (running.input !== undefined) throw error;
      await this.#once(args, running);
    }
  }

  #once(args: readonly string[], running: Running): Promise<void> {
    const options = { clock: this.#options.clock, signal: running.signal ?? this.#signal };
    const spawn = () => this.#spawn(args, running);
    return this.#ssh
      ? this.#ssh.connection.session(this.#repository.target, this.#ssh, options, spawn)
      : spawn();
  }

  async #spawn(
    args: readonly string[],
    { alsoGood, signal = this.#signal, ...running }: Running,
  ): Promise<void> {
    const { clock, program = 'restic', silenceMs = defaultSilenceMs } = this.#options;
    const { target, keys } = this.#repository;
    const silent = new SkepError(
      'Timeout',
      `no data was transferred to or from ${target} for ${silenceMs / 1_000} s`,
    );
    const logged = this.#ssh?.readLog().length;
    const sshStderr = (): string => this.#ssh?.readLog().slice(logged) ?? '';
    let last = '';
    const onStderr = inLines((line) => {
      if (line.includes('returned error')) last = line;
      const failure = lastingFailure(target, line, sshStderr);
      if (failure !== undefined) throw failure;
    });
    const { status, stderr } = await runProgram(program, [...this.#flags, ...args], {
      ...running,
      clock,
      signal,
      onStderr,
      env: {
        ...proxyVariables(process.env),
        ...resticVariables(this.#target, keys),
        RESTIC_PROGRESS_FPS: '0.5',
      },
      silence: { ms: silenceMs, error: silent },
    }).catch((error: unknown) => {
      if (error !== silent || last === '') throw error;
      throw new SkepError('Timeout', `${silent.message}. Last output from restic: ${last.slice(0, 500)}`);
    });
    if (status !== 0 && status !== alsoGood) throw resticFailure(target, stderr, sshStderr());
  }
}
