/** Builds a view's response: the rows in the window, the totals and the anchor row's position. */

import type { z } from 'zod';
import { stateSeverity, type ViewColumn, viewColumns } from '../../api/views/view-columns.ts';
import type { ViewKind, ViewMessage, ViewRow, viewQuerySchema } from '../../api/views/view-shapes.ts';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { Replica } from '../../store/replica.ts';
import type { ViewFilter } from './core/view-filter.ts';
import type { Order, OrderSpec } from './order.ts';
import { Population } from './population.ts';
import type { Scope, ViewSource } from './source.ts';

/** One view's use of a list, until it is released. */
export interface Lease {
  readonly population: Population;
  readonly order: Order;
  /** Idempotent. */
  release(): void;
}

/** A query with its defaults applied. */
export type CheckedQuery = z.output<typeof viewQuerySchema>;

/** Checks the parts of a query that depend on the kind of list. Throws `InvalidRequest`. */
export function orderSpecOf(query: CheckedQuery, source: ViewSource, filter: ViewFilter): OrderSpec {
  const { kind, faults, sort } = query;
  checkScope(kind, query.scope, source);
  if (faults && Object.keys(stateSeverity[kind]).length === 0) {
    throw new SkepError('InvalidRequest', `${kind} have no state, so they cannot be filtered by problems`, {
      field: 'faults',
    });
  }
  const column = columnOf(kind, sort?.column);
  return { kind, filter, faults, column, descending: sort?.descending ?? false };
}

function checkScope(kind: ViewKind, scope: Scope, { scopes }: ViewSource): void {
  for (const [name, value] of Object.entries(scope)) {
    if (value === undefined || scopes.some((each) => each === name)) continue;
    throw new SkepError('InvalidRequest', `${kind} cannot be filtered by ${name}`, {
      field: `scope.${name}`,
      hint: `${kind} can be filtered by ${scopes.join(', ')}`,
    });
  }
}

/** Finds a column by ID, defaulting to the first. */
function columnOf(kind: ViewKind, id: string | undefined): ViewColumn {
  const columns = viewColumns[kind];
  const found = id === undefined ? columns[0] : columns.find((column) => column.id === id);
  if (found !== undefined) return found;
  const ids = columns.map((column) => column.id);
  throw new SkepError('InvalidRequest', `${kind} have no column "${id}" to sort by`, {
    field: 'sort.column',
    hint: didYouMean(id ?? '', ids) ?? `columns: ${ids.join(', ')}`,
  });
}

export type RowsMessage = Omit<Extract<ViewMessage, { type: 'rows' }>, 'rows'> & {
  readonly rows: readonly ViewRow[];
};

/** Builds the message for a window of rows. Its cost depends only on the window's size. */
export function windowOf(lease: Lease, query: CheckedQuery, seq: number, replica: Replica): RowsMessage {
  const { order, population } = lease;
  const { anchor, window } = query;
  const anchorAt = anchor === undefined ? undefined : population.placeOf(order, anchor.key);
  const isCentred = anchor?.centre === true && anchorAt !== undefined && anchorAt >= 0;
  const wanted = isCentred ? anchorAt - Math.floor(window.count / 2) : window.start;
  const start = Math.max(0, Math.min(wanted, order.size - window.count));
  const rows = order.keys(start, window.count).flatMap((key): ViewRow[] => {
    const values = population.source.values(replica.state, key);
    // The row was just deleted, and the list has not caught up yet.
    return values === undefined ? [] : [{ key, values }];
  });
  return {
    type: 'rows',
    seq,
    revision: population.revision,
    stale: staleOf(replica),
    total: population.size,
    matched: order.size,
    counts: population.counts,
    start,
    ...(anchorAt === undefined ? {} : { anchorAt }),
    rows,
  };
}

export const staleOf = (replica: Replica): string =>
  replica.staleReason ?? 'this server has not loaded the cluster state yet';

// Lets one loop wait for a signal. A signal sent before the wait is not lost.

export class Bell {
  #hasRung = false;
  #answer: (() => void) | undefined;

  /** Ends the current wait, or the next one. */
  ring(): void {
    this.#hasRung = true;
    this.#answer?.();
  }

  /** Resolves when `ring` is called, or after `ms`. Only one caller may wait at a time. */
  async wait(clock: Clock, ms: number): Promise<void> {
    if (!this.#hasRung) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#answer = resolve;
      const timer = clock.after(ms, resolve);
      await promise;
      timer.cancel();
      this.#answer = undefined;
    }
    this.#hasRung = false;
  }
}
