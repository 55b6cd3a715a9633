/** The WebSocket that streams log search results as JSON messages. */
import { logQuerySchema } from '../../api/logs/log-search.ts';
import { validate } from '../../api/validation.ts';
import type { Socket } from '../../base/socket.ts';
import { type SearchContext, searchLogs } from './search-logs.ts';

/** Validates a log query and returns the function that serves it. Throws `InvalidRequest`. */
export function prepareLogs(
  context: SearchContext,
  given: Readonly<Record<string, string | string[]>>,
): (socket: Socket) => Promise<void> {
  const lists = ['lrp', 'task'].flatMap((name) => (name in given ? [[name, [given[name]].flat()]] : []));
  const query = validate(logQuerySchema, { ...given, ...Object.fromEntries(lists) }, 'query');
  return async (socket) => {
    const gone = new AbortController();
    void socket.closed.then(() => gone.abort());
    try {
      for await (const message of searchLogs(context, query, gone.signal)) {
        await socket.send(JSON.stringify(message)).catch(() => gone.abort());
        gone.signal.throwIfAborted();
      }
    } catch (error) {
      if (!gone.signal.aborted) throw error;
    }
    socket.close(1000, 'search finished');
  };
}
