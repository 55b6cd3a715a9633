/** `-w`: redraws a table on changes. Without a terminal, or with JSON Lines output, prints only the changed rows. */
import type { WatchQuery } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { watchRows } from '../../client/retry.ts';
import type { Column } from '../core/table.ts';
import { renderTable } from '../core/table.ts';
import type { Cli } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import { redrawer } from '../terminal/redraw.ts';
import type { RowMetrics } from './live-metrics.ts';

/** Changes within this time are drawn together. */
const redrawMs = 100;
/** Redraw interval for ages, which increase even when nothing changes. */
const ageMs = 1_000;

export interface LiveTable<T> {
  readonly columns: (now: number, rows: readonly T[]) => Column<T>[];
  readonly nameOf: (row: T) => string;
  /** A row filter. By default, all rows are shown. */
  readonly isShown?: (row: T) => boolean;
}

/** Runs until Ctrl-C. */
export async function liveTable<T>(cli: Cli, query: WatchQuery, table: LiveTable<T>): Promise<undefined> {
  if (cli.format === 'json' || cli.format === 'yaml') {
    throw new SkepError(
      'InvalidRequest',
      `-o ${cli.format}: continuous output cannot be formatted as ${cli.format.toUpperCase()}`,
      {
        hint: 'remove -w',
      },
    );
  }
  if (cli.io.stdout.isTTY === true && cli.format !== 'name') await redraw(cli, query, table);
  else await printChanges(cli, query, table);
}

async function redraw<T>(cli: Cli, query: WatchQuery, table: LiveTable<T>): Promise<void> {
  const { io, flags, format, signal } = cli;
  const drawLines = redrawer(io.stdout);
  let isDrawn = false;
  let rows: ReadonlyMap<string, T> = new Map();
  let isDue = false;
  const metrics = new Map<string, RowMetrics>();
  const draw = (): void => {
    isDue = false;
    const sorted = [...rows]
      .sort(([a], [b]) => compareKeys(a, b))
      .map(([key, row]): T => ({ ...row, usage: metrics.get(key) }));
    const options = { headers: flags.headers, wide: format === 'wide', maxWidth: io.stdout.columns };
    drawLines(renderTable(table.columns(io.clock.now(), sorted), sorted, options));
    isDrawn = true;
  };
  const soon = (ms: number): void => {
    if (isDue) return;
    isDue = true;
    io.clock.after(ms, () => {
      if (!signal.aborted) draw();
    });
  };
  let tick: ReturnType<typeof io.clock.after> | undefined;
  const age = (): void => {
    if (isDrawn) soon(0);
    tick = io.clock.after(ageMs, age);
  };
  age();
  // Imported lazily, because its dependencies would slow down plain lists.
  const { followMetrics: followFigures } = await import('./live-metrics.ts');
  const following = followFigures(cli, query, metrics, () => soon(redrawMs));
  try {
    for await (const next of watchRows<T>(retryOptionsOf(cli), query)) {
      rows = shown(next, table);
      soon(redrawMs);
    }
  } finally {
    tick?.cancel();
  }
  await following;
}

async function printChanges<T>(cli: Cli, query: WatchQuery, table: LiveTable<T>): Promise<void> {
  const { io, format, flags } = cli;
  const told = new Map<string, string>();
  let headers = flags.headers;
  for await (const all of watchRows<T>(retryOptionsOf(cli), query)) {
    const rows = shown(all, table);
    const fresh = [...rows].filter(([key, row]) => told.get(key) !== JSON.stringify(row));
    const gone = [...told.keys()].filter((key) => !rows.has(key));
    for (const key of gone) told.delete(key);
    for (const [key, row] of fresh) told.set(key, JSON.stringify(row));
    if (format === 'name') {
      for (const [, row] of fresh) cli.print(table.nameOf(row));
      continue;
    }
    const sorted = fresh.sort(([a], [b]) => compareKeys(a, b)).map(([, row]) => row);
    const options = { headers, wide: format === 'wide' };
    const columns = table.columns(io.clock.now(), [...rows.values()]).filter(({ isLive }) => isLive !== true);
    for (const line of renderTable(columns, sorted, options)) cli.print(line);
    for (const key of gone) cli.print(`${key} was removed`);
    headers = false;
  }
}

function shown<T>(rows: ReadonlyMap<string, T>, { isShown }: LiveTable<T>): ReadonlyMap<string, T> {
  return isShown === undefined ? rows : new Map([...rows].filter(([, row]) => isShown(row)));
}

/** Compares keys in natural order, so that `web/2` sorts before `web/10`. */
export function compareKeys(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}
