/**
 * Sends the list of services to cells: first all of it, then what changes. The text of a difference is made once for all
 * cells. Each cell reads at its own pace. One that is too slow gets the whole list again, so no queue grows.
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

/** So much of what changed last is kept for cells that have not read it yet. */
const keptChars = 1_000_000;
const retryMs = 1_000;

/** The whole list at some moment. The differences from `next` on complete it. */
interface Whole {
  readonly texts: readonly string[];
  readonly next: number;
  readonly chars: number;
  /** How much had been sent before. */
  readonly after: number;
}

export interface FeedOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** How long changes gather before the next difference. */
  readonly gatherMs: () => number;
  /** The list has a new revision, or equals a later state of the store. */
  readonly onChange: () => void;
}

export class ServiceFeed {
  readonly #options: FeedOptions;
  readonly #catalogue = new ServiceCatalogue();
  /** Which neighbours do not answer, by the cell that says so. */
  readonly #said = new Map<CellId, ReadonlySet<CellId>>();
  /** It begins with the first cell that asks. Until then it costs nothing. */
  #isOn = false;
  #isPumping = false;
  #isDirty = false;
  #touched = new Map<ProcessGuid, ReadonlySet<number>>();
  /** The newest state of the store that was heard of. */
  #seen = 0;
  /** The last state before the oldest change that is in no message yet, while it gathers and while it is written. */
  #gathersAfter: number | undefined;
  #writesAfter: number | undefined;
  #head: ListHead | undefined;
  /** The newest messages, and the number of the first one. */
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

  /** The newest revision of the store that the last message equals, because later ones concern no service. */
  get follows(): number {
    return this.#writesAfter ?? this.#gathersAfter ?? this.#options.replica.state.revision;
  }

  /** The cells whose hosts do not answer their neighbours. */
  get silent(): ReadonlySet<CellId> {
    return this.#catalogue.silent;
  }

  /** For each host that some do not reach: those that get no answer. Undefined: all hosts avoid it. */
  get unreached(): ReadonlyMap<CellId, readonly CellId[] | undefined> {
    const all = new Map<CellId, CellId[] | undefined>();
    for (const [asker, cells] of this.#said)
      for (const cell of cells) all.set(cell, [...(all.get(cell) ?? []), asker]);
    for (const cell of this.silent) all.set(cell, undefined);
    return all;
  }

  /** The store has changed. Most LRPs have no ports, and cost two look-ups. */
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

  /** @param silent the neighbours that do not answer this cell. Undefined: it says nothing any more */
  accuse(cellId: CellId, silent: readonly CellId[] | undefined): void {
    const before = this.#said.get(cellId);
    if (silent === undefined) this.#said.delete(cellId);
    else this.#said.set(cellId, new Set(silent));
    const isSame = before !== undefined && silent !== undefined && [...before].join() === silent.join();
    // Where nobody accuses, it does not matter who speaks.
    if (!isSame && [...this.#said.values(), before].some((some) => (some?.size ?? 0) > 0)) this.#wake();
  }

  /** Sends the list until the signal aborts. Throws when the cell takes no messages. */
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

  /** The first change goes out at once. Those that come soon after it gather. */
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

  /** The catalogue may know changes that no message has. So every cell gets the whole list. */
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

  /** Many cells ask at once when a server starts. They get the same one, unless too much has changed since. */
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
    // What changes meanwhile may be in it already. It also comes as a difference, which does no harm.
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
