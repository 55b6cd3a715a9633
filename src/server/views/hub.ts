/**
 * All open views of one server. Views with the same query share one sorted list. The lists are updated in short steps,
 * so 250,000 rows never block the server.
 */

import { RE2JS } from 're2js';
import type { ViewKind } from '../../api/views/view-shapes.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf, SkepError, unreachable } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { Replica } from '../../store/replica.ts';
import { type Changes, LiveMetrics, type Measurable } from '../live-metrics.ts';
import { cellsSource } from './cells.ts';
import { parseFilter } from './core/view-filter.ts';
import { eventsSource } from './events.ts';
import type { SourceContext } from './health.ts';
import { instancesSource } from './instances.ts';
import { LrpCounter } from './lrp-counts.ts';
import { lrpsSource } from './lrps.ts';
import type { Order } from './order.ts';
import { Population } from './population.ts';
import { routesSource } from './routes.ts';
import { servicesSource } from './services.ts';
import type { ViewSource } from './source.ts';
import { tasksSource } from './tasks.ts';
import type { Lease } from './window.ts';
import { type CheckedQuery, orderSpecOf } from './window.ts';

/** Each list needs its own source, because some sources remember what they reported. */
export function createSource(kind: ViewKind, context: SourceContext): ViewSource {
  switch (kind) {
    case 'cells':
      return cellsSource(context);
    case 'lrps':
      return lrpsSource(context);
    case 'instances':
      return instancesSource(context);
    case 'tasks':
      return tasksSource(context);
    case 'routes':
      return routesSource(context.counter);
    case 'services':
      return servicesSource(context);
    case 'events':
      return eventsSource();
    default:
      return unreachable(kind);
  }
}

// User-supplied regular expressions run on RE2, which takes linear time, so none can block the server.

const sourceMaxChars = 300;
/** The largest compiled expression. Together with the length of a row, it limits the time of one match. */
const programMax = 300;

/** Case-insensitive and unanchored. Throws `InvalidRequest` if the expression is invalid or too large. */
export function compileRegex(source: string): (text: string) => boolean {
  if (source.length > sourceMaxChars) {
    throw tooLarge(
      `the regular expression has ${source.length} characters, but the maximum is ${sourceMaxChars}`,
    );
  }
  const program = compile(source);
  if (program.programSize() > programMax) {
    throw tooLarge('the regular expression is too large: use smaller repeat counts');
  }
  return (text) => program.test(text);
}

const tooLarge = (message: string): SkepError => new SkepError('InvalidRequest', message);

function compile(source: string): RE2JS {
  try {
    return RE2JS.compile(source, RE2JS.CASE_INSENSITIVE);
  } catch (error) {
    // Strip the prefix and the quoted expression, which includes the `(?i)` flag that Skep added.
    const reason = messageOf(error)
      .replace(/^error parsing regexp: /, '')
      .replace(/: `[^`]*`$/s, '');
    throw new SkepError('InvalidRequest', `invalid regular expression: ${reason}`, { cause: error });
  }
}

/** How long to work before yielding to the event loop. */
const sliceMs = 8;
const pauseMs = 1;
/** How long to cache a list after its last view closes, since users often return to it. */
const lingerMs = 30_000;
/** How often filters by age run again. */
const agePassMs = 10_000;
/** How often views are notified of changed metrics. */
const metricsMs = 2_000;
/** How often rows with changed metrics are re-sorted. */
const sortAgainMs = 4_000;
/**
 * All rows are also re-evaluated periodically, because metrics expire and starts become overdue without an event. This
 * rate spaces out the passes for long lists.
 */
const sortedRowsPerMs = 4;
/** Limits on the number of lists and their total rows. 3,000,000 rows use about 350 MB. */
const ordersMax = 64;
const rowsMax = 3_000_000;

/** How many views can be open. A terminal has up to five, and each may cost a millisecond ten times a second. */
const viewsMax = 256;

/** A cached list with current or recent views. */
interface Held {
  readonly name: string;
  readonly population: Population;
  readonly order: Order;
  readonly listeners: Set<() => void>;
  linger?: Timer;
  refresh?: Timer;
  /** Times of the last full re-sort and the last re-sort of rows with changed metrics. */
  readonly sorted: { allAt: number; someAt: number };
}

interface ViewHubOptions {
  readonly replica: Replica;
  /** If omitted, views have no metrics. */
  readonly figures?: LiveMetrics | undefined;
  readonly dispatcher?: Pick<SourceContext, 'refusedHosts'>;
  readonly clock: Clock;
  readonly log: Log;
}

export class ViewHub {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #held = new Map<string, Held>();
  readonly #populations = new Map<string, Population>();
  readonly #counter = new LrpCounter();
  readonly #figures: LiveMetrics;
  readonly #sources: SourceContext;
  readonly #closed = new AbortController();
  #unsubscribe: (() => void) | undefined;
  #working = false;
  #views = 0;

  constructor({ replica, figures, dispatcher, clock, log }: ViewHubOptions) {
    this.#replica = replica;
    this.#figures = figures ?? new LiveMetrics(clock);
    this.#sources = {
      counter: this.#counter,
      figures: this.#figures,
      now: () => clock.now(),
      refusedHosts: () => dispatcher?.refusedHosts() ?? new Map(),
    };
    this.#clock = clock;
    this.#log = log;
  }

  /** The number of sorted lists in memory, for metrics and tests. */
  get openOrders(): number {
    return this.#held.size;
  }

  /** Reserves a slot for a view and returns a function that releases it. Throws `Busy` if none is free. */
  enter(): () => void {
    if (this.#views >= viewsMax) {
      throw new SkepError('Busy', `this server has reached its limit of ${viewsMax} open views`, {
        hint: 'close an unused Skep terminal UI session, or use another server: --server HOST:PORT',
      });
    }
    this.#views += 1;
    return () => {
      this.#views -= 1;
    };
  }

  /**
   * Returns the list for a query, which may still be building. Throws `InvalidRequest` for an invalid query, and `Busy`
   * at capacity.
   * @param onChange called when rows or counts change; must not throw
   */
  acquire(query: CheckedQuery, onChange: () => void): Lease {
    const name = nameOf(query);
    const known = this.#held.get(name);
    // Metric changes are not tracked while a list is idle, so force a full re-sort.
    if (known?.listeners.size === 0) known.sorted.allAt = Number.NEGATIVE_INFINITY;
    const held = known ?? this.#open(name, query);
    held.linger?.cancel();
    delete held.linger;
    // Wrap the callback, because two views may pass the same function.
    const listener = (): void => onChange();
    held.listeners.add(listener);
    return {
      population: held.population,
      order: held.order,
      release: () => {
        if (held.listeners.delete(listener) && held.listeners.size === 0) this.#idle(held);
      },
    };
  }

  /** Stops all work. */
  close(): void {
    this.#closed.abort(new SkepError('Cancelled', 'the server is shutting down'));
    for (const held of this.#held.values()) this.#drop(held);
  }

  #open(name: string, query: CheckedQuery): Held {
    const parsed = parseFilter(query.kind, query.filter, compileRegex);
    if (!parsed.ok) {
      const { message, hint } = parsed.refusal;
      throw new SkepError('InvalidRequest', message, { field: 'filter', hint });
    }
    const known = this.#populations.get(populationName(query));
    const source = known?.source ?? createSource(query.kind, this.#sources);
    const spec = orderSpecOf(query, source, parsed.filter);
    const { state } = this.#replica;
    this.#makeRoom(known?.size ?? source.estimate(state, query.scope));
    this.#unsubscribe ??= this.#follow();
    const population = known ?? new Population(query.kind, query.scope, source, state);
    this.#populations.set(populationName(query), population);
    const order = population.addOrder(spec);
    const now = this.#clock.monotonic();
    const held: Held = { name, population, order, listeners: new Set(), sorted: { allAt: now, someAt: now } };
    this.#held.set(name, held);
    if (spec.filter.usesTime || source.measured !== undefined) this.#refreshLater(held);
    // Run one slice now, so short lists are ready immediately.
    this.#slice([population]);
    this.#work();
    return held;
  }

  #follow(): () => void {
    const unsubscribe = this.#replica.subscribe((touched) => this.#touch(touched));
    this.#figures.follow((cellId, changes) => this.#noteFigures(cellId, changes));
    return () => {
      unsubscribe();
      this.#figures.follow(undefined);
    };
  }

  /** Evicts unused lists to free capacity. Throws `Busy` if that is not enough. */
  #makeRoom(rows: number): void {
    const isFull = (): boolean => this.#held.size >= ordersMax || this.#rows() + rows > rowsMax;
    for (const held of this.#held.values()) {
      if (!isFull()) return;
      if (held.listeners.size === 0) this.#drop(held);
    }
    if (!isFull()) return;
    const message = `this server is at capacity: other clients have ${this.#held.size} sorted views (${this.#rows()} rows) open`;
    throw new SkepError('Busy', message, {
      hint: 'clear the filter or sort order, close other views, or use another server: --server',
    });
  }

  #rows(): number {
    let rows = 0;
    for (const { order } of this.#held.values()) rows += order.size;
    for (const { size } of this.#populations.values()) rows += size;
    return rows;
  }

  #idle(held: Held): void {
    // Drops a partly built list immediately, since it is not worth keeping.
    if (held.population.progress(held.order) !== undefined) return this.#drop(held);
    held.linger = this.#clock.after(lingerMs, () => this.#drop(held));
  }

  #drop(held: Held): void {
    held.linger?.cancel();
    held.refresh?.cancel();
    if (!this.#held.delete(held.name)) return;
    const { population } = held;
    population.removeOrder(held.order);
    if (population.orders.size === 0) this.#populations.delete(populationName(population));
    if (this.#populations.size > 0) return;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#counter.forget();
  }

  /** Some rows change without a change of the state: they get older, and cells report new metrics. */
  #refreshLater(held: Held): void {
    held.refresh = this.#clock.after(metricsMs, () => {
      if (held.listeners.size > 0) this.#refresh(held);
      this.#refreshLater(held);
    });
  }

  #refresh({ population, order, listeners, sorted }: Held): void {
    const now = this.#clock.monotonic();
    if (population.poll()) this.#work();
    const allMs = order.spec.filter.usesTime ? agePassMs : Math.max(agePassMs, order.size / sortedRowsPerMs);
    const isLive = order.spec.filter.usesTime || order.usedFigures !== undefined;
    if (isLive && now >= sorted.allAt + allMs) {
      sorted.allAt = now;
      population.refill(order);
      this.#work();
    } else if (
      order.usedFigures !== undefined &&
      now >= sorted.someAt + sortAgainMs &&
      population.sortAgain()
    ) {
      sorted.someAt = now;
      this.#work();
    } else if (population.source.measured !== undefined && !this.#figures.isEmpty) {
      for (const listener of listeners) listener();
    }
  }

  #noteFigures(cellId: CellId, changes: Changes): void {
    for (const { population, order, listeners } of this.#held.values()) {
      const kind = listeners.size === 0 ? undefined : order.usedFigures;
      if (kind !== undefined) population.noteFigures(cellId, changes(kind));
    }
  }

  /** Requests faster sampling for the containers in these visible rows. */
  lookCloser({ population }: Lease, keys: Iterable<string>): void {
    const { source } = population;
    if (source.measured === undefined || this.#figures.isEmpty) return;
    this.#figures.lookCloser(measuredIn(source, this.#replica.state, keys));
  }

  #touch(touched: Touched): void {
    this.#counter.touch(touched, this.#replica.state);
    for (const population of this.#populations.values()) {
      if (touched.all) population.reset();
      else population.touch(touched);
    }
    this.#work();
  }

  /** Processes pending work in short slices. Only one such loop runs at a time. */
  #work(): void {
    if (this.#working || this.#closed.signal.aborted) return;
    this.#working = true;
    this.#workOn().catch((error: unknown) => {
      this.#working = false;
      if (!this.#closed.signal.aborted) this.#log.error('api.view_failed', { reason: messageOf(error) });
    });
  }

  async #workOn(): Promise<void> {
    for (;;) {
      await this.#clock.sleep(pauseMs, this.#closed.signal);
      const busy = [...this.#populations.values()].filter(({ hasWork }) => hasWork);
      const changed = busy.filter(({ hasNews }) => hasNews);
      this.#slice(busy);
      // This must come before the listeners, because they may cause new work.
      const isDone = !busy.some(({ hasWork }) => hasWork);
      if (isDone) this.#working = false;
      for (const { population, listeners } of this.#held.values()) {
        // During a re-sort, views keep the old order until it finishes.
        const isSorted = busy.includes(population) && !population.hasWork;
        if (isSorted || changed.includes(population)) for (const listener of listeners) listener();
      }
      if (isDone) return;
    }
  }

  /** Processes the lists round-robin, one row at a time, for one time slice. */
  #slice(populations: readonly Population[]): void {
    const now = this.#clock.now();
    const until = this.#clock.monotonic() + sliceMs;
    let left = populations.filter(({ hasWork }) => hasWork);
    // Checks the time after every step, because a very slow filter can take milliseconds per row.
    while (left.length > 0 && this.#clock.monotonic() < until) {
      for (const population of left) population.step(now);
      if (left.some(({ hasWork }) => !hasWork)) left = left.filter(({ hasWork }) => hasWork);
    }
  }
}

function* measuredIn(source: ViewSource, state: ClusterState, keys: Iterable<string>): Generator<Measurable> {
  for (const key of keys) yield* source.measured?.(state, key) ?? [];
}

function populationName({ kind, scope }: { readonly kind: ViewKind; readonly scope: object }): string {
  return JSON.stringify([kind, ...Object.entries(scope).sort(([a], [b]) => (a < b ? -1 : 1))]);
}

function nameOf(query: CheckedQuery): string {
  const { filter, faults, sort } = query;
  return JSON.stringify([populationName(query), filter.trim(), faults, sort?.column, sort?.descending]);
}
