/** One sorted and filtered list. It holds only keys and the values for sorting. Views with the same query share it. */

import type { ViewColumn } from '../../api/views/view-columns.ts';
import { metricColumns, stateSeverity, usedColumns } from '../../api/views/view-columns.ts';
import type { Scalar, ViewKind } from '../../api/views/view-shapes.ts';
import { naturalKey } from '../../base/core/words.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { MetricsSubject } from '../live-metrics.ts';
import type { ViewFilter } from './core/view-filter.ts';
import { type Compare, OrderList } from './order-list.ts';
import type { ViewSource } from './source.ts';

/** A reference to an existing row. */
export interface Ref {
  readonly key: string;
  /** The key for sorting. */
  readonly order: string;
  state: string;
}

/** Size of the text sort key cache. */
const sortTextsMax = 5_000;

type SortValue = string | number | null;
/** A row in the list. Without a sort column this is the same object as the `Ref`. */
type Entry = Pick<Ref, 'key' | 'order'> & { readonly value?: SortValue };

export interface OrderSpec {
  readonly kind: ViewKind;
  readonly filter: ViewFilter;
  readonly faults: boolean;
  readonly column: ViewColumn;
  readonly descending: boolean;
}

export class Order {
  readonly spec: OrderSpec;
  readonly #source: ViewSource;
  readonly #list: OrderList<Entry>;
  readonly #byKey: boolean;
  /**
   * The entry of each row. If the list has no filter and is sorted by key, every row is its own entry. Then this is
   * undefined, which saves a map of 250,000 entries.
   */
  readonly #members: Map<string, Entry> | undefined;

  /** Many rows have the same state, cell or image, so the sort key of each text is made only once. */
  readonly #sortTexts = new Map<string, string>();

  constructor(spec: OrderSpec, source: ViewSource) {
    this.spec = spec;
    this.#source = source;
    this.#byKey = source.keyColumn === spec.column.id;
    this.#members = this.#byKey && spec.filter.isEmpty && !spec.faults ? undefined : new Map();
    this.#list = new OrderList(this.#byKey ? byKey(spec.descending) : byValue(spec.descending));
  }

  get size(): number {
    return this.#list.size;
  }

  /** The metrics that affect this list's filter or sort order, if any. */
  get usedFigures(): MetricsSubject | undefined {
    const { filter, column } = this.spec;
    if (filter.usesFigures) return 'any';
    if (!metricColumns.has(column.id)) return undefined;
    if (column.id === 'cpu') return 'cpu';
    return usedColumns.has(column.id) ? 'memory' : 'health';
  }

  clear(): void {
    this.#list.clear();
    this.#members?.clear();
    this.#sortTexts.clear();
  }

  /** Inserts or repositions the row, or removes it if it does not match the filter. */
  put(ref: Ref, state: ClusterState, now: number): void {
    if (this.#members === undefined) {
      this.#list.add(ref);
      return;
    }
    const before = this.#members.get(ref.key);
    const entry = this.#entryOf(ref, state, now);
    if (entry === undefined) return this.remove(ref);
    if (before !== undefined) {
      if (before === entry || (!this.#byKey && before.value === entry.value)) return;
      this.#list.remove(before);
    }
    this.#members.set(ref.key, entry);
    this.#list.add(entry);
  }

  remove(ref: Ref): void {
    const before = this.#members === undefined ? ref : this.#members.get(ref.key);
    if (before === undefined) return;
    this.#members?.delete(ref.key);
    this.#list.remove(before);
  }

  /**
   * Returns -1 if the row is not in the list.
   * @param ref undefined if the row does not exist
   */
  placeOf(ref: Ref | undefined): number {
    if (ref === undefined) return -1;
    const entry = this.#members === undefined ? ref : this.#members.get(ref.key);
    return entry === undefined ? -1 : this.#list.placeOf(entry);
  }

  keys(start: number, count: number): string[] {
    return this.#list.slice(start, count).map(({ key }) => key);
  }

  /** Returns the row's entry, or undefined if the filter excludes it. */
  #entryOf(ref: Ref, state: ClusterState, now: number): Entry | undefined {
    const { kind, filter, faults, column } = this.spec;
    if (faults && !isFault(kind, ref.state)) return undefined;
    if (filter.isEmpty && this.#byKey) return ref;
    const source = this.#source;
    if (filter.isEmpty && column.format === 'health' && source.healthOf !== undefined) {
      // Fast path for the first list that users see: avoid computing whole rows.
      const health = source.healthOf(state, ref.key);
      return health && this.#entry(ref, health);
    }
    if (filter.isEmpty && usedColumns.has(column.id) && source.used !== undefined) {
      return this.#entry(ref, source.used(state, ref.key)[column.id] ?? null);
    }
    const values = source.values(state, ref.key);
    if (values === undefined) return undefined;
    const row = {
      values,
      get labels() {
        return source.labels(state, ref.key);
      },
    };
    if (!filter.isEmpty && !filter.matches(row, now)) return undefined;
    return this.#byKey ? ref : this.#entry(ref, values[column.id] ?? null);
  }

  #entry({ key, order }: Ref, value: Scalar): Entry {
    return { key, order, value: this.#sortValue(this.spec.column, value) };
  }

  /** Ages are timestamps, negated so that the youngest row sorts first. */
  #sortValue({ format }: ViewColumn, value: Scalar): SortValue {
    if (format === 'health') return value === 'bad' ? 0 : value === 'warn' ? 1 : 2;
    if (value === null || value === '') return null;
    if (typeof value === 'string') return this.#sortText(value);
    if (typeof value === 'boolean') return value ? 1 : 0;
    return format === 'age' ? -value : value;
  }

  #sortText(value: string): string {
    const known = this.#sortTexts.get(value);
    if (known !== undefined) return known;
    if (this.#sortTexts.size >= sortTextsMax) this.#sortTexts.clear();
    const text = naturalKey(value);
    this.#sortTexts.set(value, text);
    return text;
  }
}

function isFault(kind: ViewKind, state: string): boolean {
  const severity = stateSeverity[kind][state];
  return severity === 'warn' || severity === 'bad';
}

const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
const compareKeys: Compare<Entry> = (a, b) => compareText(a.order, b.order) || compareText(a.key, b.key);

const byKey = (descending: boolean): Compare<Entry> =>
  descending ? (a, b) => compareKeys(b, a) : compareKeys;

/** Rows without a value always come last. Rows with equal values are sorted by key. */
function byValue(descending: boolean): Compare<Entry> {
  const sign = descending ? -1 : 1;
  return (a, b) => {
    const left = a.value ?? null;
    const right = b.value ?? null;
    if (left === right) return compareKeys(a, b);
    if (left === null) return 1;
    if (right === null) return -1;
    return left < right ? -sign : sign;
  };
}
