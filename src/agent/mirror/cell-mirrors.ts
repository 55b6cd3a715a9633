/** Runs this host's primaries and followers. A host without any does no work. */

import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { MirrorFollower } from '../../model/volume-mirror.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container, MountedSet } from '../core/container.ts';
import { Fence } from '../failover/fence.ts';
import type { FailoverPorts } from '../failover/ports.ts';
import { limit } from '../limit.ts';
import { isCutOff } from '../volumes/core/set-state.ts';
import { FollowerRole } from './follower.ts';
import type { MirrorHost, TunnelRoutes } from './ports.ts';
import { replicaOwner } from './postgres/replica.ts';
import { MirrorPrimary, primaryKey } from './primary.ts';

const passEveryMs = 500;
/** The tunnel is also restarted, and leftovers are removed, at this interval. */
const repairEveryMs = 10_000;

export interface MirrorOptions extends MirrorHost {
  readonly network: Pick<FailoverPorts, 'probe' | 'canFence'>;
  assigned(): Assigned;
  /** Undefined until the engine has listed its containers. */
  running(): readonly Container[] | undefined;
  addressOf(instanceGuid: string): string | undefined;
  readonly secrets: { hider(instanceGuid: string): (text: string) => string };
}

const mirroredSet = ({ identity }: Container): MountedSet | undefined =>
  identity.volumes?.find(({ volumeId }) => volumeId === identity.mirrored);

export class CellMirrors {
  readonly host: MirrorOptions;
  readonly gate: Fence;
  /** Why the tunnel is not running, if it should be. */
  tunnelError: string | undefined;
  readonly #primaries = new Map<string, MirrorPrimary>();
  readonly #followers = new Map<string, FollowerRole>();
  readonly #starting = new Set<Container>();
  readonly #gateTurn = limit(1);
  readonly #tunnelTurn = limit(1);
  /** The background jobs in progress. A slow one delays only its own next run. */
  readonly #busy = new Set<string>();
  #repaired = { routes: '', at: -Infinity };
  #hasLeftovers: boolean;
  #isLooping = false;
  #lastFailure = '';

  constructor(host: MirrorOptions) {
    this.host = host;
    this.#hasLeftovers = host.ports.wasUsed;
    this.gate = new Fence(
      { fence: host.ports.gate },
      host.log,
      (instanceGuids) => {
        for (const one of host.running() ?? [])
          if (instanceGuids.includes(one.identity.instanceGuid)) this.#kill(one);
      },
      'gate',
    );
  }

  /** Starts the loop if there is work. Call it whenever the assignments change. */
  wake(): void {
    if (!this.#isLooping && this.#hasWork()) void this.#loop();
  }

  recordOf(volumeId: string | undefined): AssignedVolume | undefined {
    return this.#records.find((one) => one.volumeId === volumeId);
  }

  primaryOf(setId: string, epoch: number): MirrorPrimary {
    const key = primaryKey(setId, epoch);
    const primary = this.#primaries.get(key) ?? new MirrorPrimary(this.host, key, () => this.#applyGates());
    this.#primaries.set(key, primary);
    return primary;
  }

  followerOf(id: string): FollowerRole {
    const follower = this.#followers.get(id) ?? new FollowerRole(this.host, id);
    this.#followers.set(id, follower);
    return follower;
  }

  /** Closes a primary's gate before its container starts, if it has a follower to wait for. */
  async start(container: Container | undefined, start: () => Promise<void>): Promise<void> {
    if (container?.identity.mirrored === undefined) return await start();

    this.#starting.add(container);
    try {
      await this.#applyGates();
      // A follower that connected to a server with another history would overwrite its own log.
      if (this.#hasExcludedFollower(container)) await this.#applyRoutes();
      await start();
    } finally {
      this.#starting.delete(container);
      this.wake();
    }
  }

  get #records(): readonly AssignedVolume[] {
    return this.host.assigned().volumes.records;
  }

  #hasWork(): boolean {
    return this.#hasLeftovers || this.#primaries.size > 0 || this.#records.some(({ mirror }) => mirror);
  }

  async #loop(): Promise<void> {
    const { clock, signal } = this.host;
    this.#isLooping = true;

    for (let waitMs = 0; (await pause(clock, waitMs, signal)) && this.#hasWork(); waitMs = passEveryMs) {
      const running = this.host.running();
      if (running === undefined || this.host.assigned().revision < 0) continue;

      this.#supervisePrimaries(running);
      this.#superviseFollowers();
      this.#spawn('gate', () => this.#applyGates());
      this.#spawn('repair', () => this.#repair());
    }
    this.#isLooping = false;
  }

  #supervisePrimaries(running: readonly Container[]): void {
    const inUse = new Set<MirrorPrimary>();
    for (const container of running) {
      const set = mirroredSet(container);
      if (set === undefined) continue;

      const [primary, record] = [this.primaryOf(set.setId, set.epoch), this.recordOf(set.volumeId)];
      inUse.add(primary);
      if (this.#isReplaced(set))
        this.#spawn(`gate ${container.id}`, () => this.#applyGates().then(() => this.#kill(container)));
      else if (record?.data === set.setId)
        this.#spawn(container.id, () => primary.supervise(container.id, record));
    }

    for (const [key, primary] of this.#primaries) {
      if (inUse.has(primary)) continue;
      if (primary.observation !== undefined) primary.disconnect();
      if (!this.#isActive(key)) this.#primaries.delete(key);
    }
  }

  #superviseFollowers(): void {
    const own = this.#records.flatMap((record) =>
      this.#ownFollowers(record).map(({ id }) => ({ id, record })),
    );
    for (const { id, record } of own) this.#spawn(id, () => this.followerOf(id).supervise(record));

    for (const id of this.#followers.keys())
      if (!this.#busy.has(id) && !own.some((one) => one.id === id)) this.#followers.delete(id);
  }

  #ownFollowers({ mirror }: AssignedVolume): MirrorFollower[] {
    return mirror?.followers.filter(({ cellId }) => cellId === this.host.owner().cellId) ?? [];
  }

  #isActive(key: string): boolean {
    return this.#records.some(({ data, epoch }) => primaryKey(data, epoch) === key);
  }

  #isReplaced(set: MountedSet): boolean {
    return isCutOff(set, this.host.assigned().volumes);
  }

  #applyGates(): Promise<void> {
    return this.#gateTurn.run(async () => {
      const closed = [...(this.host.running() ?? []), ...this.#starting].filter((container) => {
        const set = mirroredSet(container);
        return set && (this.#isReplaced(set) || !this.primaryOf(set.setId, set.epoch).isGateOpen);
      });

      await this.gate.apply(
        closed.map(({ identity: { instanceGuid, guid }, ipAddress }) => ({
          instanceGuid,
          name: guid,
          address: ipAddress || (this.host.addressOf(instanceGuid) ?? ''),
          sets: [],
        })),
      );
    }, this.host.signal);
  }

  #kill({ id }: Container): void {
    this.#spawn(`kill ${id}`, () => this.host.runtime.kill(id, 'SIGKILL', { signal: this.host.signal }));
  }

  /** Configures the tunnel, and removes the containers and files that no record needs. */
  async #repair(): Promise<void> {
    const { ports, runtime, volumes, clock, signal } = this.host;
    const routes = this.#routes();
    const text = JSON.stringify([routes, [...this.#followers.keys()]]);
    if (text === this.#repaired.routes && clock.monotonic() - this.#repaired.at < repairEveryMs) return;
    this.#repaired = { routes: text, at: clock.monotonic() };
    this.#hasLeftovers = true;

    await this.#applyRoutes();
    const containers = await runtime.list({ ...replicaOwner(this.host), signal });
    for (const { id, identity } of containers)
      if (!this.#followers.has(identity.instanceGuid) && !volumes.isUsed(identity.instanceGuid))
        await runtime.remove(id, { signal });
    await ports.primaryFiles.prune((key) => this.#primaries.has(key) || this.#isActive(key));

    this.#hasLeftovers =
      routes.incoming.length + containers.length + this.#primaries.size + this.#followers.size > 0;
  }

  #hasExcludedFollower(container: Container): boolean {
    const set = mirroredSet(container);
    const followers = this.recordOf(set?.volumeId)?.mirror?.followers ?? [];
    return followers.some(({ id }) => set && this.primaryOf(set.setId, set.epoch).excludes(id));
  }

  #applyRoutes(): Promise<void> {
    return this.#tunnelTurn.run(async () => {
      this.tunnelError = await this.host.ports.tunnel.apply(this.#routes()).then(() => undefined, messageOf);
    }, this.host.signal);
  }

  #routes(): TunnelRoutes {
    const homed = this.#records.filter(({ home }) => home === this.host.owner().cellId);
    return {
      incoming: homed.flatMap(({ data, epoch, mirror }) =>
        (mirror?.followers ?? []).flatMap(({ id, certificate }) =>
          certificate && mirror?.database && !this.primaryOf(data, epoch).excludes(id)
            ? { follower: id, certificate, primaryKey: primaryKey(data, epoch), port: mirror.database.port }
            : [],
        ),
      ),
      outgoing: this.#records.flatMap((record) =>
        this.#ownFollowers(record).flatMap(({ id }) =>
          record.mirror?.primary ? { follower: id, ...record.mirror.primary } : [],
        ),
      ),
    };
  }

  #spawn(name: string, job: () => Promise<void>): void {
    if (this.#busy.has(name)) return;

    this.#busy.add(name);
    job()
      .catch((error: unknown) => {
        const reason = messageOf(error);
        if (reason !== this.#lastFailure) this.host.log.warn('mirror.step_failed', { reason });
        this.#lastFailure = reason;
      })
      .finally(() => this.#busy.delete(name));
  }
}
