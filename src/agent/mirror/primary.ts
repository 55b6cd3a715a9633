/** Supervises one primary server: carries out `nextPrimaryStep`, and keeps its settings and its gate in line. */

import type { MirrorRequest } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { limit } from '../limit.ts';
import { nextPrimaryStep, retainedLogMb } from './core/primary-step.ts';
import type { MirrorHost, SavedPrimary } from './ports.ts';
import { followerPrefix, primaryConfig } from './postgres/core/command.ts';
import type { ServerObservation } from './postgres/core/queries.ts';
import { PostgresServer } from './postgres/server.ts';

const requestTimeoutMs = 5_000;
const retentionEveryMs = 10_000;
const stepsPerPass = 4;
/** A server that has not responded is retried less often after this many attempts. */
const quickRetries = 20;
const slowRetryMs = 3_000;

/** Identifies one period in which a copy is active. */
export const primaryKey = (setId: string, epoch: number): string => `${setId}.${epoch}`;

export function requestMirrorChange(host: MirrorHost, record: AssignedVolume, request: MirrorRequest) {
  const { domain, name, epoch, data } = record;
  const late = () => new SkepError('Timeout', 'no quorum of servers responded');
  return withDeadline(host.clock, requestTimeoutMs, host.signal, late, (signal) =>
    host.links.request('changeMirror', { domain, name, epoch, data, request }, { signal }),
  );
}

export class MirrorPrimary {
  /** Undefined while the server is not responding. */
  observation: ServerObservation | undefined;
  readonly #host: MirrorHost;
  readonly #key: string;
  readonly #applyGates: () => Promise<void>;
  readonly #turn = limit(1);
  #state: SavedPrimary | undefined;
  #server: PostgresServer | undefined;
  #failures = { count: 0, retryAt: 0 };
  #rejections = 0;
  #loadedConfig: string | undefined;
  #closedAt: number | undefined;
  /** Its position is infinite until the checkpoints have finished. */
  #proof: { lsn: number } | undefined;
  #disk = { freeBytes: 0, readAt: -Infinity };

  constructor(host: MirrorHost, key: string, applyGates: () => Promise<void>) {
    this.#host = host;
    this.#key = key;
    this.#applyGates = applyGates;
    this.#state = host.ports.primaryFiles.load(key);
  }

  get isGateOpen(): boolean {
    return this.#state?.isGateOpen === true;
  }

  /** Why the server ignores Skep's settings, if it does. */
  get problem(): string | undefined {
    if (this.#state === undefined)
      return 'its replication settings were deleted from /run. Restart the service';

    const isStuck =
      this.#state.awaited === undefined && this.observation?.standbyNames.startsWith(followerPrefix);
    return isStuck
      ? 'PostgreSQL has not reloaded its configuration. Check its log for syntax errors'
      : undefined;
  }

  /** Writes the settings for a new container, and returns the directories to mount. */
  prepareStart(record: AssignedVolume, configFile: string, signal: AbortSignal) {
    return this.#turn.run(async () => {
      this.disconnect();

      // Within one boot, this host knows whom to wait for, so a crashed server restarts without a quorum.
      const awaited = this.#state
        ? this.#state.awaited
        : (await requestMirrorChange(this.#host, record, { kind: 'start' })).pairedWith;
      await this.#save({ awaited, isGateOpen: awaited === undefined, configFile }, record);
      return await this.#host.ports.primaryFiles.prepare(this.#key);
    }, signal);
  }

  supervise(containerId: string, record: AssignedVolume): Promise<void> {
    return this.#turn.run(async () => {
      const isIdle = this.#state?.awaited === undefined && !record.mirror?.followers.length;
      if (isIdle && this.isGateOpen && this.#loadedConfig === this.#config(record)) return this.disconnect();

      if (this.#server?.containerId !== containerId) this.disconnect();
      this.#server ??= new PostgresServer(this.#host, containerId);
      const server = this.#server;
      for (let steps = 0; steps < stepsPerPass && (await this.#step(server, record)); steps++);
    }, this.#host.signal);
  }

  disconnect(): void {
    this.#server?.close();
    this.#server = undefined;
    this.observation = undefined;
    this.#rejections = 0;
    this.#failures = { count: 0, retryAt: 0 };
  }

  /** Returns whether another step may be due right away. */
  async #step(server: PostgresServer, record: AssignedVolume): Promise<boolean> {
    const seen = await this.#observe(server);
    const state = this.#state;
    if (state === undefined) return false;
    if (seen === undefined) return await this.#releaseIfLockedOut(server, state, record);

    const now = this.#host.clock.monotonic();
    const change = (fields: Partial<SavedPrimary>) =>
      this.#save({ ...state, ...fields }, record).then(() => true);
    if (seen.startedAt !== state.startedAt)
      return await change({ startedAt: seen.startedAt, isGateOpen: state.awaited === undefined });

    await this.#loadConfig(server, state, record);
    if (!state.isGateOpen) this.#closedAt ??= now;
    const step = nextPrimaryStep({
      awaited: state.awaited,
      isGateOpen: state.isGateOpen,
      closedForMs: now - (this.#closedAt ?? now),
      proof: this.#proof?.lsn,
      streams: seen.streams,
      isSafe: seen.unsafeSettings.length === 0,
      mirror: record.mirror,
    });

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

    // The inspection reports why a server is not responding.
    let isRejected = false;
    this.observation = await server.observe().catch((error: unknown) => {
      isRejected = error instanceof SkepError && error.code === 'InvalidConfig';
      return undefined;
    });
    this.#rejections = isRejected ? this.#rejections + 1 : 0;

    const count = this.observation ? 0 : this.#failures.count + 1;
    this.#failures = { count, retryAt: count > quickRetries ? clock.monotonic() + slowRetryMs : 0 };
    return this.observation;
  }

  /** A server that keeps rejecting Skep's session cannot be supervised, so it continues without its follower. */
  async #releaseIfLockedOut(
    server: PostgresServer,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<false> {
    if (this.#rejections < quickRetries) return false;

    const released = { ...state, awaited: undefined, isGateOpen: true };
    const config = this.#config(record, released);
    if (state.isGateOpen && config === this.#loadedConfig) return false;

    if (state.awaited !== undefined) await requestMirrorChange(this.#host, record, { kind: 'unpair' });
    await this.#save(released, record);
    await server.signalReload();
    this.#loadedConfig = config;
    return false;
  }

  /** Runs in the background, because the gate must still close during a long checkpoint. */
  #startProof(server: PostgresServer, follower: string): void {
    const proof = { lsn: Infinity };
    this.#proof = proof;

    server.prove(follower).then(
      (lsn) => (proof.lsn = lsn),
      (error: unknown) => {
        this.#host.log.debug('mirror.not_proved', { follower, reason: messageOf(error) });
        if (this.#proof === proof) this.#proof = undefined;
      },
    );
  }

  async #loadConfig(server: PostgresServer, state: SavedPrimary, record: AssignedVolume): Promise<void> {
    const { ports, volumes, clock } = this.#host;
    if (clock.monotonic() - this.#disk.readAt >= retentionEveryMs) {
      const { freeBytes } = await volumes.folders.disk().catch(() => ({ freeBytes: 0 }));
      this.#disk = { freeBytes, readAt: clock.monotonic() };
    }

    const config = this.#config(record);
    if (config === this.#loadedConfig) return;
    await ports.primaryFiles.save(this.#key, state, config);
    await server.reload();
    this.#loadedConfig = config;
  }

  #config({ mirror, sets, data }: AssignedVolume, state = this.#state): string {
    const newest = mirror?.followers.at(-1);
    const bytes = sets.find(({ id }) => id === data)?.bytes ?? 0;
    const retainMb = newest && retainedLogMb(newest.id === state?.awaited, bytes, this.#disk.freeBytes);
    return primaryConfig(state?.configFile ?? '', state?.awaited, retainMb);
  }

  async #save(state: SavedPrimary, record: AssignedVolume): Promise<void> {
    const isNewWait = state.awaited !== this.#state?.awaited || state.startedAt !== this.#state?.startedAt;
    if (isNewWait) this.#proof = this.#loadedConfig = undefined;
    if (isNewWait || state.isGateOpen) this.#closedAt = undefined;

    await this.#host.ports.primaryFiles.save(this.#key, state, this.#config(record, state));
    this.#state = state;
    await this.#applyGates();
  }
}
