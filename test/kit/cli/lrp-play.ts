/**
 * Simulates one LRP in a small cluster. The brain's real decisions are applied to the state, and the test acts as the
 * cells. Each cell has a fixed container capacity.
 */

import {
  type ActualLrp,
  awaitingHome,
  crash,
  type InstanceKey,
  start,
} from '../../../src/model/actual-lrp.ts';
import { type Defined, definedBy } from '../../../src/model/definition.ts';
import { type DesiredLrp, redefineLrp } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import {
  openPreparations,
  type Rollout,
  type RolloutChange,
  withPrepared,
} from '../../../src/model/rollout.ts';
import { auction } from '../../../src/scheduler/core/auction/auction.ts';
import { orderBatch } from '../../../src/scheduler/core/auction/batch.ts';
import { auctionCells } from '../../../src/scheduler/core/auction/usage.ts';
import { lrpWork } from '../../../src/scheduler/core/auction/work.ts';
import { converge } from '../../../src/scheduler/core/converge.ts';
import { claimMutation, decisionMutation, refuseLrpMutation } from '../../../src/scheduler/core/mutations.ts';
import { settledOptions } from '../../../src/scheduler/core/plan/plan-cells.ts';
import { towardsTarget } from '../../../src/scheduler/core/rebalance-step.ts';
import { fullScope } from '../../../src/scheduler/core/scope.ts';
import { encodeAt, type RecordValue } from '../../../src/store/core/codec.ts';
import { inlineDefinition, lrpToStart, newNumber } from '../../../src/store/core/definitions.ts';
import type { MutableState } from '../../../src/store/core/fold.ts';
import { definitionKey, desiredKey, presenceKey, rolloutKey } from '../../../src/store/core/keys.ts';
import type { Mutation } from '../../../src/store/core/records.ts';
import { rolloutMark } from '../../../src/store/core/rollouts.ts';
import type { ActualSlots, Versioned } from '../../../src/store/core/versioned.ts';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildState,
  builtAt,
  type ClusterRecords,
} from '../builders.ts';

const web = 'web' as ProcessGuid;
const usualChange = { steadyMs: 10_000, watchMs: 60_000, stopFirst: false };
const netInfo = { address: '127.0.0.1', instanceAddress: '127.0.0.1', ports: [] };

export interface LrpPlayOptions {
  /** Container capacity, by cell name. */
  readonly room: Readonly<Record<string, number>>;
  /** The cell of each instance. All instances start out running. */
  readonly on: readonly string[];
  readonly desired?: Partial<Omit<DesiredLrp, 'guid'>>;
  readonly records?: ClusterRecords;
}

export class LrpPlay {
  readonly state: MutableState;
  now = builtAt + 3_600_000;
  /** Kinds of decisions so far, with the index. */
  readonly told: string[] = [];
  /** Turn this off to report preparations by hand. */
  preparesAtOnce = true;
  readonly #room: Readonly<Record<string, number>>;
  #drawn = 0;

  constructor({ room, on, desired = {}, records = {} }: LrpPlayOptions) {
    this.#room = room;
    this.state = buildState({
      desired: [buildDesired({ instances: on.length, ...desired })],
      actual: on.map((cellId, index) =>
        buildActual({ index, cellId, state: 'RUNNING', routable: true, since: builtAt }),
      ),
      cells: Object.entries(room).map(([cellId, containers]) =>
        buildCell(cellId, { capacity: { containers } }),
      ),
      ...records,
    });
  }

  get rollout(): Rollout | undefined {
    return this.state.rollouts.get(web)?.value;
  }

  slots(index: number): ActualSlots {
    return this.state.actual.get(web)?.get(index) ?? {};
  }

  /** All records of the LRP. */
  get records(): Versioned<ActualLrp>[] {
    const slots = [...(this.state.actual.get(web)?.values() ?? [])];
    return slots.flatMap(({ ordinary, suspect, evacuating }) =>
      [ordinary, suspect, evacuating].filter((record) => record !== undefined),
    );
  }

  /** The number of indexes with a running, routable instance. */
  get ready(): number {
    const serve = this.records.filter(({ value }) => value.state === 'RUNNING' && value.routable);
    return new Set(serve.map(({ value }) => value.index)).size;
  }

  restart(change: Partial<Rollout> = {}): void {
    const rollout: Rollout = {
      v: 1,
      guid: web,
      id: `r${++this.#drawn}`,
      kind: 'restart',
      by: 'ann',
      at: this.now,
      atOnce: 1,
      timeoutMs: 300_000,
      turns: [],
      ...change,
    };
    this.put(rolloutKey(web), rollout);
  }

  /** Gives the LRP a new definition and starts a rollout. */
  update(
    change: Partial<RolloutChange> = {},
    policy: Partial<Rollout> = {},
    fields: Partial<Defined> = {},
  ): void {
    const before = this.desired;
    const from = before.generation;
    const to = newNumber(this.state, before);
    const next = redefineLrp(before, { ...definedBy(before), image: `web:${to}`, ...fields }, to, this.now);
    for (const lrp of [before, next]) {
      this.put(definitionKey(web, lrp.generation), inlineDefinition(lrp, 'ann'));
    }
    this.put(desiredKey(web), next);
    this.restart({ kind: 'update', change: { from, to, ...usualChange, ...change }, ...policy });
  }

  /** Rolls the LRP back to an earlier definition. */
  rollback(to: number, change: Partial<RolloutChange> = {}): void {
    const desired = this.desired;
    const defined = this.state.definitions.get(web)?.get(to)?.value;
    if (defined === undefined) throw new Error(`no definition ${to}`);
    this.put(desiredKey(web), redefineLrp(desired, definedBy(defined), to, this.now));
    this.restart({ kind: 'rollback', change: { from: desired.generation, to, ...usualChange, ...change } });
  }

  get desired(): DesiredLrp {
    const desired = this.state.desired.get(web)?.value;
    if (desired === undefined) throw new Error('there is no LRP');
    return desired;
  }

  put(key: string, value: RecordValue | undefined): void {
    this.#write(
      value === undefined
        ? { compare: [], puts: [], deletes: [key] }
        : { compare: [], puts: [{ key, value: encodeAt(key, value) }] },
    );
  }

  /** Runs convergence and placement until nothing changes. */
  decide(): this {
    for (let round = 0; round < 40; round++) {
      const { decisions, work } = converge({ state: this.state, scope: fullScope(), now: this.now });
      for (const decision of decisions) {
        const of =
          'record' in decision && 'index' in decision.record.value ? ` ${decision.record.value.index}` : '';
        this.told.push(decision.kind + of);
        this.#write(decisionMutation(decision, this.#context));
      }
      const placed = orderBatch(work)
        .map((item) => item.kind === 'lrp' && this.#place(item.index))
        .some(Boolean);
      if (decisions.length === 0 && !placed && !this.#prepare()) return this;
    }
    throw new Error(`it does not settle: ${this.told.slice(-12).join(', ')}`);
  }

  /** Simulates the cell starting its claimed instance. */
  started(index: number, change: { readonly routable?: boolean } = {}): this {
    const record = this.slots(index).ordinary;
    if (record?.value.state !== 'CLAIMED') throw new Error(`web/${index} is ${record?.value.state}`);
    const report = { ...keyOf(record.value), netInfo, containerId: 'c', routable: true, ...change };
    return this.#moved(record, start(record.value, report, this.now));
  }

  crashed(index: number): this {
    const record = this.slots(index).ordinary as Versioned<ActualLrp>;
    return this.#moved(record, crash(record.value, keyOf(record.value), 'exited with 3', this.now));
  }

  /** Simulates the cells stopping all retiring instances. */
  stopped(): this {
    for (const { key, value } of this.records) {
      if (value.retire === undefined) continue;
      const waits = value.home !== undefined && value.presence === 'ORDINARY';
      this.put(key, waits ? awaitingHome(value, this.now) : undefined);
    }
    return this;
  }

  /**
   * Simulates the cells completing all pending starts and stops.
   * @param bad a definition that crashes immediately
   */
  work(bad?: number): this {
    for (const { value } of this.records) {
      if (value.presence !== 'ORDINARY' || value.state !== 'CLAIMED' || value.retire !== undefined) continue;
      if ((value.definition ?? 1) === bad) this.crashed(value.index);
      else this.started(value.index);
    }
    return this.stopped();
  }

  /** Removes the cell's presence. `back` restores it. */
  lose(cellId: string): void {
    this.put(presenceKey(cellId as CellId), undefined);
  }

  back(cellId: string): void {
    const containers = this.#room[cellId] ?? 0;
    this.put(presenceKey(cellId as CellId), buildCell(cellId, { capacity: { containers } }));
  }

  after(ms: number): this {
    this.now += ms;
    return this;
  }

  /** Simulates a cell preparing a replacement. Returns whether any was waiting. */
  #prepare(): boolean {
    const { rollout } = this;
    const [cellId] = rollout && this.preparesAtOnce ? openPreparations(rollout) : [];
    if (rollout === undefined || cellId === undefined) return false;

    this.put(rolloutKey(web), withPrepared(rollout, cellId, undefined, this.now));
    return true;
  }

  get #context() {
    return { now: this.now, unique: () => `u${++this.#drawn}` };
  }

  #place(index: number): boolean {
    const record = this.slots(index).ordinary;
    const desired = this.state.desired.get(web)?.value;
    if (record?.value.state !== 'UNCLAIMED' || desired === undefined) return false;
    const next = lrpToStart(this.state, desired, index, record.value);
    const work = towardsTarget(this.state, lrpWork(next, index, record.value.home));
    const { placements, unplaced } = auction(auctionCells(this.state), [work], settledOptions(this.state));
    const definition = next.generation;
    const [placement] = placements;
    if (placement !== undefined) {
      const terms = { sticky: next.placement.sticky, rollout: rolloutMark(this.state, web), definition };
      this.#write(claimMutation(record, placement.cellId, this.#context, terms));
      return true;
    }
    const [refused] = unplaced;
    const isKnown =
      record.value.placementError !== undefined && (record.value.definition ?? 1) === definition;
    if (refused === undefined || isKnown) return false;
    this.#write(refuseLrpMutation(record, refused.refusal, this.now, definition));
    return true;
  }

  #moved(record: Versioned<ActualLrp>, move: ReturnType<typeof start>): this {
    if (!move.ok) throw new Error(move.refusal);
    this.put(record.key, move.next);
    return this;
  }

  #write({ puts, deletes = [] }: Mutation): void {
    const revision = this.state.revision + 1;
    const gone = deletes.map((key) => ({ key, record: undefined }));
    const come = puts.map(({ key, value }) => ({ key, record: { key, value, revision } }));
    this.state.apply([...gone, ...come], revision);
  }
}

const keyOf = ({ instanceGuid, cellId }: ActualLrp): InstanceKey => {
  if (instanceGuid === undefined || cellId === undefined) throw new Error('nobody has claimed it');
  return { instanceGuid, cellId };
};
