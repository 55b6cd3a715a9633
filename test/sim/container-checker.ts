/**
 * Checks what agents do to containers: every create, stop and remove must have a cause in the store, a task starts at
 * most once, and a stopping agent changes nothing.
 */

import type { ContainerIdentity } from '../../src/agent/core/container.ts';
import type { ContainerSpec } from '../../src/agent/runtime.ts';
import type { EngineWatch } from './engine-gate.ts';
import type { EventLog } from './event-log.ts';
import type { SimHost } from './host.ts';
import { mayBeUnhealthy } from './images.ts';
import type { Ledger } from './ledger.ts';
import type { SimProcess } from './process.ts';
import type { StoreChecker } from './store-checker.ts';

export interface ContainerCheckerOptions {
  readonly store: StoreChecker;
  readonly ledger: Ledger | undefined;
  readonly log: EventLog;
  fail(message: string): void;
}

export class ContainerChecker {
  readonly #options: ContainerCheckerOptions;
  readonly #hosts: SimHost[] = [];
  readonly #seen = new Map<SimHost, number>();
  /** By instance guid: the containers that were created for it. Undefined is the main one. */
  readonly #made = new Map<string, Set<string | undefined>>();
  /** How often each task's action was started, across all hosts. */
  readonly #taskStarts = new Map<string, number>();

  constructor(options: ContainerCheckerOptions) {
    this.#options = options;
  }

  add(host: SimHost): void {
    this.#hosts.push(host);
    this.#seen.set(host, 0);
  }

  /** Checks an agent's engine calls before they run. */
  watch(host: SimHost, process: SimProcess, isStopping: () => boolean): EngineWatch {
    const calm = (verb: string): void => {
      if (isStopping()) this.#options.fail(`${host.name} asks the engine to ${verb} while its agent stops`);
    };
    return {
      create: (spec) => {
        calm('create a container');
        this.#mayCreate(host, spec);
        this.#knowsBetter(host, process, spec.identity, 'creates');
      },
      change: (verb, id) => {
        calm(`${verb} ${id}`);
        const container = host.engine.containers.get(id);
        if (container === undefined) return;
        const { identity } = container.spec;
        if (verb === 'start') {
          this.#knowsBetter(host, process, identity, 'starts');
          return this.#mayStart(host, identity, container.state);
        }
        this.#options.ledger?.write(host, container);
        if (container.state === 'running') this.#mayEnd(host, verb, container.spec);
      },
    };
  }

  /** Records the engines' new calls. Runs after every simulation step. */
  look(): void {
    for (const host of this.#hosts) {
      const { calls } = host.engine;
      for (let next = this.#seen.get(host) ?? 0; next < calls.length; next++)
        this.#done(host, calls[next] ?? '');
      this.#seen.set(host, calls.length);
    }
  }

  #done(host: SimHost, call: string): void {
    const [verb, id = ''] = call.split(' ');
    const container = host.engine.containers.get(id);
    const { kind, guid, index, instanceGuid, sidecar } = container?.spec.identity ?? {};
    const name = container === undefined ? '' : ` ${guid}/${index} ${instanceGuid?.slice(0, 4)}`;
    this.#options.log.add(host.name, `engine: ${verb} ${id}${name}`);
    if (verb === 'create' && instanceGuid !== undefined)
      this.#made.set(instanceGuid, (this.#made.get(instanceGuid) ?? new Set()).add(sidecar));
    if (verb === 'start' && container !== undefined) this.#options.ledger?.started(host, container);
    if (verb !== 'start' || kind !== 'task' || guid === undefined) return;
    // A new task may have the name of an old one.
    const task = `${guid} of ${this.#options.store.everGranted.get(instanceGuid ?? '')?.createdAt}`;
    const starts = (this.#taskStarts.get(task) ?? 0) + 1;
    this.#taskStarts.set(task, starts);
    if (starts > 1) this.#options.fail(`task ${guid} was started ${starts} times`);
  }

  #mayCreate(host: SimHost, { identity }: ContainerSpec): void {
    const { everClaimed, everGranted } = this.#options.store;
    const { kind, guid, index, instanceGuid } = identity;
    const owner = (kind === 'lrp' ? everClaimed : everGranted).get(instanceGuid);
    const name = kind === 'lrp' ? `${guid}/${index}` : guid;
    if (owner?.cellId === host.cellId && owner.name === name) return;
    this.#options.fail(
      `${host.name} creates a container for ${name} as ${instanceGuid}, which it was never given`,
    );
  }

  /** An agent must not start an instance or attempt that it knows has been withdrawn. */
  #knowsBetter(host: SimHost, process: SimProcess, identity: ContainerIdentity, verb: string): void {
    const { guid, index, instanceGuid } = identity;
    const withdrawnAt = this.#options.store.withdrawnAt.get(instanceGuid);
    if (withdrawnAt === undefined || process.seenRevision < withdrawnAt) return;
    const told = `withdrawn at ${withdrawnAt}, told of ${process.seenRevision}`;
    this.#options.fail(`${host.name} ${verb} a container for ${guid}/${index} ${instanceGuid}: ${told}`);
  }

  #mayStart(host: SimHost, identity: ContainerIdentity, state: string): void {
    if (state === 'created') return;
    const { guid, instanceGuid } = identity;
    this.#options.fail(`${host.name} starts ${guid} as ${instanceGuid} again: it is ${state}`);
  }

  #mayEnd(host: SimHost, verb: string, { identity }: ContainerSpec): void {
    const isUnhealthy = ({ spec }: { spec: ContainerSpec }) =>
      spec.identity.instanceGuid === identity.instanceGuid && mayBeUnhealthy(spec.image);
    if (
      [...host.engine.containers.values()].some(isUnhealthy) ||
      (host.failover.fenced.length > 0 && this.#options.store.mayHandOver(host.cellId)) ||
      this.#options.ledger?.isCutOff(identity) === true
    )
      return;
    const { guid, index, instanceGuid, kind } = identity;
    // The containers of an instance end together.
    if (hasLostContainer(host, identity, this.#made.get(instanceGuid)?.size ?? 0)) return;
    const isHeld = kind === 'lrp' ? this.#isClaimed(host, identity) : this.#isGranted(host, identity);
    if (isHeld)
      this.#options.fail(`${host.name} would ${verb} ${guid}/${index} ${instanceGuid}: the store wants it`);
  }

  /** Whether the instance is still claimed by its cell, not retiring, and without a running replacement. */
  #isClaimed(host: SimHost, { guid, index, instanceGuid }: ContainerIdentity): boolean {
    const { actual } = this.#options.store;
    const key = `/skep/v1/actual/${guid}/${index}`;
    const ordinary = actual.get(key);
    const evacuating = actual.get(`${key}/evacuating`);
    const all = [ordinary, actual.get(`${key}/suspect`), evacuating];
    const record = all.find((lrp) => lrp?.instanceGuid === instanceGuid);
    if (record === undefined || record.cellId !== host.cellId || record.retire !== undefined) return false;
    return record === ordinary || record === evacuating || ordinary?.state !== 'RUNNING';
  }

  #isGranted(host: SimHost, { guid, instanceGuid }: ContainerIdentity): boolean {
    const task = this.#options.store.tasks.get(`/skep/v1/task/${guid}`);
    return task?.state === 'RUNNING' && task.attempt === instanceGuid && task.cellId === host.cellId;
  }
}

/** Whether another container of the instance has ended, or was removed. */
function hasLostContainer({ engine }: SimHost, { instanceGuid }: ContainerIdentity, count: number): boolean {
  const own = [...engine.containers.values()].filter(
    ({ spec }) => spec.identity.instanceGuid === instanceGuid,
  );
  return own.length < count || own.some(({ state }) => state === 'exited');
}
