/**
 * Maintains the in-memory cluster state from a snapshot and subsequent changes. Unreadable records go to `corrupt`, so
 * that they are not mistaken for deleted ones.
 */

import { setOrDelete } from '../../base/core/collections.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Secret } from '../../model/secret.ts';
import { hasSecrets, usesOfOne } from '../../model/secret-use.ts';
import type { Task } from '../../model/task.ts';
import { Claims, claimant, isSameClaim, logKeeper, taskHolder } from './claims.ts';
import { decode, type RecordValue } from './codec.ts';
import { type ClusterCounts, Counts } from './counts.ts';
import { EdgeRecords, isEdgeKey } from './edge-records.ts';
import { EventLog } from './event-log.ts';
import { type Indexes, withIndex } from './indexes.ts';
import { type Key, type KeyOf, parseKey, taskKey } from './keys.ts';
import { LrpWatch } from './lrp-watch.ts';
import { misplaced } from './misplaced.ts';
import { OwnWrites } from './own-writes.ts';
import type { Change, Mutation, Snapshot, StoredRecord } from './records.ts';
import type { Requests } from './requests.ts';
import { isSimpleKey, type SimpleKind, SimpleRecords, setFlag, setSimple } from './simple-records.ts';
import { SortedKeys, setInOrder } from './sorted-keys.ts';
import type { ActualRef, ClusterOrder, ClusterState, Touched } from './state.ts';
import { Touches, touchAssignments, touchConcerned, touchUsers } from './touches.ts';
import type { Versioned } from './versioned.ts';
import { VolumeRecords } from './volume-records.ts';

type Actual = Versioned<RecordValue<'actual'>>;

/** How many records are read in one step. This takes about 10 ms. */
const recordsPerStep = 1_000;

export class MutableState extends SimpleRecords implements ClusterState {
  revision = 0;
  desired = new Map<ProcessGuid, Versioned<DesiredLrp>>();
  everyCellLrps = new Set<ProcessGuid>();
  autoscaleLrps = new Set<ProcessGuid>();
  watchedLrps = new Set<ProcessGuid>();
  secretLrps = new Set<ProcessGuid>();
  secrets = new Map<string, Versioned<Secret>>();
  definitions = new Map<ProcessGuid, Map<number, Versioned<Definition>>>();
  actual = new Map<ProcessGuid, Indexes>();
  edge = new EdgeRecords();
  volumes = new VolumeRecords();
  tasks = new Map<TaskGuid, Versioned<Task>>();
  cells = new Map<CellId, Versioned<CellPresence>>();
  corrupt = new Map<string, string>();
  lrpWatch = new LrpWatch();
  #eventLog = new EventLog(defaults.eventsMax);
  #claims = new Claims();
  #counts = new Counts();
  readonly #own = new OwnWrites();
  #order = {
    desired: new SortedKeys<ProcessGuid>(),
    actual: new SortedKeys<ProcessGuid>(),
    tasks: new SortedKeys<TaskGuid>(),
    cells: new SortedKeys<CellId>(),
  };

  get counts(): ClusterCounts {
    return this.#counts;
  }

  get order(): ClusterOrder {
    return this.#order;
  }

  get events(): ReadonlyMap<string, ClusterEvent> {
    return this.#eventLog.events;
  }

  get lastBackups(): ReadonlyMap<string, ClusterEvent> {
    return this.#eventLog.lastBackups;
  }

  get requests(): Requests {
    return this.#eventLog.requests;
  }

  get claimsByCell(): ReadonlyMap<CellId, ReadonlyMap<string, ActualRef>> {
    return this.#claims.byCell;
  }

  get tasksByCell(): ReadonlyMap<CellId, ReadonlySet<TaskGuid>> {
    return this.#claims.tasksByCell;
  }

  get failedByCell(): ReadonlyMap<CellId, ReadonlySet<TaskGuid>> {
    return this.#claims.failedByCell;
  }

  claimOn(cellId: CellId, instanceGuid: string): ActualRef | undefined {
    return this.#claims.claimOn(cellId, instanceGuid);
  }

  /** Replaces the whole state by a snapshot. */
  replace(snapshot: Snapshot): Touched {
    const steps = this.replaceSteps(snapshot);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Like `replace`, but yields periodically. The old state stays visible until the last step. */
  *replaceSteps(snapshot: Snapshot): Generator<void, Touched> {
    const fresh = new MutableState();
    const discarded = new Touches(true);
    for (const [place, record] of snapshot.records.entries()) {
      if (place > 0 && place % recordsPerStep === 0) yield;
      fresh.#change(record.key, record, discarded);
    }
    fresh.revision = snapshot.revision;
    this.#become(fresh);
    return new Touches(true);
  }

  /** Caches values that this process is about to write, to avoid parsing them when the watch delivers them. */
  expect(mutations: readonly Mutation[]): void {
    this.#own.note(mutations);
  }

  /** Applies changes in their order. Then the state equals the store at `revision`. */
  apply(changes: readonly Change[], revision: number): Touched {
    const touched = new Touches(false);
    for (const change of changes) this.#change(change.key, change.record, touched);
    this.revision = revision;
    return touched;
  }

  /** Takes over all content of the other state, which must not be used afterwards. */
  #become(fresh: MutableState): void {
    // This copies the public fields. The private ones follow.
    Object.assign(this, fresh);
    this.#eventLog = fresh.#eventLog;
    this.#claims = fresh.#claims;
    this.#counts = fresh.#counts;
    this.#order = fresh.#order;
  }

  #change(text: string, record: StoredRecord | undefined, touched: Touches): void {
    const key = parseKey(text);
    if (key === undefined) return;
    if (this.corrupt.size > 0) this.corrupt.delete(text);
    if (key.kind === 'actual') return this.#setActual(key, text, this.#read(key, record), touched);

    setFlag(touched, key);
    if (isSimpleKey(key)) return this.#setSimple(key, text, record, touched);
    if (isEdgeKey(key)) return this.edge.set(key, this.#read(key, record));

    switch (key.kind) {
      case 'desired':
        return this.#setDesired(key, this.#read(key, record), touched);
      case 'definition':
        return this.#setDefinition(key, this.#read(key, record), touched);
      case 'task':
        return this.#setTask(key, this.#read(key, record), touched);
      case 'secret':
        return this.#setSecret(key, text, this.#read(key, record), touched);
      case 'volume':
        if (this.volumes.set(text, this.#read(key, record), touched)) touchUsers(this, key, touched);
        return;
      case 'discard':
        return this.volumes.setDiscard(key, this.#read(key, record), touched);
      case 'event':
        return this.#setEvent(key, this.#read(key, record), touched);
      case 'presence':
        touched.cells.add(key.cellId);
        return setInOrder(this.cells, this.#order.cells, key.cellId, this.#read(key, record));
    }
  }

  #setSimple(key: KeyOf<SimpleKind>, text: string, record: StoredRecord | undefined, touched: Touches): void {
    const read = this.#read<SimpleKind>(key, record);
    touchConcerned(key.kind, { state: this, key, text, after: read?.value }, touched);
    setSimple(this, key, text, read);
  }

  /**
   * The content of a record. Undefined when it was deleted or cannot be read. The second case is noted in `corrupt`.
   */
  #read<K extends Key['kind']>(
    key: Key & { readonly kind: K },
    record: StoredRecord | undefined,
  ): Versioned<RecordValue<K>> | undefined {
    if (record === undefined) return undefined;
    const own = this.#own.take(record.key, record.value) as RecordValue<K> | undefined;
    const decoded =
      own === undefined ? decode<K>(key.kind, record.value) : ({ ok: true, value: own } as const);
    const reason = decoded.ok ? misplaced(key, decoded.value) : decoded.reason;
    if (decoded.ok && reason === undefined) {
      return { key: record.key, revision: record.revision, value: decoded.value };
    }
    this.corrupt.set(record.key, reason ?? 'is malformed');
    return undefined;
  }

  #setDesired(key: KeyOf<'desired'>, record: Versioned<DesiredLrp> | undefined, touched: Touches): void {
    touched.lrp(key.guid, -1);
    const before = this.desired.get(key.guid)?.value;
    this.#counts.desired(before, record?.value);
    if (record?.value.everyCell === true) this.everyCellLrps.add(key.guid);
    else this.everyCellLrps.delete(key.guid);
    this.autoscaleLrps[record?.value.autoscale === undefined ? 'delete' : 'add'](key.guid);
    this.watchedLrps[record?.value.watchImage === undefined ? 'delete' : 'add'](key.guid);
    if (record !== undefined && hasSecrets(record.value)) this.secretLrps.add(key.guid);
    else this.secretLrps.delete(key.guid);
    this.volumes.lrps.change(key.guid, before, record?.value);
    this.lrpWatch.desired(key.guid, before, record?.value);
    setInOrder(this.desired, this.#order.desired, record?.value.guid ?? key.guid, record);
    touchAssignments(this, key.guid, touched);
  }

  /** LRPs that use the secret may need an update, or a reload signal from their cells. */
  #setSecret({ id }: KeyOf<'secret'>, text: string, record: Versioned<Secret> | undefined, touched: Touches) {
    setOrDelete(this.secrets, text, record);
    for (const guid of touched.all ? [] : this.secretLrps) {
      if (usesOfOne(this.desired.get(guid)?.value ?? {}, id).length === 0) continue;
      touched.lrp(guid, -1);
      touchAssignments(this, guid, touched);
    }
  }

  #setDefinition(
    { guid, number }: KeyOf<'definition'>,
    record: Versioned<Definition> | undefined,
    touched: Touches,
  ): void {
    touched.lrp(guid, -1);
    const numbers = this.definitions.get(guid) ?? new Map<number, Versioned<Definition>>();
    this.volumes.lrps.change(guid, numbers.get(number)?.value, record?.value);
    setOrDelete(numbers, number, record);
    setOrDelete(this.definitions, guid, numbers.size === 0 ? undefined : numbers);
    touchAssignments(this, guid, touched);
  }

  #setActual(key: KeyOf<'actual'>, stored: string, read: Actual | undefined, touched: Touches): void {
    const { index, slot } = key;
    const indexes = this.actual.get(read?.value.guid ?? key.guid);
    const slots = indexes?.get(index);
    const before = slots?.[slot];
    const record = read && before ? sharingTexts(read, before) : read;
    const text = before?.key ?? stored;
    const guid = record?.value.guid ?? key.guid;
    touched.lrp(guid, index);
    if (before !== undefined) {
      const cellId = claimant(before.value);
      if (cellId !== undefined) touched.assignment(cellId, text);
      if (!isSameClaim(before.value, record?.value)) this.#claims.removeActual(text, before.value);
    }

    if (record !== undefined) {
      const cellId = claimant(record.value);
      if (cellId !== undefined) touched.assignment(cellId, text);
      this.#claims.addActual(text, { guid, index, slot, record }, record.value);
    }

    this.#counts.actual(text, slot, before?.value, record?.value);
    const isOnly = slot === 'ordinary' && (slots?.suspect ?? slots?.evacuating) === undefined;
    const next = isOnly ? { ordinary: record } : { ...slots, [slot]: record };
    this.lrpWatch.index(guid, this.desired, slots, next);
    const after = withIndex(indexes, index, next);
    if (after !== indexes) setInOrder(this.actual, this.#order.actual, guid, after);
  }

  #setTask(key: KeyOf<'task'>, record: Versioned<Task> | undefined, touched: Touches): void {
    touched.tasks.add(key.guid);
    const before = this.tasks.get(key.guid);
    if (before !== undefined) this.#claims.removeTask(key.guid, before.value);
    if (record !== undefined) this.#claims.addTask(key.guid, record.value);
    for (const task of [before, record]) {
      const cellId = task && (taskHolder(task.value) ?? logKeeper(task.value));
      if (cellId !== undefined) touched.assignment(cellId, taskKey(key.guid));
    }

    this.volumes.tasks.change(key.guid, before?.value, record?.value);
    this.#counts.task(taskKey(key.guid), before?.value, record?.value);
    setInOrder(this.tasks, this.#order.tasks, key.guid, record);
  }

  #setEvent(key: KeyOf<'event'>, record: Versioned<ClusterEvent> | undefined, touched: Touches): void {
    if (record === undefined) return this.#eventLog.delete(key.id);
    if (this.#eventLog.put(key.id, record.value)) touched.events.push(key.id);
  }
}

/** Reuses the old record's strings where they are equal. Maps already hold those, so lookups are faster. */
function sharingTexts({ revision, value }: Actual, { key, value: old }: Actual): Actual {
  const fresh: { -readonly [Name in keyof typeof value]: (typeof value)[Name] } = value;
  fresh.guid = old.guid;
  if (old.cellId !== undefined && value.cellId === old.cellId) fresh.cellId = old.cellId;
  if (old.instanceGuid !== undefined && value.instanceGuid === old.instanceGuid)
    fresh.instanceGuid = old.instanceGuid;
  return { key, revision, value };
}
