/** Briefly pauses containers to get a consistent copy of their volume. They always resume, even if the agent dies. */
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { Container, Runtime } from '../runtime.ts';
import type { VolumeDirectories } from './directories.ts';
import type { Watchdog } from './watchdog.ts';

const retryMs = 1_000;
/** The maximum fraction of the limit reserved for unpausing. */
const unpauseShareMax = 0.25;
/** An engine that recovers from a hang may still carry out a pause that has timed out. */
const backlogMs = 3_000;
/** A command waits for up to the highest pause limit, which is that of a backup. */
const commandWait = { everyMs: 100, maxMs: 3_600_000 };
/** How long an engine response may still report a pause that has ended. */
const echoMs = 2_000;
/** Never aborts: containers must resume even during agent shutdown. Each engine call has its own deadline. */
const always = new AbortController().signal;

interface Options {
  readonly runtime: Pick<Runtime, 'pause' | 'unpause' | 'inspect'>;
  readonly folders: Pick<VolumeDirectories, 'notePause' | 'notedPauses'> | undefined;
  readonly watchdog?: Watchdog | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export interface PauseLimit {
  readonly limitMs: number;
  readonly signal: AbortSignal;
}

export interface Paused<T> {
  readonly result: T;
  /** The work saw every write before this time, in ms since 1970. */
  readonly at: number;
  /** 0 if no container was running. */
  readonly pausedMs: number;
}

export const pidsOf = (containers: readonly Container[]): number[] => containers.map(({ pid }) => pid);

export class PauseTooLong extends SkepError {
  /** Exceeds the limit if the engine was slow to resume a container. */
  readonly pausedMs: number;

  constructor(limitMs: number, pausedMs: number) {
    super('Timeout', `the pause reached its limit of ${limitMs / 1_000} s`);
    this.pausedMs = pausedMs;
  }
}

/** Pause times, measured with the monotonic clock. */
interface Times {
  readonly totalMs: number;
  readonly since?: number;
  readonly endedAt?: number;
}

export class Pauses {
  readonly #options: Options;
  readonly #times = new Map<string, Times>();
  /** Resolves once containers left paused by a previous agent have been resumed. */
  readonly #recovered: Promise<void>;

  constructor(options: Options) {
    this.#options = options;
    this.#recovered = this.#recover().catch((error: unknown) =>
      options.log.warn('volume.pauses_unread', { reason: messageOf(error) }),
    );
  }

  /** How long the cell itself has paused this container so far. */
  pausedMs(id: string): number {
    const { totalMs = 0, since } = this.#times.get(id) ?? {};
    return since === undefined ? totalMs : totalMs + this.#options.clock.monotonic() - since;
  }

  isPausing(id: string): boolean {
    return this.#times.get(id)?.since !== undefined;
  }

  /** Starts a command once the cell is not pausing its container, because the engine would reject it. */
  async startWhenResumed<T>(id: string, signal: AbortSignal, start: () => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    const giveUpAt = clock.monotonic() + commandWait.maxMs;
    do {
      if (this.isPausing(id)) continue;
      const pausedMs = this.pausedMs(id);
      try {
        return await start();
      } catch (error) {
        const isRefused = error instanceof SkepError && error.code === 'NotRunning';
        if (!isRefused || this.pausedMs(id) === pausedMs) throw error;
      }
    } while (clock.monotonic() < giveUpAt && (await pause(clock, commandWait.everyMs, signal)));
    throw new SkepError(
      'Timeout',
      'the command did not start, because its instance was paused for a volume copy',
    );
  }

  /** Hides the cell's own pauses from the rest of the agent, so that they do not take an instance out of service. */
  hide(container: Container): Container {
    const times = this.#times.get(container.id);
    const isOurs = times && this.#options.clock.monotonic() - (times.endedAt ?? Infinity) < echoMs;
    return isOurs ? { ...container, isPaused: false } : container;
  }

  keepOnly(containers: readonly Container[]): void {
    for (const [id, { since }] of this.#times)
      if (since === undefined && !containers.some((container) => container.id === id)) this.#times.delete(id);
  }

  /**
   * Runs `work` with the containers paused. At the limit, resumes them immediately, aborts the work's signal and throws
   * once the work has ended.
   */
  async during<T>(
    running: () => Promise<readonly Container[]>,
    { limitMs, signal }: PauseLimit,
    work: (signal: AbortSignal, containers: readonly Container[]) => Promise<T>,
  ): Promise<Paused<T>> {
    const { clock, watchdog } = this.#options;
    await this.#recovered;
    const containers = await running();
    if (containers.length === 0) return { at: clock.now(), result: await work(signal, []), pausedMs: 0 };
    // Containers paused by an operator stay paused.
    const ours = containers
      .filter(({ id, isPaused }) => isPaused !== true || this.isPausing(id))
      .map(({ id }) => id);
    const disarm = await watchdog?.arm({ kind: 'unpause', containerIds: ours, limitMs }, signal);
    if (ours.some((id) => this.isPausing(id))) {
      disarm?.();
      throw new SkepError(
        'Busy',
        'a container that mounts the volume is still paused for another copy operation',
      );
    }

    const late = new AbortController();
    const within = AbortSignal.any([signal, late.signal]);
    const expire = (): void => late.abort(new PauseTooLong(limitMs, limitMs));
    const endsAt = clock.monotonic() + limitMs;
    const timers = [clock.after(limitMs, expire)];
    const pausing = ours.map((id) => ({ id, paused: this.#pause(id, within) }));

    // Containers resume independently, so one that the engine has locked does not block the others.
    let resuming: Promise<number> | undefined;
    const resume = () =>
      (resuming ??= Promise.all(pausing.map(({ id, paused }) => this.#endPause(id, paused))).then((all) =>
        Math.max(0, ...all),
      ));
    const resumeNow = (): void => void resume();
    within.addEventListener('abort', resumeNow, { once: true });
    try {
      const askedAt = Math.min(endsAt, ...(await Promise.all(pausing.map(({ paused }) => paused))));
      within.throwIfAborted();

      // Unpausing takes about as long as pausing did, and must fit within the limit too.
      const reserveMs = Math.min(clock.monotonic() - askedAt, limitMs * unpauseShareMax);
      timers.push(clock.after(Math.max(0, endsAt - reserveMs - clock.monotonic()), expire));

      const at = clock.now();
      const result = await work(within, containers);
      // After a stall, the timer may not have fired yet, but the watchdog may have ended the pause.
      if (clock.monotonic() > endsAt) expire();
      within.throwIfAborted();
      await this.#requireStillPaused(containers, within);
      return { result, at, pausedMs: await resume() };
    } catch (error) {
      const cause: unknown = within.aborted ? within.reason : error;
      const pausedMs = Math.max(limitMs, await resume());
      throw cause instanceof PauseTooLong ? new PauseTooLong(limitMs, pausedMs) : cause;
    } finally {
      for (const timer of timers) timer.cancel();
      within.removeEventListener('abort', resumeNow);
      if (!ours.some((id) => this.isPausing(id))) disarm?.();
    }
  }

  /**
   * Returns the time of the engine call. The call is never cancelled, because it could then take effect after the
   * unpause.
   */
  async #pause(id: string, signal: AbortSignal): Promise<number> {
    const { runtime, folders, clock } = this.#options;
    this.#begin(id);
    await folders?.notePause(id, true);
    signal.throwIfAborted();

    const askedAt = clock.monotonic();
    await runtime.pause(id, { signal: always });
    return askedAt;
  }

  /** Resumes the container and returns an upper bound on its pause time. */
  async #endPause(id: string, paused: Promise<number>): Promise<number> {
    const { runtime, clock, signal } = this.#options;

    // The container may be frozen although the engine has not responded, so do not wait for that.
    const responded = new AbortController();
    const early: Promise<void>[] = [];
    const until = AbortSignal.any([signal, responded.signal]);
    const insist = async (): Promise<void> => {
      for (let waitMs = 0; await pause(clock, waitMs, until); waitMs = retryMs)
        early.push(runtime.unpause(id, { signal: always }).catch(() => undefined));
    };
    void insist();

    const [call] = await Promise.allSettled([paused]);
    responded.abort();
    const isInDoubt =
      call.status === 'rejected' && call.reason instanceof SkepError && call.reason.code === 'Unavailable';

    // Wait for the early unpause calls too, so that they cannot end the next pause.
    const [resumedAt] = await Promise.all([this.#resume(id, { isInDoubt }), ...early]);
    return call.status === 'fulfilled' ? resumedAt - call.value : 0;
  }

  /** The engine unpauses a container in order to stop it, so the container may have written during the work. */
  async #requireStillPaused(containers: readonly Container[], signal: AbortSignal): Promise<void> {
    const now = await Promise.all(containers.map(({ id }) => this.#options.runtime.inspect(id, { signal })));
    if (now.every((container) => container?.isPaused === true)) return;
    throw new SkepError(
      'ResourceConflict',
      'a paused container was stopped or unpaused while the volume was being copied',
    );
  }

  #begin(id: string): void {
    this.#times.set(id, { totalMs: this.pausedMs(id), since: this.#options.clock.monotonic() });
  }

  async #recover(): Promise<void> {
    const ids = (await this.#options.folders?.notedPauses()) ?? [];
    for (const id of ids) this.#begin(id);
    await Promise.all(ids.map((id) => this.#resume(id)));
  }

  /** Returns the time at which the container resumed. Never throws: after a failure, it retries in the background. */
  async #resume(id: string, { isFirst = true, isInDoubt = false } = {}): Promise<number> {
    const { runtime, folders, clock, log, signal } = this.#options;
    let resumedAt: number | undefined;
    const onResumed = (): void => void (resumedAt ??= clock.monotonic());

    try {
      await runtime.unpause(id, { signal: always, onResumed });
      if (isInDoubt && (await pause(clock, backlogMs, signal))) await runtime.unpause(id, { signal: always });
    } catch (error) {
      if (isFirst) log.warn('volume.unpause_failed', { container: id, reason: messageOf(error) });
      void pause(clock, retryMs, signal).then((goesOn) =>
        goesOn ? this.#resume(id, { isFirst: false, isInDoubt }) : undefined,
      );
      return resumedAt ?? clock.monotonic();
    }

    resumedAt ??= clock.monotonic();
    await folders?.notePause(id, false).catch(() => undefined);
    this.#times.set(id, { totalMs: this.pausedMs(id), endedAt: clock.monotonic() });
    return resumedAt;
  }
}
