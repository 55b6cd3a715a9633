/** Searches the logs that cells keep. Each cell searches its own, and the server merges their lines by time. */

import { wantsContext } from '../../api/logs/log-context.ts';
import { isMark, tailGroup } from '../../api/logs/log-filter.ts';
import type { FoundLine, FoundLog, LogMessage, LogSearch, MissingLogs } from '../../api/logs/log-search.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type Batch, mergeBatches } from '../../base/merge-batches.ts';
import type { CellId } from '../../model/ids.ts';
import type { Asking } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { cellAnswer } from './cell-answer.ts';
import { type CellsToAsk, cellsToAsk } from './cells-to-ask.ts';

export type SearchContext = Asking & Pick<ApiContext, 'replica'>;

const logsInMessage = 500;

/**
 * Reads from cells only as fast as the caller consumes. A cell failure becomes a `missing` message, so this throws only
 * on abort.
 */
export async function* searchLogs(
  context: SearchContext,
  query: LogSearch,
  signal: AbortSignal,
): AsyncGenerator<LogMessage> {
  const over = new AbortController();
  const cells = cellsToAsk(context.replica.state, query);
  const found: Found = { logs: [], missing: [...cells.missing] };
  const ending = AbortSignal.any([signal, over.signal]);
  const readers = cells.asked.map(({ cellId, present }) => {
    const answer = cellAnswer(context, cellId, { kind: 'logSearch', query, present }, ending);
    return new CellReader(cellId, answer, query, cells, found);
  });
  try {
    const begun = await Promise.all(readers.map((reader) => reader.begin()));
    signal.throwIfAborted();
    const searching = cells.asked.flatMap(({ cellId }, at) => (begun[at] === undefined ? [] : cellId));
    const hasContext = wantsContext(query) && begun.every((one) => one === undefined || one.hasContext);
    const present = begun.flatMap((one) => one?.present ?? []);
    yield { type: 'begun', present, cells: searching, ...(hasContext && { hasContext }) };
    // Cells list all their logs before sending any lines.
    await Promise.all(readers.map((reader) => reader.prepare()));
    const isKept = tailOf(query, found.logs);
    for (let at = 0; at < found.logs.length; at += logsInMessage)
      yield {
        type: 'logs',
        logs: found.logs.slice(at, at + logsInMessage).map(({ count: _, ...log }) => log),
      };
    const sources = readers.map((reader) => ({ lowest: -Infinity, open: () => reader.batches() }));
    for await (const merged of mergeBatches(sources, ({ at }) => at)) {
      const lines = merged.filter(isKept);
      if (lines.length > 0) yield { type: 'lines', lines };
    }
    signal.throwIfAborted();
    for (const missing of found.missing) yield { type: 'missing', missing };
    yield { type: 'end' };
  } finally {
    over.abort();
  }
}

export interface StoredLines {
  /** In time order, including markers for gaps and dropped lines. See `isMark` and `markText`. */
  readonly lines: readonly (Omit<FoundLine, 'log'> & { readonly log: FoundLog })[];
  /** The logs that are missing from the result, as formatted by `missingText`. */
  readonly missing: readonly MissingLogs[];
}

/** Collects the last matching lines. Throws only on abort. */
export async function storedLines(
  context: SearchContext,
  query: LogSearch & { readonly tail: number },
  signal: AbortSignal,
): Promise<StoredLines> {
  const [logs, missing]: [FoundLog[], MissingLogs[]] = [[], []];
  const lines: StoredLines['lines'][number][] = [];
  for await (const message of searchLogs(context, query, signal)) {
    if (message.type === 'logs') logs.push(...message.logs);
    if (message.type === 'missing') missing.push(message.missing);
    if (message.type !== 'lines') continue;
    for (const line of message.lines) lines.push({ ...line, log: logs[line.log] as FoundLog });
  }
  return { lines, missing };
}

/** Each cell sends its own tail, so drop the surplus from the start of each group. */
function tailOf(query: LogSearch, logs: readonly FoundLog[]): (line: FoundLine) => boolean {
  const { tail } = query;
  if (tail === undefined) return () => true;
  const groups = logs.map((log) => tailGroup(query, log));
  const surplus = new Map<string | undefined, number>();
  for (const { id, count = 0 } of logs) surplus.set(groups[id], (surplus.get(groups[id]) ?? -tail) + count);
  return (line) => {
    const left = surplus.get(groups[line.log]) ?? 0;
    if (left > 0 && !isMark(line) && line.isContext !== true) surplus.set(groups[line.log], left - 1);
    return left <= 0;
  };
}

/** Combined results from all cells. A log's ID is its index in `logs`. */
interface Found {
  readonly logs: FoundLog[];
  readonly missing: MissingLogs[];
}

class CellReader {
  readonly #cellId: CellId;
  readonly #answer: AsyncIterator<LogMessage>;
  readonly #query: LogSearch;
  readonly #cells: CellsToAsk;
  readonly #found: Found;
  /** Maps the cell's log IDs to those in the response. */
  readonly #ids = new Map<number, number>();
  #first: FoundLine[] | undefined;
  #lastAt: number | undefined;

  constructor(
    cellId: CellId,
    answer: AsyncIterator<LogMessage>,
    query: LogSearch,
    cells: CellsToAsk,
    found: Found,
  ) {
    this.#cellId = cellId;
    this.#answer = answer;
    this.#query = query;
    this.#cells = cells;
    this.#found = found;
  }

  /** Returns undefined if the cell did not start the search. */
  async begin(): Promise<Extract<LogMessage, { type: 'begun' }> | undefined> {
    const message = await this.#next();
    return message?.type === 'begun' ? message : undefined;
  }

  async prepare(): Promise<void> {
    this.#first = await this.#lines(true);
  }

  async *batches(): AsyncGenerator<Batch<FoundLine>> {
    for (let lines = this.#first; lines !== undefined; lines = await this.#lines(false)) {
      const items = lines;
      yield { lowest: -Infinity, items: () => items };
    }
  }

  /** Returns undefined at the end. The server sets `cellId` itself, so a cell cannot impersonate another. */
  async #lines(takesLogs: boolean): Promise<FoundLine[] | undefined> {
    const cellId = this.#cellId;
    const { logs, missing } = this.#found;
    for (let message = await this.#next(); message !== undefined; message = await this.#next()) {
      const matters = this.#ids.size > 0 || this.#cells.mayHaveLines(cellId);
      if (message.type === 'missing' && (matters || message.missing.name !== undefined))
        missing.push({ ...message.missing, cellId });
      if (message.type === 'logs' && takesLogs) {
        for (const log of message.logs)
          this.#ids.set(log.id, logs.push({ ...log, id: logs.length, cellId }) - 1);
      }
      if (message.type !== 'lines') continue;
      for (const line of message.lines) line.log = this.#ids.get(line.log) ?? -1;
      this.#lastAt = message.lines.at(-1)?.at ?? this.#lastAt;
      return message.lines.filter(({ log }) => log >= 0);
    }
    return undefined;
  }

  async #next(): Promise<LogMessage | undefined> {
    try {
      const next = await this.#answer.next();
      return next.done === true ? undefined : next.value;
    } catch (error) {
      const { since, until: to } = this.#query;
      const [cellId, from] = [this.#cellId, this.#lastAt ?? since];
      if (this.#ids.size > 0 || this.#cells.mayHaveLines(cellId))
        this.#found.missing.push({ reason: 'failed', cellId, from, to, text: messageOf(error) });
      return undefined;
    }
  }
}
