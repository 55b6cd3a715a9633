/** Supervises one primary server: carries out `nextPrimaryStep`, and keeps its settings and its gate in line. */

import type { MirrorRequest } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { MirrorFollower } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';
import { limit } from '../limit.ts';
import { nextPrimaryStep, type PrimaryStep } from './core/primary-step.ts';
import { PrimaryHistory } from './history.ts';
import type { MirrorHost, SavedPrimary } from './ports.ts';
import type { ServerObservation } from './postgres/core/queries.ts';
import { NotListening, PostgresServer } from './postgres/server.ts';
import { isRejection } from './postgres/session.ts';
import { PrimarySettings, waitsForFollower } from './settings.ts';

const requestTimeoutMs = 5_000;
const stepsPerPass = 4;
/** A server that has not responded is retried less often after this many attempts. */
const quickRetries = 20;
const slowRetryMs = 3_000;
/** How long a running server may reject Skep's session before it continues without its follower. */
export const lockedOutMs = 10_000;
/** A reload cannot be verified without a session, so it is repeated. */
const blindReloadEveryMs = 30_000;
const blindCheckEveryMs = 10_000;
/** Blocking clients for this long is an outage, since it exceeds every wait that the safety rules require. */
export const outageAfterMs = 20_000;

/** Identifies one period in which a copy is active. */
export const primaryKey = (setId: string, epoch: number): string => `${setId}.${epoch}`;

export function requestMirrorChange(host: MirrorHost, record: AssignedVolume, request: MirrorRequest) {
  const { domain, name, epoch, data } = record;
  const late = () => new SkepError('Timeout', 'no quorum of servers responded');
  return withDeadline(host.clock, requestTimeoutMs, host.signal, late, (signal) =>
    host.links.request('changeMirror', { domain, name, epoch, data, request }, { signal }),
  );
}

/** A period in which a running server rejects Skep's session. */
interface Lockout {
  readonly since: number;
  reloadedAt?: number;
  checkedAt?: number;
  wasWaiting?: boolean;
  hasWaitingCommits?: boolean;
}

export class MirrorPrimary {
  /** Undefined while the server is not responding. */
  observation: ServerObservation | undefined;
  readonly settings: PrimarySettings;
  readonly history: PrimaryHistory;
  readonly #host: MirrorHost;
  readonly #key: string;
  readonly #applyGates: () => Promise<void>;
  readonly #turn = limit(1);
  #state: SavedPrimary | undefined;
  #server: PostgresServer | undefined;
  #failures: { count: number; retryAt: number; reason?: string } = { count: 0, retryAt: 0 };
  #lockout: Lockout | undefined;
  #closedAt: number | undefined;
  #blockedAt: number | undefined;
  /** `lsn` is Infinity until the checkpoints have finished. */
  #proof: { lsn: number } | undefined;
  #proofError: string | undefined;
  #progress: { readonly replayed: number | undefined; readonly at: number } | undefined;

  constructor(host: MirrorHost, key: string, applyGates: () => Promise<void>) {
    this.#host = host;
    this.#key = key;
    this.#applyGates = applyGates;
    this.#state = host.ports.primaryFiles.load(key);
    this.settings = new PrimarySettings(host, key);
    this.history = new PrimaryHistory(host, this.#state?.marks);
  }

  get isGateOpen(): boolean {
    return this.#state?.isGateOpen === true;
  }

  /** What keeps the server from pairing, apart from its own configuration. */
  get problem(): string | undefined {
    if (this.#state === undefined)
      return 'its replication settings were deleted from /run. Restart the service';
    return this.#proofError && `Skep cannot confirm that commits wait for the mirror: ${this.#proofError}`;
  }

  /** Why clients have been blocked for longer than the safety rules explain. */
  get outage(): string | undefined {
    if (this.#host.clock.monotonic() - (this.#blockedAt ?? Infinity) < outageAfterMs) return undefined;

    const error = this.#lockout
      ? `it probably has an error, which Skep cannot check or bypass: ${this.#failures.reason}`
      : (this.settings.status.error ?? 'the cause is unknown');
    if (this.isGateOpen)
      return `commits still wait for a missing mirror, because PostgreSQL has not reloaded its configuration: ${error}`;
    if (this.#failures.reason !== undefined) return `Skep cannot query PostgreSQL: ${this.#failures.reason}`;
    return this.problem ?? 'the servers have not allowed it to continue without its mirror';
  }

  excludes(id: string): boolean {
    return this.#state?.excluded?.some(({ follower }) => follower === id) === true;
  }

  /** Writes the settings for a new container, and returns the directories to mount. */
  prepareStart(record: AssignedVolume, configFile: string, signal: AbortSignal) {
    return this.#turn.run(async () => {
      this.disconnect();

      // Within one boot, this host knows which follower to wait for, so a crashed server restarts without a quorum.
      const awaited = this.#state
        ? this.#state.awaited
        : (await requestMirrorChange(this.#host, record, { kind: 'start' })).pairedWith;
      const excluded = await this.history.beginRun(record);
      this.settings.reset();
      // A crash may have interrupted a reload.
      await this.settings.setAutoConfigHidden(this.#state, record, false);
      await this.#save({ awaited, isGateOpen: awaited === undefined, configFile, excluded }, record);
      return await this.#host.ports.primaryFiles.prepare(this.#key);
    }, signal);
  }

  supervise(containerId: string, record: AssignedVolume): Promise<void> {
    return this.#turn.run(async () => {
      const state = this.#state;
      const isIdle = state?.isGateOpen && state.awaited === undefined && !record.mirror?.followers.length;
      if (isIdle && this.settings.isSettled(state, record)) return this.disconnect();

      if (this.#server?.containerId !== containerId) this.disconnect();
      this.#server ??= new PostgresServer(this.#host, containerId);
      const server = this.#server;
      try {
        for (let steps = 0; steps < stepsPerPass && (await this.#step(server, record)); steps++);
      } finally {
        this.#trackOutage();
      }
    }, this.#host.signal);
  }

  /** Checks the configuration files now, so that a switchover copies their latest changes. */
  checkConfig(): Promise<void> {
    return this.#turn.run(async () => {
      if (this.#server && this.observation) await this.settings.check(this.#server);
    }, this.#host.signal);
  }

  disconnect(): void {
    this.#server?.close();
    this.#server = this.observation = this.#lockout = this.#blockedAt = this.#proofError = undefined;
    this.#failures = { count: 0, retryAt: 0 };
  }

  /** Returns whether another step may be due right away. */
  async #step(server: PostgresServer, record: AssignedVolume): Promise<boolean> {
    const seen = await this.#observe(server);
    const state = this.#state;
    if (state === undefined) return false;
    if (seen !== undefined && seen.startedAt !== state.startedAt)
      return await this.#beginRun(seen, state, record);

    const followers = (record.mirror?.followers ?? []).filter(({ id }) => !this.excludes(id));
    if (await this.#stopIfReplaced(server, state, record, followers)) return false;
    if (seen === undefined) return await this.#releaseIfLockedOut(server, state, record);

    const ahead = seen.streams.find(({ id, lagBytes }) => lagBytes < 0 && !this.excludes(id));
    if (ahead !== undefined) {
      const excluded = [...(state.excluded ?? []), { follower: ahead.id, history: 'diverged' } as const];
      return await this.#save({ ...state, excluded }, record).then(() => true);
    }

    await this.history.advance(record, followers, seen);
    await this.settings.apply(server, seen, state, record);
    return await this.#carryOut(this.#planStep(seen, state, record), server, state, record);
  }

  /** The history is checked again, since recovery may have stopped early or someone else may have started the container. */
  async #beginRun(
    { startedAt, flushed }: ServerObservation,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<true> {
    // A follower that was placed since `prepareStart` has no mark yet, but it is cloned from this run.
    const wasPrepared = state.startedAt === undefined;
    const found = (await this.history.beginRun(record, flushed ?? undefined)).filter(
      ({ follower, history }) => !this.excludes(follower) && (history === 'diverged' || !wasPrepared),
    );

    const excluded = [...(state.excluded ?? []), ...found];
    this.settings.reset();
    await this.#save({ ...state, startedAt, excluded, isGateOpen: state.awaited === undefined }, record);
    return true;
  }

  /** A server whose files were replaced would replicate corrupt pages. Its next start decides which copy is used. */
  async #stopIfReplaced(
    { containerId }: PostgresServer,
    state: SavedPrimary,
    record: AssignedVolume,
    followers: readonly MirrorFollower[],
  ): Promise<boolean> {
    const { runtime, log, signal } = this.#host;
    if (state.startedAt === undefined || !(await this.history.isReplaced(record, followers))) return false;

    log.warn('mirror.primary_replaced', { volume: volumeText(record) });
    await this.#save({ ...state, isGateOpen: false }, record);
    await runtime.kill(containerId, 'SIGKILL', { signal });
    return true;
  }

  #planStep(seen: ServerObservation, state: SavedPrimary, { mirror }: AssignedVolume): PrimaryStep {
    const { awaited, isGateOpen, excluded = [] } = state;
    const now = this.#host.clock.monotonic();
    if (!isGateOpen) this.#closedAt ??= now;

    const proof = this.#proof?.lsn;
    const replayed = Number.isFinite(proof)
      ? seen.streams.find(({ id }) => id === awaited)?.replayed
      : undefined;
    if (this.#progress === undefined || this.#progress.replayed !== replayed)
      this.#progress = { replayed, at: now };

    return nextPrimaryStep({
      awaited,
      isGateOpen,
      closedForMs: now - (this.#closedAt ?? now),
      // Checkpoints have their own timeout.
      stalledForMs: proof === Infinity ? 0 : now - this.#progress.at,
      proof,
      streams: seen.streams,
      isSafe: seen.unsafeSettings.length === 0,
      isConfigValid: this.settings.status.hash !== undefined,
      excluded,
      mirror,
    });
  }

  async #carryOut(
    step: PrimaryStep,
    server: PostgresServer,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<boolean> {
    const change = (fields: Partial<SavedPrimary>) =>
      this.#save({ ...state, ...fields }, record).then(() => true);

    switch (step.kind) {
      case 'none':
        return false;
      case 'open':
      case 'close':
        return await change({ isGateOpen: step.kind === 'open' });
      case 'await':
        return await change({ awaited: step.follower });
      case 'prove':
        this.#startProof(server, step.follower);
        return false;
      case 'pair':
      case 'reset':
        await requestMirrorChange(this.#host, record, step);
        return false;
      case 'unpair':
        await requestMirrorChange(this.#host, record, step);
        return await change({ awaited: undefined });
    }
  }

  async #observe(server: PostgresServer): Promise<ServerObservation | undefined> {
    const { clock } = this.#host;
    if (clock.monotonic() < this.#failures.retryAt) return undefined;

    try {
      this.observation = await server.observe();
      this.#lockout = undefined;
      this.#failures = { count: 0, retryAt: 0 };
    } catch (error) {
      // Any other failure may mean that the server is down, and unpairing would then prevent the failover.
      const isLockedOut =
        isRejection(error) || (error instanceof NotListening && this.#state?.awaited !== undefined);
      const [now, count] = [clock.monotonic(), this.#failures.count + 1];
      const delayMs = count > quickRetries ? slowRetryMs : 0;
      this.observation = undefined;
      this.#lockout = isLockedOut ? (this.#lockout ?? { since: now }) : undefined;
      this.#failures = {
        count,
        retryAt: now + (this.#lockout?.reloadedAt === undefined ? delayMs : blindReloadEveryMs),
        reason: messageOf(error),
      };
    }
    return this.observation;
  }

  /** A server that keeps rejecting Skep's session cannot be supervised, so it continues without its follower. */
  async #releaseIfLockedOut(
    server: PostgresServer,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<false> {
    const [lockout, now] = [this.#lockout, this.#host.clock.monotonic()];
    if (lockout === undefined || now - lockout.since < lockedOutMs) return false;

    if (now - (lockout.checkedAt ?? lockout.reloadedAt ?? now) >= blindCheckEveryMs) {
      lockout.checkedAt = now;
      lockout.hasWaitingCommits = await server.hasWaitingCommits();
    }

    lockout.wasWaiting ||= state.awaited !== undefined || lockout.hasWaitingCommits === true;
    const intervalMs = lockout.wasWaiting ? blindReloadEveryMs : Infinity;
    if (lockout.reloadedAt !== undefined && now - lockout.reloadedAt < intervalMs) return false;

    if (state.awaited !== undefined) {
      for (const excluded of state.excluded ?? [])
        await requestMirrorChange(this.#host, record, { kind: 'reset', excluded });
      await requestMirrorChange(this.#host, record, { kind: 'unpair' });
    }

    // Retention is dropped too, since it could not be adjusted later.
    this.settings.reset();
    await this.#save({ ...state, awaited: undefined, isGateOpen: true }, { ...record, mirror: undefined });
    await server.signalReload();
    lockout.reloadedAt = now;
    return false;
  }

  /** Runs in the background, because the gate must still close during a long checkpoint. */
  #startProof(server: PostgresServer, follower: string): void {
    const proof = { lsn: Infinity };
    this.#proof = proof;

    server.prove(follower).then(
      (lsn) => {
        proof.lsn = lsn;
        this.#proofError = undefined;
      },
      (error: unknown) => {
        if (this.#proof !== proof) return;
        this.#proof = undefined;
        this.#proofError = messageOf(error);
      },
    );
  }

  #trackOutage(): void {
    const seen = this.observation;
    const hangs = seen
      ? waitsForFollower(seen) && !seen.streams.some(({ isSynchronous }) => isSynchronous)
      : this.#lockout?.hasWaitingCommits;
    this.#blockedAt =
      hangs || !this.isGateOpen ? (this.#blockedAt ?? this.#host.clock.monotonic()) : undefined;
  }

  async #save(fields: SavedPrimary, record: AssignedVolume): Promise<void> {
    const subpath = record.mirror?.database?.subpath ?? fields.subpath;
    const state = { ...fields, subpath, marks: this.history.marks };
    const isNewWait = state.awaited !== this.#state?.awaited || state.startedAt !== this.#state?.startedAt;
    if (isNewWait) this.#proof = this.#progress = undefined;
    if (isNewWait || state.isGateOpen) this.#closedAt = undefined;

    await this.settings.save(state, record);
    this.#state = state;
    await this.#applyGates();
  }
}
