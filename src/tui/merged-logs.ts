/** Merges the logs of several LRPs, instances or tasks in timestamp order. */

import { type Clock, pause } from '../base/clock.ts';
import { LogMerge, type MergedLine } from '../client/core/log-merge.ts';
import type { LogLine } from './core/log-buffer.ts';
import type { LogRequest } from './core/log-request.ts';

export type OpenLogs = (request: LogRequest, signal: AbortSignal) => AsyncIterable<readonly LogLine[]>;

/** How often to check for lines that are ready to show. */
const lookMs = 100;
/** How long to wait for a source's first output. */
const silentMs = 1_500;

/** Merges the logs of all the request's targets until the signal aborts. */
export async function* mergedLogs(
  request: LogRequest,
  open: OpenLogs,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<readonly LogLine[]> {
  const { beside = [], ...first } = request;
  if (beside.length === 0) return yield* open(first, signal);
  const merge = new LogMerge();
  const lines = new WeakMap<MergedLine, LogLine>();
  const begunAt = clock.monotonic();
  const names = [first.target, ...beside].map((target, at) => {
    const stream = String(at);
    merge.add(stream, begunAt);
    void read(open({ ...first, target }, signal), stream);
    return stream;
  });

  async function read(batches: AsyncIterable<readonly LogLine[]>, stream: string): Promise<void> {
    for await (const batch of batches) {
      for (const line of batch) {
        const merged: MergedLine = { stream, at: line.at, text: line.text, channel: line.stream };
        lines.set(merged, line);
        merge.push(merged, clock.monotonic());
      }
      while (merge.isFull(stream) && (await pause(clock, lookMs, signal)));
    }
    merge.end(stream);
  }

  do {
    const now = clock.monotonic();
    if (now - begunAt >= silentMs) for (const name of names.splice(0)) merge.opened(name, now);
    const taken = merge.take(now).lines.flatMap((line) => lines.get(line) ?? []);
    if (taken.length > 0) yield taken;
  } while (await pause(clock, lookMs, signal));
}
