/** `skep top --all`: the busiest instances and tasks in the cluster, sorted by the server using the cells' metrics. */
import type { RouteOutput } from '../../api/endpoints.ts';
import type { ViewQuery, ViewRow } from '../../api/views/view-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatMb } from '../../base/core/text.ts';
import { retried } from '../../client/retry.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type Column, renderTable } from '../core/table.ts';
import { type Cli, printListing } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import { redrawer } from '../terminal/redraw.ts';
import type { TopOrder } from './top-rows.ts';

/** Only the top rows are of interest. */
const rowsMax = 100;
const kinds = ['instances', 'tasks'] as const;
type Kind = (typeof kinds)[number];

interface Row {
  readonly name: string;
  readonly cellId: string;
  readonly cpuPercent: number;
  readonly memoryMb: number;
  /** Null if there is no limit. */
  readonly memoryLimitPercent: number | null;
}

const right = 'right' as const;
const columns: readonly Column<Row>[] = [
  { title: 'INSTANCE', cell: ({ name }) => name },
  { title: 'CELL', cell: ({ cellId }) => cellId },
  { title: 'CPU%', align: right, cell: ({ cpuPercent }) => String(cpuPercent) },
  { title: 'MEM', align: right, cell: ({ memoryMb }) => formatMb(memoryMb) },
  {
    title: 'MEM%',
    align: right,
    cell: ({ memoryLimitPercent: share }) => (share === null ? '' : String(share)),
  },
];

/** @param isLive keep refreshing until Ctrl-C */
export async function topOfAll(cli: Cli, order: TopOrder, isLive: boolean): Promise<number> {
  const column = columnOf(order);
  const found = new Map<Kind, readonly ViewRow[]>();
  const rows = (): Row[] =>
    kinds
      .flatMap((kind) => found.get(kind) ?? [])
      .flatMap(rowOf)
      .sort((a, b) => b[column] - a[column])
      .slice(0, rowsMax);
  if (isLive) await follow(cli, column, found, rows);
  else {
    await Promise.all(kinds.map(async (kind) => found.set(kind, (await ask(cli, kind, column)).rows)));
    const none = 'No CPU or memory metrics yet. Hosts report them every 15 seconds.';
    await printListing(cli, { columns, rows: rows(), nameOf: ({ name }) => name, none });
  }
  return exitCodes.done;
}

async function follow(
  cli: Cli,
  column: SortColumn,
  found: Map<Kind, readonly ViewRow[]>,
  rows: () => Row[],
): Promise<void> {
  const { client, io, flags, signal } = cli;
  const draw = redrawer(io.stdout);
  const followOne = async (kind: Kind): Promise<void> => {
    const open = async function* () {
      yield* (await client.view(queryOf(kind, column), { signal })).messages;
    };
    for await (const message of retried(retryOptionsOf(cli), open)) {
      if (message.type !== 'rows') continue;
      found.set(
        kind,
        message.rows.filter((row) => typeof row !== 'string'),
      );
      const options = { headers: flags.headers, wide: false, maxWidth: io.stdout.columns };
      draw(renderTable(columns, rows(), options));
    }
  };
  await Promise.all(kinds.map(followOne));
}

type SortColumn = 'cpuPercent' | 'memoryMb';

function columnOf(order: TopOrder): SortColumn {
  if (order === 'cpu') return 'cpuPercent';
  if (order === 'memory') return 'memoryMb';
  throw new SkepError('InvalidRequest', `--sort ${order}: with --all, you can only sort by cpu or memory`, {
    field: '--sort',
    hint: `specify a service: skep top NAME --sort ${order}`,
  });
}

function queryOf(kind: Kind, column: SortColumn): ViewQuery {
  const sort = { column: column === 'cpuPercent' ? 'cpu' : 'memoryUsedMb', descending: true };
  return { kind, sort, window: { start: 0, count: rowsMax } };
}

function ask(cli: Cli, kind: Kind, column: SortColumn): Promise<RouteOutput<'view'>> {
  const q = JSON.stringify(queryOf(kind, column));
  return cli.client.call('view', { query: { q } }, { signal: cli.signal });
}

/** Returns an empty list if the row has no metrics. */
function rowOf({ key, values }: ViewRow): Row[] {
  const { cell, cpu, memoryUsedMb: memoryMb, memoryLimitPercent } = values;
  if (typeof cpu !== 'number' || typeof memoryMb !== 'number') return [];
  const share = typeof memoryLimitPercent === 'number' ? memoryLimitPercent : null;
  return [{ name: key, cellId: String(cell), cpuPercent: cpu, memoryMb, memoryLimitPercent: share }];
}
