/**
 * Supplies a container's lines for `skep logs -f`. Rate-limited logs come from the store, so all readers see the same
 * lines.
 */
import { type Clock, pause } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Container } from '../core/container.ts';
import type { Hide } from '../core/hide-secrets.ts';
import type { LogLine, LogOptions, Runtime } from '../runtime.ts';
import { type CellLogs, sourceOf } from './cell-logs.ts';
import type { LogEntry } from './core/log-entry.ts';
import { logKey } from './core/stored-log.ts';

const pollMs = 200;

function lineOf(entry: LogEntry): LogLine {
  if (entry.kind !== 'line') return { at: entry.at, stream: 'stderr', text: entry.text };
  const { kind: _, ...line } = entry;
  const hasReturn = line.goesOn !== true && line.text.endsWith('\r');
  return hasReturn ? { ...line, text: line.text.slice(0, -1), ending: '\r\n' } : line;
}

export async function* shownLines(
  {
    runtime,
    logs,
    clock,
  }: { readonly runtime: Runtime; readonly logs?: CellLogs | undefined; readonly clock: Clock },
  container: Container,
  hide: Hide,
  options: LogOptions,
): AsyncGenerator<LogLine> {
  if (logs && container.identity.logLimit) return yield* storedLines(logs, clock, container, options);
  for await (const line of runtime.logs(container.id, options)) yield { ...line, text: hide(line.text) };
}

async function* storedLines(
  logs: CellLogs,
  clock: Clock,
  { id, identity }: Container,
  { follow, tail, since, signal }: LogOptions,
): AsyncGenerator<LogLine> {
  const key = logKey(sourceOf(identity));
  let position: number | undefined;
  do {
    const { next, isEnded, obstacle } = await logs.stateOf(key, id);
    position ??= tail === undefined ? 0 : Math.max(0, next - tail);
    for await (const batch of logs.read(key, { position, since, signal })) {
      yield* batch.entries.map(lineOf);
      position = batch.next;
    }
    if (obstacle !== undefined)
      throw new SkepError('Unavailable', `newer lines are missing, because ${obstacle}`, {
        hint: `to read the log, run as root on ${identity.cellId}: docker logs ${id.slice(0, 12)}`,
      });
    if (isEnded) return;
  } while (follow && (await pause(clock, pollMs, signal)));
}
