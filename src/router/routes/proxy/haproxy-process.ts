/**
 * Manages the HAProxy process: as a systemd unit, or else detached so that it outlives the agent. Its sockets are in
 * Skep's directory, so other HAProxy instances on the host are never affected.
 */

import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { type Clock, pause } from '../../../base/clock.ts';
import { outputOfFailure, ProgramError, runShortProgram } from '../../../base/short-program.ts';
import { readStats, type Stats } from '../core/haproxy-stats.ts';

export interface ProcessOptions {
  /** Holds the config, certificates and sockets. */
  readonly folder: string;
  /** Undefined without systemd. */
  readonly unit: string | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The process that takes new connections. */
export interface Worker {
  readonly pid: number;
  /** The fingerprint of the worker's config. */
  readonly mark: string;
}

const answerMs = 5_000;
const startMs = 20_000;
const pollMs = 25;
/** Polls between checks for a failed reload. Most reloads finish before the first check. */
const looksPerFailure = 20;
/** HAProxy limits a command line to 16 KiB. */
const commandsPerLine = 12;

export class HaproxyProcess {
  readonly #options: ProcessOptions;
  /** The worker's PID, if there was only one at the last poll. */
  #only: number | undefined;
  /** When that worker last returned metrics. */
  #answeredAt = 0;

  constructor(options: ProcessOptions) {
    this.#options = options;
  }

  /** Validates a config and returns HAProxy's error, if any. Throws if it fails on an HAProxy that is too old. */
  async check(path: string): Promise<string | undefined> {
    const complaint = await this.#run(['-c', '-f', path]);
    if (complaint === undefined) return undefined;
    const { stdout } = await this.#execute(['-v']);
    const [, version, major, minor] = /version ((\d+)\.(\d+)[\d.]*)/.exec(stdout) ?? [];
    if (Number(major) * 100 + Number(minor) < 206)
      throw new Error(`HAProxy ${version} is too old. Install version 2.6 or later`);
    return complaint;
  }

  /** Returns undefined if HAProxy is not running. */
  async worker(): Promise<Worker | undefined> {
    const info = await this.#ask('worker', 'show info');
    if (info === undefined) return undefined;
    const pid = pidIn(info);
    if (pid === undefined) throw new Error('HAProxy is not responding');
    return { pid, mark: /^description: (\S+)/im.exec(info)?.[1] ?? '' };
  }

  /** Whether this is the only worker and it has returned metrics recently. */
  hasAnswered(pid: number | undefined, withinMs: number): boolean {
    const isFresh = this.#options.clock.monotonic() - this.#answeredAt < withinMs;
    return isFresh && pid !== undefined && pid === this.#only;
  }

  async stats(): Promise<Stats> {
    return readStats(await this.tell(['show stat']));
  }

  /** Returns stats by PID, including old workers that are draining. */
  async allStats(): Promise<Map<number, Stats>> {
    // If the sole worker is unchanged, no other has started, so there is no need to query the master.
    const only = this.#only;
    const said = only === undefined ? '' : await this.tell(['show info', 'show stat']).catch(() => '');
    const isSame = only !== undefined && pidIn(said) === only;
    this.#answeredAt = isSame ? this.#options.clock.monotonic() : 0;
    if (isSame) return new Map([[only, readStats(said)]]);
    const pids = await this.pids('worker');
    this.#only = pids.length === 1 ? pids[0] : undefined;
    const all = new Map<number, Stats>();
    for (const pid of pids) all.set(pid, readStats(await this.tell(['show stat'], pid)));
    return all;
  }

  /**
   * Returns one line per request or connection, including on draining workers. Avoids the master where possible: it has
   * ten query slots, and leaks one whenever a worker does not respond.
   */
  async streams(): Promise<string> {
    const workers = await this.allStats();
    let said = '';
    for (const [pid, stats] of workers) {
      const isBusy = [...stats.values()].flat().some(({ server, open }) => server === 'BACKEND' && open > 0);
      if (stats.size > 0 && !isBusy) continue;
      const own = await this.tell(['show info', 'show sess'], workers.size === 1 ? undefined : pid);
      // The list should include this query itself. If not, the worker just exited or HAProxy reloaded.
      if (pidIn(own) !== pid || !own.includes(' age=')) throw new Error('HAProxy is not responding');
      said += own;
    }
    return said;
  }

  /** @param pid defaults to the current worker */
  async tell(commands: readonly string[], pid?: number): Promise<string> {
    let said = '';
    for (let at = 0; at < commands.length; at += commandsPerLine) {
      const some = commands.slice(at, at + commandsPerLine);
      const line = some.map((one) => (pid === undefined ? one : `@!${pid} ${one}`)).join(';');
      said += (await this.#ask(pid === undefined ? 'worker' : 'master', line)) ?? '';
    }
    return said;
  }

  async pids(kind: 'master' | 'worker'): Promise<number[]> {
    const [current = '', old = ''] = (await this.#processes()).split('# old workers');
    const listed = (text: string): number[] =>
      [...text.matchAll(/^(\d+)\s+(\w+)/gm)]
        .filter((found) => found[2] === kind)
        .map(([, pid]) => Number(pid));
    // After two quick reloads, HAProxy 3.0's master may list an exited worker forever.
    return [...listed(current), ...listed(old).filter((pid) => existsSync(`/proc/${pid}`))];
  }

  /** Retries, because the master re-executes itself after each start and reload. Returns '' if HAProxy has exited. */
  async #processes(): Promise<string> {
    const { clock, signal } = this.#options;
    const until = clock.monotonic() + startMs;
    do {
      const text = await this.#ask('master', 'show proc').catch(() => undefined);
      if (text) return text;
      if ((await this.worker()) === undefined) return '';
    } while (clock.monotonic() < until && (await pause(clock, pollMs, signal)));
    throw new Error(`HAProxy did not respond within ${startMs / 1_000} s`);
  }

  async start(): Promise<void> {
    const { folder, unit } = this.#options;
    if (unit !== undefined) return await this.#systemctl('start', unit);
    const master = `${join(folder, 'master.sock')},mode,600`;
    const config = join(folder, 'haproxy.cfg');
    // See packaging/skep-proxy.service for why -dMglobal is needed.
    const complaint = await this.#run(['-W', '-D', '-dMglobal', '-f', config, '-S', master]);
    if (complaint !== undefined) throw new Error(`HAProxy failed to start: ${complaint}`);
  }

  /**
   * Starts or reloads HAProxy, and waits until the config with this mark is active.
   * @param outdated the PID of a worker to replace even if it has the mark
   */
  async load(mark: string, outdated?: number): Promise<void> {
    const { clock, signal } = this.#options;
    const isRight = (worker: Worker | undefined): boolean => worker?.mark === mark && worker.pid !== outdated;
    if ((await this.worker()) === undefined) await this.start();
    if (isRight(await this.worker())) return;
    const failures = failedReloads(await this.#processes());
    // The master may close the connection without responding.
    await this.#ask('master', 'reload').catch(() => undefined);
    const until = clock.monotonic() + startMs;
    for (let looks = 1; !isRight(await this.worker().catch(() => undefined)); looks++) {
      if (looks % looksPerFailure === 0 && failedReloads(await this.#processes()) > failures)
        throw new Error('HAProxy could not load the new routes. For details: journalctl -u skep-proxy');
      if (clock.monotonic() > until || !(await pause(clock, pollMs, signal)))
        throw new Error(`HAProxy did not load the new routes within ${startMs / 1_000} s`);
    }
  }

  async stop(): Promise<void> {
    const { unit } = this.#options;
    if (unit !== undefined) await this.#systemctl('stop', unit);
    else for (const pid of await this.pids('master')) process.kill(pid);
  }

  async #systemctl(verb: string, unit: string): Promise<void> {
    const limits = { deadlineMs: startMs, signal: this.#options.signal };
    await runShortProgram('systemctl', [verb, unit], limits).catch((cause: unknown) => {
      throw new Error(outputOfFailure(cause).stderr.split('\n')[0] || `${unit} failed to ${verb}`, { cause });
    });
  }

  #execute(args: readonly string[]): Promise<{ stdout: string }> {
    const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/local/sbin:/usr/sbin` };
    return runShortProgram('haproxy', args, {
      env,
      cwd: '/',
      deadlineMs: startMs,
      signal: this.#options.signal,
    });
  }

  /** Runs haproxy and returns its first alert, or undefined on success. */
  async #run(args: readonly string[]): Promise<string | undefined> {
    try {
      await this.#execute(args);
      return undefined;
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      const { code, stderr } = error;
      if (code === 'ENOENT')
        throw new Error('haproxy is not installed. To install it: apt-get install haproxy', { cause: error });
      const complaint = /^\[ALERT\].*? : (?:config : )?(.*)/m.exec(stderr)?.[1];
      if (complaint !== undefined) return complaint;
      // The process could not be spawned.
      if (typeof code === 'string') throw error;
      throw new Error(
        `${args.includes('-c') ? 'the HAProxy configuration check' : 'the HAProxy start command'} ${howItEnded(error)}`,
        { cause: error },
      );
    }
  }

  /** Sends a command to a socket. Returns undefined if nothing is listening. */
  #ask(whom: 'master' | 'worker', line: string): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      let said = '';
      const socket = connect(join(this.#options.folder, `${whom}.sock`));
      socket.setTimeout(answerMs, () =>
        socket.destroy(new Error(`HAProxy did not respond within ${answerMs / 1_000} s`)),
      );
      socket.setEncoding('utf8').on('data', (chunk: string) => {
        said += chunk;
      });
      socket.on('error', (error: NodeJS.ErrnoException) =>
        error.code === 'ENOENT' || error.code === 'ECONNREFUSED' ? resolve(undefined) : reject(error),
      );
      socket.on('close', () => resolve(said));
      socket.write(whom === 'master' ? `${line};quit\n` : `${line}\n`);
    });
  }
}

/** Describes an HAProxy failure that printed no alert. */
export function howItEnded({ code, signal, isLate, stderr }: ProgramError): string {
  if (isLate)
    return `timed out after ${startMs / 1_000} s. This host may be overloaded. To check its load: uptime`;
  if (signal === 'SIGKILL')
    return 'was killed. This host may be out of memory. To check the kernel log: journalctl -k';
  const last = stderr.split('\n').findLast((line) => line.trim() !== '' && !line.startsWith('[NOTICE]'));
  return `exited with ${signal ?? `status ${String(code)}`}${last === undefined ? '' : `: ${last}`}`;
}

function pidIn(info: string): number | undefined {
  const pid = /^Pid: (\d+)/m.exec(info)?.[1];
  return pid === undefined ? undefined : Number(pid);
}

const failedReloads = (processes: string): number => Number(/\[failed: (\d+)\]/.exec(processes)?.[1] ?? 0);
