/** Connects the failover guard to a cell's containers. A host that has never used failover runs no guard. */
import { messageOf } from '../../base/core/errors.ts';
import type { Container, MountedSet } from '../core/container.ts';
import type { Runtime } from '../runtime.ts';
import { MountWait } from '../volumes/mount-wait.ts';
import { FailoverGuard, type GuardOptions } from './guard.ts';
import type { FailoverPorts, GuardedInstance } from './ports.ts';

interface Options extends Omit<GuardOptions, 'ports' | 'instances' | 'kill'> {
  readonly ports: FailoverPorts | undefined;
  readonly runtime: Runtime;
  /** Returns the running containers, or undefined until the engine has listed them. */
  running(): readonly Container[] | undefined;
  /** Returns an instance's address, even while its container is still being created. */
  addressOf(instanceGuid: string): string | undefined;
}

export class CellFailover {
  readonly #options: Options;
  readonly #starting = new Set<Omit<GuardedInstance, 'address'>>();
  #guard: FailoverGuard | undefined;

  constructor(options: Options) {
    this.#options = options;
    const saved = options.ports?.load();
    if (saved !== undefined) this.#startGuard(saved);
  }

  get guard(): FailoverGuard | undefined {
    return this.#guard;
  }

  onAssignments(): void {
    if (this.#options.volumes().some(({ failover }) => failover !== undefined)) this.#startGuard(undefined);
  }

  isFenced(instanceGuid: string): boolean {
    return this.#guard?.fence.covers(instanceGuid) === true;
  }

  /** Starts a container only with a permit, and includes it in any fence that closes meanwhile. */
  async start(
    { instanceGuid, user }: { readonly instanceGuid: string; readonly user: { readonly guid: string } },
    mounted: readonly MountedSet[],
    start: () => Promise<void>,
  ): Promise<void> {
    const instance = { instanceGuid, name: user.guid, sets: mounted.map(({ setId }) => setId) };
    if (instance.sets.some((setId) => this.#guard?.mayStartOn(setId) === false))
      throw new MountWait(
        'neither the servers nor the standby host has confirmed that the volume is still active on this host',
      );

    this.#starting.add(instance);
    await start().finally(() => this.#starting.delete(instance));
  }

  #startGuard(saved: ReturnType<FailoverPorts['load']>): void {
    const { ports } = this.#options;
    if (ports === undefined) return;

    const kill = (instanceGuids: readonly string[]) => this.#kill(instanceGuids);
    const instances = () => this.#instances();
    this.#guard ??= new FailoverGuard({ ...this.#options, ports, instances, kill }, saved);
    this.#guard.wake();
  }

  /** An instance's containers share one address, and any of them may be the one that mounts a volume. */
  #instances(): GuardedInstance[] | undefined {
    const running = this.#options.running();
    if (running === undefined) return undefined;

    const groups = Map.groupBy(running, ({ identity }) => identity.instanceGuid);
    const started = [...groups].map(([instanceGuid, group]) => ({
      instanceGuid,
      name: group[0]?.identity.guid ?? '',
      address: group.find(({ ipAddress }) => ipAddress !== '')?.ipAddress ?? '',
      sets: group.flatMap(({ identity }) => identity.volumes?.map(({ setId }) => setId) ?? []),
      containers: group.map(({ id }) => id),
    }));
    const starting = [...this.#starting].map((instance) => ({
      ...instance,
      address: this.#options.addressOf(instance.instanceGuid) ?? '',
    }));
    return [...started, ...starting];
  }

  #kill(instanceGuids: readonly string[]): void {
    const { runtime, log, signal } = this.#options;
    for (const { id, identity } of this.#options.running() ?? []) {
      if (!instanceGuids.includes(identity.instanceGuid)) continue;
      runtime
        .kill(id, 'SIGKILL', { signal })
        .catch((error: unknown) => log.error('failover.kill_failed', { id, reason: messageOf(error) }));
    }
  }
}
