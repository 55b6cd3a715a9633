/** The client's end of a stream of `skep cp` or `skep forward`. api/cells/copy-forward.ts describes it. */
import { type Control, framePacker } from '../api/cells/stream-frames.ts';
import { LostStream } from '../api/volumes/backup-asks.ts';
import { closeOnAbort } from '../base/clock.ts';
import { errorFromBody, SkepError } from '../base/core/errors.ts';
import type { Client } from './client.ts';
import { readStream, sendControl } from './stream.ts';
import type { StreamOptions } from './urls.ts';

export type Notice = Extract<Control, { kind: 'notice' }>;

export interface DataStream {
  readonly opened: Extract<Control, { kind: 'opened' }>;
  /** Yields the cell's data until `endInput` or `exit`. Throws the cell's error or `LostStream`. */
  read(): AsyncGenerator<Uint8Array>;
  /** Resolves when the cell has finished. Throws the same errors as `read`. */
  done(): Promise<void>;
  /** Sends all chunks, then `endInput`. Stops without throwing if the stream ends, because `read` reports why. */
  send(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  close(): void;
}

/** Opens a copy or forward stream. Aborting the signal also closes it once it is open. */
export async function openDataStream(
  client: Client,
  query: StreamOptions,
  { signal, onNotice }: { readonly signal: AbortSignal; onNotice(notice: Notice): void },
): Promise<DataStream> {
  const socket = await client.openStream(query, { signal });
  const close = closeOnAbort(signal, () => socket.close(1000, 'the stream has ended'));
  const messages = readStream(socket);
  let hasExited = false;

  async function next(): Promise<Uint8Array | Control> {
    const { done, value } = await messages.next();
    signal.throwIfAborted();
    if (done === true)
      throw new LostStream('Unavailable', `the connection through ${client.address} was lost`);
    if (value.kind === 'data') return value.payload;
    const { control } = value;
    if (control.kind === 'error') throw errorFromBody(control);
    if (control.kind === 'notice') onNotice(control);
    hasExited = control.kind === 'exit';
    return control;
  }

  async function* read(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const message = await next();
      if (message instanceof Uint8Array) yield message;
      else if (message.kind === 'endInput' || message.kind === 'exit') return;
    }
  }

  async function done(): Promise<void> {
    for (;;) {
      if (hasExited) return;
      await next();
    }
  }

  async function send(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const isSent = (sent: Promise<void>) => sent.then(() => true).catch(() => false);
    const pack = framePacker('stdin');
    for await (const chunk of chunks) if (!(await isSent(socket.send(pack(chunk))))) return;
    await isSent(sendControl(socket, { kind: 'endInput' }));
  }

  try {
    const opened = await next();
    if (!(opened instanceof Uint8Array) && opened.kind === 'opened')
      return { opened, read, done, send, close };
    throw new SkepError('Internal', 'the host did not open the stream');
  } catch (error) {
    close();
    throw error;
  }
}
