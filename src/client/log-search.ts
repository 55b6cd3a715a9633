/** Searches the logs that cells keep. */
import { type LogMessage, type LogSearch, logMessageSchema } from '../api/logs/log-search.ts';
import { closeOnAbort } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import type { LogReader } from './log-source.ts';

/** Yields the response messages. Ends on abort, and throws `Unavailable` if the response is cut off. */
export async function* searchLogs(
  { client, signal }: Pick<LogReader, 'client' | 'signal'>,
  query: LogSearch,
): AsyncGenerator<LogMessage> {
  const socket = await client.openLogs(query, { signal });
  const close = closeOnAbort(signal, () => socket.close());
  try {
    for await (const data of socket.messages) {
      const message = logMessageSchema.safeParse(typeof data === 'string' ? parseJson(data) : undefined).data;
      if (message === undefined) throw new SkepError('Unavailable', 'the server sent malformed log lines');
      yield message;
      if (message.type === 'end') return;
    }
  } finally {
    close();
  }
  if (signal.aborted) return;
  const { code, reason } = await socket.closed;
  throw new SkepError(
    'Unavailable',
    `the search was interrupted: ${reason || `the connection was lost (code ${code})`}`,
    {
      hint: "try again, or check the cluster with 'skep status'",
    },
  );
}
