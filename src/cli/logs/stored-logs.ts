/** Prints the logs stored on cells and reports any gaps. */

import { isMark, missingText, ownerName } from '../../api/logs/log-filter.ts';
import type { FoundLog, LogMessage, LogSearch, MissingLogs, PresentLog } from '../../api/logs/log-search.ts';
import { plural } from '../../base/core/text.ts';
import { searchLogs } from '../../client/log-search.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import type { Cli } from '../session/cli.ts';
import { type LogRange, noteDefaultLimit } from './log-flags.ts';
import { type LogOrigin, type LogPrinter, secondOf } from './log-printer.ts';

/** The maximum number of gaps to list. More would just be noise. */
const missingMax = 10;

export interface StoredLogs {
  /** False if the cell stores no logs or did not respond, so only its engine logs are available. */
  isSearched(cellId: string | undefined): boolean;
  /** Returns undefined if the container is not in the log store. */
  presentOf(instanceGuid: string | undefined, sidecar?: string): PresentLog | undefined;
  print(): Promise<Printed>;
}

export interface Printed {
  /** The exit status, which is 9 if a cell that may have matching lines was not searched. */
  readonly code: number;
  /** The number of lines per instance or task. */
  readonly counts: ReadonlyMap<string, number>;
}

export const nothingStored: StoredLogs = {
  isSearched: () => false,
  presentOf: () => undefined,
  print: () => Promise.resolve({ code: exitCodes.done, counts: new Map() }),
};

/** Resolves once the cells have started searching. */
export async function openStored(
  cli: Cli,
  printer: LogPrinter,
  range: LogRange,
  about: LogSearch,
): Promise<StoredLogs> {
  const { tail, since, until, grep, ignoreCase, invert, before, after, stream, isSearch } = range;
  const query = {
    ...about,
    tail,
    tailEach: true,
    since,
    until,
    ...(isSearch && { grep, ignoreCase, invert, before, after, stream }),
  };
  const messages = searchLogs(cli, query);
  if (tail === 0) return nothingStored;
  const first = await messages.next();
  const begun = first.done !== true && first.value.type === 'begun' ? first.value : undefined;
  if (begun === undefined) return nothingStored;
  const present = new Map(begun.present.map((log) => [withSidecarName(log.instanceGuid, log.sidecar), log]));
  printer.beginStored();
  return {
    isSearched: (cellId) => cellId !== undefined && begun.cells?.includes(cellId) === true,
    presentOf: (instanceGuid, sidecar) => present.get(withSidecarName(instanceGuid ?? '', sidecar)),
    async print() {
      const { counts, missing } = await printAll(printer, messages, isSearch).finally(() =>
        printer.endStored(),
      );
      noteDefaultLimit(cli, range, [...counts.values()]);
      if (about.definition !== undefined && counts.size === 0)
        cli.note(`-- no matching logs for version ${about.definition}; to list versions: skep history --`);
      const isPartial =
        range.mustBeWhole && missing.some(({ reason }) => reason === 'away' || reason === 'failed');
      tellMissing(cli, missing);
      return { code: isPartial ? exitCodes.partial : exitCodes.done, counts };
    },
  };
}

async function printAll(
  printer: LogPrinter,
  messages: AsyncIterable<LogMessage>,
  isFiltered: boolean,
): Promise<{ counts: Map<string, number>; missing: MissingLogs[] }> {
  const origins = new Map<number, LogOrigin>();
  const counts = new Map<string, number>();
  const missing: MissingLogs[] = [];
  for await (const message of messages) {
    if (message.type === 'missing') missing.push(message.missing);
    if (message.type === 'logs')
      for (const log of message.logs) origins.set(log.id, printer.know(originOf(log)));
    if (message.type !== 'lines') continue;
    const lines = message.lines.flatMap((line) => {
      const origin = origins.get(line.log);
      if (origin !== undefined && !isMark(line) && line.isContext !== true)
        counts.set(origin.name, (counts.get(origin.name) ?? 0) + 1);
      return origin === undefined ? [] : { line, origin };
    });
    await printer.pushStored(lines, isFiltered);
  }
  return { counts, missing };
}

function originOf(log: FoundLog): LogOrigin {
  const { kind, guid, instanceGuid, cellId, definition, sidecar } = log;
  return {
    name: ownerName(log),
    cellId,
    id: kind === 'task' ? guid : withSidecarName(instanceGuid, sidecar),
    definition,
    sidecar,
  };
}

function tellMissing(cli: Cli, missing: readonly MissingLogs[]): void {
  for (const each of missing.slice(0, missingMax))
    cli.warn(`-- ${missingText(each, (at) => secondOf(cli, at))} --`);
  if (missing.length > missingMax) cli.warn(`-- and ${plural(missing.length - missingMax, 'more gap')} --`);
}

/**
 * Whether any cell has matching logs, or ran the workload but cannot be queried. Otherwise, optionally reports other
 * gaps.
 */
export async function hasStored(cli: Cli, about: LogSearch, tellsMissing = true): Promise<boolean> {
  const missing: MissingLogs[] = [];
  if (![...(about.lrp ?? []), ...(about.task ?? [])].every((name) => /^[\w-]{1,256}(\/\d+)?$/.test(name)))
    return false;
  for await (const message of searchLogs(cli, { ...about, tail: 1 })) {
    if (message.type === 'logs') return true;
    if (message.type === 'missing') missing.push(message.missing);
  }
  if (missing.some(({ reason }) => reason === 'away' || reason === 'failed' || reason === 'removed'))
    return true;
  if (tellsMissing) tellMissing(cli, missing);
  return false;
}
