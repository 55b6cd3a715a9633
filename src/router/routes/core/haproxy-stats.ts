/** Parses the output of HAProxy's `show stat`. */

import { appendTo } from '../../../base/core/collections.ts';

export interface StatRow {
  /** The name of a server, or `BACKEND` or `FRONTEND` for the whole section. */
  readonly server: string;
  /** `ADDRESS:PORT` of a server. */
  readonly at: string;
  readonly isOn: boolean;
  readonly open: number;
  /** Requests since the process started, excluding denied ones. */
  readonly total: number;
  readonly errors: number;
  /** The rate over the last second. */
  readonly rate: number;
  readonly latencyMs: number;
}

/** HAProxy's statistics, by section name. */
export type Stats = ReadonlyMap<string, readonly StatRow[]>;

export function readStats(text: string): Stats {
  const all = new Map<string, StatRow[]>();
  let columns = new Map<string, number>();
  for (const line of text.split('\n')) {
    const cells = line.split(',');
    const [section = '', server] = cells;
    if (section === '# pxname') columns = new Map(cells.map((name, at) => [name, at]));
    else if (server !== undefined && cells.length === columns.size) {
      appendTo(
        all,
        section,
        rowOf(server, (name) => cells[columns.get(name) ?? -1] ?? ''),
      );
    }
  }
  return all;
}

function rowOf(server: string, cell: (name: string) => string): StatRow {
  const count = (name: string): number => Number(cell(name));
  const isHttp = cell('mode') === 'http';
  return {
    server,
    at: cell('addr'),
    isOn: !cell('status').startsWith('MAINT'),
    open: count('scur'),
    total: count('stot') - count('dreq'),
    errors: count(isHttp ? 'hrsp_5xx' : 'econ'),
    rate: count('rate'),
    latencyMs: count(isHttp ? 'rtime' : 'ctime'),
  };
}
