/**
 * Sends cells the full service list, then diffs. Each diff is serialized once for all cells, which read at their own
 * pace. A cell that falls too far behind gets the full list again, so no queue builds up.
 */
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { inSlices } from '../../base/slices.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import { addIndexes } from '../../store/core/touches.ts';
import type { Replica } from '../../store/replica.ts';
import { type ListHead, listTexts } from './core/list-parts.ts';
import { ServiceCatalogue } from './service-catalogue.ts';

/** Size of the buffer of recent diffs, for cells that have not read them yet. */
const keptChars = 1_000_000;
const retryMs = 1_000;

/** A snapshot of the full list. Diffs from `next` onwards bring it up to date. */
interface Whole {
  readonly texts: readonly string[];
  readonly next: number;
  readonly chars: number;
  /** Total characters sent before the snapshot. */
  readonly after: number;
}

export interface FeedOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** How long to batch changes before the next diff. */
  readonly gatherMs: () => number;
  /** Called when the list changes, or is found unchanged at a later store revision. */
  readonly onChange: () => void;
}

export class ServiceFeed {
  readonly #options: FeedOptions;
  readonly #catalogue = new ServiceCatalogue();
  /** Unreachable neighbours, keyed by the reporting cell. */
  readonly #said = new Map<CellId, ReadonlySet<CellId>>();
  /** The feed starts lazily, when the first cell subscribes. */
  #isOn = false;
  #isPumping = false;
  #isDirty = false;
  #touched = new Map<ProcessGuid, ReadonlySet<number>>();
  /** The latest store revision seen. */
  #seen = 0;
  /** The revision before the oldest unsent change, for the batch being collected and the batch being written. */
  #gathersAfter: number | undefined;
  #writesAfter: number | undefined;
  #head: ListHead | undefined;
  /** The most recent messages. `#first` is the sequence number of the oldest. */
  #texts: string[] = [];
  #first = 0;
  #chars = 0;
  #sentChars = 0;
  #whole: Promise<Whole> | undefined;
  readonly #readers = new Set<() => void>();

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** The revision of the last message. Undefined until the list has been made. */
  get head(): Pick<ListHead, 'revision' | 'epoch'> | undefined {
    return this.#head;
  }

  /** The latest store revision that the last message covers, including later changes that affect no service. */
  get follows(): number {
    return this.#writesAfter ?? this.#gathersAfter ?? this.#options.replica.state.revision;
  }

  /** The cells whose hosts are not responding to their neighbours. */
  get silent(): ReadonlySet<CellId> {
    return this.#catalogue.silent;
  }

  /** Unreachable hosts, each with the hosts that report it, or undefined if all hosts avoid it. */
  get unreached(): ReadonlyMap<CellId, readonly CellId[] | undefined> {
    const all = new Map<CellId, CellId[] | undefined>();
    for (const [asker, cells] of this.#said)
      for (const cell of cells) all.set(cell, [...(all.get(cell) ?? []), asker]);
    for (const cell of this.silent) all.set(cell, undefined);
    return all;
  }

  /** Handles a store change. Most LRPs have no ports and cost only two lookups. */
  hear({ all, lrps, cells, settings, revoked }: Touched, state: ClusterState): void {
    if (!this.#isOn) return;
    let isNews = all || settings || revoked || cells.size > 0;
    if (all) this.#touchAll(state);
    for (const [guid, indexes] of lrps) {
      if (!state.services.has(guid) && !this.#catalogue.has(guid)) continue;
      addIndexes(this.#touched, guid, indexes);
      isNews = true;
    }
    if (isNews) {
      this.#gathersAfter ??= this.#seen;
      this.#wake();
    }
    this.#seen = state.revision;
  }

  /** @param silent the neighbours that this cell cannot reach, or undefined if it has stopped reporting */
  accuse(cellId: CellId, silent: readonly CellId[] | undefined): void {
    const before = this.#said.get(cellId);
    if (silent === undefined) this.#said.delete(cellId);
    else this.#said.set(cellId, new Set(silent));
    const isSame = before !== undefined && silent !== undefined && [...before].join() === silent.join();
    // If no cell reports an unreachable neighbour, the set of reporters does not matter.
    if (!isSame && [...this.#said.values(), before].some((some) => (some?.size ?? 0) > 0)) this.#wake();
  }

  /** Sends the list until the signal aborts. Throws if a send fails. */
  async follow(send: (text: string) => Promise<void>, signal: AbortSignal): Promise<void> {
    this.#start();
    let wake = (): void => undefined;
    const reader = (): void => wake();
    this.#readers.add(reader);
    signal.addEventListener('abort', reader, { once: true });
    let next = -1;
    try {
      while (!signal.aborted) {
        const text = this.#texts[next - this.#first];
        if (next < this.#first && this.#head !== undefined) {
          const whole = await this.#wholeList();
          for (const part of whole.texts) await send(part);
          next = whole.next;
        } else if (text !== undefined) {
          await send(text);
          next += 1;
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      this.#readers.delete(reader);
    }
  }

  #start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    const { state } = this.#options.replica;
    this.#seen = state.revision;
    this.#touchAll(state);
    this.#wake();
  }

  #touchAll(state: ClusterState): void {
    const everything = new Set([-1]);
    for (const guids of [state.services.keys(), this.#catalogue.guids]) {
      for (const guid of guids) this.#touched.set(guid, everything);
    }
  }

  #wake(): void {
    this.#isDirty = true;
    if (this.#isOn && !this.#isPumping) void this.#pump();
  }

  /** Sends the first change immediately and batches those that follow. */
  async #pump(): Promise<void> {
    const { clock, log, signal, gatherMs } = this.#options;
    this.#isPumping = true;
    while (this.#isDirty && !signal.aborted) {
      this.#isDirty = false;
      let pauseMs = gatherMs();
      try {
        await this.#sendDifference();
      } catch (error) {
        if (signal.aborted) break;
        log.error('services.list_failed', { reason: messageOf(error) });
        this.#beginAgain();
        pauseMs = retryMs;
      }
      await clock.sleep(pauseMs, signal).catch(() => undefined);
    }
    this.#isPumping = false;
  }

  /** After a failure, the catalogue may hold changes that were never sent, so every cell gets the full list. */
  #beginAgain(): void {
    this.#touchAll(this.#options.replica.state);
    this.#isDirty = true;
    this.#gathersAfter = this.#writesAfter ?? this.#gathersAfter;
    this.#writesAfter = undefined;
    this.#first += this.#texts.length + 1;
    this.#texts = [];
    this.#chars = 0;
    this.#whole = undefined;
  }

  async #sendDifference(): Promise<void> {
    const { replica, clock, signal, onChange } = this.#options;
    const { state } = replica;
    const touched = this.#touched;
    this.#touched = new Map();
    this.#writesAfter = this.#gathersAfter;
    this.#gathersAfter = undefined;
    const before = this.#head;
    const head = headOf(state);
    const services = await inSlices(this.#catalogue.update(state, touched), clock, signal);
    const difference = { ...services, ...this.#catalogue.updateCells(state, this.#said) };
    const isSame =
      Object.values(difference).every((some) => some.length === 0) &&
      before?.range === head.range &&
      before.epoch === head.epoch;
    if (!isSame) {
      const texts = before === undefined ? [] : await inSlices(listTexts(head, difference), clock, signal);
      this.#head = head;
      this.#append(texts);
    }
    this.#writesAfter = undefined;
    onChange();
  }

  #append(texts: readonly string[]): void {
    for (const text of texts) {
      this.#texts.push(text);
      this.#chars += text.length;
      this.#sentChars += text.length;
    }
    let old = 0;
    for (; this.#chars > keptChars && old < this.#texts.length; old += 1) {
      this.#chars -= this.#texts[old]?.length ?? 0;
    }
    this.#texts.splice(0, old);
    this.#first += old;
    for (const wake of this.#readers) wake();
  }

  /** Many cells subscribe at once when a server starts. They share one snapshot, unless too much has changed since. */
  async #wholeList(): Promise<Whole> {
    const before = this.#whole;
    const known = await before;
    const isFresh =
      known !== undefined && known.next >= this.#first && this.#sentChars - known.after <= known.chars;
    if (isFresh) return known;
    if (this.#whole === before) this.#whole = this.#makeWhole();
    try {
      return (await this.#whole) ?? (await this.#makeWhole());
    } catch (error) {
      this.#whole = undefined;
      throw error;
    }
  }

  async #makeWhole(): Promise<Whole> {
    const { replica, clock, signal } = this.#options;
    const [next, after] = [this.#first + this.#texts.length, this.#sentChars];
    const head = { ...(this.#head ?? headOf(replica.state)), full: true };
    // Concurrent changes may appear in both the snapshot and a diff, which is harmless.
    const services = await inSlices(this.#catalogue.services(), clock, signal);
    const cells = [...this.#catalogue.cells.values()];
    const all = { services, cells, changes: [], gone: [], goneCells: [] };
    const texts = await inSlices(listTexts(head, all), clock, signal);
    return { texts, next, after, chars: texts.reduce((sum, { length }) => sum + length, 0) };
  }
}

function headOf({ revision, restored, settings }: ClusterState): ListHead {
  const { serviceRange } = settings?.value ?? defaultBrainSettings;
  const epoch = restored === undefined ? {} : { epoch: restored.value.at };
  return { revision, ...epoch, range: serviceRange, full: false };
}
