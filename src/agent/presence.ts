/**
 * Maintains this cell's presence: registers with the servers, sends a heartbeat every two seconds, and registers again
 * when the lease expires or the data changes. Each server gets one second per heartbeat, so a dead server cannot
 * exhaust the lease.
 */

import { type Clock, pause, toNextBeat, type WakeableSleep, wakeableSleep } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { isNotFound, messageOf } from '../base/core/errors.ts';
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
/**
 * A host's own server takes a few seconds to start, so the first failures (about five seconds' worth) are not logged.
 */
const patience = 8;

export interface PresenceOptions {
  readonly links: Links;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Returns the cell's current presence, or undefined until it is known. */
  current(): CellPresence | undefined;
}

export interface Presence {
  /** Triggers an immediate update. Call when the data may have changed or a server becomes reachable. */
  wake(): void;
  /**
   * Call before an agent restart to keep the cell present for `ttlMs` without heartbeats. Resolves when the servers
   * confirm, or after a few seconds, so unresponsive servers cannot block the restart.
   */
  stayFor(ttlMs: number): Promise<void>;
  /** Restores the normal lease after a cancelled restart. */
  stayNoLonger(): void;
  readonly registered: boolean;
  readonly done: Promise<void>;
}

/** Returns the presence fields that come from the settings. */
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
  /** The requested lease TTL, if longer than the default. */
  #wanted: { readonly ttlMs: number; readonly until: number } | undefined;
  /** The TTL of the current lease. */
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
    // A lease's TTL is fixed, so a different TTL requires a new lease.
    const kept = ttlMs === this.#heldTtlMs ? this.#lease?.leaseId : undefined;
    const asked = ttlMs === undefined ? { presence, leaseId: kept } : { presence, leaseId: kept, ttlMs };
    // The lease ID only arrives with the response, so extend the deadline after failures to allow for a busy server or
    // slow link.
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
   * Handles a failure and returns the retry delay.
   * @param failures the number of consecutive failures
   */
  #afterFailure(error: unknown, failures: number): number {
    const { log, rng } = this.#options;
    if (isNotFound(error)) {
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
