/**
 * Keeps this cell present. It registers the cell at the servers and sends a heartbeat every two seconds. It registers
 * again when the lease has ended or the data have changed. Each server has one second to answer a heartbeat, so a dead
 * server does not use up the lease.
 */

import { type Clock, pause, toNextBeat, type WakeableSleep, wakeableSleep } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { CellPresence } from '../model/cell.ts';
import { defaults } from '../model/defaults.ts';
import type { CellConfig } from './cell-parts.ts';
import type { Links } from './links/links.ts';

const heartbeatDeadlineMs = 1_000;
const stayDeadlineMs = 5_000;
const stayPollMs = 50;
const retry = { firstMs: 100, maxMs: 1_000 } as const;
/** When a host starts, its own server needs some seconds. So many failures, about five seconds, are not logged. */
const patience = 8;

export interface PresenceOptions {
  readonly links: Links;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The current data of this cell. Undefined until they are known. */
  current(): CellPresence | undefined;
}

export interface Presence {
  /** Looks at once, because the data may have changed or a server can be reached again. */
  wake(): void;
  /**
   * Call this before the agent restarts: the cell stays present for `ttlMs` without it. Resolves when the servers have
   * confirmed it, or after some seconds, because silent servers must not delay the restart.
   */
  stayFor(ttlMs: number): Promise<void>;
  /** The restart does not happen, so the lease has its usual length again. */
  stayNoLonger(): void;
  readonly registered: boolean;
  readonly done: Promise<void>;
}

/** The part of a presence that the settings decide. */
export function presenceBySettings(config: CellConfig) {
  const { cellId, zone, address, version, labels = {}, overheadMemoryMb = 0 } = config;
  const { allowPrivileged, allowCapabilities = [], allowSysctls = [], allowUlimits = [] } = config;
  const { allowOptions = [], allowDockerRights } = config;
  return {
    cellId,
    zone,
    address,
    ...(config.outerAddress && { outerAddress: config.outerAddress }),
    version,
    labels,
    requiredTags: [...(config.requiredTags ?? [])],
    optionalTags: [...(config.optionalTags ?? [])],
    allowed: {
      allowPrivileged,
      allowCapabilities,
      allowSysctls,
      allowUlimits,
      ...(allowOptions.length > 0 && { allowOptions }),
      ...(allowDockerRights && { allowDockerRights }),
    },
    ...(overheadMemoryMb === 0 ? {} : { overheadMemoryMb }),
  };
}

export function keepPresence(options: PresenceOptions): Presence {
  return new PresenceKeeper(options);
}

class PresenceKeeper implements Presence {
  readonly done: Promise<void>;
  readonly #options: PresenceOptions;
  #lease: { readonly leaseId: string; readonly revision: number } | undefined;
  #said: string | undefined;
  #registered = false;
  readonly #rest: WakeableSleep;
  #isWoken = false;
  /** The wanted length of the lease, if it is longer than usual. */
  #wanted: { readonly ttlMs: number; readonly until: number } | undefined;
  /** The length of the current lease. */
  #heldTtlMs: number | undefined;

  constructor(options: PresenceOptions) {
    this.#options = options;
    this.#rest = wakeableSleep(options.clock, options.signal);
    this.done = this.#run();
  }

  get registered(): boolean {
    return this.#registered;
  }

  wake(): void {
    this.#isWoken = true;
    this.#rest.end();
  }

  async stayFor(ttlMs: number): Promise<void> {
    const { clock, signal, log } = this.#options;
    const now = clock.monotonic();
    this.#wanted = { ttlMs, until: now + ttlMs };
    this.wake();
    while (this.#heldTtlMs !== ttlMs && clock.monotonic() < now + stayDeadlineMs && !signal.aborted)
      await pause(clock, stayPollMs, signal);
    if (this.#heldTtlMs !== ttlMs) log.warn('presence.not_prolonged', { ttlMs });
  }

  stayNoLonger(): void {
    this.#wanted = undefined;
    this.wake();
  }

  async #run(): Promise<void> {
    const { clock, signal } = this.#options;
    let failures = 0;
    while (!signal.aborted) {
      this.#isWoken = false;
      let waitMs: number;
      try {
        await this.#beat(failures);
        failures = 0;
        waitMs = toNextBeat(clock, defaults.heartbeatMs);
      } catch (error) {
        if (signal.aborted) return;
        failures += 1;
        waitMs = this.#afterFailure(error, failures);
      }
      if (!this.#isWoken) await this.#rest.take(waitMs);
    }
  }

  async #beat(failures: number): Promise<void> {
    const { links, clock, signal, log } = this.#options;
    const presence = this.#options.current();
    if (presence === undefined) return;
    if (this.#wanted !== undefined && clock.monotonic() >= this.#wanted.until) this.#wanted = undefined;
    const ttlMs = this.#wanted?.ttlMs;
    const saying = JSON.stringify(presence);
    const how = { signal, deadlineMs: heartbeatDeadlineMs };
    const isUnchanged = this.#registered && saying === this.#said && ttlMs === this.#heldTtlMs;
    if (this.#lease !== undefined && isUnchanged) {
      await links.request('heartbeat', this.#lease, how);
      return;
    }
    // A lease cannot change its length, so another length needs a new lease.
    const kept = ttlMs === this.#heldTtlMs ? this.#lease?.leaseId : undefined;
    const asked = ttlMs === undefined ? { presence, leaseId: kept } : { presence, leaseId: kept, ttlMs };
    // Only the answer names the lease. So a busy server or a slow line gets more time when no server was quick enough.
    const deadlineMs = Math.min(heartbeatDeadlineMs * (1 + failures), defaults.cellRequestDeadlineMs);
    const { leaseId, revision } = await links.request('register', asked, { signal, deadlineMs });
    this.#lease = { leaseId, revision };
    this.#heldTtlMs = ttlMs;
    this.#said = saying;
    const level = this.#registered && presence.pulls !== undefined ? 'debug' : 'info';
    this.#registered = true;
    log[level]('presence.registered', { engineOk: presence.engine.ok, memoryMb: presence.capacity.memoryMb });
  }

  /**
   * Handles a failure. Returns how long to wait.
   * @param failures how many there were in a row
   */
  #afterFailure(error: unknown, failures: number): number {
    const { log, rng } = this.#options;
    const isGone = error instanceof SkepError && error.code === 'ResourceNotFound';
    if (isGone) {
      this.#lease = undefined;
      this.#registered = false;
      log.warn('presence.lease_gone', {});
      if (failures === 1) return 0;
    } else if (failures === (this.#registered ? 1 : patience)) {
      log.warn('presence.failed', { reason: messageOf(error) });
    }
    return backoffMs(retry, failures, rng);
  }
}
