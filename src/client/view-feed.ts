/**
 * The client's end of a view: it sends queries and receives rows over one WebSocket. The server sends only the key of a
 * row that has not changed, and this file fills in the row. So every row is complete, and an unchanged row is the same
 * object as before.
 */

import type { ViewMessage, ViewQuery, ViewRequest, ViewRow } from '../api/views/view-shapes.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';

export interface ViewFeed {
  /** Sends a new query, whose responses have the next `seq`. Never blocks or throws. */
  change(query: ViewQuery): void;
  /**
   * The messages of the server in order. Read them once. They end after `close`, or when the signal aborts. Throws
   * `Unavailable` when the connection is lost; then open another view. The first query has `seq` 1. A slow reader gets
   * fewer messages, but always the newest.
   */
  readonly messages: AsyncIterable<ViewMessage>;
  /** Safe to call more than once. */
  close(): void;
}

/** Opens a view. Rethrows errors from `open`, such as when the server has too many views. */
export async function openViewFeed(
  open: () => Promise<Socket>,
  query: ViewQuery,
  signal: AbortSignal,
): Promise<ViewFeed> {
  const socket = await open();
  let seq = 0;
  let closed = false;
  let sending = false;
  let wanted: ViewQuery | undefined;
  const close = (): void => {
    closed = true;
    signal.removeEventListener('abort', close);
    socket.close();
  };
  if (signal.aborted) close();
  else signal.addEventListener('abort', close, { once: true });

  /** Sends one query at a time. If several come in the meantime, only the newest is sent. */
  async function send(): Promise<void> {
    sending = true;
    try {
      for (let next = wanted; next !== undefined && !closed; next = wanted) {
        wanted = undefined;
        await socket.send(JSON.stringify({ type: 'query', seq, query: next } satisfies ViewRequest));
      }
    } catch {
      // The connection has closed. The reader of `messages` gets the error.
      socket.close();
    } finally {
      sending = false;
    }
  }

  const change = (next: ViewQuery): void => {
    wanted = next;
    seq += 1;
    if (!sending) void send();
  };
  change(query);
  return { change, messages: readMessages(socket, () => closed, close), close };
}

async function* readMessages(
  socket: Socket,
  isClosed: () => boolean,
  close: () => void,
): AsyncGenerator<ViewMessage> {
  let seq = -1;
  let known = new Map<string, ViewRow>();
  let byUs = false;
  try {
    for await (const text of socket.messages) {
      if (isClosed()) return;
      const message = JSON.parse(String(text)) as ViewMessage;
      if (message.type !== 'rows') {
        yield message;
        continue;
      }
      const rows = filledIn(message.rows, message.seq === seq ? known : new Map<string, ViewRow>());
      seq = message.seq;
      known = new Map(rows.map((row) => [row.key, row]));
      yield { ...message, rows };
    }
  } finally {
    byUs = isClosed();
    close();
  }
  if (byUs) return;
  const { reason } = await socket.closed;
  throw new SkepError(
    'Unavailable',
    reason === '' ? 'the connection to the server was lost' : `the server closed the connection: ${reason}`,
    {
      hint: "try again, or check the cluster with 'skep status'",
    },
  );
}

/** Replaces row keys with the cached rows. Throws `Internal` for an unknown key, which indicates a server bug. */
function filledIn(rows: readonly (ViewRow | string)[], known: ReadonlyMap<string, ViewRow>): ViewRow[] {
  return rows.map((row) => {
    if (typeof row !== 'string') return row;
    const before = known.get(row);
    if (before !== undefined) return before;
    throw new SkepError('Internal', `the server marked row ${row} as unchanged, but never sent it`);
  });
}
