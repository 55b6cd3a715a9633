/**
 * Independently checks every store transaction: only legal transitions, one claim per index, no overcommitted cell, no
 * write from a deposed leader, and no lost acknowledged write. Also records every claim and task grant.
 */

import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import type { CellPresence } from '../../src/model/cell.ts';
import type { CellSpec } from '../../src/model/cell-spec.ts';
import type { DesiredLrp } from '../../src/model/desired-lrp.ts';
import type { Rebalance } from '../../src/model/rebalance.ts';
import type { Resources } from '../../src/model/resources.ts';
import { resourceNames } from '../../src/model/resources.ts';
import type { Rollout } from '../../src/model/rollout.ts';
import type { Service } from '../../src/model/service.ts';
import { containersOf, type WithSidecars } from '../../src/model/sidecar-use.ts';
import type { Task } from '../../src/model/task.ts';
import type { Fence } from '../../src/store/bbs.ts';
import { desiredKey, leaderKey, parseKey, presenceKey, root } from '../../src/store/core/keys.ts';
import type { Change } from '../../src/store/core/records.ts';
import type { MemoryStore } from '../kit/store/memory/memory-store.ts';
import { addressFault } from './address-fault.ts';
import type { EventLog } from './event-log.ts';
import { actualFault, desiredFault, taskFault, tellActual, tellTask } from './moves.ts';
import { PolicyChecker } from './policy-checker.ts';

export interface StoreCheckerOptions {
  readonly store: MemoryStore;
  readonly log: EventLog;
  readonly capacities: ReadonlyMap<string, Resources>;
  /** The memory overhead per container, by cell. */
  readonly overheadsMb: ReadonlyMap<string, number>;
  now(): number;
  /** Reports a violated invariant. */
  fail(message: string): void;
}

interface Owner {
  readonly name: string;
  readonly cellId: string;
}

export class StoreChecker {
  readonly desired = new Map<string, DesiredLrp>();
  /** The instance records, by store key. */
  readonly actual = new Map<string, ActualLrp>();
  readonly tasks = new Map<string, Task>();
  readonly presences = new Map<string, string>();
  /** Every instance guid ever claimed, with its name (such as `web/2`) and cell. */
  readonly everClaimed = new Map<string, Owner>();
  /** Every attempt ever granted, with its task and cell. */
  readonly everGranted = new Map<string, Owner & { readonly createdAt: number }>();
  /** The revision at which each instance guid or attempt was withdrawn. */
  readonly withdrawnAt = new Map<string, number>();
  /** Tasks whose deletion was requested. */
  readonly deletable = new Set<string>();
  #options: StoreCheckerOptions;
  #policy: PolicyChecker;
  #unsubscribe: () => void;
  readonly #written = new Map<string, string>();
  /** Cells that an operator has drained. */
  readonly drained = new Set<string>();
  /** The cells of adopted records. Lost ones have no known capacity to check. */
  readonly #adopted = new Set<string>();
  /** The service records, by store key. */
  readonly #services = new Map<string, Service>();
  /** Restarts and updates in progress, by LRP. */
  readonly rollouts = new Map<string, Rollout>();
  /** Instances that a rebalance or restart has ever selected for replacement. */
  readonly #moving = new Set<string>();
  #revision: number;
  #writer = 'store';
  #lastInstanceChangeAt = 0;
  #renamed: ReadonlySet<number> = new Set();

  constructor(options: StoreCheckerOptions) {
    this.#options = options;
    this.#policy = new PolicyChecker(this, options.now);
    this.#revision = options.store.revision;
    this.#unsubscribe = options.store.subscribe(() => this.#look());
  }

  /** Switches to a restored store, keeping the history of claims and grants. */
  follow(store: MemoryStore): void {
    this.#unsubscribe();
    this.#options = { ...this.#options, store };
    this.#policy = new PolicyChecker(this, this.#options.now);
    this.#revision = store.revision;
    this.#unsubscribe = store.subscribe(() => this.#look());
    const records = [this.desired, this.actual, this.tasks, this.presences, this.#services, this.rollouts];
    for (const known of [...records, this.drained, this.withdrawnAt, this.#written]) known.clear();
    this.adopt();
  }

  /** Accepts the store's initial records without checking them, because their history is unknown. */
  adopt(): void {
    for (const { key, value } of this.#options.store.list(root)) {
      const kind = parseKey(key)?.kind;
      if (kind === 'desired') take<DesiredLrp>(this.desired, key, value);
      if (kind === 'service') take<Service>(this.#services, key, value);
      if (kind === 'cellSpec') this.#noteSpec(key, value);
      if (kind === 'rebalance') this.#noteMoves(value);
      if (kind === 'rollout') this.#noteTurns(value);
      if (kind === 'actual') {
        const lrp = take<ActualLrp>(this.actual, key, value);
        if (lrp !== undefined) this.#noteClaim(lrp, this.#adopted);
      }
      if (kind === 'task') {
        const task = take<Task>(this.tasks, key, value);
        if (task !== undefined) this.#noteTask(task, this.#adopted);
      }
    }
  }

  /** When a record of an instance last changed. */
  get lastInstanceChangeAt(): number {
    return this.#lastInstanceChangeAt;
  }

  /** Called around every write to the store. */
  writing(writer: string, fence: Fence | undefined, write: () => unknown): unknown {
    if (writer.endsWith('.brain')) this.#checkFence(writer, fence);
    this.#writer = writer;
    try {
      return write();
    } finally {
      this.#writer = 'store';
    }
  }

  /** The API has acknowledged that this text was written to this key at this revision. */
  acknowledged(key: string, revision: number, value: string): void {
    const written = this.#written.get(`${revision} ${key}`);
    if (written !== value) {
      this.#options.fail(`acknowledged ${key} at ${revision}, but the store had ${written ?? 'nothing'}`);
    }
  }

  #checkFence(writer: string, fence: Fence | undefined): void {
    const { store, fail } = this.#options;
    const leader = store.get(leaderKey);
    const leads = leader !== undefined && `${(JSON.parse(leader.value) as { server: string }).server}.brain`;
    if (fence === undefined) fail(`${writer} writes without a fence`);
    else if (fence.revision === leader?.revision && leads !== writer) {
      fail(`${writer} writes with the fence of ${leads}`);
    }
  }

  #look(): void {
    const { store, fail } = this.#options;
    const changes = store.changesAfter(this.#revision);
    if (store.revision !== this.#revision + 1) fail(`saw ${this.#revision}, then ${store.revision}`);
    this.#revision = store.revision;
    const claims = new Set<string>();
    const taken = this.#before(changes);
    this.#renamed = this.#renamedTasks(changes);
    for (const change of changes) this.#change(change, taken, claims);
    for (const { key } of changes) this.#checkUnique(key);
    for (const { instanceGuid } of taken) if (instanceGuid !== undefined) this.#noteEnd(instanceGuid);
    for (const cellId of claims) this.#checkRoom(cellId);
  }

  /** Marks an instance as withdrawn if its record is gone or retiring. */
  #noteEnd(instanceGuid: string): void {
    const records = [...this.actual.values()].filter((lrp) => lrp.instanceGuid === instanceGuid);
    const isWanted = records.some(({ retire }) => retire === undefined);
    if (!isWanted && !this.withdrawnAt.has(instanceGuid)) this.withdrawnAt.set(instanceGuid, this.#revision);
  }

  /** Checks that no instance is stored under two keys. */
  #checkUnique(key: string): void {
    const instanceGuid = this.actual.get(key)?.instanceGuid;
    if (instanceGuid === undefined) return;
    for (const [other, lrp] of this.actual) {
      if (other === key || lrp.instanceGuid !== instanceGuid) continue;
      this.#options.fail(`${instanceGuid} stands under ${key} and ${other}`);
    }
  }

  /** Returns the creation times of the tasks that this transaction moves to another key. */
  #renamedTasks(changes: readonly Change[]): ReadonlySet<number> {
    const before = new Map(
      changes.flatMap(({ key }) => [[this.tasks.get(key)?.createdAt ?? -1, key] as const]),
    );
    const renamed = new Set<number>();
    for (const { key, record } of changes) {
      if (record === undefined || parseKey(key)?.kind !== 'task') continue;
      const { createdAt } = JSON.parse(record.value) as Task;
      if ((before.get(createdAt) ?? key) !== key) renamed.add(createdAt);
    }
    return renamed;
  }

  /** Returns the instance records that this transaction replaces or deletes. One may reappear under another key. */
  #before(changes: readonly Change[]): ActualLrp[] {
    return changes.flatMap(({ key }) => this.actual.get(key) ?? []);
  }

  #change({ key, record }: Change, taken: readonly ActualLrp[], claims: Set<string>): void {
    const { log, fail } = this.#options;
    const parsed = parseKey(key);
    if (record !== undefined) this.#written.set(`${record.revision} ${key}`, record.value);
    switch (parsed?.kind) {
      case 'actual': {
        const before = this.actual.get(key);
        const after = take<ActualLrp>(this.actual, key, record?.value);
        const name = key.slice('/skep/v1/actual/'.length);
        log.add(this.#writer, `${name}: ${tellActual(before)} → ${tellActual(after)}`);
        const from = before?.cellId;
        const isMoved = this.#moving.has(before?.instanceGuid ?? '') || this.#hasTurn(parsed);
        const isLost =
          from !== undefined &&
          (!this.presences.has(from) || this.drained.has(from) || isMoved || this.mayHandOver(from));
        const isOneShot =
          this.desired.get(`/skep/v1/desired/${(before ?? after)?.guid}`)?.completes === 'must';
        const fault = actualFault({ before, after, taken, isLost, isOneShot, now: this.#options.now() });
        if (fault !== undefined) fail(`${name}: ${fault}`);
        const greed = this.#policy.changed(key, { before, after });
        if (greed !== undefined) fail(`${name}: ${greed}`);
        if (after !== undefined) this.#noteClaim(after, claims);
        // An updated placement error does not count as a change.
        const isSame = before?.state === 'UNCLAIMED' && after?.state === 'UNCLAIMED';
        if (!isSame) this.#lastInstanceChangeAt = this.#options.now();
        return;
      }
      case 'task': {
        const before = this.tasks.get(key);
        const after = take<Task>(this.tasks, key, record?.value);
        log.add(this.#writer, `task ${parsed.guid}: ${tellTask(before)} → ${tellTask(after)}`);
        const isLost = before?.cellId !== undefined && !this.presences.has(before.cellId);
        const mayGo = this.deletable.has(parsed.guid);
        const isRenamed = this.#renamed.has((before ?? after)?.createdAt ?? 0);
        const fault = taskFault({ before, after, isLost, mayGo, isRenamed, now: this.#options.now() });
        if (fault !== undefined) fail(`task ${parsed.guid}: ${fault}`);
        if (after !== undefined) this.#noteTask(after, claims);
        const ended = before?.state === 'RUNNING' && after?.state !== 'RUNNING' ? before.attempt : undefined;
        if (ended !== undefined) this.withdrawnAt.set(ended, this.#revision);
        return;
      }
      case 'service': {
        const before = this.#services.get(key);
        const after = take<Service>(this.#services, key, record?.value);
        const isDesired = this.desired.has(desiredKey(parsed.guid));
        const fault = addressFault({ before, after, services: this.#services.values(), isDesired });
        if (fault !== undefined) fail(`${parsed.guid}: ${fault}`);
        return;
      }
      case 'desired': {
        const before = this.desired.get(key);
        const after = take<DesiredLrp>(this.desired, key, record?.value);
        const tell = (lrp: DesiredLrp | undefined): string =>
          lrp === undefined ? 'none' : lrp.removedAt === undefined ? `${lrp.instances}` : 'removed';
        log.add(this.#writer, `desired ${parsed.guid}: ${tell(before)} → ${tell(after)}`);
        const left = [...this.actual.values()].filter((lrp) => lrp.guid === parsed.guid).length;
        const fault = desiredFault(before, after, left);
        if (fault !== undefined) fail(`desired ${parsed.guid}: ${fault}`);
        return;
      }
      case 'presence':
        log.add(this.#writer, `cell ${parsed.cellId} ${record === undefined ? 'is lost' : 'is present'}`);
        if (record === undefined) this.presences.delete(parsed.cellId);
        else this.presences.set(parsed.cellId, record.value);
        return;
      case 'cellSpec': {
        this.#noteSpec(key, record?.value);
        const isDrained = this.drained.has(parsed.cellId);
        log.add(this.#writer, `cell ${parsed.cellId} is ${isDrained ? '' : 'not '}drained`);
        return;
      }
      case 'rebalance':
        log.add(this.#writer, `rebalance: ${record === undefined ? 'over' : 'under way'}`);
        if (record !== undefined) this.#noteMoves(record.value);
        return;
      case 'rollout': {
        this.rollouts.delete(parsed.guid);
        if (record !== undefined) this.#noteTurns(record.value);
        const goesOn = this.rollouts.has(parsed.guid) ? 'continues' : 'has ended';
        log.add(this.#writer, `rollout of ${parsed.guid} ${goesOn}: ${record?.value ?? 'no record'}`);
        return;
      }
      case 'leader':
        log.add(this.#writer, `leader: ${record === undefined ? 'nobody' : this.#serverOf(record.value)}`);
        return;
      default:
    }
  }

  #noteSpec(key: string, text: string | undefined): void {
    const parsed = parseKey(key);
    if (parsed?.kind !== 'cellSpec') return;
    const spec = text === undefined ? undefined : (JSON.parse(text) as CellSpec);
    if (spec?.drain === undefined) this.drained.delete(parsed.cellId);
    else this.drained.add(parsed.cellId);
  }

  #noteMoves(text: string): void {
    for (const { instanceGuid } of (JSON.parse(text) as Rebalance).moves) this.#moving.add(instanceGuid);
  }

  /** Once a rollout reaches an index, its instance may be replaced even though its cell is present. */
  #noteTurns(text: string): void {
    const rollout = JSON.parse(text) as Rollout;
    const { guid, turns, ended } = rollout;
    if (ended === undefined) this.rollouts.set(guid, rollout);
    for (const { index } of turns) {
      const now = this.actual.get(`/skep/v1/actual/${guid}/${index}`)?.instanceGuid;
      if (now !== undefined) this.#moving.add(now);
    }
  }

  #hasTurn({ guid, index }: { readonly guid: string; readonly index: number }): boolean {
    return this.rollouts.get(guid)?.turns.some((turn) => turn.index === index) === true;
  }

  #serverOf(value: string): string {
    return (JSON.parse(value) as { readonly server: string }).server;
  }

  #noteClaim(lrp: ActualLrp, claims: Set<string>): void {
    const { instanceGuid, cellId } = lrp;
    if (instanceGuid === undefined || cellId === undefined) return;
    claims.add(cellId);
    const owner = { name: `${lrp.guid}/${lrp.index}`, cellId };
    const known = this.everClaimed.get(instanceGuid);
    if (known !== undefined && (known.cellId !== cellId || known.name !== owner.name)) {
      this.#options.fail(
        `${instanceGuid} is ${owner.name} on ${cellId} and was ${known.name} on ${known.cellId}`,
      );
    }
    this.everClaimed.set(instanceGuid, owner);
  }

  #noteTask(task: Task, claims: Set<string>): void {
    if (task.cellId !== undefined && task.state !== 'COMPLETED') claims.add(task.cellId);
    if (task.state !== 'RUNNING' || task.attempt === undefined || task.cellId === undefined) return;
    const { guid: name, cellId, createdAt } = task;
    this.everGranted.set(task.attempt, { name, cellId, createdAt });
  }

  #checkRoom(cellId: string): void {
    const capacity = this.#options.capacities.get(cellId);
    if (capacity === undefined) {
      if (!this.#adopted.has(cellId)) this.#options.fail(`${cellId} is no cell`);
      return;
    }
    const asked = this.usedBy(cellId);
    const overheadMb = (this.#options.overheadsMb.get(cellId) ?? 0) * asked.containers;
    const used = { ...asked, memoryMb: asked.memoryMb + overheadMb };
    for (const name of resourceNames) {
      if (used[name] > capacity[name]) {
        this.#options.fail(`${cellId} is over-committed: ${name} ${used[name]} of ${capacity[name]}`);
      }
    }
  }

  /** Returns the resources that claims and tasks reserve on a cell, excluding overhead. */
  usedBy(cellId: string): Resources {
    const used = { memoryMb: 0, diskMb: 0, containers: 0 };
    const add = (
      work: WithSidecars<{ readonly memoryMb: number; readonly diskMb: number }> | undefined,
    ): void => {
      used.containers += 1;
      for (const { memoryMb, diskMb } of work === undefined ? [] : containersOf(work)) {
        used.memoryMb += memoryMb;
        used.diskMb += diskMb;
      }
    };
    for (const lrp of this.actual.values()) {
      if (lrp.cellId === cellId) add(this.desired.get(`/skep/v1/desired/${lrp.guid}`));
    }
    for (const task of this.tasks.values()) {
      if (task.cellId === cellId && (task.state === 'PENDING' || task.state === 'RUNNING')) add(task);
    }
    return used;
  }

  /** A host with failover gives up its instances without an order when its Docker is down. */
  mayHandOver(cellId: string): boolean {
    const { engine, failover } = JSON.parse(this.presences.get(cellId) ?? '{}') as Partial<CellPresence>;
    return engine?.ok === false && failover !== undefined;
  }

  isPresent(cellId: string): boolean {
    return this.#options.store.get(presenceKey(cellId as never)) !== undefined;
  }
}

function take<T>(map: Map<string, T>, key: string, text: string | undefined): T | undefined {
  if (text === undefined) {
    map.delete(key);
    return undefined;
  }
  const value = JSON.parse(text) as T;
  map.set(key, value);
  return value;
}
