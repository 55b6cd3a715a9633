/**
 * All rows of one kind before filtering, with their number by state, and the sorted lists of them. It works in small
 * steps, which hub.ts calls.
 */

import type { ViewKind } from '../../api/views/view-shapes.ts';
import { naturalKey } from '../../base/core/words.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import { Order, type OrderSpec, type Ref } from './order.ts';
import type { Scope, ViewSource } from './source.ts';

/** A list that is not complete yet, and the rows that are still missing. */
interface Filling {
  readonly refs: Iterator<Ref>;
  done: number;
  /** True if the list is complete and only being refiltered and re-sorted. */
  readonly isAgain: boolean;
}

export class Population {
  readonly kind: ViewKind;
  readonly scope: Scope;
  readonly source: ViewSource;
  /** All rows are at least as new as this revision of the store. */
  revision = 0;
  readonly #state: ClusterState;
  readonly #refs = new Map<string, Ref>();
  readonly #counts = new Map<string, number>();
  readonly #orders = new Set<Order>();
  readonly #dirty = new Set<string>();
  readonly #fillings = new Map<Order, Filling>();
  /** Rows whose metrics have changed since the lists were sorted. */
  readonly #measured = new Set<string>();
  #isSortingAgain = false;
  #scan: Iterator<string> | undefined;
  #scanned = 0;
  #expected = 0;

  constructor(kind: ViewKind, scope: Scope, source: ViewSource, state: ClusterState) {
    this.kind = kind;
    this.scope = scope;
    this.source = source;
    this.#state = state;
    this.reset();
  }

  get size(): number {
    return this.#refs.size;
  }

  get orders(): ReadonlySet<Order> {
    return this.#orders;
  }

  get hasWork(): boolean {
    return (
      this.#scan !== undefined || this.#dirty.size > 0 || this.#fillings.size > 0 || this.#isSortingAgain
    );
  }

  /** Whether there is pending work other than re-sorting a complete list. */
  get hasNews(): boolean {
    if (this.#scan !== undefined || this.#dirty.size > 0) return true;
    for (const { isAgain } of this.#fillings.values()) if (!isAgain) return true;
    return false;
  }

  /** The number of rows by state. Empty for a list without states. */
  get counts(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const [state, count] of this.#counts) if (state !== '' && count > 0) counts[state] = count;
    return counts;
  }

  /** Starts again, because the whole state was replaced. */
  reset(): void {
    this.#refs.clear();
    this.#counts.clear();
    this.#dirty.clear();
    this.#fillings.clear();
    this.#measured.clear();
    this.#isSortingAgain = false;
    for (const order of this.#orders) order.clear();
    this.#scan = this.source.keys(this.#state, this.scope)[Symbol.iterator]();
    this.#scanned = 0;
    this.#expected = this.source.estimate(this.#state, this.scope);
  }

  /** Notes which rows a change affects. */
  touch(touched: Touched): void {
    for (const key of this.source.touched(touched, this.#state, this.scope)) this.#dirty.add(key);
    if (!this.hasWork) this.revision = this.#state.revision;
  }

  /** Notes which rows have changed outside the store. False when there are none. */
  poll(): boolean {
    const keys = this.source.poll?.() ?? [];
    for (const key of keys) this.#dirty.add(key);
    return keys.length > 0;
  }

  /** Notes which rows show these containers. They move when the lists are sorted again. */
  noteFigures(cellId: CellId, containers: readonly string[]): void {
    const keys = this.source.showing?.(this.#state, cellId, containers) ?? [];
    for (const key of keys) if (this.#refs.has(key)) this.#measured.add(key);
  }

  /** Moves the rows whose metrics have changed. False when there are none. */
  sortAgain(): boolean {
    this.#isSortingAgain = this.#measured.size > 0;
    return this.#isSortingAgain;
  }

  addOrder(spec: OrderSpec): Order {
    const order = new Order(spec, this.source);
    this.#orders.add(order);
    if (this.#scan === undefined) this.#fill(order, false);
    return order;
  }

  /** Returns a row's position in a list, or -1 if it is absent. */
  placeOf(order: Order, key: string): number {
    return order.placeOf(this.#refs.get(key));
  }

  removeOrder(order: Order): void {
    this.#orders.delete(order);
    this.#fillings.delete(order);
  }

  /** Filters and sorts all rows again, because ages and metrics change without a change of the state. */
  refill(order: Order): void {
    if (this.progress(order) === undefined) this.#fill(order, true);
  }

  #fill(order: Order, isAgain: boolean): void {
    this.#fillings.set(order, { refs: this.#refs.values(), done: 0, isAgain });
  }

  /** Returns a new list's build progress, or undefined once it is complete. */
  progress(order: Order): { readonly done: number; readonly of: number } | undefined {
    if (this.#scan !== undefined) {
      return { done: this.#scanned, of: Math.max(this.#scanned, this.#expected) };
    }
    const filling = this.#fillings.get(order);
    if (filling === undefined || filling.isAgain) return undefined;
    return { done: filling.done, of: Math.max(filling.done, this.#refs.size) };
  }

  /** Does the next small step. Call it only when there is work. */
  step(now: number): void {
    const key = this.#dirty.size === 0 ? undefined : this.#dirty.values().next().value;
    if (key !== undefined) {
      this.#dirty.delete(key);
      this.#put(key, now);
    } else if (this.#scan !== undefined) this.#scanOne(this.#scan, now);
    else if (this.#isSortingAgain) this.#moveOne(now);
    else for (const [order, filling] of this.#fillings) this.#fillOne(order, filling, now);
    if (!this.hasWork) this.revision = this.#state.revision;
  }

  #moveOne(now: number): void {
    const key = this.#measured.values().next().value;
    if (key === undefined) {
      this.#isSortingAgain = false;
      return;
    }
    this.#measured.delete(key);
    this.#put(key, now);
  }

  #scanOne(scan: Iterator<string>, now: number): void {
    const next = scan.next();
    if (next.done === true) {
      this.#scan = undefined;
      return;
    }
    this.#scanned += 1;
    this.#put(next.value, now);
  }

  #fillOne(order: Order, filling: Filling, now: number): void {
    const next = filling.refs.next();
    if (next.done === true) {
      this.#fillings.delete(order);
      return;
    }
    filling.done += 1;
    order.put(next.value, this.#state, now);
  }

  #put(key: string, now: number): void {
    const state = this.source.stateOf(this.#state, key, this.scope);
    const before = this.#refs.get(key);
    if (before !== undefined) this.#count(before.state, -1);
    if (state === undefined) {
      if (before === undefined) return;
      this.#refs.delete(key);
      for (const order of this.#orders) order.remove(before);
      return;
    }
    this.#count(state, 1);
    const ref = before ?? { key, order: naturalKey(key), state };
    ref.state = state;
    if (before === undefined) this.#refs.set(key, ref);
    for (const order of this.#orders) order.put(ref, this.#state, now);
  }

  #count(state: string, by: number): void {
    this.#counts.set(state, (this.#counts.get(state) ?? 0) + by);
  }
}
