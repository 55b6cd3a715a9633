/**
 * Supervises one etcd member: starts it or adopts one from a previous agent, and restarts it when it dies. Aborting the
 * signal leaves etcd running, while `stop` shuts it down.
 */
import { resolve } from 'node:path';
import { type Clock, pause, toNextBeat } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { isShortage } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import { favourProcess } from '../../base/cpu-share.ts';
import type { Log } from '../../base/log.ts';
import { defaults } from '../../model/defaults.ts';
import { argsThatDiffer, type EtcdMemberConfig, type EtcdTls, etcdArgs } from '../core/etcd-args.ts';
import { explainExit } from '../core/etcd-output.ts';
import {
  hasNeverServed,
  markFirstStart,
  markServed,
  prepareDirectory,
  probeDiskWrite,
  renameToOld,
} from './data-directory.ts';
import { type EtcdProcess, endEtcd, findEtcd, isAlive, spawnEtcd, waitForEnd } from './etcd-process.ts';
import type { StoreCredentials } from './grpc.ts';
import { handOver, logSize, logTail, rotateLog } from './hand-over.ts';
import { type MemberStatusReader, memberStatus } from './member-client.ts';
import { assertPortFree } from './port-owner.ts';

export interface EtcdOptions extends EtcdMemberConfig {
  /** A path, or a name to find in PATH. */
  readonly binary: string;
  /** Restarts a running etcd instead of adopting it, because it has a different version. */
  readonly replacesRunning?: boolean;
  /** Client credentials for this member, if `tls` is set. */
  readonly credentials?: StoreCredentials | undefined;
  /** A shared status reader for this member. The caller closes it. */
  readonly status?: MemberStatusReader;
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
  readonly signal: AbortSignal;
}

export interface EtcdHealth {
  /** `starting`: the process is running but not serving, usually for lack of quorum. */
  readonly state: 'starting' | 'running' | 'down';
  /** Why it is not serving, for operators. Empty if it is. */
  readonly reason: string;
  /** The cluster has removed this member, so it will never serve again. */
  readonly isRemoved?: boolean;
}

export interface EtcdSupervisor {
  readonly health: EtcdHealth;
  /** The pid of the running process. */
  readonly pid: number | undefined;
  /**
   * Resolves once etcd responds and has a leader. Throws `InvalidConfig` immediately for errors that need an operator,
   * and `Unavailable` after `deadlineMs`.
   */
  ready(deadlineMs: number, signal: AbortSignal): Promise<void>;
  /**
   * Restarts etcd with new certificate files, some of which it only reads at startup. Resolves once it is ready. Throws
   * `Unavailable` after `deadlineMs`, but the supervisor keeps trying.
   */
  restart(tls: EtcdTls, deadlineMs: number, signal: AbortSignal): Promise<void>;
  /** Transfers leadership, then stops etcd (SIGTERM, then SIGKILL) and the supervisor. Idempotent. */
  stop(): Promise<void>;
  /** Resolves when the supervision has ended. */
  readonly done: Promise<void>;
}

/**
 * Starts etcd or takes over a running one, and supervises it. Throws when the first start fails: `InvalidConfig` for a
 * missing binary, a directory that cannot be written or a wrong address, `Unavailable` for a port in use. Later failures,
 * and a temporary lack of disk or memory, are retried and shown as health.
 */
export async function startEtcd(given: EtcdOptions): Promise<EtcdSupervisor> {
  const supervision = new Supervision({ ...given, dataDir: resolve(given.dataDir) });
  await supervision.begin();
  return supervision;
}

const restartBackoff = { firstMs: 500, maxMs: 30_000 };
/** Uptime after which the restart backoff resets. */
const steadyAfterMs = 60_000;
/** The election polls at least this often, so its cached status is usually fresh enough. */
const servingProbeMs = defaults.raftLeadingPollMs;
const rotateEveryMs = 30_000;
/** How often a disk that cannot be written is checked. */
const diskLookMs = 1_000;

class Supervision implements EtcdSupervisor {
  #options: EtcdOptions;
  readonly #ending = new AbortController();
  readonly #signal: AbortSignal;
  #health: EtcdHealth = { state: 'starting', reason: 'etcd has not been started yet' };
  #failure: SkepError | undefined;
  #process: EtcdProcess | undefined;
  /** The log offset at which the current process started. */
  #logStart = 0;
  /** Whether the first-start marker has been removed. */
  #hasServed = false;
  /** The data is unusable and will be moved aside before the next start. */
  #mustBeginAnew = false;
  /** A restart was requested, so etcd's exit is not a failure. */
  #isRestarting = false;
  #isRemoved = false;
  #stopping: Promise<void> | undefined;
  #done: Promise<void> = Promise.resolve();

  constructor(options: EtcdOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#ending.signal]);
  }

  get health(): EtcdHealth {
    return this.#isRemoved ? { ...this.#health, isRemoved: true } : this.#health;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get done(): Promise<void> {
    return this.#done;
  }

  async begin(): Promise<void> {
    this.#options.signal.throwIfAborted();
    this.#done = this.#supervise(await this.#obtainFirst());
  }

  async ready(deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const until = clock.monotonic() + deadlineMs;
    while (this.#health.state !== 'running') {
      this.#signal.throwIfAborted();
      const failure = this.#failure;
      if (failure?.code === 'InvalidConfig') throw failure;
      if (clock.monotonic() >= until) {
        const reason = this.#health.reason;
        throw new SkepError('Unavailable', `etcd is not ready after ${deadlineMs} ms: ${reason}`, {
          hint: failure?.hint ?? 'start the other servers: etcd needs a quorum',
          cause: failure,
        });
      }
      await clock.sleep(20, signal);
    }
  }

  async restart(tls: EtcdTls, deadlineMs: number, signal: AbortSignal): Promise<void> {
    this.#options = { ...this.#options, tls };
    const living = this.#process;
    if (living !== undefined && isAlive(living)) {
      this.#isRestarting = true;
      this.#health = { state: 'starting', reason: 'etcd is restarting with new CAs' };
      await handOver(this.#options);
      await endEtcd(living, this.#options.clock);
      // Do not carry the old process's health over to the new one.
      if (this.#process === living) {
        this.#process = undefined;
        this.#health = { state: 'starting', reason: 'etcd is restarting with new CAs' };
      }
    }
    await this.ready(deadlineMs, signal);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#end();
    return this.#stopping;
  }

  async #end(): Promise<void> {
    this.#ending.abort(new SkepError('Cancelled', 'etcd is being stopped'));
    await this.#done;
    const living = this.#process;
    if (!living) return;
    if (isAlive(living)) await handOver(this.#options);
    await endEtcd(living, this.#options.clock);
    this.#process = undefined;
    this.#health = { state: 'down', reason: 'stopped' };
    this.#options.log.info('etcd.stopped', { pid: living.pid });
  }

  async #obtainFirst(): Promise<EtcdProcess | undefined> {
    try {
      return await this.#obtain();
    } catch (error) {
      if (!isShortage(error)) throw error;
      this.#failed(failureOf(error));
      return undefined;
    }
  }

  /** Takes over the running etcd of this directory, or starts one. */
  async #obtain(): Promise<EtcdProcess> {
    const { binary, dataDir, clientUrl, peerUrl, log, clock } = this.#options;
    await prepareDirectory(dataDir);
    const wanted = etcdArgs(this.#options);
    const living = await findEtcd(binary, dataDir);
    if (living && this.#options.replacesRunning === true) {
      log.info('etcd.restarts', { reason: 'this Skep version includes a different etcd version' });
      await handOver(this.#options);
      await endEtcd(living, clock);
    } else if (living) {
      const differ = argsThatDiffer(living.args, wanted);
      if (differ.length === 0) {
        log.info('etcd.adopted', { pid: living.pid });
        return this.#took(living);
      }
      log.warn('etcd.restarted_for_options', { pid: living.pid, options: differ });
      await endEtcd(living, clock);
    }

    const refusal = await probeDiskWrite(dataDir);
    if (refusal !== undefined) throw refusal;
    if (this.#mustBeginAnew) await this.#beginAnew();
    await markFirstStart(this.#options);
    await assertPortFree(clientUrl, 'etcdClientPort');
    await assertPortFree(peerUrl, 'etcdPeerPort');
    this.#logStart = await logSize(dataDir);

    const started = await spawnEtcd(binary, dataDir, wanted);
    log.info('etcd.started', { pid: started.pid, clientUrl, peerUrl });
    this.#favour(started.pid);
    return this.#took(started);
  }

  /** etcd inherits the agent's priority, but this has no effect in its own process session. So it is set here. */
  #favour(pid: number): void {
    try {
      favourProcess(pid);
    } catch (error) {
      this.#options.log.info('etcd.priority_not_raised', { reason: messageOf(error) });
    }
  }

  async #beginAnew(): Promise<void> {
    const { dataDir, clock, log } = this.#options;
    const movedTo = await renameToOld(dataDir, clock.now());
    await prepareDirectory(dataDir);
    this.#mustBeginAnew = false;
    log.warn('etcd.begun_anew', {
      movedTo,
      reason: 'etcd was killed during its first start, before it acknowledged any writes',
    });
  }

  #took(process: EtcdProcess): EtcdProcess {
    this.#process = process;
    this.#health = { state: 'starting', reason: 'etcd has started but is not responding yet' };
    return process;
  }

  async #supervise(first: EtcdProcess | undefined): Promise<void> {
    const { clock, rng, log } = this.#options;
    let process = first;
    let failures = 0;
    while (!this.#signal.aborted) {
      const since = clock.monotonic();
      const failure = process ? await this.#untilEnd(process) : this.#failure;
      if (this.#signal.aborted || failure === undefined) return;
      if (this.#isRestarting) {
        this.#isRestarting = false;
        log.info('etcd.restarts', { reason: 'a restart was requested' });
        process = await this.#tryObtain();
        continue;
      }

      failures = clock.monotonic() - since >= steadyAfterMs ? 1 : failures + 1;
      const waitMs = failures === 1 ? 0 : backoffMs(restartBackoff, failures - 1, rng);
      this.#failed(failure);
      log.error('etcd.down', { reason: failure.message, hint: failure.hint, waitMs });
      if (this.#isRemoved) return;
      if (!(await this.#pause(waitMs)) || !(await this.#untilDiskTakes())) return;
      process = await this.#tryObtain();
    }
  }

  /**
   * Waits until the disk can be written. Otherwise etcd would start and die again and again, with an election each
   * time. False when the signal aborted.
   */
  async #untilDiskTakes(): Promise<boolean> {
    for (;;) {
      const refusal = await probeDiskWrite(this.#options.dataDir);
      if (refusal === undefined) return !this.#signal.aborted;
      this.#failed(refusal);
      if (!(await this.#pause(diskLookMs))) return false;
    }
  }

  #failed(failure: SkepError): void {
    this.#process = undefined;
    this.#failure = failure;
    this.#health = { state: 'down', reason: failure.message };
  }

  async #tryObtain(): Promise<EtcdProcess | undefined> {
    try {
      return await this.#obtain();
    } catch (error) {
      this.#failure = failureOf(error);
      return undefined;
    }
  }

  /** Waits until the process ends, and returns why. Undefined when the supervision ends first. */
  async #untilEnd(process: EtcdProcess): Promise<SkepError | undefined> {
    const ended = new AbortController();
    const watching = this.#watchHealth(AbortSignal.any([this.#signal, ended.signal]));
    try {
      const exit = await waitForEnd(process, this.#options.clock, this.#signal);
      const tail = await logTail(this.#options.dataDir, this.#logStart);
      const { code, message, hint, isRemoved = false } = explainExit(tail, exit);
      this.#isRemoved ||= isRemoved;
      if (isRemoved) return new SkepError(code, message, { hint });
      return (await probeDiskWrite(this.#options.dataDir)) ?? new SkepError(code, message, { hint });
    } catch (error) {
      if (this.#signal.aborted) return undefined;
      return new SkepError('Internal', `cannot monitor etcd: ${messageOf(error)}`, { cause: error });
    } finally {
      ended.abort();
      await watching;
    }
  }

  async #watchHealth(signal: AbortSignal): Promise<void> {
    const { clientUrl, credentials, clock } = this.#options;
    const shared = this.#options.status;
    const status = shared ?? memberStatus({ clientUrl, credentials, clock });
    let rotateAt = clock.monotonic();
    const doubtAt = clock.monotonic() + defaults.etcdFirstServiceMs;
    try {
      while (!signal.aborted) {
        await this.#probe(status, signal);
        if (this.#health.state !== 'running' && clock.monotonic() >= doubtAt) await this.#endIfStillborn();
        if (clock.monotonic() >= rotateAt) {
          rotateAt = clock.monotonic() + rotateEveryMs;
          await this.#rotate();
        }
        await pause(clock, this.#health.state === 'running' ? toNextBeat(clock, servingProbeMs) : 50, signal);
      }
    } finally {
      if (shared === undefined) status.close();
    }
  }

  /** Stops an etcd that can never serve. The next start replaces its data. */
  async #endIfStillborn(): Promise<void> {
    const living = this.#process;
    if (living === undefined || this.#mustBeginAnew) return;
    try {
      if (!(await hasNeverServed(this.#options, this.#logStart))) return;
      this.#mustBeginAnew = true;
      this.#options.log.warn('etcd.never_served', { pid: living.pid });
      await endEtcd(living, this.#options.clock);
    } catch (error) {
      this.#options.log.warn('etcd.not_repaired', { pid: living.pid, reason: messageOf(error) });
    }
  }

  async #probe(status: MemberStatusReader, signal: AbortSignal): Promise<void> {
    let next: EtcdHealth;
    try {
      // Do not use a cached status while the process is starting.
      const maxAgeMs = this.#health.state === 'running' ? defaults.raftStatusAgeMs : 0;
      const { leaderId } = await status.read(signal, maxAgeMs);
      if (leaderId !== '0' && !this.#hasServed) {
        await markServed(this.#options.dataDir);
        this.#hasServed = true;
      }
      next =
        leaderId === '0'
          ? { state: 'starting', reason: 'no leader: cannot reach a quorum of servers' }
          : { state: 'running', reason: '' };
    } catch (error) {
      next = { state: 'starting', reason: `etcd is running but not ready yet: ${messageOf(error)}` };
    }
    if (signal.aborted) return;

    if (next.state === 'running') this.#failure = undefined;
    if (next.state !== this.#health.state) {
      this.#options.log.info('etcd.health', { state: next.state, reason: next.reason });
    }
    this.#health = next;
  }

  async #rotate(): Promise<void> {
    try {
      if (await rotateLog(this.#options.dataDir, defaults.etcdLogMaxBytes)) this.#logStart = 0;
    } catch (error) {
      // Keep supervising if the disk is full. The log just stays unrotated.
      this.#options.log.warn('etcd.log_not_rotated', { reason: messageOf(error) });
    }
  }

  #pause(ms: number): Promise<boolean> {
    return pause(this.#options.clock, ms, this.#signal);
  }
}

function failureOf(error: unknown): SkepError {
  if (error instanceof SkepError) return error;
  return new SkepError('Internal', `failed to start etcd: ${messageOf(error)}`, { cause: error });
}
