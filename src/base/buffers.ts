/**
 * Buffer management for streaming gigabytes. Node allocates a buffer per read. Left to V8, these trigger a full GC
 * every few dozen megabytes, and each new one uses memory that the kernel must zero first.
 */
import type { IncomingMessage } from 'node:http';
import { finished, type Readable } from 'node:stream';
import type { Clock, Timer } from './clock.ts';

/** Smaller buffers are not worth freeing explicitly. */
const freeMinBytes = 4_096;

/**
 * Releases the memory immediately, leaving `bytes` empty. Only the last user may call this, after its write has
 * finished. Does nothing if the buffer holds anything else besides a one-byte frame header.
 */
export function free(bytes: Uint8Array): void {
  const { buffer, byteOffset, length } = bytes;
  if (length >= freeMinBytes && byteOffset <= 1 && byteOffset + length === buffer.byteLength)
    (buffer as ArrayBuffer).transfer(0);
}

/** Like `free`, for zlib output, which is the start of a larger, otherwise unused buffer. */
export function freeWhole({ buffer }: Uint8Array): void {
  // Skips small buffers, which share Node's pool.
  if (buffer.byteLength > Buffer.poolSize) (buffer as ArrayBuffer).transfer(0);
}

/**
 * Frees every buffer that these reads cover completely. Node puts several TLS reads into one buffer, including reads
 * from other sockets, so a partly covered buffer may still be in use.
 */
export function freeCovered(reads: readonly Uint8Array[]): void {
  const covered = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of reads) covered.set(buffer, (covered.get(buffer) ?? 0) + length);

  for (const [buffer, bytes] of covered)
    if (bytes >= freeMinBytes && bytes === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}

/** Frees each chunk when the reader requests the next. */
export async function* freeing(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    free(chunk);
  }
}

const gatherBytes = 256 * 1024;
const [fewBytes, momentMs] = [4_096, 10];

/**
 * Reads a socket or pipe, batching what arrives while the reader is busy into chunks of up to about 256 KB. Leaves the
 * stream open if the reader stops.
 * @param minBytes the minimum size of every chunk but the last
 * @param clock set if the peer may be awaiting a response. Small amounts are then flushed immediately, and larger ones
 * after a short delay
 */
export async function* gathered(stream: Readable, minBytes = 1, clock?: Clock): AsyncGenerator<Uint8Array> {
  const parts: Buffer[] = [];
  let bytes = 0;
  let end: { readonly error: Error | null | undefined } | undefined;
  let wake = (): void => undefined;
  let isDue = false;
  let timer: Timer | undefined;
  const due = (): void => {
    isDue = true;
    wake();
  };
  const take = (part: Buffer): void => {
    parts.push(part);
    bytes += part.length;
    if (bytes >= Math.max(minBytes, gatherBytes)) stream.pause();
    if (bytes >= minBytes || (clock !== undefined && bytes < fewBytes)) due();
    else timer ??= clock?.after(momentMs, due);
  };
  const stopWatching = finished(stream, { writable: false }, (error) => {
    end = { error };
    wake();
  });
  stream.on('data', take).resume();
  try {
    for (;;) {
      if (bytes > 0 && (isDue || end !== undefined)) {
        const chunk = joined(parts.splice(0));
        timer?.cancel();
        [bytes, isDue, timer] = [0, false, undefined];
        stream.resume();
        yield chunk;
      } else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
      else if (end.error) throw end.error;
      else return;
    }
  } finally {
    stream.pause().off('data', take);
    stopWatching();
    timer?.cancel();
  }
}

/** Like `gathered`, for an HTTP response. Node copies the body out of the socket's read buffers, so this frees them. */
export function gatheredBody(response: IncomingMessage, minBytes: number): AsyncGenerator<Uint8Array> {
  const { socket } = response;
  socket.on('data', free);
  // Removes the listener, because the next request may reuse the socket.
  response.prependOnceListener('end', () => socket.off('data', free));
  return gathered(response, minBytes);
}

function joined(parts: readonly Buffer[]): Buffer {
  if (parts.length === 1) return parts[0] as Buffer;
  const whole = Buffer.concat(parts);
  for (const part of parts) free(part);
  return whole;
}
