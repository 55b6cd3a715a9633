/**
 * HAProxy as a process. systemd has a unit for it. Without systemd the agent starts it, and it outlives the agent.
 * Its sockets are in our directory, so nothing here can reach another HAProxy of the host.
 */

import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { type Clock, pause } from '../../../base/clock.ts';
import { outputOfFailure, ProgramError, runShortProgram } from '../../../base/short-program.ts';
import { readStats, type Stats } from '../core/haproxy-stats.ts';

export interface ProcessOptions {
  /** For the configuration, the certificates and the sockets. */
  readonly folder: string;
  /** Undefined: there is no systemd. */
  readonly unit: string | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The process that takes new connections. */
export interface Worker {
  readonly pid: number;
  /** Of its configuration. */
  readonly mark: string;
}

const answerMs = 5_000;
const startMs = 20_000;
const pollMs = 25;
/** Most reloads are over before the master is asked whether one has failed. */
const looksPerFailure = 20;
/** A line to HAProxy may have 16 KiB. */
const commandsPerLine = 12;

export class HaproxyProcess {
  readonly #options: ProcessOptions;
  /** The worker that was the only one at the last look. */
  #only: number | undefined;
  /** When that worker gave its metrics last. */
  #answeredAt = 0;

  constructor(options: ProcessOptions) {
    this.#options = options;
  }

  /** What HAProxy has against a configuration. Undefined: nothing. Throws when the cause is that HAProxy is too old. */
  async check(path: string): Promise<string | undefined> {
    const complaint = await this.#run(['-c', '-f', path]);
    if (complaint === undefined) return undefined;
    const { stdout } = await this.#execute(['-v']);
    const [, version, major, minor] = /version ((\d+)\.(\d+)[\d.]*)/.exec(stdout) ?? [];
    if (Number(major) * 100 + Number(minor) < 206)
      throw new Error(`HAProxy ${version} is too old. Install version 2.6 or later`);
    return complaint;
  }

  /** Undefined: HAProxy does not run. */
  async worker(): Promise<Worker | undefined> {
    const info = await this.#ask('worker', 'show info');
    if (info === undefined) return undefined;
    const pid = pidIn(info);
    if (pid === undefined) throw new Error('HAProxy is not responding');
    return { pid, mark: /^description: (\S+)/im.exec(info)?.[1] ?? '' };
  }

  /** Whether this worker is the only one, and has given its metrics lately. */
  hasAnswered(pid: number | undefined, withinMs: number): boolean {
    const isFresh = this.#options.clock.monotonic() - this.#answeredAt < withinMs;
    return isFresh && pid !== undefined && pid === this.#only;
  }

  async stats(): Promise<Stats> {
    return readStats(await this.tell(['show stat']));
  }

  /** By pid, also of the processes that only finish their requests. */
  async allStats(): Promise<Map<number, Stats>> {
    // While the only worker stays the same, no other one has started. Then the master need not be asked.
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
   * One line for each request and connection, also of the processes that only finish theirs. The master has ten places
   * for questions, and loses one to each that a worker does not answer. So it gets as few as possible.
   */
  async streams(): Promise<string> {
    const workers = await this.allStats();
    let said = '';
    for (const [pid, stats] of workers) {
      const isBusy = [...stats.values()].flat().some(({ server, open }) => server === 'BACKEND' && open > 0);
      if (stats.size > 0 && !isBusy) continue;
      const own = await this.tell(['show info', 'show sess'], workers.size === 1 ? undefined : pid);
      // The question itself is on the list. Otherwise this worker has just ended, or HAProxy has reloaded.
      if (pidIn(own) !== pid || !own.includes(' age=')) throw new Error('HAProxy is not responding');
      said += own;
    }
    return said;
  }

  /** @param pid absent: the process that takes new connections */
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
    // After two quick reloads, the master of HAProxy 3.0 may list an old worker for ever, though it has ended.
    return [...listed(current), ...listed(old).filter((pid) => existsSync(`/proc/${pid}`))];
  }

  /** After each start and reload the master executes itself again, and is silent for a moment. Empty: it has ended. */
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
    // packaging/skep-proxy.service says why it has -dMglobal.
    const complaint = await this.#run(['-W', '-D', '-dMglobal', '-f', config, '-S', master]);
    if (complaint !== undefined) throw new Error(`HAProxy failed to start: ${complaint}`);
  }

  /**
   * Starts or reloads HAProxy, and waits until the configuration with this mark is in force.
   * @param outdated the pid of a worker that must go, although it may have the mark
   */
  async load(mark: string, outdated?: number): Promise<void> {
    const { clock, signal } = this.#options;
    const isRight = (worker: Worker | undefined): boolean => worker?.mark === mark && worker.pid !== outdated;
    if ((await this.worker()) === undefined) await this.start();
    if (isRight(await this.worker())) return;
    const failures = failedReloads(await this.#processes());
    // The master may hang up in place of an answer.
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

  /** Returns the first complaint. */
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
      // It has not run at all.
      if (typeof code === 'string') throw error;
      throw new Error(
        `${args.includes('-c') ? 'the HAProxy configuration check' : 'the HAProxy start command'} ${howItEnded(error)}`,
        { cause: error },
      );
    }
  }

  /** Undefined: nobody listens. */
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

/** For a HAProxy that has failed without an alert. */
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
