/**
 * Monitors whether the container engine responds. While it does not, container states are unknown, so the cell changes
 * nothing, reports no crashes, and gives the reason in its presence.
 */
import { type Clock, pause, toNextBeat, withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Runtime, RuntimeInfo } from './runtime.ts';

/** The event stream detects an engine exit immediately. The probe detects a hang. */
const probeMs = 20_000;
const probeAwayMs = 5_000;
/** Generous, because a healthy host is slow while it starts many containers. */
const probeDeadlineMs = 10_000;

export interface EngineStatus {
  readonly ok: boolean;
  readonly name: string;
  /** The engine's container directory. Undefined until its first response. */
  readonly containersPath?: string;
  readonly reason?: string;
  readonly volumeDrivers?: readonly string[];
  readonly runtimes?: readonly string[];
  readonly swarm?: RuntimeInfo['swarm'];
  readonly isRootless?: boolean;
  readonly unlimited?: RuntimeInfo['unlimited'];
  readonly remappedTo?: RuntimeInfo['remappedTo'];
}

export interface Engine {
  readonly status: EngineStatus;
  /** False until the first probe has succeeded or failed. */
  readonly isKnown: boolean;
  /** When the engine last became available, in ms since 1970. */
  readonly answersSince: number;
  /** How long this agent has seen it fail without a break. 0 while it responds. */
  readonly downForMs: number;
  /** The wall-clock time at which it stopped responding, for display. */
  readonly downAt?: number | undefined;
  /** Probes the engine now and returns whether it responded. Concurrent callers share one probe. */
  check(): Promise<boolean>;
  /** Whether the error was caused by an engine outage rather than by the container. */
  isAwayAfter(error: unknown): Promise<boolean>;
  /** Resolves when the signal has aborted. */
  readonly done: Promise<void>;
}

export interface EngineOptions {
  readonly runtime: Pick<Runtime, 'info'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Called when the engine's status changes, such as when it stops responding or recovers. */
  onChange(status: EngineStatus): void;
}

export function watchEngine(options: EngineOptions): Engine {
  const { runtime, clock, log, signal } = options;
  let status: EngineStatus = { ok: false, name: 'unknown', reason: 'not checked yet' };
  let isKnown = false;
  let answersSince = 0;
  let downSince: number | undefined;
  let downAt: number | undefined;
  let asking: Promise<boolean> | undefined;

  async function ask(): Promise<boolean> {
    try {
      const info = await withDeadline(clock, probeDeadlineMs, signal, tooLate, (inner) =>
        runtime.info({ signal: inner }),
      );
      change(statusOf(info));
    } catch (error) {
      if (!signal.aborted) change({ ...status, ok: false, reason: messageOf(error) });
    } finally {
      asking = undefined;
    }
    return status.ok;
  }

  function change(next: EngineStatus): void {
    const changed = JSON.stringify(next) !== JSON.stringify(status);
    const turned = next.ok !== status.ok;
    status = next;
    isKnown = true;
    if (turned && next.ok) answersSince = clock.now();
    downSince = next.ok ? undefined : (downSince ?? clock.monotonic());
    downAt = next.ok ? undefined : (downAt ?? clock.now());
    if (!changed) return;
    if (next.ok) log.info('engine.answers', { engine: next.name });
    else if (turned || next.reason !== undefined) log.error('engine.away', { reason: next.reason });
    options.onChange(next);
  }

  async function run(): Promise<void> {
    while (!signal.aborted) {
      await check();
      await pause(clock, status.ok ? toNextBeat(clock, probeMs) : probeAwayMs, signal);
    }
  }

  const check = (): Promise<boolean> => (asking ??= ask());

  return {
    get status() {
      return status;
    },
    get isKnown() {
      return isKnown;
    },
    get answersSince() {
      return answersSince;
    },
    get downAt() {
      return downAt;
    },
    get downForMs() {
      return downSince === undefined ? 0 : clock.monotonic() - downSince;
    },
    check,
    async isAwayAfter(error) {
      const maybe = error instanceof SkepError && ['Unavailable', 'Timeout', 'Internal'].includes(error.code);
      return maybe && !(await check());
    },
    done: run(),
  };
}

const statusOf = ({
  name,
  containersPath,
  runtimes,
  volumeDrivers,
  swarm,
  isRootless,
  unlimited,
  remappedTo,
}: RuntimeInfo): EngineStatus => ({
  ok: true,
  name,
  containersPath,
  ...(runtimes && { runtimes }),
  ...(volumeDrivers && { volumeDrivers }),
  ...(swarm && { swarm }),
  ...(isRootless && { isRootless, unlimited }),
  ...(remappedTo && { remappedTo }),
});

const tooLate = (): SkepError =>
  new SkepError('Unavailable', `the container engine did not respond within ${probeDeadlineMs / 1000}s`, {
    hint: "check the container engine with 'docker info' or 'podman info', and restart it if needed",
  });
