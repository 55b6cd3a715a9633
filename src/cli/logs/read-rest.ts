/**
 * Fetches from the engine whatever a container's stored log is missing: the latest lines, all lines, or just the exit
 * details.
 */
import type { LogEnd } from '../../api/cells/log-end.ts';
import { type LogQuery, rangeAfter, readLog } from '../../client/log-source.ts';
import type { Cli } from '../session/cli.ts';
import { engineRange, type LogRange, logReader } from './log-flags.ts';
import type { LogOrigin, LogPrinter } from './log-printer.ts';
import type { Printed, StoredLogs } from './stored-logs.ts';

export interface Reading {
  readonly cli: Cli;
  readonly printer: LogPrinter;
  readonly stored: StoredLogs;
  readonly range: LogRange;
}

interface Container {
  readonly origin: LogOrigin;
  readonly query: Omit<LogQuery, 'tail' | 'since'>;
  /** Undefined after a crash. */
  readonly instanceGuid: string | undefined;
  readonly isRunning?: boolean;
  /** Whether to try again when the log cannot be followed. */
  readonly isOpen?: boolean;
}

/** Throws if the log cannot be read, unless the stored lines already satisfy the query. */
export async function readRest(
  { cli, printer, stored, range }: Reading,
  printed: Promise<Printed>,
  { origin, query, instanceGuid, isRunning = false, isOpen = false }: Container,
): Promise<LogEnd> {
  const isSearched = stored.isSearched(origin.cellId);
  const read = (part: Pick<LogQuery, 'tail' | 'since'>): Promise<LogEnd> =>
    readLog(
      logReader(cli),
      { ...query, ...part },
      printer.add(origin, isSearched, query.follow),
      () => isOpen,
    ).finally(() => printer.end(origin));
  const present = stored.presentOf(instanceGuid, query.sidecar);
  if (!isSearched) return await read(engineRange(range));
  if (present !== undefined && (present.isLate === true || (query.follow && isOpen)))
    return await read(rangeAfter(present.last, range.since));
  if (present !== undefined && isRunning) return {};
  // The log store sees a new container slightly later than the engine, and an exited container may predate the store.
  const isAnswered = (await printed).counts.has(origin.name) || range.isSearch;
  const isStored = present !== undefined || (instanceGuid === undefined && isAnswered);
  const rest = read(isStored ? { tail: 0, since: undefined } : engineRange(range));
  if (!isAnswered || isRunning) return await rest;
  const end = await rest.catch((): LogEnd => ({}));
  return (end.at ?? 0) > (range.until ?? Infinity) ? {} : end;
}
